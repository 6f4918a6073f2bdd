"""A prior of radio channels between 64 and 16 antennas (Fesl et al. 2024), by angles. It comes without its data."""

import json
from pathlib import Path

import torch
from torch import Tensor, nn

from . import Teacher, auc, ddim_of_epsilon, use_clone

ASKED_COUNT, PART_DEVIATION = 500, 0.5**0.5
# No row is drawn with it.
SEED_OF_UNSEEN = 2**40
# Sigma is 5 here.
FIRST_FAST_TIME = 79


class Rescaled(nn.Module):
    """The network's noise has the variance 1/2 in the real and in the imaginary part. Here both have 1."""

    def __init__(self, network: nn.Module) -> None:
        super().__init__()
        self.network = network

    def forward(self, noisy: Tensor, time: Tensor) -> Tensor:
        return self.network(noisy * PART_DEVIATION, time) / PART_DEVIATION


def powers(channels: Tensor) -> Tensor:
    return (PART_DEVIATION * channels).square().sum(1)


def profiles(channels: Tensor) -> Tensor:
    """The sorted powers of the receiver's angles and of the sender's, and quantiles of those of single entries."""
    power = powers(channels)
    quantiles = power.flatten(1).quantile(torch.linspace(0, 1, 21), 1).T
    return torch.cat([power.mean(2).sort().values, power.mean(1).sort().values, quantiles], 1)


class Channels(Teacher):
    """Other samples of the owner's sampler take the place of the unseen data."""

    def __init__(self, sources: Path) -> None:
        clone = sources / "Diffusion_channel_est"
        use_clone(clone, "torchvision", "pytorch_fid", "pytorch_fid.inception")
        import DMCE

        trained = clone / "results/best_models_dm_paper/3gpp_path=3"
        keys = json.loads((trained / "sim_params.json").read_text())
        self.model = Rescaled(DMCE.CNN(**keys["unet_dict"] | {"device": "cpu"})).eval()
        self.process = DMCE.DiffusionModel(self.model.network, **keys["diff_model_dict"])
        self.process.load_state_dict(torch.load(trained / "train_models/model-425.pt", "cpu")["model"])
        self.data, self.conditions, self.asked = None, {}, {}
        torch.manual_seed(SEED_OF_UNSEEN)
        noise = torch.randn(ASKED_COUNT, *self.process.data_shape)
        self.unseen = torch.cat([self.own_sampler(part) for part in noise.split(self.batch)])
        self.conventions = {"prediction": "epsilon", "schedule": self.process.betas}

    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        drawn = self.process.generate_new_samples(len(noise), noise=PART_DEVIATION * noise, add_random=True)
        return drawn / PART_DEVIATION

    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        return ddim_of_epsilon(self.model, noise, self.process.alphas_cumprod, FIRST_FAST_TIME, steps)

    def figures(self, samples: Tensor) -> dict[str, float]:
        power = powers(samples).flatten(1)
        strongest = power.topk(power.shape[1] // 20).values.sum(1) / power.sum(1)
        return {
            "AUC": auc(profiles(self.unseen).tolist(), profiles(samples).tolist()),
            "power": power.mean().item(),
            "share of the strongest 5%": strongest.mean().item(),
        }

    def picture(self, samples: Tensor) -> Tensor:
        return torch.hstack(list(powers(samples[:6]).mT.log10() + 4)) / 6
