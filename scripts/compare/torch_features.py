"""Feature matching in plain PyTorch, for `torch_dmd2.py --features`.

It has the ResNet, the layers and the moments of dmd2. It leaves out the random shifts, the ripples and the metric, so
it errs in PyTorch's favour.
"""

from pathlib import Path

import torch
import torch.nn.functional as F
from safetensors.torch import load_file
from torch import Tensor, nn

WEIGHTS = Path(__file__).resolve().parents[2] / "Sources/Models/Weights/resnet18.safetensors"
WIDTHS = [64, 128, 256, 448, 3, 192]


class ResNetFeatures(nn.Module):
    def __init__(self, memory_format: torch.memory_format) -> None:
        super().__init__()
        self.weights = {
            name: values.to(torch.float32, memory_format=memory_format) if values.ndim == 4 else values.float()
            for name, values in load_file(WEIGHTS).items()
        }

    def layer(self, x: Tensor, name: str, stride: int = 1) -> Tensor:
        kernel = self.weights[f"{name}.weight"]
        return F.conv2d(x, kernel, self.weights[f"{name}.bias"], stride, kernel.shape[-1] // 2)

    def forward(self, pictures: Tensor) -> list[Tensor]:
        """The rows `[examples * places, width]` of each layer."""
        x = F.max_pool2d(self.layer(F.interpolate(pictures, scale_factor=2, mode="bilinear"), "conv1", 2), 3, 2, 1)
        x, stages = x.relu(), []
        for stage in 1, 2, 3:
            for name, stride in (f"layer{stage}.0", min(stage, 2)), (f"layer{stage}.1", 1):
                change = self.layer(self.layer(x, f"{name}.conv1", stride).relu(), f"{name}.conv2")
                x = (change + (x if stride == 1 else self.layer(x, f"{name}.downsample.0", stride))).relu()
            stages.append(x)
        means = torch.cat([stage.mean((2, 3)) for stage in stages], 1)
        wholes = [means, pictures.mean((2, 3)), F.adaptive_avg_pool2d(pictures, 8).flatten(1)]
        return [stage.permute(0, 2, 3, 1).flatten(0, 2) for stage in stages] + wholes


class FeatureMatching:
    """The real moments are final, as in all but the first steps of a run. Here they are those of unit noise."""

    def __init__(self, compiles: bool, is_channels_last: bool) -> None:
        self.network = ResNetFeatures(torch.channels_last if is_channels_last else torch.contiguous_format)
        if compiles:
            self.network.compile(dynamic=False)
        self.real = [(torch.zeros(width).double(), torch.eye(width).double()) for width in WIDTHS]
        self.generated = [(torch.zeros(width), torch.eye(width)) for width in WIDTHS]

    def loss(self, pictures: Tensor) -> Tensor:
        """A number whose gradient is that of feature matching. Moves the generated moments."""
        terms = []
        for rows, (real_mean, target), (mean, covariance) in zip(
            self.network(pictures), self.real, self.generated, strict=True
        ):
            with torch.no_grad(), torch.autocast("cpu", enabled=False):
                values, ridge = rows.float(), 0.03 * torch.eye(len(mean))
                own = torch.cholesky_inverse(torch.linalg.cholesky((covariance + ridge).double()))
                slope = F.linear(values, (target - own).float(), (own @ mean.double() - target @ real_mean).float())
                centred = values - mean
                covariance.lerp_(centred.T @ centred / len(centred), 0.1)
                mean.lerp_(values.mean(0), 0.8)
            terms.append((rows * slope).mean())
        return torch.stack(terms).sum()
