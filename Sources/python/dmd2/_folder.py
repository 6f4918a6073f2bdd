"""The folder of a call of `distil`.

    run/              the run
    data-DIGEST/      data.npz, and in form.json how its owner had it. If a teacher has drawn the data, the name of an
                      empty file conditions-DIGEST tells for which conditions.
    model-DIGEST/     model.onnx, whose metadata say how its module is called
    features-DIGEST/  features.onnx
    samples-DIGEST/   samples.npz, which the teacher's owner has drawn

Inputs are named after their content. So none replaces a file, and a name tells whether a run began with them.
"""

from __future__ import annotations

import fcntl
import json
import os
import re
import shutil
import tempfile
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from functools import lru_cache
from pathlib import Path

from ._messages import BAD_DATA, UNUSABLE_FOLDER, Error, explained
from ._programs import command
from ._types import Data, PathName

DIGEST_LENGTH = 16
KEYS = {"data": "data.source", "model": "teacher.weights", "features": "distil.features", "samples": "teacher.samples"}
TASK_NUMBERS = ("OMPI_COMM_WORLD_RANK", "PMI_RANK", "SLURM_PROCID", "RANK")
OTHERS = {"data": "other data or conditions", "model": "another model or other weights"}
# What a migration could not write, by the path of its file.
unwritten: dict[Path, Data] = {}


def recorded(run: Path, key: str) -> Data:
    """What `run.yaml` says, as a text or a list of texts. Empty if it has no such key."""
    file = run / "run.yaml"
    return _recorded_keys(run, file.read_bytes()).get(key, "") if file.is_file() else ""


@lru_cache
def _recorded_keys(run: Path, _content: bytes) -> dict[str, Data]:
    """The file's content only tells the cache when to ask again."""
    return json.loads(command("config", "--json", run, shows_progress=False))


def read_json(path: Path) -> Data:
    """None if there is no such file."""
    with explained(f"{path} is damaged", ValueError, cure="restore it from a copy of the run", code=BAD_DATA):
        return unwritten.get(path) or (json.loads(path.read_bytes()) if path.exists() else None)


def stored_input(run: Path, kind: str) -> Path | None:
    """The folder with a run's input of a kind, wherever both were moved. None if the run reads somebody's file."""
    folder = Path(recorded(run, KEYS[kind])).parent
    if not re.fullmatch(rf"{kind}-[0-9a-f]{{{DIGEST_LENGTH}}}", folder.name):
        return None
    places = [*(above / folder.name for above in run.parents[:3]), folder]  # such as run/previous/student-800
    return next(filter(Path.exists, places), places[0])


@contextmanager
def _locked(path: Path) -> Iterator[None]:
    with ExitStack() as stack:
        try:
            stack.callback(os.close, descriptor := os.open(path, os.O_RDONLY))
            fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except OSError as failure:
            reason = "another call uses it" if isinstance(failure, BlockingIOError) else failure.strerror
            raise Error(f"cannot lock {path}: {reason}; name another folder", UNUSABLE_FOLDER) from failure
        stack.callback(fcntl.flock, descriptor, fcntl.LOCK_UN)  # A DataLoader's workers may keep the descriptor.
        yield


class Folder:
    def __init__(self, path: Path, fresh: bool) -> None:
        self.path, self.run = path, path / "run"
        has_run = bool(recorded(self.run, "data.source"))
        self.continues = has_run and not fresh
        self._added: list[tuple[str, Path]] = []
        is_ours = has_run or any((self.run / name).exists() for name in ("choices.yaml", "journal.sqlite"))
        if self.run.exists() and not is_ours and (self.run.is_file() or any(self.run.iterdir())):
            raise Error(f"{self.run} is there already, and is no run of dmd2; name another folder", UNUSABLE_FOLDER)

    @classmethod
    @contextmanager
    def opened(cls, name: PathName | None, fresh: bool) -> Iterator[Folder]:
        """Locks the folder. What no run has begun with is removed again, and so is such a folder that nobody named."""
        is_later_task = any(os.environ.get(variable, "0") != "0" for variable in TASK_NUMBERS)
        if name is None and is_later_task and os.environ.get("DMD2_OWN_RUN") != "1":
            cure = "call distil only in the first, or for a run in each give it a folder or set DMD2_OWN_RUN=1"
            raise Error(f"each task of this launcher would train; {cure}")
        path = Path("runs" if name is None else name).absolute()
        if path.name == "run" and (path / "run.yaml").exists() and not (path / "run").exists():  # a Student's `run`
            path = path.parent
        with explained(f"cannot make {path}", OSError, cure="name another folder", code=UNUSABLE_FOLDER):
            path.mkdir(parents=True, exist_ok=True)
            if name is None:
                path = Path(tempfile.mkdtemp(prefix=time.strftime("%Y-%m-%d-%H%M-"), dir=path))
        with _locked(path):
            folder = cls(path, fresh)
            try:
                yield folder
            finally:
                for kind, added in folder._added:
                    if stored_input(folder.run, kind) != added:
                        shutil.rmtree(added)
                if name is None and not (folder.run / "journal.sqlite").exists():
                    shutil.rmtree(path)

    @contextmanager
    def draft(self) -> Iterator[Path]:
        """A temporary folder on the same disk."""
        with explained(f"cannot write to {self.path}", OSError, cure="name another folder", code=UNUSABLE_FOLDER):
            with tempfile.TemporaryDirectory(prefix=".draft-", dir=self.path) as temporary:
                yield Path(temporary)

    def keep(self, draft: Path, kind: str, digest: str) -> Path:
        """Gives the files of a draft their lasting place, unless a run continues that began with others."""
        place = self.path / f"{kind}-{digest[:DIGEST_LENGTH]}"
        if self.continues and Path(recorded(self.run, KEYS[kind])).parent.name != place.name:
            raise self.refusal(OTHERS.get(kind, f"other {kind}"))
        if not place.exists():
            place.mkdir(0o700)
            self._added.append((kind, place))
        for file in draft.iterdir():
            if not (place / file.name).exists():
                file.chmod(0o600)  # Nothing tells who may read what was in memory. The run follows its inputs.
                file.rename(place / file.name)
        return place

    def refusal(self, what: str) -> Error:
        cure = "repeat that call, name another folder, or start over with fresh=True"
        return Error(f"the run in {self.path} began with {what}; {cure}", UNUSABLE_FOLDER)

    @property
    def first_keys(self) -> list[str]:
        """The keys that were set by the call whose run continues."""
        return (read_json(self.run / "choices.json") or {}).get("givenKeys", []) if self.continues else []
