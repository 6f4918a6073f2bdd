"""GDSS (Jo et al. 2022) on QM9: two score networks without an input for the time, for 9 atoms and their bonds."""

from collections import OrderedDict
from pathlib import Path
from typing import Any

import numpy as np
import torch
from rdkit import Chem
from rdkit.Chem import Draw, rdFingerprintGenerator
from torch import Tensor, nn

from . import Teacher, auc, ddim, use_clone

ATOMS, ELEMENTS = 9, 4
FIRST_ATOMS, SECOND_ATOMS = torch.triu_indices(ATOMS, ATOMS, 1)
SIGMA_RANGE = (0.1, 1.0)
TRAINING_COUNT, ASKED_COUNT = 100_000, 2000
# Uniqueness falls and an AUC rises with the number of molecules, so both are means over groups of this size.
GROUP = 400


def as_row(atoms: Tensor, bonds: Tensor) -> Tensor:
    """The noise on the bonds is symmetric, so a row has each bond once."""
    return torch.cat([atoms.flatten(1), bonds[:, FIRST_ATOMS, SECOND_ATOMS]], 1)


class Score(nn.Module):
    """Both networks as one score of rows. `present` is 1 for the entries of atoms that exist."""

    def __init__(self, of_atoms: nn.Module, of_bonds: nn.Module) -> None:
        super().__init__()
        self.of_atoms, self.of_bonds = of_atoms, of_bonds
        pairs = nn.functional.one_hot(ATOMS * FIRST_ATOMS + SECOND_ATOMS, ATOMS**2).view(-1, ATOMS, ATOMS)
        self.register_buffer("both_places", (pairs + pairs.mT).flatten(1).float())

    def graph(self, row: Tensor, present: Tensor) -> tuple[Tensor, Tensor, Tensor]:
        atoms, bonds = (row * present).chunk(2, 1)
        flags = present[:, : ATOMS * ELEMENTS : ELEMENTS]
        return atoms.reshape(-1, ATOMS, ELEMENTS), (bonds @ self.both_places).view(-1, ATOMS, ATOMS), flags

    def forward(self, row: Tensor, present: Tensor) -> Tensor:
        graph = self.graph(row, present)
        bonds = self.of_bonds(*graph).flatten(1) @ self.both_places.T / 2
        return torch.cat([self.of_atoms(*graph).flatten(1), bonds], 1)


def encoded(smiles: list[str]) -> tuple[Tensor, Tensor]:
    """The rows, and their masks. The elements are C, N, O and F, and the bonds have their Kekulé orders."""
    atoms, bonds = np.zeros((len(smiles), ATOMS, ELEMENTS), "f"), np.zeros((len(smiles), ATOMS, ATOMS), "f")
    for place, text in enumerate(smiles):
        molecule = Chem.MolFromSmiles(Chem.CanonSmiles(text, useChiral=0))
        Chem.Kekulize(molecule, clearAromaticFlags=True)
        elements = [atom.GetAtomicNum() - 6 for atom in molecule.GetAtoms()]
        atoms[place, range(len(elements)), elements] = 1
        bonds[place, : len(elements), : len(elements)] = Chem.GetAdjacencyMatrix(molecule, useBO=True)
    flags = torch.tensor(atoms.sum(2, keepdims=True))
    return as_row(torch.tensor(atoms), torch.tensor(bonds)), as_row(flags.expand(-1, -1, ELEMENTS), flags * flags.mT)


def fingerprints(molecules: list[Any]) -> list[Any]:
    morgan = rdFingerprintGenerator.GetMorganGenerator(radius=1, fpSize=512)
    return list(map(morgan.GetCountFingerprintAsNumPy, molecules))


class Molecules(Teacher):
    batch = GROUP

    def __init__(self, sources: Path) -> None:
        use_clone(sources / "GDSS")
        from models.ScoreNetwork_A import ScoreNetworkA
        from models.ScoreNetwork_X import ScoreNetworkX

        with torch.serialization.safe_globals([(OrderedDict, "easydict.EasyDict")]):
            stored = torch.load(sources / "GDSS/checkpoints/QM9/gdss_qm9.pth", "cpu")
        networks = []
        for network, name in (ScoreNetworkX, "x"), (ScoreNetworkA, "adj"):
            networks.append(network(**{k: v for k, v in stored[f"params_{name}"].items() if k != "model_type"}))
            weights = stored[f"{name}_state_dict"]
            networks[-1].load_state_dict({key.removeprefix("module."): weights[key] for key in weights})
        self.model = Score(*networks).eval()
        smiles = np.random.default_rng(0).permutation((sources / "GraphVAE/qm9_smiles.txt").read_text().split())
        rows, present = encoded(smiles[: TRAINING_COUNT + 2 * ASKED_COUNT].tolist())
        ends = [TRAINING_COUNT, TRAINING_COUNT + ASKED_COUNT]
        self.data, self.unseen, others = rows.tensor_split(ends)
        self.conditions, self.asked, of_others = ({"present": part} for part in present.tensor_split(ends))
        self.others = fingerprints(self.molecules(others, of_others["present"])[0])
        schedule = "karras sigmaMin={} sigmaMax={}".format(*SIGMA_RANGE)
        self.conventions = {"prediction": "score", "schedule": schedule, "mask": "present"}

    def own_sampler(self, noise: Tensor, **conditions: Tensor) -> Tensor:
        import sde
        import solver

        atoms, bonds, flags = self.model.graph(noise, conditions["present"])
        process = sde.VESDE(*SIGMA_RANGE, 1000)
        settings = {"snr": 0.2, "scale_eps": 0.7, "continuous": True, "eps": 1e-4, "device": "cpu"}
        sampler = solver.get_pc_sampler(process, process, atoms.shape, bonds.shape, "Reverse", "Langevin", **settings)
        return as_row(*sampler(self.model.of_atoms, self.model.of_bonds, flags)[:2])

    def fast_sampler(self, steps: int, noise: Tensor, **conditions: Tensor) -> Tensor:
        sigmas = np.geomspace(SIGMA_RANGE[1], SIGMA_RANGE[0], steps, endpoint=False).tolist()
        return ddim(lambda noisy, step: noisy + sigmas[step] ** 2 * self.model(noisy, **conditions), noise, sigmas)

    def molecules(self, rows: Tensor, present: Tensor) -> tuple[list[Any], int]:
        """The largest pieces after the repository's correction of valences, and how many needed none."""
        from utils import graph_utils, mol_utils

        atoms, bonds, _ = self.model.graph(rows, present)
        elements = (atoms > 0.5).long()
        orders = nn.functional.one_hot((torch.tensor(graph_utils.quantize_mol(bonds)) - 1) % 4, 4).movedim(3, 1)
        return mol_utils.gen_mol(torch.cat([elements, 1 - elements.sum(2, keepdim=True)], 2), orders, "QM9")

    def figures(self, samples: Tensor) -> dict[str, float]:
        drawn, valid = self.molecules(samples, self.asked["present"])
        groups = [slice(first, first + GROUP) for first in range(0, len(samples), GROUP)]
        distinct = sum(len(set(map(Chem.MolToSmiles, drawn[group]))) for group in groups)
        return {
            "AUC": float(np.mean([auc(self.others[group], fingerprints(drawn[group])) for group in groups])),
            "valid, %": 100 * valid / len(samples),
            "unique, %": 100 * distinct / len(drawn),
            "atoms": float(np.mean([molecule.GetNumAtoms() for molecule in drawn])),
        }

    def picture(self, samples: Tensor) -> Tensor:
        grid = Draw.MolsToGridImage(self.molecules(samples[:10], self.asked["present"][:10])[0], 10, (130, 110))
        return torch.tensor(np.asarray(grid.convert("L")) / 255)
