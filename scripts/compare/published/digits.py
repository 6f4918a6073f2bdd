"""A flow transformer for MNIST, which its owner samples with classifier-free guidance."""

import gzip
from functools import cached_property
from pathlib import Path

import numpy as np
import torch
from benchmarking.judges import frechet_distance
from torch import Tensor, nn

from . import Teacher, use_clone

GUIDANCE, GUIDED_TIMES = 2.0, (0.3, 0.7)
TRAINING_COUNT, SAMPLES_EACH = 8000, 5


def read_idx(path: Path, header_bytes: int) -> Tensor:
    return torch.tensor(np.frombuffer(gzip.decompress(path.read_bytes()), np.uint8, offset=header_bytes))


class Digits(Teacher):
    data: Tensor

    def __init__(self, sources: Path) -> None:
        clone = sources / "MNIST-diffusion"
        use_clone(clone, "lightning")
        from diffusion import architecture, generate

        self.solver = generate.SDESolver
        self.model = architecture.DiffusionViT().eval()
        self.model.load_state_dict(torch.load(clone / "parameters/MNIST/DiffusionViT.pth", "cpu"))
        order = np.random.default_rng(0).permutation(10_000)
        images = read_idx(sources / "t10k-images-idx3-ubyte.gz", 16).view(-1, 1, 28, 28)[order] / 255
        labels = read_idx(sources / "t10k-labels-idx1-ubyte.gz", 8)[order].long()
        asked = torch.arange(TRAINING_COUNT, len(images)).repeat(SAMPLES_EACH)
        self.data, self.unseen = images[:TRAINING_COUNT], images[asked]
        self.conditions, self.asked = {"y": labels[:TRAINING_COUNT]}, {"y": labels[asked]}
        self.conventions = {"prediction": "x0", "schedule": "flow time=remaining"}
        self.conventions |= {"guidance": GUIDANCE, "unconditional": -1, "guided_times": GUIDED_TIMES}

    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        return self.fast_sampler(50, noise, **conditions)

    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        solver = self.solver(self.model, conditions["y"], GUIDANCE, *GUIDED_TIMES, diffusion=0.0)
        return solver.solve(noise, num_steps=steps)

    @cached_property
    def classifier(self) -> nn.Sequential:
        with torch.random.fork_rng(), torch.enable_grad():
            torch.manual_seed(0)
            layers = [nn.Conv2d(1, 16, 5, 2), nn.ReLU(), nn.Conv2d(16, 32, 3, 2), nn.ReLU(), nn.Flatten()]
            network = nn.Sequential(*layers, nn.Linear(800, 64), nn.ReLU(), nn.Linear(64, 10))
            optimizer = torch.optim.Adam(network.parameters(), 2e-3)
            for batch in torch.randint(TRAINING_COUNT, (1000, 64)):
                optimizer.zero_grad()
                nn.functional.cross_entropy(network(self.data[batch]), self.conditions["y"][batch]).backward()
                optimizer.step()
        return network

    def figures(self, samples: Tensor) -> dict[str, float]:
        """The distances are Fréchet's, in the classifier's last hidden layer."""
        images = samples.clamp(0, 1)
        drawn, unseen, seen = (self.classifier[:-2](part).numpy() for part in (images, self.unseen, self.data))
        are_right = self.classifier(images).argmax(1) == self.asked["y"]
        return {
            "distance to unseen digits": frechet_distance(drawn, unseen),
            "right class, %": 100 * are_right.float().mean().item(),
            "to training digits": frechet_distance(drawn, seen),
        }

    def picture(self, samples: Tensor) -> Tensor:
        return torch.hstack([image for digit in range(10) for image in samples[self.asked["y"] == digit][:3, 0]])
