"""What record-edm and record-pipelines share: the fixtures' seeded numbers, DMD2's losses, and the comparison."""

import json
import math
from collections.abc import Iterable
from pathlib import Path
from typing import Any

import numpy
import torch
import torch.nn.functional as F
from safetensors.torch import load_file, save_file
from torch import Tensor

ROOT = Path(__file__).resolve().parent.parent.parent
Weights = dict[str, Tensor]


class Fixture:
    """NAME.json and NAME.safetensors. Inputs are read from them, and results are kept beside the stored ones."""

    def __init__(self, stem: Path) -> None:
        self.paths = stem.with_suffix(".json"), stem.with_suffix(".safetensors")
        self.description: dict[str, Any] = json.loads(self.paths[0].read_text())
        self.stored: Weights = load_file(self.paths[1], "cpu")
        self.results: Weights = {}
        self.inputs: set[str] = set()
        self.errors: list[tuple[float, str]] = []

    def __getitem__(self, name: str) -> Tensor:
        self.inputs.add(name)
        return self.stored[name].clone()

    def record(self, name: str, value: Tensor, tolerance: float, unit: Tensor | float | None = None) -> None:
        """The error is the norm of the difference, as a share of `unit` or of the stored norm. Many units go by row."""
        if name not in self.stored:
            return
        stored = self.stored[name]
        self.results[name] = value = value.detach().to(stored.dtype).reshape(stored.shape).clone().contiguous()
        difference = value.double() - stored.double()
        if isinstance(unit, Tensor):
            error = float((difference.abs().amax(1) / unit).max())
        else:
            error = float(difference.norm()) / (unit or float(stored.double().norm()) or 1)
        self.errors.append((error / tolerance, name))

    def record_number(self, numbers: dict[str, Any], name: str, value: Tensor, tolerance: float) -> None:
        self.errors.append((abs(value.item() / numbers[name] - 1) / tolerance, name))
        numbers[name] = value.item()

    def uniform(self, name: str, shape: Iterable[int]) -> Tensor:
        """The numbers of Tests/TestSupport/NamedUniform.swift, in float64."""
        state, shape = 0xCBF29CE484222325, tuple(shape)
        for byte in name.encode():
            state = (state ^ byte) * 0x100000001B3 % 2**64
        word = numpy.uint64
        z = numpy.arange(1, math.prod(shape) + 1, dtype=word) * word(0x9E3779B97F4A7C15)
        z = z + word(state ^ self.description["seed"])
        for shift, factor in (30, 0xBF58476D1CE4E5B9), (27, 0x94D049BB133111EB):
            z = (z ^ z >> word(shift)) * word(factor)
        return torch.from_numpy(((z ^ z >> word(31)) >> word(40)) / 2**23 - 1).reshape(shape)

    def weight(self, name: str, shape: list[int]) -> Tensor:
        """The first value of a weight that is not stored."""
        u = self.uniform(name, shape)
        if name.endswith("freqs"):
            return (16 * u).float()
        if len(shape) > 1:
            return (u * math.sqrt(3 / math.prod(shape[1:]))).float()
        return (0.1 * u + ("norm" in name and name.endswith("weight"))).float()

    def probe(self, name: str, value: Tensor) -> Tensor:
        """The two numbers that stand for a large tensor: its norm, and its dot product with seeded numbers."""
        value = value.detach().double()
        return torch.stack([value.norm(), (value * self.uniform("probe." + name, value.shape)).sum()])

    def finish(self, label: str, writes: bool) -> bool:
        """Prints how the results compare, and stores them if asked to. False if they differ and were not stored."""
        forgotten = sorted(set(self.stored) - self.inputs - set(self.results))
        wrong = [f"{name} ({share:.2g} times its tolerance)" for share, name in self.errors if not share <= 1]
        share, name = max(self.errors)
        print(f"{label}: {len(self.errors)} results; the largest error is {share:.2g} of its tolerance, in {name}")
        for title, names in ("differ", wrong), ("were not computed", forgotten):
            if names:
                print(f"{label}: {len(names)} {title}: {', '.join(names[:8])}")
        if writes and not forgotten:
            self.paths[0].write_text(json.dumps(self.description, indent=1) + "\n")
            save_file(self.stored | self.results, self.paths[1])
        return not forgotten and (writes or not wrong)


def matching(image: Tensor, teacher: Tensor, critic: Tensor) -> tuple[Tensor, Tensor]:
    """The direction of distribution matching, from both denoised images, and a loss whose gradient goes along it."""
    direction = ((critic - teacher) / (image - teacher).abs().mean((1, 2, 3), keepdim=True)).detach()
    return direction, F.mse_loss(image, image.detach() - direction) / 2


def logits(head: Weights, features: Tensor, groups: int) -> Tensor:
    """DMD2's discriminator: halves the side down to 4, then makes one pixel of it, then one number."""
    index = 0
    while features.shape[-1] > 1:
        stride, padding = (2, 1) if features.shape[-1] > 4 else (4, 0)
        features = F.conv2d(features, head[f"{index}.weight"], head[f"{index}.bias"], stride, padding)
        features = F.silu(F.group_norm(features, groups, head[f"{index + 1}.weight"], head[f"{index + 1}.bias"]))
        index += 3
    return F.conv2d(features, head[f"{index}.weight"], head[f"{index}.bias"]).flatten()


def gradients(loss: Tensor, weights: Weights) -> Weights:
    """Also leaves a copy of each in its weight, for the optimiser."""
    found = torch.autograd.grad(loss, list(weights.values()), materialize_grads=True)
    for weight, gradient in zip(weights.values(), found, strict=True):
        weight.grad = gradient.clone()
    return dict(zip(weights, found, strict=True))


def per_image(values: Tensor) -> Tensor:
    return values.reshape(-1, 1, 1, 1)
