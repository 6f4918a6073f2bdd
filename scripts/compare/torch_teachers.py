#!/usr/bin/env python3
"""Trains a teacher in PyTorch with another project's network class, schedule and sampler.

    torch_teachers.py {ecg,fashion,relief} DATA.npz FOLDER [--minutes 12]

FOLDER gets model.pt, model.onnx, train.npz, unseen.npz (the last 1,500 examples), and teacher.npz: samples of 50 steps
for the conditions of unseen.npz. Needs diffusers, monai, denoising-diffusion-pytorch and onnxscript.
"""

import argparse
import time
from pathlib import Path

import numpy as np
import torch
from torch import Tensor, nn
from torch.nn.functional import interpolate, mse_loss

UNSEEN, STEPS = 1500, 50


def solve(model: nn.Module, betas: Tensor, prediction: str, x: Tensor, *conditions: Tensor) -> Tensor:
    """diffusers' DPM-Solver++ at Karras's levels. Evenly spaced steps would lose the fine structure."""
    from diffusers import DPMSolverMultistepScheduler

    # The last steps of the cosine schedule would spread the levels up to sigma 20,000.
    solver = DPMSolverMultistepScheduler(
        990,
        trained_betas=betas[:990].numpy(),
        prediction_type=prediction,
        use_karras_sigmas=True,
        # Without new noise, the first errors of predicted noise stay in the samples.
        algorithm_type="sde-dpmsolver++" if prediction == "epsilon" else "dpmsolver++",
    )
    solver.set_timesteps(STEPS)
    for step in solver.timesteps:
        x = solver.step(model(x, step.expand(len(x)), *conditions), step, x).prev_sample
    return x


class Series(nn.Module):
    """lucidrains' Unet1D: v, on the cosine schedule."""

    def __init__(self) -> None:
        from denoising_diffusion_pytorch import GaussianDiffusion1D, Unet1D

        super().__init__()
        self.net = Unet1D(32, dim_mults=(1, 1, 1, 1), channels=2)
        process = GaussianDiffusion1D(self.net, seq_length=128, objective="pred_v", auto_normalize=False)
        self.loss, self.draw = process.forward, lambda noise: solve(self, process.betas, "v_prediction", noise)

    def forward(self, x: Tensor, step: Tensor) -> Tensor:
        return self.net(x, step)


class Pictures(nn.Module):
    """diffusers' UNet2DModel with classes: epsilon, on linear betas."""

    def __init__(self) -> None:
        from diffusers import DDPMScheduler, UNet2DModel

        super().__init__()
        self.net = UNet2DModel(
            28,
            1,
            1,
            block_out_channels=(16, 32, 32),
            down_block_types=("DownBlock2D",) * 3,
            up_block_types=("UpBlock2D",) * 3,
            layers_per_block=1,
            norm_num_groups=4,
            attention_head_dim=32,
            num_class_embeds=10,
        )
        self.scheduler = DDPMScheduler()

    def forward(self, x: Tensor, step: Tensor, label: Tensor) -> Tensor:
        return self.net(x, step, label).sample

    def loss(self, x: Tensor, label: Tensor) -> Tensor:
        noise, step = torch.randn_like(x), torch.randint(1000, (len(x),))
        return mse_loss(self(self.scheduler.add_noise(x, noise, step), step, label), noise)

    def draw(self, x: Tensor, label: Tensor) -> Tensor:
        return solve(self, self.scheduler.betas, "epsilon", x, label)


class Maps(nn.Module):
    """MONAI's DiffusionModelUNet, given a coarse map: rectified flow."""

    def __init__(self) -> None:
        # MONAI still asks for this part of TorchScript, which PyTorch 2.16 lacks.
        vars(torch.jit).setdefault("interface", lambda kind: kind)
        from monai.networks.nets import DiffusionModelUNet
        from monai.networks.schedulers import RFlowScheduler

        super().__init__()
        self.net = DiffusionModelUNet(2, 2, 1, 1, (16, 32, 32), (False,) * 3, norm_num_groups=4, num_head_channels=32)
        scheduler = RFlowScheduler(use_discrete_timesteps=False, sample_method="logit-normal", loc=-1.5, scale=1.7)
        self.times, self.noised = scheduler.sample_timesteps, scheduler.add_noise

    def forward(self, x: Tensor, time: Tensor, coarse: Tensor) -> Tensor:
        return self.net(torch.cat([x, interpolate(coarse, scale_factor=4, mode="bilinear")], 1), time)

    def loss(self, x: Tensor, coarse: Tensor) -> Tensor:
        noise, time = torch.randn_like(x), self.times(x)
        return mse_loss(self(self.noised(x, noise, time), time, coarse), x - noise)

    def draw(self, x: Tensor, coarse: Tensor) -> Tensor:
        times = 1000 * torch.linspace(1, 0, STEPS + 1) ** 2
        for now, then in zip(times, times[1:], strict=False):
            x = x + self(x, now.expand(len(x)), coarse) * (now - then) / 1000
        return x


def arrays(name: str, path: Path) -> dict[str, np.ndarray]:
    """The values and conditions as the network sees them."""
    file = np.load(path)
    x = file["values"].astype("f4")
    if name == "fashion":
        return {"values": 2 * x / x.max() - 1, "label": file["classes"].argmax(1)}
    found = {"values": x} | ({"coarse": file["coarse"].astype("f4").reshape(-1, 1, 8, 8)} if name == "relief" else {})
    return {key: (array - x.mean()) / x.std() for key, array in found.items()}


NETWORKS: dict[str, type[Series | Pictures | Maps]] = {"ecg": Series, "fashion": Pictures, "relief": Maps}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", choices=NETWORKS)
    parser.add_argument("data", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--minutes", type=float, default=12, help="of processor time")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    torch.manual_seed(0)
    torch.set_flush_denormal(True)
    data, model = arrays(options.name, options.data), NETWORKS[options.name]()
    for part, rows in ("train", slice(-UNSEEN)), ("unseen", slice(-UNSEEN, None)):
        np.savez(options.folder / part, allow_pickle=False, **{name: array[rows] for name, array in data.items()})
    x, *conditions = tensors = [torch.from_numpy(array) for array in data.values()]

    optimizer, start, steps = (
        torch.optim.Adam(model.parameters(), betas=(0.9, 0.99), fused=True),
        time.process_time(),
        0,
    )
    while (left := 1 - (time.process_time() - start) / (60 * options.minutes)) > 0:
        steps += 1
        optimizer.param_groups[0]["lr"] = 3e-3 * min(steps / 100, 1, 1.5 * left)
        batch = torch.randint(len(x) - UNSEEN, (16,))
        optimizer.zero_grad()
        model.loss(*(tensor[batch] for tensor in tensors)).backward()
        nn.utils.clip_grad_norm_(model.parameters(), 1)
        optimizer.step()
    print(steps, "steps,", sum(weight.numel() for weight in model.parameters()), "weights", flush=True)
    torch.save(model.eval().state_dict(), options.folder / "model.pt")

    times = torch.tensor([1.0, 2.0] if options.name == "relief" else [1, 2])
    args = (x[:2], times, *(condition[:2] for condition in conditions))
    shapes = [{0: "batch"}] * len(args)
    torch.onnx.export(
        model, args, options.folder / "model.onnx", optimize=False, opset_version=23, dynamic_shapes=shapes
    )
    with torch.no_grad():
        batches = zip(*(tensor[-UNSEEN:].split(25) for tensor in tensors), strict=True)
        samples = [model.draw(torch.randn_like(first), *rest) for first, *rest in batches]
    np.savez(options.folder / "teacher", values=torch.cat(samples).numpy())


if __name__ == "__main__":
    main()
