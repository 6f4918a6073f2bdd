"""One run of dmd2 on one set, from its training to its figures. What is finished is not done again."""

import hashlib
import json
import os
import re
import shutil
import subprocess
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from . import Failure, judges, sheets
from .examples import Examples, Split, read
from .results import Result, Timing
from .sets import DataSet

ROOT = Path(__file__).resolve().parents[2]
DEFAULT_SEED = 1  # that of dmd2


@dataclass(frozen=True)
class Trial:
    data: DataSet
    training: Path
    parent: Path
    minutes: float
    seed: int = DEFAULT_SEED
    settings: tuple[str, ...] = ()

    @property
    def folder(self) -> Path:
        return folder_of(self.data.name, self.parent, self.minutes, self.seed, self.settings)

    @property
    def run(self) -> Path:
        return self.folder / "runs" / self.training.stem

    def train(self, *options: str) -> Timing:
        """`options` are those of `dmd2 run`. An interrupted run begins again, because its time counts."""
        record = self.folder / "timing.json"
        if not record.exists():
            shutil.rmtree(self.folder, ignore_errors=True)
            self.folder.mkdir(parents=True)
            keys = self.settings if self.seed == DEFAULT_SEED else (*self.settings, f"run.seed={self.seed}")
            start = time.monotonic()
            self.dmd2("run", self.training, f"--minutes={self.minutes:g}", *options, *(f"--set={key}" for key in keys))
            save(Timing(time.monotonic() - start, machine(), commit()), record)
        return Timing(**json.loads(record.read_text()))

    def result(self) -> Result:
        record = self.folder / "result.json"
        if not record.exists():
            timing = self.train()
            real = Split(read(self.training), read(self.training.with_stem("unseen")))
            samples = {role: self.sample(role, len(real.unseen)) for role in ("teacher", "student")}
            scores = judges.compare(self.data.kind, real, samples)
            sheets.draw(self.data.kind, {"unseen": real.unseen, **samples}, self.folder / "samples.png")
            save(Result(scores, len(real.training), len(real.unseen), timing, *reported(self.run)), record)
        return Result.from_json(json.loads(record.read_text()))

    def sample(self, role: str, count: int) -> Examples:
        path = self.folder / (role + self.training.suffix)
        if path.is_dir():
            shutil.rmtree(path)
        options = [f"--examples={count}", f"--output={path}" if path.suffix else f"--output={path}/"]
        # The run's own seed would give the noise with which it has chosen its student.
        self.dmd2("sample", self.run, f"--seed={1000 + self.seed}", *options, *["--teacher"] * (role == "teacher"))
        return read(path)

    def dmd2(self, *arguments: str | Path) -> None:
        program = Path(os.environ.get("DMD2_PROGRAMS", ROOT / ".build/release"), "dmd2").absolute()
        if not program.exists():
            raise Failure(f"{program} is missing; run swift build -c release, or set DMD2_PROGRAMS")
        with (self.folder / "log").open("a") as log:
            print("dmd2", *arguments, file=log, flush=True)
            code = subprocess.run([program, *arguments], cwd=self.folder, stdout=log, stderr=log).returncode
        if code:
            raise Failure(f"dmd2 {arguments[0]} ended with {code}; see {log.name}")


def folder_of(name: str, parent: Path, minutes: float, seed: int, settings: tuple[str, ...]) -> Path:
    variant = "-" + hashlib.sha256(repr(settings).encode()).hexdigest()[:8] if settings else ""
    return parent / f"{minutes:g}-minutes{variant}" / f"{name}-{seed}"


def reported(run: Path) -> tuple[float | None, str | None, float | None, float | None]:
    """The fields of a Result that are the run's own words."""
    verdicts = json.loads((run / "evaluation.json").read_text()).get("verdict", {})
    student, teacher = (verdicts.get(role, {}) for role in ("student", "teacher"))
    return student.get("auc"), student.get("judge"), teacher.get("auc"), speed_gain((run / "report.html").read_text())


def speed_gain(report: str) -> float | None:
    """Only the report's words have it, since evaluation.json has no times."""
    if "the distillation has gained nothing" in report:
        return 1
    found = re.search(r"(?:takes|calls?, and) ([\d.,]+) times as (?:long|fast)", report)
    return float(found[1].replace(",", "")) if found else None


def save(record: Timing | Result, path: Path) -> None:
    unfinished = path.with_suffix(".unfinished")
    unfinished.write_text(json.dumps(asdict(record), indent=2))
    unfinished.rename(path)


def machine() -> str:
    cores = len(os.sched_getaffinity(0))
    names = re.findall(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text())
    return f"{cores} {'core' if cores == 1 else 'cores'} ({names[0] if names else os.uname().machine})"


def commit() -> str:
    return subprocess.run(["git", "describe", "--always"], cwd=ROOT, capture_output=True, text=True).stdout.strip()
