"""CSDI (Tashiro et al. 2021) fills gaps in records of intensive care: 35 quantities by 48 hours, half hidden."""

from pathlib import Path

import numpy as np
import torch
import yaml
from torch import Tensor, nn

from . import Teacher, ddim_of_epsilon, use_clone

HOURS = 48
# The first patients in the repository's order are its test set.
TEST_COUNT, ASKED_COUNT, SAMPLES_EACH = 800, 100, 4
# Sigma is 5 here.
FIRST_FAST_TIME = 34


class Imputer(nn.Module):
    """`known` has the values that the network sees, and `is_known` is 1 for them."""

    def __init__(self, csdi: nn.Module) -> None:
        super().__init__()
        self.csdi = csdi

    def side_information(self, is_known: Tensor) -> Tensor:
        return self.csdi.get_side_info(torch.arange(float(HOURS)).expand(is_known.shape[0], -1), is_known)

    def forward(self, noisy: Tensor, time: Tensor, known: Tensor, is_known: Tensor) -> Tensor:
        both = self.csdi.set_input_to_diffmodel(noisy, known, is_known)
        return self.csdi.diffmodel(both, self.side_information(is_known), time)


def records(folder: Path, quantities: list[str]) -> Tensor:
    """The last value of each hour in standard units, or NaN."""
    files = sorted(folder.glob("*.txt"))
    values = np.full((len(files), len(quantities), HOURS), np.nan)
    for patient, file in zip(values, files, strict=True):
        for line in file.read_text().splitlines()[1:]:
            clock, name, value = line.split(",")
            if name in quantities and (hour := int(clock.split(":")[0])) < HOURS:
                patient[quantities.index(name), hour] = value
    values = (values - np.nanmean(values, (0, 2), keepdims=True)) / np.nanstd(values, (0, 2), keepdims=True)
    return torch.tensor(values[np.random.RandomState(1).permutation(len(values))]).float()


class Gaps(Teacher):
    batch = 4

    def __init__(self, sources: Path) -> None:
        clone = sources / "CSDI"
        use_clone(clone, "linear_attention_transformer")
        from dataset_physio import attributes
        from main_model import CSDI_Physio

        self.csdi = CSDI_Physio(yaml.safe_load((clone / "config/base.yaml").read_text()), "cpu")
        self.csdi.load_state_dict(torch.load(clone / "save/pretrained/model.pth", "cpu"))
        self.model = Imputer(self.csdi).eval()
        values = records(sources / "set-a", attributes)
        is_measured, values = values.isfinite(), values.nan_to_num()
        is_known = is_measured & (torch.rand(values.shape, generator=torch.Generator().manual_seed(1)) < 0.5)
        conditions = {"known": values * is_known, "is_known": is_known.float(), "hidden": is_measured & ~is_known}
        asked = torch.arange(ASKED_COUNT).repeat(SAMPLES_EACH)
        self.data, self.unseen = values[TEST_COUNT:], values[asked]
        self.conditions = {name: part[TEST_COUNT:] for name, part in conditions.items()}
        self.asked = {name: part[asked] for name, part in conditions.items()}
        self.conventions = {"prediction": "epsilon", "schedule": self.csdi.beta, "mask": "hidden", "known": "known"}

    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        known, is_known = conditions["known"], conditions["is_known"]
        return self.csdi.impute(known, is_known, self.model.side_information(is_known), 1)[:, 0]

    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        def predict(noisy: Tensor, time: Tensor) -> Tensor:
            return self.model(noisy, time, conditions["known"], conditions["is_known"])

        return ddim_of_epsilon(predict, noise, torch.tensor(self.csdi.alpha), FIRST_FAST_TIME, steps)

    def figures(self, samples: Tensor) -> dict[str, float]:
        """The CRPS is E|x - truth| - E|x - x'| / 2, divided by E|truth| as in the paper. The spread is E|x - x'|."""
        hidden = self.asked["hidden"]
        drawn, truth = (part[hidden].view(SAMPLES_EACH, -1) for part in (samples, self.unseen))
        spread = torch.pdist(drawn, 1).mean().item() / drawn.shape[1]
        return {"CRPS": (((drawn - truth).abs().mean() - spread / 2) / truth.abs().mean()).item(), "spread": spread}

    def picture(self, samples: Tensor) -> Tensor:
        return torch.hstack(list(0.5 + (samples * self.asked["hidden"])[:8] / 5))
