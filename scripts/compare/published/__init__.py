"""Diffusion models that other people have trained. Their code and weights are read from clones."""

import sys
from abc import ABC, abstractmethod
from collections.abc import Callable, Sequence
from pathlib import Path
from types import ModuleType
from typing import Any

import torch
from sklearn.ensemble import RandomForestClassifier
from sklearn.model_selection import cross_val_score
from torch import Tensor, nn

Conditions = dict[str, Tensor]


class Teacher(ABC):
    """A model as its owner would hand it to `dmd2.distil`, and the measure of its field."""

    model: nn.Module
    data: Tensor | None
    conditions: Conditions
    # The further arguments of `dmd2.distil`. They only say how the model was trained and is sampled.
    conventions: dict[str, Any]
    # All samplers draw for these conditions, which are those of `unseen`. The run gets neither.
    asked: Conditions
    unseen: Tensor
    # The teacher's samplers draw only the first so many, where all would take hours.
    own_count: int | None = None
    fast_count: int | None = None
    batch = 100

    @abstractmethod
    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        """The sampler of the repository."""

    @abstractmethod
    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        """What the owner could do without a student."""

    @abstractmethod
    def figures(self, samples: Tensor) -> dict[str, float]:
        """Of samples for the first rows of `asked`. The first is the benchmark's, and the lower, the better."""

    @abstractmethod
    def picture(self, samples: Tensor) -> Tensor:
        """Some of the samples side by side, as [height, width] from 0 to 1."""


def use_clone(folder: Path, *unused_packages: str) -> None:
    """Makes its modules importable, without the packages that only its training and plots need."""
    sys.path.insert(0, str(folder))
    for name in unused_packages:
        sys.modules[name] = module = ModuleType(name)
        vars(module)["__getattr__"] = _any_member


class _Unused(nn.Module):
    """Stands for any function or base class of such a package."""

    def __init__(self, *_: object) -> None:
        super().__init__()


def _any_member(name: str) -> type:
    if name.startswith("__"):
        raise AttributeError(name)
    return _Unused


def auc(real: list[Any], drawn: list[Any]) -> float:
    """How well a random forest tells two lists of rows apart."""
    forest = RandomForestClassifier(60, min_samples_leaf=2, random_state=0)
    return cross_val_score(forest, real + drawn, [0] * len(real) + [1] * len(drawn), cv=3, scoring="roc_auc").mean()


def ddim(denoise: Callable[[Tensor, int], Tensor], noisy: Tensor, sigmas: Sequence[float]) -> Tensor:
    """Song et al. 2021, for data plus sigma times noise. `denoise` gets the number of the step."""
    for step, (sigma, following) in enumerate(zip(sigmas, [*sigmas[1:], 0], strict=True)):
        noisy = denoise(noisy, step).lerp(noisy, following / sigma)
    return noisy


def ddim_of_epsilon(
    predict: Callable[[Tensor, Tensor], Tensor], noise: Tensor, signal_variances: Tensor, first_time: int, steps: int
) -> Tensor:
    """The same for a network that predicts the noise, at evenly spaced times."""
    times = torch.linspace(first_time, 0, steps + 1)[:-1].round().long()
    signals = signal_variances[times].float().sqrt()
    sigmas = (signals**-2 - 1).sqrt().tolist()

    def denoise(noisy: Tensor, step: int) -> Tensor:
        return noisy - sigmas[step] * predict(signals[step] * noisy, times[step].expand(len(noisy)))

    return ddim(denoise, noise / signals[0], sigmas)
