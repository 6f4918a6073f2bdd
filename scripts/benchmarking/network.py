"""A small network that tells samples from real examples by their raw numbers. No loss of a student contains it."""

import torch
from torch import nn

EPOCHS, BATCH = 12, 64


def network(shape: torch.Size) -> nn.Module:
    """An MLP for rows, otherwise three convolutions."""
    if len(shape) == 1:
        return nn.Sequential(nn.Linear(shape[0], 128), nn.SiLU(), nn.Linear(128, 128), nn.SiLU(), nn.Linear(128, 1))
    convolution, pool = (nn.Conv1d, nn.AdaptiveAvgPool1d) if len(shape) == 2 else (nn.Conv2d, nn.AdaptiveAvgPool2d)
    layers: list[nn.Module] = []
    for inputs, outputs, stride in (shape[0], 16, 1), (16, 32, 2), (32, 64, 2):
        layers += [convolution(inputs, outputs, 3, stride, 1), nn.LeakyReLU(0.2)]
    return nn.Sequential(*layers, pool(2), nn.Flatten(), nn.Linear(64 << len(shape) - 1, 1))


def trained(examples: torch.Tensor, are_real: torch.Tensor) -> nn.Module:
    judge = network(examples.shape[1:])
    optimizer = torch.optim.AdamW(judge.parameters())
    schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, 5e-3, total_steps=EPOCHS * -(-len(examples) // BATCH))
    for _ in range(EPOCHS):
        for batch in torch.randperm(len(examples)).split(BATCH):
            optimizer.zero_grad()
            nn.functional.binary_cross_entropy_with_logits(judge(examples[batch])[:, 0], are_real[batch]).backward()
            optimizer.step()
            schedule.step()
    return judge


def with_differences(examples: torch.Tensor) -> torch.Tensor:
    """Adds channels with the differences along each axis, which are too small to see in a smooth map."""
    steps = [examples - examples.roll(1, axis) for axis in range(2, examples.ndim)]
    return torch.cat([examples, *(torch.asinh(100 * step) / 2 for step in steps)], 1)


def auc(real: torch.Tensor, samples: torch.Tensor) -> float:
    """The mean over two folds: each half is judged by a network that has learnt the other."""
    torch.manual_seed(0)
    axes = [0, *range(2, real.ndim)]
    examples = (torch.cat([real, samples]) - real.mean(axes, keepdim=True)) / (real.std(axes, keepdim=True) + 1e-9)
    examples = with_differences(examples)
    are_real = torch.cat([torch.ones(len(real)), torch.zeros(len(samples))])
    first, second = torch.randperm(len(examples)).chunk(2)
    total = 0.0
    for learnt, judged in (first, second), (second, first):
        logits = trained(examples[learnt], are_real[learnt])(examples[judged]).detach()[:, 0]
        margins = logits[are_real[judged] == 1, None] - logits[are_real[judged] == 0]
        total += (margins.sign().mean().item() + 1) / 4
    return total
