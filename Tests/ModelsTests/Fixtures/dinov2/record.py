"""Writes a small random Dinov2Model into this folder, and what transformers, PyTorch and SciPy compute with it."""

from pathlib import Path

import numpy
import scipy.linalg
import torch
import transformers
from safetensors.torch import save_file

FOLDER = Path(__file__).parent
torch.manual_seed(3)
model = transformers.Dinov2Model(
    transformers.Dinov2Config(hidden_size=8, num_hidden_layers=2, num_attention_heads=2, image_size=19 * 14, patch_size=14)).eval()
for name, value in model.named_parameters():
    deviation = value[0].numel() ** -0.5 if value.dim() in (2, 4) else 0.3
    torch.nn.init.normal_(value, mean=float("norm" in name and name.endswith("weight") or "lambda" in name), std=deviation)
model.save_pretrained(FOLDER)


def pictures(count, height, width, channels):
    """Waves from -1.2 to 1.2, which DINOv2Tests computes too, [N, H, W, C]."""
    index = torch.arange(count * height * width * channels, dtype=torch.float64)
    return (1.2 * torch.sin(0.001 * index ** 1.5)).float().reshape(count, height, width, channels)


def features(images):
    levels = ((images + 1) * 127.5 + 0.5).floor().clamp(0, 255).permute(0, 3, 1, 2).expand(-1, 3, -1, -1) / 255
    resized = torch.nn.functional.interpolate(levels, size=(224, 224), mode="bicubic", antialias=True)
    mean, deviation = (torch.tensor(values).view(1, 3, 1, 1) for values in ([0.485, 0.456, 0.406], [0.229, 0.224, 0.225]))
    with torch.no_grad():
        return model((resized - mean) / deviation).pooler_output.contiguous()


def distance(first, second):
    a, b = (numpy.cov(rows, rowvar=False) for rows in (first, second))
    return ((first.mean(0) - second.mean(0)) ** 2).sum() + numpy.trace(a + b - 2 * scipy.linalg.sqrtm(a @ b).real)


recorded = {name: features(pictures(*shape)) for name, shape in
            {"small": (12, 32, 32, 3), "grey": (12, 8, 8, 1), "large": (1, 300, 250, 3)}.items()}
recorded["distance"] = torch.tensor([distance(recorded["small"].double().numpy(), recorded["grey"].double().numpy())]).float()
save_file(recorded, FOLDER / "recorded.safetensors")
