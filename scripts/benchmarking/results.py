"""The figures of one run, as its result.json has them, and the record of those in the manual."""

import json
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any, Self


@dataclass
class Scores:
    aucs: dict[str, float] = field(default_factory=dict)  # by judge
    dinov2_distance: float | None = None
    novelty: float | None = None  # the distance to the nearest training example, over that of unseen examples


@dataclass
class Timing:
    seconds: float
    machine: str
    commit: str = ""  # of the clone when the run was trained


@dataclass
class Result:
    scores: dict[str, Scores]  # of student, teacher and real
    training_count: int
    unseen_count: int
    timing: Timing
    # The run's own verdict on its student. Version 1.0 has none.
    report_auc: float | None
    report_judge: str | None
    report_teacher_auc: float | None = None
    # The time of a sample by the teacher's cheapest sampler that is as good as the student, over that of the student's.
    speed_gain: float | None = None

    @classmethod
    def from_json(cls, stored: dict[str, Any]) -> Self:
        scores = {name: Scores(**figures) for name, figures in stored["scores"].items()}
        return replace(cls(**stored), scores=scores, timing=Timing(**stored["timing"]))


def publish(results: dict[str, list[Result]], command: str, record: Path) -> dict[str, list[Result]]:
    """Enters the runs of some sets into the record, and returns all of it. Those of another command are dropped."""
    stored = json.loads(record.read_text()).get(command, {}) if record.exists() else {}
    stored |= {name: list(map(asdict, runs)) for name, runs in results.items()}
    record.write_text(json.dumps({command: stored}, indent=1) + "\n")
    return {name: list(map(Result.from_json, runs)) for name, runs in stored.items()}
