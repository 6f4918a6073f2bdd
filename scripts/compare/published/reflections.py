"""A flow for path tracing (Fu et al. 2024): where a measured material reflects light, given where it comes from."""

from pathlib import Path

import mitsuba
import torch
from torch import Tensor, nn

from . import Teacher, auc, use_clone

# The default of the repository's training.
MATERIAL = "aniso_brushed_aluminium_1_rgb"
TRAINING_COUNT, ASKED_COUNT, CANDIDATES = 20_000, 5000, 16
# The owner draws the targets of the paper's distillation with so many steps of Euler's method.
OWN_STEPS = 256


class Standardised(nn.Module):
    """The flow starts from a normal distribution that a second network fits. Here its units are those of the rows."""

    def __init__(self, flow: nn.Module, start: nn.Module) -> None:
        super().__init__()
        self.flow, self.start = flow, start.requires_grad_(False)

    def units(self, incoming: Tensor) -> tuple[Tensor, Tensor]:
        mean, log_deviation = self.start(incoming).chunk(2, 1)
        return mean, log_deviation.exp()

    def forward(self, noisy: Tensor, time: Tensor, incoming: Tensor) -> Tensor:
        mean, deviation = self.units(incoming)
        return self.flow(mean + deviation * noisy, time[:, None], incoming) / deviation


def reflected(measurement: Path, incoming: Tensor) -> Tensor:
    """Mitsuba's proposals, resampled by their luminance. Directions are projected onto the unit disc."""
    mitsuba.set_variant("scalar_rgb")
    material = mitsuba.load_dict({"type": "measured", "filename": str(measurement)})
    context, surface, outgoing = mitsuba.BSDFContext(), mitsuba.SurfaceInteraction3f(), []
    for x, y in incoming.tolist():
        surface.wi = [x, y, (1 - x * x - y * y) ** 0.5]
        proposals = [material.sample(context, surface, 0, point) for point in torch.rand(CANDIDATES, 2).tolist()]
        weights = torch.tensor([mitsuba.luminance(colour) for _, colour in proposals])
        chosen = proposals[weights.clamp(min=1e-20).multinomial(1)][0].wo
        outgoing.append([chosen.x, chosen.y])
    return torch.tensor(outgoing)


class Reflections(Teacher):
    batch = ASKED_COUNT

    def __init__(self, sources: Path) -> None:
        clone = sources / "BSDF_diffusion_sampling/rendering"
        use_clone(clone)
        from utils.model import NN_cond_pos_simpler, NN_cond_pretrain_disk_one

        flow, start = NN_cond_pos_simpler(5, 2), NN_cond_pretrain_disk_one(2, POSITIONAL_ENCODING_BASIS_NUM=3)
        for network, name in (flow, "diffusion"), (start, "pretrain"):
            weights = clone / f"checkpoints_new/{MATERIAL}_disk/brdf_{name}_network{MATERIAL}.pth"
            network.load_state_dict(torch.load(weights, "cpu"))
        self.model = Standardised(flow, start).eval()
        torch.manual_seed(1)
        area, turn = torch.rand(2, TRAINING_COUNT + ASKED_COUNT)
        seen, asked = torch.view_as_real(torch.polar(area.sqrt(), 2 * torch.pi * turn)).split(TRAINING_COUNT)
        incoming = torch.cat([seen, asked, asked])
        mean, deviation = self.model.units(incoming)
        rows = (reflected(clone / f"measuredbsdfs/{MATERIAL}.bsdf", incoming) - mean) / deviation
        self.data, self.unseen, self.others = rows.split([TRAINING_COUNT, ASKED_COUNT, ASKED_COUNT])
        self.conditions, self.asked = {"incoming": seen}, {"incoming": asked}
        self.conventions = {"prediction": "reverseFlow", "schedule": "flow time=remaining"}

    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        return self.fast_sampler(OWN_STEPS, noise, **conditions)

    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        """The repository's loop needs CUDA."""
        for time in torch.arange(steps) / steps:
            noise = noise + self.model(noise, time.expand(len(noise)), **conditions) / steps
        return noise

    def figures(self, samples: Tensor) -> dict[str, float]:
        """The AUC is against other real reflections of the same light. A direction outside the disc is lost."""
        incoming = self.asked["incoming"]
        mean, deviation = self.model.units(incoming)
        real, drawn = (torch.cat([rows, incoming], 1).tolist() for rows in (self.others, samples))
        are_lost = (mean + deviation * samples).norm(dim=1) > 1
        return {"AUC": auc(real, drawn), "lost, %": 100 * are_lost.float().mean().item()}

    def picture(self, samples: Tensor) -> Tensor:
        """Histograms of the rows, for light from each quadrant."""
        quadrants = (self.asked["incoming"] > 0).long() @ torch.tensor([1, 2])
        counts = [torch.histogramdd(samples[quadrants == part], 48, range=[-3, 3] * 2).hist for part in range(4)]
        return (torch.hstack(counts) / 20).sqrt()
