"""CaloDiffusion (Amram and Pedro 2023), with weights from a pull request: electron showers in 45 x 16 x 9 cells."""

from pathlib import Path

import torch
from torch import Tensor, nn

from . import Teacher, ddim_of_epsilon, use_clone

ASKED_COUNT = 1000
# Sigma is 13 here. From the last time, errors would be magnified by thousands.
FIRST_FAST_TIME = 379


class Network(nn.Module):
    def __init__(self, calo: nn.Module) -> None:
        super().__init__()
        self.calo = calo

    def forward(self, noisy: Tensor, deviation: Tensor, energy: Tensor) -> Tensor:
        return self.calo.pred(noisy, energy, deviation)


class Showers(Teacher):
    own_count, fast_count, batch = 20, 100, 4

    def __init__(self, sources: Path) -> None:
        clone, weights = sources / "CaloDiffusionPaper", sources / "CaloDiffusionPaper/models/dataset2_Diffu"
        use_clone(clone / "scripts", "torchinfo", "CaloChallenge", "CaloChallenge.code.XMLHandler")
        import utils
        from CaloDiffu import CaloDiffu

        self.utils, keys = utils, utils.LoadJson(weights / "config_dataset2.json")
        self.scale = {"shape": keys["SHAPE_PAD"], "showerMap": keys["SHOWERMAP"]}
        self.scale |= {name: keys[name.upper()] for name in ("emax", "emin", "ecut")}
        self.calo = CaloDiffu(keys["SHAPE_PAD"][1:], keys, nsteps=keys["NSTEPS"])
        self.calo.load_state_dict(torch.load(weights / "best_val.pth", "cpu"))
        self.model = Network(self.calo).eval()
        showers, energies = map(torch.tensor, utils.DataLoader(sources / "showers.h5", **self.scale))
        self.unseen, self.data = showers.float().view(keys["SHAPE_PAD"]).tensor_split([ASKED_COUNT])
        parts = energies.float().ravel().tensor_split([ASKED_COUNT])
        self.asked, self.conditions = ({"energy": part} for part in parts)
        self.conventions = {"prediction": "epsilon", "schedule": "cosine steps=400 time=deviation"}

    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        return torch.tensor(self.calo.Sample(conditions["energy"], 400, sample_offset=2))

    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        def predict(noisy: Tensor, time: Tensor) -> Tensor:
            return self.model(noisy, self.calo.sqrt_one_minus_alphas_cumprod[time], **conditions)

        return ddim_of_epsilon(predict, noise, self.calo.alphas_cumprod, FIRST_FAST_TIME, steps)

    def deposits(self, showers: Tensor) -> Tensor:
        """In GeV, by layer, angle and ring."""
        energies = self.asked["energy"][: len(showers)].numpy()
        cells = self.utils.ReverseNorm(showers.double().clamp(-50, 50).numpy(), energies, **self.scale)[0]
        return torch.tensor(cells).view(-1, *showers.shape[2:])

    def figures(self, samples: Tensor) -> dict[str, float]:
        """Of each shower over Geant4's with the same incident energy."""
        drawn, real = self.deposits(samples).flatten(1), self.deposits(self.unseen[: len(samples)]).flatten(1)
        energies, hits = drawn.sum(1) / real.sum(1), drawn.count_nonzero(1) / real.count_nonzero(1)
        figures = {"error of the energy": (energies - 1).abs().mean(), "median energy": energies.median()}
        figures |= {"mean": energies.mean(), "deviation": energies.std()}
        return {name: figure.item() for name, figure in (figures | {"hits": hits.mean()}).items()}

    def picture(self, samples: Tensor) -> Tensor:
        return torch.hstack(list((self.deposits(samples[:6]).mean(2).mT + 1e-7).log10() + 7)) / 6
