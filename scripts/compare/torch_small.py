#!/usr/bin/env python3
"""The PyTorch peer for small networks: times cycles of `geant4`, `showers`, and `table` with 256 channels.

It has their networks, losses and optimisers, and takes a whole batch at once. It leaves out the curves of the
transforms and all that a run only watches, so it errs in PyTorch's favour. It prints one line of JSON.
bench-pytorch --small runs it beside dmd2.
"""

import argparse
import copy
import json
import math
import resource
import statistics
import time
from collections.abc import Callable

import torch
import torch.nn.functional as F
from torch import Tensor, nn

LAYERS, ANGLES, RINGS = 45, 16, 9


class Embedding(nn.Module):
    def __init__(self, waves: int, channels: int) -> None:
        super().__init__()
        self.frequencies = 16 ** torch.linspace(0, 1, waves // 2)
        self.map = nn.Sequential(nn.Linear(waves, channels), nn.SiLU(), nn.Linear(channels, channels))
        self.numbers = nn.Linear(1, channels)

    def forward(self, level: Tensor, energy: Tensor) -> Tensor:
        angles = level[:, None] * self.frequencies
        return self.map(torch.cat([angles.cos(), angles.sin()], 1)) + self.numbers(energy)


class MLP(nn.Module):
    def __init__(self, values: int, channels: int, blocks: int) -> None:
        super().__init__()
        self.frequencies = [1, 2, 4, 8] if values <= 16 else []
        self.embedding = Embedding(channels, channels)
        self.input, self.output = (
            nn.Linear(values * (1 + 2 * len(self.frequencies)), channels),
            nn.Linear(channels, values),
        )
        self.first, self.affine, self.second = (
            nn.ModuleList(nn.Linear(channels, channels) for _ in range(2 * blocks)) for _ in range(3)
        )
        self.single = None if self.frequencies else nn.Linear(channels, 4 * values)

    def forward(self, x: Tensor, level: Tensor, known: Tensor, is_feature: bool = False) -> Tensor:
        embedding = F.silu(self.embedding(level, known))
        h = self.input(torch.cat([x] + [wave(f * x) for f in self.frequencies for wave in (torch.cos, torch.sin)], 1))
        for index in range(len(self.first) // 2 if is_feature else len(self.first)):
            h = h + self.second[index](F.silu(self.first[index](F.silu(h)) + self.affine[index](embedding)))
        if is_feature:
            return h
        if self.single is None:
            return self.output(F.silu(h))
        factor, height, slope, shift = self.single(embedding).chunk(4, 1)
        return self.output(F.silu(h)) + factor * x + height * torch.sigmoid(slope * x + shift)


class RingBlock(nn.Module):
    def __init__(self, channels: int) -> None:
        super().__init__()
        self.mix, self.affine = nn.Conv2d(channels, channels, 3, padding=(1, 0)), nn.Linear(3 * channels, 2 * channels)
        self.norm, self.output = nn.Parameter(torch.ones(2, channels)), nn.Linear(channels, channels)

    def forward(self, h: Tensor, embedding: Tensor) -> Tensor:
        mixed = self.mix(torch.cat([h[:, :, -1:], h, h[:, :, :1]], 2).permute(0, 3, 1, 2)).permute(0, 2, 3, 1)
        scale, shift = self.affine(torch.cat([embedding, h.mean(2)], 2))[:, :, None].chunk(2, 3)
        return h + self.output(
            F.silu((F.layer_norm(mixed, mixed.shape[2:]) * self.norm[0] + self.norm[1]) * (1 + scale) + shift)
        )


class Rings(nn.Module):
    """Showers are [N, layers, angles, rings], and `known` is [N, layers, rings + 7]."""

    def __init__(self, channels: int, blocks: int) -> None:
        super().__init__()
        self.embedding = Embedding(channels, 2 * channels)
        self.layer_input, self.layer_hidden = nn.Linear(RINGS + 7, 2 * channels), nn.Linear(2 * channels, 2 * channels)
        self.input, self.output = nn.Linear(4 * RINGS, channels), nn.Linear(channels, 2 * RINGS)
        self.blocks, self.depth_mean = (
            nn.ModuleList(RingBlock(channels) for _ in range(blocks)),
            nn.Linear(channels, channels, bias=False),
        )

    def forward(self, x: Tensor, level: Tensor, known: Tensor, is_feature: bool = False) -> Tensor:
        embedding = F.silu(
            self.layer_hidden(F.silu(self.layer_input(known) + self.embedding(level, known[:, 0, :1])[:, None]))
        )
        margins = x - 2 * known[:, :, None, :RINGS]
        h = self.input(
            torch.cat([x, x.roll(ANGLES // 2, 2), 2 * torch.sigmoid(6 * margins), F.silu(3 * margins) / 2], 3)
        )
        for index, block in enumerate(self.blocks):
            h = block(h, embedding)
            if index == 0:
                h = h + self.depth_mean(3 * h.mean(1, keepdim=True))
        offset, gain = self.output(h).chunk(2, 3)
        return offset + gain * x


def layer_observables(x: Tensor, known: Tensor) -> Tensor:
    """[N, layers, 159]: centres, widths, hits and shares of rings, products of neighbours, the brightest cells."""
    margins = 2 * x - known[:, :, None, :RINGS]
    soft = torch.sigmoid(margins / 0.15)
    hit = soft + ((margins > 0).float() - soft).detach()
    energies = hit * margins.exp()
    share = energies / (energies.sum((2, 3), keepdim=True) + 1e-6)
    root = (share + 1e-4).sqrt() - 1e-2
    radii, turns = torch.arange(RINGS) + 0.5, torch.arange(ANGLES)[:, None] * 2 * math.pi / ANGLES
    places = torch.stack([radii * turns.cos(), radii * turns.sin(), radii.expand(ANGLES, RINGS)], 2).flatten(0, 1)
    centres, squares = (share.flatten(2) @ torch.cat([places, places**2], 1)).chunk(2, 2)
    sums = [(squares - centres**2).relu(), hit.sum((2, 3))[..., None], hit.sum(2), share.sum(2)]
    for field in (hit, root):
        sums += [F.pad((field[:, step:] * field[:, :-step]).sum(2), (0, 0, 0, step)) for step in (1, 2, 4)]
        sums += [(field * field.roll(step, 2)).sum(2) for step in (1, 2, ANGLES // 2)] + [
            (field[..., 1:] * field[..., :-1]).sum(2)
        ]
    return torch.cat([centres, (torch.cat(sums, 2) + 0.05).sqrt(), root.flatten(2).topk(2).values, known[..., -8:]], 2)


class LayerHead(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.first, self.output = nn.Linear(159, 96), nn.Linear(64, 1)
        self.mix = nn.Sequential(
            nn.Conv1d(96, 96, 3, padding=1), nn.SiLU(), nn.Conv1d(96, 64, 3, padding=3, dilation=3), nn.SiLU()
        )
        self.whole = nn.Sequential(nn.Linear(160, 128), nn.SiLU(), nn.Linear(128, 1))

    def forward(self, rows: Tensor) -> Tensor:
        own = F.silu(self.first(rows + 0.15 * torch.randn_like(rows)))
        last = self.mix(own.mT).mT
        return torch.cat([self.output(last)[..., 0], self.whole(3 * torch.cat([own, last], 2).mean(1))], 1)


def denoised(network: nn.Module, x: Tensor, sigma: Tensor, known: Tensor, is_feature: bool = False) -> Tensor:
    own = sigma.view(-1, *[1] * (x.dim() - 1))
    variance = own**2 + 0.25
    y = network(x / variance.sqrt(), sigma.log() / 4, known, is_feature).float()
    return y if is_feature else 0.25 / variance * x + 0.5 * own / variance.sqrt() * y


def noised(x: Tensor) -> tuple[Tensor, Tensor]:
    sigma = 0.2 + 2 * torch.rand(len(x))
    return x + sigma.view(-1, *[1] * (x.dim() - 1)) * torch.randn_like(x), sigma


def orthogonalised(matrix: Tensor) -> Tensor:
    """Muon's iteration as dmd2 does it: for blocks of 128 rows, on the shorter side."""
    x = matrix.flatten(1).unflatten(0, (-1, min(128, len(matrix))))
    if is_tall := x.shape[1] > x.shape[2]:
        x = x.mT
    x = x / (x.norm(dim=(1, 2), keepdim=True) + 1e-30)
    gram, unit = x @ x.mT, 3.4445 * torch.eye(x.shape[1])
    whole = last = torch.baddbmm(gram, gram, gram, beta=-4.775, alpha=2.0315) + unit
    for _ in range(4):
        gram = last @ gram @ last
        last = torch.baddbmm(gram, gram, gram, beta=-4.775, alpha=2.0315) + unit
        whole = last @ whole
    return ((whole @ x).mT if is_tall else whole @ x).reshape(matrix.shape)


class Optimizer:
    def __init__(self, network: nn.Module, heads: nn.Module, has_muon: bool) -> None:
        self.weights = [*network.parameters(), *heads.parameters()]
        self.momenta = {
            w: torch.zeros_like(w) for w in network.parameters() if has_muon and min(len(w), w[0].numel()) >= 16
        }
        self.adam = torch.optim.AdamW([w for w in self.weights if w not in self.momenta], 1e-6, fused=True)

    def step(self, loss: Tensor) -> None:
        loss.backward(inputs=self.weights)
        nn.utils.clip_grad_norm_(self.weights, 1, foreach=True)
        self.adam.step()
        with torch.no_grad():
            for weight, momentum in self.momenta.items():
                assert weight.grad is not None
                weight.sub_(orthogonalised(weight.grad.lerp(momentum.lerp_(weight.grad, 0.5), 0.5)), alpha=1e-6)
        for weight in self.weights:
            weight.grad = None


def cycle_of(name: str, compiles: bool, is_bfloat16: bool) -> Callable[[], None]:
    shape, known_shape = {
        "geant4": ((16, LAYERS, ANGLES, RINGS), (16, LAYERS, RINGS + 7)),
        "showers": ((256, 374), (256, 1)),
        "table": ((512, 10), (512, 1)),
    }[name]
    teacher: nn.Module = (
        Rings(32, 4) if name == "geant4" else MLP(374, 512, 1) if name == "showers" else MLP(10, 256, 2)
    )
    student, critic, average = (copy.deepcopy(teacher) for _ in range(3))
    heads = nn.ModuleDict({"layers": LayerHead()} if name == "geant4" else {})
    if name == "table":
        heads["feature"] = nn.Sequential(nn.Linear(256, 256), nn.GroupNorm(1, 256), nn.SiLU(), nn.Linear(256, 1))
        heads["rows"] = nn.Sequential(nn.Linear(10, 128), nn.SiLU(), nn.Linear(128, 128), nn.SiLU(), nn.Linear(128, 1))
    observe = torch.compile(layer_observables, dynamic=False) if compiles else layer_observables
    for network in [teacher, student, critic, *heads.values()] if compiles else []:
        network.compile(dynamic=False)
    optimizers = Optimizer(student, nn.ModuleDict(), name != "showers"), Optimizer(critic, heads, name != "showers")
    real, known, start = torch.randn(shape) / 2, torch.randn(known_shape), torch.full(shape[:1], 2.5)
    matched = slice(4 if name == "geant4" else None)  # distil.matchedFraction

    def logits(x: Tensor) -> Tensor:
        return torch.cat(
            [heads["feature"](denoised(critic, *noised(x), known, True)), heads["rows"](torch.asinh(x))], 1
        )

    def cycle() -> None:
        with torch.autocast("cpu", torch.bfloat16, enabled=is_bfloat16):
            x = denoised(student, 2.5 * torch.randn(shape), start, known)
            with torch.no_grad():
                noisy = noised(x[matched])
                taught = denoised(teacher, *noisy, known[matched])
                error = (x[matched] - taught).abs().mean(tuple(range(1, x.dim())), keepdim=True)
                direction = (denoised(critic, *noisy, known[matched]) - taught) / error
            loss = (x[matched] * direction).mean()
            critic.requires_grad_(False)
            heads.requires_grad_(False)
            if name == "geant4":
                rows, real_rows = observe(x, known), observe(real, known)
                loss = loss + F.softplus(heads["layers"](real_rows) - heads["layers"](rows)).mean()
            elif name == "table":
                loss = loss + F.softplus(-logits(x)).mean()
                for own, others in zip(torch.asinh(x).chunk(4), real.chunk(4), strict=True):
                    loss = loss + 2 * torch.cdist(own, others).mean() - torch.cdist(own, own).mean()
            else:
                loss = loss + F.mse_loss(denoised(student, real, start, known), real)
        optimizers[0].step(loss)
        critic.requires_grad_(True)
        heads.requires_grad_(True)
        with torch.no_grad():
            torch._foreach_lerp_(list(average.parameters()), list(student.parameters()), 0.01)
        with torch.autocast("cpu", torch.bfloat16, enabled=is_bfloat16):
            x = x.detach()
            loss = F.mse_loss(denoised(critic, *noised(x[matched]), known[matched]), x[matched])
            if name == "geant4":
                loss = loss + F.softplus(heads["layers"](rows.detach()) - heads["layers"](real_rows)).mean()
            elif name == "table":
                loss = loss + (F.softplus(logits(x)) + F.softplus(-logits(real))).mean()
        optimizers[1].step(loss)

    return cycle


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("name", choices=["geant4", "showers", "table"])
    parser.add_argument("--threads", type=int, default=1)
    parser.add_argument("--cycles", type=int, default=20)
    parser.add_argument("--compile", action="store_true")
    parser.add_argument("--bf16", action="store_true")
    options = parser.parse_args()
    torch.set_num_threads(options.threads)
    torch.set_flush_denormal(True)
    cycle, seconds = cycle_of(options.name, options.compile, options.bf16), []
    for _ in range(3 + options.cycles):
        start = time.perf_counter()
        cycle()
        seconds.append(time.perf_counter() - start)
    memory_mib = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10
    print(json.dumps({"ranks": 1, "seconds_per_cycle": statistics.median(seconds[3:]), "peak_rss_mib": memory_mib}))


if __name__ == "__main__":
    main()
