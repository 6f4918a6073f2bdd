"""The figures of one run, as its result.json has them."""

import json
from dataclasses import dataclass, field
from typing import Self


@dataclass
class Scores:
    aucs: dict[str, float] = field(default_factory=dict)  # by judge
    dinov2_distance: float | None = None
    novelty: float | None = None  # the distance to the nearest training example, over that of unseen examples


@dataclass
class Timing:
    seconds: float
    machine: str


@dataclass
class Result:
    scores: dict[str, Scores]  # of student, teacher and real
    training_count: int
    unseen_count: int
    timing: Timing
    # The run's own verdict on its student. Version 1.0 has none.
    report_auc: float | None
    report_judge: str | None

    @classmethod
    def from_json(cls, text: str) -> Self:
        stored = json.loads(text)
        scores = {name: Scores(**figures) for name, figures in stored["scores"].items()}
        return cls(**stored | {"scores": scores, "timing": Timing(**stored["timing"])})
