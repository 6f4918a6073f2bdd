"""Records tiny-autoencoder.safetensors and tiny-autoencoder-numbers.safetensors beside this file.

A network of TAEF2's form with random weights, written with PyTorch's own modules. Needs torch and safetensors. The numbers
were recorded with PyTorch 2.15 on a processor, in float32.
"""

from pathlib import Path

import torch
from safetensors.torch import save_file
from torch import nn

WIDTH, CHANNELS = 4, 3


class Block(nn.Module):
    def __init__(self, has_pool):
        super().__init__()
        width = WIDTH
        self.conv = nn.Sequential(
            nn.Conv2d(width, width, 3, padding=1), nn.ReLU(), nn.Conv2d(width, width, 3, padding=1), nn.ReLU(),
            nn.Conv2d(width, width, 3, padding=1))
        self.pool = nn.Sequential(
            nn.Conv2d(width, 4 * width, 1, bias=False), nn.GroupNorm(4, 4 * width), nn.ReLU(),
            nn.Conv2d(4 * width, width, 1, bias=False)) if has_pool else None

    def forward(self, x):
        if self.pool is not None:
            x = x + self.pool(x)
        return torch.relu(self.conv(x) + x)


class Bound(nn.Module):
    def forward(self, x):
        return torch.tanh(x / 3) * 3


def coders(has_pool):
    def convolution(inputs, outputs, **options):
        return nn.Conv2d(inputs, outputs, 3, padding=1, **options)

    def half():
        return convolution(WIDTH, WIDTH, stride=2, bias=False)

    def double():
        return nn.Upsample(scale_factor=2), convolution(WIDTH, WIDTH, bias=False)

    encoder = nn.Sequential(
        convolution(3, WIDTH), half(), Block(False), half(), half(), Block(has_pool), Block(has_pool),
        convolution(WIDTH, CHANNELS))
    decoder = nn.Sequential(
        Bound(), convolution(CHANNELS, WIDTH), nn.ReLU(), Block(has_pool), *double(), *double(), Block(False), *double(),
        convolution(WIDTH, 3))
    return encoder, decoder


@torch.no_grad()
def main():
    torch.manual_seed(1)
    folder = Path(__file__).parent
    weights = {}
    for name, coder in zip(("encoder", "decoder"), coders(True)):
        for key, value in coder.state_dict().items():
            # Larger than PyTorch's own start, so that images differ; exact in 16 bits, as they are stored.
            value = 1 + 0.3 * torch.randn(value.shape) if key.endswith("pool.1.weight") else 1.8 * value
            weights[f"{name}.{key}"] = (value + 0.1 * torch.randn(value.shape)).half()
    weights["latents.mean"] = torch.tensor([0.5, -0.25, 0.125]).half()
    weights["latents.deviation"] = torch.tensor([0.5, 1.5, 0.75]).half()
    save_file(weights, folder / "tiny-autoencoder.safetensors")

    images = (torch.rand(2, 3, 16, 16) * 2 - 1).half().float()
    numbers = {"images": images.permute(0, 2, 3, 1).half()}
    for name, has_pool in ("taef2", True), ("taesd", False):
        encoder, decoder = coders(has_pool)
        for half, coder in ("encoder.", encoder), ("decoder.", decoder):
            state = {key.removeprefix(half): v.float() for key, v in weights.items() if key.startswith(half)}
            coder.load_state_dict({key: v for key, v in state.items() if has_pool or ".pool." not in key})
        latents = encoder(images / 2 + 0.5)
        numbers[f"{name}.latents"] = latents.permute(0, 2, 3, 1)
        numbers[f"{name}.decoded"] = (decoder(latents).clamp(0, 1) * 2 - 1).permute(0, 2, 3, 1)
        for key in "latents", "decoded":
            value = numbers[f"{name}.{key}"]
            inside = (value.abs() < 1).float().mean()
            print(name, key, f"mean {value.mean():.3f} deviation {value.std():.3f} inside {inside:.2f}")
    save_file({name: value.contiguous() for name, value in numbers.items()}, folder / "tiny-autoencoder-numbers.safetensors")


main()
