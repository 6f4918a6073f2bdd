"""EDM's networks as plain functions of their weights. record-edm shows that they agree with the official program."""

import math
from typing import Any

import torch
import torch.nn.functional as F
from recording import Weights, per_image
from torch import Tensor


class Denoiser:
    """ADM, DDPM++ or NCSN++ with EDM's preconditioning. A layer exists if it has weights."""

    def __init__(self, config: dict[str, Any], weights: Weights) -> None:
        self.config, self.network, self.weights = config, config["network"], weights
        self.used: set[str] = set()
        self.is_adm = self.network["model_type"] == "DhariwalUNet"
        self.sum_scale = 1 if self.is_adm else math.sqrt(0.5)
        taps = torch.tensor(self.network.get("resample_filter", [1, 1])).float()
        self.filter, self.filter_padding = torch.outer(taps, taps) / taps.sum() ** 2, (len(taps) - 1) // 2
        levels = len(self.network["channel_mult"])
        self.sides = [f"{config['resolution'] >> level}x{config['resolution'] >> level}" for level in range(levels)]

    def has(self, layer: str) -> bool:
        return f"model.{layer}.weight" in self.weights

    def layer(self, name: str) -> tuple[Tensor, Tensor | None]:
        self.used |= {f"model.{name}.weight", f"model.{name}.bias"}
        return self.weights[f"model.{name}.weight"], self.weights.get(f"model.{name}.bias")

    def convolved(self, name: str, x: Tensor) -> Tensor:
        weight, bias = self.layer(name)
        return F.conv2d(x, weight, bias, padding=weight.shape[-1] // 2)

    def normed(self, name: str, x: Tensor) -> Tensor:
        return F.group_norm(x, min(32, x.shape[1] // 4), *self.layer(name), eps=1e-5 if self.is_adm else 1e-6)

    def filtered(self, x: Tensor, padding: int, is_up: bool = False) -> Tensor:
        kernel = self.filter.repeat(x.shape[1], 1, 1, 1)
        if is_up:
            return F.conv_transpose2d(x, 4 * kernel, stride=2, padding=padding, groups=x.shape[1])
        return F.conv2d(x, kernel, stride=2, padding=padding, groups=x.shape[1])

    def block(self, name: str, x: Tensor, embedding: Tensor) -> Tensor:
        h = F.silu(self.normed(name + ".norm0", x))
        if name.endswith(("_up", "_down")):
            h, x = (self.filtered(value, self.filter_padding, name.endswith("_up")) for value in (h, x))
        h = self.convolved(name + ".conv0", h)
        affine = F.linear(embedding, *self.layer(name + ".affine"))[:, :, None, None]
        if self.is_adm:
            scale, shift = affine.chunk(2, 1)
            h = self.normed(name + ".norm1", h) * (1 + scale) + shift
        else:
            h = self.normed(name + ".norm1", h + affine)
        straight = self.convolved(name + ".skip", x) if self.has(name + ".skip") else x
        x = (self.convolved(name + ".conv1", F.silu(h)) + straight) * self.sum_scale
        if not self.has(name + ".qkv"):
            return x
        heads = x.shape[1] // 64 if self.is_adm else 1
        qkv = self.convolved(name + ".qkv", self.normed(name + ".norm2", x))
        q, k, v = qkv.reshape(len(x) * heads, x.shape[1] // heads, 3, -1).unbind(2)
        attended = v @ (q.mT @ k / math.sqrt(q.shape[1])).softmax(2).mT
        return (x + self.convolved(name + ".proj", attended.reshape(x.shape))) * self.sum_scale

    def embedding(self, sigma: Tensor, labels: Tensor | None) -> Tensor:
        half, classes = self.layer("map_layer0")[0].shape[1] // 2, self.config["label_dim"]
        if "model.map_noise.freqs" in self.weights:
            frequencies = 2 * math.pi * self.weights["model.map_noise.freqs"]
        else:
            frequencies = 1e-4 ** (torch.arange(half) / (half if self.is_adm else half - 1))
        angles = torch.outer(sigma.log() / 4, frequencies)
        label: Tensor | int = 0
        if classes:
            one_hot = F.one_hot(labels, classes).float() * (1 if self.is_adm else math.sqrt(classes))
            label = F.linear(one_hot, *self.layer("map_label"))
        h = torch.cat([angles.cos(), angles.sin()] if self.is_adm else [angles.sin(), angles.cos()], 1)
        h = F.silu(F.linear(h if self.is_adm else h + label, *self.layer("map_layer0")))
        return F.silu(F.linear(h, *self.layer("map_layer1")) + (label if self.is_adm else 0))

    def encoded(self, image: Tensor, embedding: Tensor) -> list[Tensor]:
        outputs = [self.convolved(f"enc.{self.sides[0]}_conv", image)]
        for side in self.sides:
            if side != self.sides[0]:
                outputs.append(self.block(f"enc.{side}_down", outputs[-1], embedding))
            if self.has(f"enc.{side}_aux_residual"):
                weight, bias = self.layer(f"enc.{side}_aux_residual")
                smaller = self.filtered(F.conv2d(image, weight, bias, padding=1 + self.filter_padding), 0)
                image = outputs[-1] = (outputs[-1] + smaller) * self.sum_scale
            for index in range(self.network["num_blocks"]):
                outputs.append(self.block(f"enc.{side}_block{index}", outputs[-1], embedding))
        return outputs

    def __call__(self, noisy: Tensor, sigma: Tensor, labels: Tensor | None) -> tuple[Tensor, Tensor]:
        """The denoised images, and the bottleneck."""
        s, d = per_image(sigma), self.config["sigma_data"]
        spread, embedding = (s * s + d * d).sqrt(), self.embedding(sigma, labels)
        skips = self.encoded(noisy / spread, embedding)
        x = bottleneck = skips[-1]
        for side in reversed(self.sides):
            for name in ["in0", "in1"] if side == self.sides[-1] else ["up"]:
                x = self.block(f"dec.{side}_{name}", x, embedding)
            for index in range(self.network["num_blocks"] + 1):
                x = self.block(f"dec.{side}_block{index}", torch.cat([x, skips.pop()], 1), embedding)
        last = "out" if self.is_adm else f"dec.{self.sides[0]}_aux"
        x = self.convolved(last + "_conv", F.silu(self.normed(last + "_norm", x)))
        return (d / spread) ** 2 * noisy + s * d / spread * x, bottleneck
