"""The models that other people have published. scripts/compare/published-teachers distils and judges each."""

import json
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

from . import Failure
from .results import Result, Scores, Timing
from .trial import ROOT, commit, machine, reported, save


@dataclass(frozen=True)
class Model:
    name: str
    adapter: str  # its module and class in scripts/compare/published
    calls: int = 1
    least_minutes: float = 0
    is_reporting: bool = False

    def result(self, sources: Path, folder: Path, minutes: float, settings: list[str]) -> Result:
        """Its scores have only the model's first measure. It gets a process, as clones have modules of equal names."""
        record = folder / "result.json"
        if not record.exists():
            command = [sys.executable, str(ROOT / "scripts/compare/published-teachers"), self.name, str(sources)]
            command += [f"--minutes={max(minutes, self.least_minutes):g}", f"--calls={self.calls}", "--no-fast"]
            command += [f"--folder={folder}", *(f"--set={setting}" for setting in settings)]
            start = time.monotonic()
            if code := subprocess.run(command, stdout=sys.stderr).returncode:
                raise Failure(f"published-teachers ended with {code}")
            timing = Timing(time.monotonic() - start, machine(), commit())
            found = json.loads(next(folder.glob(f"{self.name}/*.json")).read_text())
            rows = {"student": found["figures"]["student"], "teacher": found["figures"]["own sampler"]}
            scores = {role: Scores(dict(list(figures.items())[:1])) for role, figures in rows.items()}
            save(Result(scores, found["training"], found["unseen"], timing, *reported(Path(found["run"]))), record)
        return Result.from_json(json.loads(record.read_text()))


MODELS = {
    model.name: model
    for model in [
        Model("reflections", "reflections.Reflections", is_reporting=True),
        Model("peptides", "peptides.Peptides", is_reporting=True),
        Model("moons", "posteriors.Moons"),
        Model("sir", "posteriors.Sir"),
        Model("slcp", "posteriors.Slcp"),
        Model("digits", "digits.Digits"),
        Model("molecules", "molecules.Molecules", calls=4),
        Model("channels", "channels.Channels"),
        Model("gaps", "gaps.Gaps", least_minutes=45),
        Model("calorimeter", "showers.Showers", least_minutes=20),
    ]
}
