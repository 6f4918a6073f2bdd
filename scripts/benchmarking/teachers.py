"""Plain networks that PyTorch trains on a set, so that dmd2 meets them as somebody else's teachers."""

import shutil
from dataclasses import dataclass
from pathlib import Path
from typing import Literal

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn.functional import avg_pool2d, interpolate, mse_loss, pad, silu

from .examples import Examples, Split, read
from .sets import DataSet

SIDE, COARSE_FACTOR = 16, 4
STEPS, EMBEDDING = 4000, 64
SIGNAL_VARIANCES = (1 - torch.linspace(1e-4, 0.02, 1000)).cumprod(0)  # Ho et al. 2020


def layer(axes: int, inputs: int, outputs: int, stride: int = 1) -> nn.Module:
    return (nn.Conv1d, nn.Conv2d)[axes - 1](inputs, outputs, 3, stride, 1) if axes else nn.Linear(inputs, outputs)


class Block(nn.Module):
    def __init__(self, axes: int, width: int) -> None:
        super().__init__()
        self.norm = nn.GroupNorm(4, width) if axes else nn.LayerNorm(width)
        self.first, self.second = layer(axes, width, width), layer(axes, width, width)
        self.modulation = nn.Linear(EMBEDDING, 2 * width)

    def forward(self, x: Tensor, embedding: Tensor) -> Tensor:
        gain, shift = self.modulation(embedding).reshape(x.shape[0], -1, *[1] * (x.ndim - 2)).chunk(2, 1)
        return x + self.second(silu(self.first(silu(self.norm(x))) * (1 + gain) + shift))


class Network(nn.Module):
    """A U-Net for series and maps, and a residual MLP for rows."""

    def __init__(self, axes: int, inputs: int, outputs: int) -> None:
        super().__init__()
        widths = ([128], [32] * 4, [16, 32, 48])[axes]
        pairs = list(zip(widths, widths[1:], strict=False))
        self.time = nn.Sequential(nn.Linear(32, EMBEDDING), nn.SiLU(), nn.Linear(EMBEDDING, EMBEDDING), nn.SiLU())
        self.first, self.last = layer(axes, inputs, widths[0]), layer(axes, widths[0], outputs)
        self.encoder, self.decoder = (nn.ModuleList(Block(axes, width) for width in widths) for _ in range(2))
        self.down = nn.ModuleList(layer(axes, fine, coarse, 2) for fine, coarse in pairs)
        self.up = nn.ModuleList(layer(axes, coarse, fine) for fine, coarse in pairs)

    def level(self, depth: int, x: Tensor, embedding: Tensor) -> Tensor:
        x = self.encoder[depth](x, embedding)
        if depth < len(self.down):
            x = x + interpolate(self.up[depth](self.level(depth + 1, self.down[depth](x), embedding)), scale_factor=2)
        return self.decoder[depth](x, embedding)

    def forward(self, x: Tensor, time: Tensor, coarse: Tensor | None = None) -> Tensor:
        if coarse is not None:
            x = torch.cat([x, interpolate(coarse, scale_factor=COARSE_FACTOR, mode="bilinear")], 1)
        angles = time[:, None] * 1000 ** -torch.linspace(0.1, 1, 16)
        return self.last(self.level(0, self.first(x), self.time(torch.cat([angles.sin(), angles.cos()], 1))))


class DenseNetwork(Network):
    """The MLP, for series and maps of a few numbers."""

    def forward(self, x: Tensor, time: Tensor, coarse: Tensor | None = None) -> Tensor:
        return super().forward(x.flatten(1), time).reshape(x.shape)


@dataclass(frozen=True)
class Teacher:
    prediction: Literal["epsilon", "flow"]
    has_coarse_map: bool = False
    is_dense: bool = False

    def prepare(self, data: DataSet, training: Path) -> Path:
        """Trains once. Returns the training examples as the network sees them, beside `unseen` and teacher.onnx."""
        variant = self.prediction + "-coarse" * self.has_coarse_map + "-dense" * self.is_dense
        home = training.parent.with_name(f"{data.name}-{variant}")
        if not home.exists():
            unfinished = home.with_suffix(".unfinished")
            shutil.rmtree(unfinished, ignore_errors=True)
            unfinished.mkdir()
            parts = normalised(data, Split(read(training), read(training.with_stem("unseen"))))
            for name, x in parts._asdict().items():
                arrays = {key: tensor.numpy() for key, tensor in self.inputs(x).items()}
                np.savez(unfinished / name, allow_pickle=False, **arrays)
            self.train(list(self.inputs(parts.training).values()), unfinished / "teacher.onnx")
            unfinished.rename(home)
        return home / "training.npz"

    def settings(self, training: Path) -> tuple[str, ...]:
        return f"teacher.weights={training.with_name('teacher.onnx')}", f"network.prediction={self.prediction}"

    def inputs(self, x: Tensor) -> dict[str, Tensor]:
        if self.is_dense:
            return {"values": (x[..., :32] if x.ndim == 3 else x[..., :8, :8]).contiguous()}
        return {"values": x} | ({"coarse": avg_pool2d(x, COARSE_FACTOR)} if self.has_coarse_map else {})

    def loss(self, network: Network, x: Tensor, *conditions: Tensor) -> Tensor:
        noise, each = torch.randn_like(x), [len(x)] + [1] * (x.ndim - 1)
        if self.prediction == "flow":
            time = (1.7 * torch.randn(each) - 1).sigmoid()
            return mse_loss(network(x.lerp(noise, time), 1000 * time.flatten(), *conditions), noise - x)
        step = torch.randint(len(SIGNAL_VARIANCES), each)
        noisy = SIGNAL_VARIANCES[step].sqrt() * x + (1 - SIGNAL_VARIANCES[step]).sqrt() * noise
        return mse_loss(network(noisy, step.flatten().float(), *conditions), noise)

    def train(self, tensors: list[Tensor], path: Path) -> None:
        torch.manual_seed(0)
        torch.set_flush_denormal(True)
        x, *conditions = tensors
        count, channels = x[0].numel(), sum(tensor.shape[1] for tensor in tensors)
        network = DenseNetwork(0, count, count) if self.is_dense else Network(x.ndim - 2, channels, x.shape[1])
        optimizer = torch.optim.Adam(network.parameters(), betas=(0.9, 0.99), fused=True)
        for step in range(STEPS):
            optimizer.param_groups[0]["lr"] = 3e-3 * min(step / 100, 1, 1.5 * (1 - step / STEPS))
            batch = torch.randint(len(x), (256 if x.ndim == 2 or self.is_dense else 16,))
            optimizer.zero_grad()
            self.loss(network, *(tensor[batch] for tensor in tensors)).backward()
            nn.utils.clip_grad_norm_(network.parameters(), 1)
            optimizer.step()
        arguments = (x[:2], torch.tensor([1.0, 2.0]), *(condition[:2] for condition in conditions))
        shapes = [{0: "batch"}] * len(arguments)
        torch.onnx.export(
            network.eval(), arguments, path, optimize=False, opset_version=23, dynamic_shapes=shapes, verbose=False
        )


def small(examples: Examples) -> Tensor:
    """The numbers of a table, or arrays whose maps are halved to SIDE, so that minutes give many updates."""
    numbers = examples if isinstance(examples, np.ndarray) else examples.select_dtypes("number").to_numpy()
    x = torch.tensor(numbers).float()
    return pad(avg_pool2d(x, 2), [(SIDE - x.shape[-1] // 2) // 2] * 4) if x.ndim == 4 else x


def normalised(data: DataSet, real: Split) -> Split:
    """Pictures from -1 to 1, and the channels of other data standardised."""
    training, unseen = map(small, real)
    if data.kind == "pictures":
        centre, scale = (training.max() + training.min()) / 2, (training.max() - training.min()) / 2
    else:
        scale, centre = torch.std_mean(training, [0, *range(2, training.ndim)], keepdim=True)
    return Split((training - centre) / scale, (unseen - centre) / scale)
