"""Compares examples with real ones that the run never saw. Each AUC is only a lower bound, so the highest counts."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass

import numpy as np
import torch
from sklearn.metrics import pairwise_distances_argmin_min

from . import Failure, classifiers, features, network, showers
from .examples import Examples, Split
from .features import Features
from .results import Scores
from .sets import Kind


@dataclass(frozen=True)
class Judge:
    name: str
    features: Features
    auc: Callable[[np.ndarray, np.ndarray], float]


def network_auc(real: np.ndarray, samples: np.ndarray) -> float:
    return network.auc(torch.tensor(real).float(), torch.tensor(samples).float())


def of_each_shower(describe: Callable[[np.ndarray, float], np.ndarray]) -> Features:
    return lambda records: np.array([describe(cells.reshape(45, 16, 9), energy.item()) for energy, cells in records])


def raw_numbers(kind: Kind, training: Examples) -> Features:
    if kind == "showers":
        return lambda records: np.log1p(records["showers"]).reshape(-1, 45, 16, 9).transpose(0, 3, 1, 2)
    return features.columns(training) if kind == "table" else np.asarray


def panel(kind: Kind, training: Examples) -> list[Judge]:
    numbers = raw_numbers(kind, training)
    judges = [Judge("network", numbers, network_auc)]
    if kind == "showers":
        return judges + [
            Judge("trees", of_each_shower(lambda shower, _: showers.clusters(shower)), classifiers.trees),
            Judge("layers", of_each_shower(showers.layers), classifiers.mlp),
            Judge("neighbours", of_each_shower(showers.neighbours), classifiers.mlp),
        ]
    judges.append(Judge("trees", numbers if kind == "table" else features.statistics(training), classifiers.trees))
    if kind in ("maps", "pictures"):
        judges.append(Judge("DINOv2", features.dinov2(training), classifiers.linear))
    return judges


def frechet_distance(first: np.ndarray, second: np.ndarray) -> float:
    """|m1 - m2|² + tr(C1 + C2 - 2 √(C1 C2)). With C1 = AᵀA and C2 = BᵀB, tr √(C1 C2) is the nuclear norm of ABᵀ."""
    a, b = (np.linalg.qr(x.astype("f8") - x.mean(0), "r") / np.sqrt(len(x) - 1) for x in (first, second))
    squares = sum(np.square(x).sum() for x in (first.mean(0) - second.mean(0), a, b))
    return max(0.0, float(squares - 2 * np.linalg.norm(a @ b.T, "nuc")))


def nearest_distance(examples: np.ndarray, training: np.ndarray) -> float:
    """The median over 500 examples of the distance to the nearest training example."""
    _, distances = pairwise_distances_argmin_min(*(features.rows(x).astype("f4") for x in (examples[:500], training)))
    return float(np.median(distances))


def compare(kind: Kind, real: Split, samples: Mapping[str, Examples]) -> dict[str, Scores]:
    """The scores of each generator's samples, and as `real` those of as many training examples."""
    numbers = raw_numbers(kind, real.training)
    known, unseen = numbers(real.training), numbers(real.unseen)
    for name, examples in samples.items():
        found = numbers(examples)
        if found.shape != unseen.shape or not np.isfinite(found).all():
            raise Failure(f"the {name}'s samples must be finite and of the shape {unseen.shape}; see the run's report")
    if kind not in ("table", "showers"):
        both = np.concatenate([known, unseen])
        samples = {name: features.on_channel_levels(examples, both) for name, examples in samples.items()}

    usual = nearest_distance(unseen, known)
    scores = {name: Scores(novelty=nearest_distance(numbers(x), known) / usual) for name, x in samples.items()}
    scores["real"] = Scores()
    for judge in panel(kind, real.training):
        reference = judge.features(real.unseen)
        for name, examples in {**samples, "real": real.training[: len(unseen)]}.items():
            described = judge.features(examples)
            scores[name].aucs[judge.name] = judge.auc(reference, described)
            if judge.name == "DINOv2":
                scores[name].dinov2_distance = frechet_distance(reference, described)
    return scores
