"""Two for One (Arts et al. 2023) draws alanine dipeptide's five backbone atoms. Its noise is an energy's gradient."""

from pathlib import Path

import numpy as np
import torch
from scipy.linalg import helmert
from scipy.spatial.transform import Rotation
from torch import Tensor, nn
from torch._decomp import get_decompositions
from torch.fx.experimental.proxy_tensor import make_fx

from . import Teacher, auc, ddim_of_epsilon, use_clone

ATOMS, STEPS, ANGSTROMS = 5, 1000, 0.9449279
# The frames are in the order of their simulation. The first are for the run, and the rest alternate.
TRAINING_COUNT = 8000
# Sigma is 5 here.
FIRST_FAST_TIME = 872
# The positions and their noise have the mean 0, so a row has their 12 coordinates in an orthonormal basis.
BASIS = torch.tensor(np.kron(helmert(ATOMS), np.eye(3))).float()


def as_rows(positions: Tensor) -> Tensor:
    return positions.flatten(1) @ BASIS.T


def as_positions(rows: Tensor) -> Tensor:
    return (rows @ BASIS).unflatten(1, (ATOMS, 3))


class Noise(nn.Module):
    """PyTorch cannot export the network's call of autograd, so both passes are recorded as plain operations."""

    def __init__(self, network: nn.Module) -> None:
        super().__init__()
        self.network = network

        def predict(weights: dict[str, Tensor], positions: Tensor, time: Tensor) -> Tensor:
            return torch.func.functional_call(network, weights, (positions, torch.eye(ATOMS), time))

        simpler = get_decompositions([torch.ops.aten.native_layer_norm, torch.ops.aten.native_layer_norm_backward])
        weights = {name: weight.detach() for name, weight in network.named_parameters()}
        self.passes = make_fx(predict, simpler, "symbolic")(weights, torch.zeros(7, ATOMS, 3), torch.zeros(7))

    def forward(self, noisy: Tensor, time: Tensor) -> Tensor:
        return as_rows(self.passes(dict(self.network.named_parameters()), as_positions(noisy), time / STEPS))


def shapes(rows: Tensor) -> tuple[Tensor, Tensor, Tensor]:
    """The four bonds' lengths in ångströms, the cosines of the three angles, and the dihedral angles phi and psi."""
    bonds = ANGSTROMS * as_positions(rows).diff(dim=1)
    units = nn.functional.normalize(bonds, dim=2)
    normals = units[:, :-1].cross(units[:, 1:], 2)
    sines, cosines = (units[:, :-2] * normals[:, 1:]).sum(2), (normals[:, :-1] * normals[:, 1:]).sum(2)
    return bonds.norm(dim=2), (units[:, :-1] * units[:, 1:]).sum(2), sines.atan2(cosines)


class Peptides(Teacher):
    """It comes without its data. CGnet has a simulation of the same atoms, which is turned at random as those were."""

    own_count = 200

    def __init__(self, sources: Path) -> None:
        clone = sources / "two-for-one-diffusion"
        use_clone(clone, "mdtraj")
        from models.ddpm import GaussianDiffusion
        from models.graph_transformer import GraphTransformer

        inputs = {"use_intrinsic_coords": True, "use_abs_coords": False, "use_distances": False}
        network = GraphTransformer(ATOMS, 96, n_layers=2, **inputs)
        self.process = GaussianDiffusion(network, torch.eye(ATOMS), ATOMS, STEPS).eval()
        stored = torch.load(clone / "saved_models/alanine/fold1/model-best.pt", "cpu")["ema"]
        self.process.load_state_dict({key: stored[f"ema_model.{key}"] for key in self.process.state_dict()})
        self.model = Noise(network).eval()
        frames = np.load(sources / "cgnet/examples/data/ala2_coordinates.npy")
        rows = as_rows(torch.tensor(frames @ Rotation.random(len(frames), 0).as_matrix() / ANGSTROMS).float())
        self.data, rest = rows.split(TRAINING_COUNT)
        self.unseen, self.others = rest[::2], rest[1::2]
        self.conditions, self.asked = {}, {}
        self.conventions = {"prediction": "epsilon", "schedule": "cosine"}

    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        return as_rows(self.process.sample(len(noise)))

    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        return ddim_of_epsilon(self.model, noise, self.process.alphas_cumprod, FIRST_FAST_TIME, steps)

    def figures(self, samples: Tensor) -> dict[str, float]:
        real, drawn = shapes(self.others), shapes(samples)
        return {
            "AUC": auc(torch.cat(real, 1).tolist(), torch.cat(drawn, 1).tolist()),
            "of the dihedrals": auc(real[2].tolist(), drawn[2].tolist()),
            "bonds' error, pm": 100 * (drawn[0] - real[0].mean(0)).square().mean().sqrt().item(),
        }

    def picture(self, samples: Tensor) -> Tensor:
        """Ramachandran's plot."""
        counts = torch.histogramdd(shapes(samples)[2], 48, range=[-torch.pi, torch.pi] * 2).hist
        return (counts / counts.max()).sqrt().T.flip(0)
