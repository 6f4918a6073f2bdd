"""A run of the digits that a check starts, watches and disturbs."""

import json
import os
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, NoReturn, Self

ROOT = Path(__file__).resolve().parents[2]
DMD2 = Path(os.environ.get("DMD2_PROGRAMS", ROOT / ".build/release"), "dmd2").absolute()


def fail(reason: str) -> NoReturn:
    sys.exit(f"{Path(sys.argv[0]).name}: {reason}")


def wait(question: Callable[[], object], seconds: float = 120, pause: float = 0.02) -> object:
    """The first answer that is one; None when the time is over."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        if answer := question():
            return answer
        time.sleep(pause)
    return None


@dataclass
class Process:
    pid: int
    environment: dict[str, str]
    command: list[str]
    status: dict[str, str]  # as /proc has it

    @property
    def program(self) -> str:
        return os.path.basename(self.command[0])


class Run:
    """It lives in a temporary folder. When its `with` ends, so does all that it has started."""

    def __init__(self, keeps_folder: bool = False) -> None:
        if not DMD2.exists():
            fail(f"{DMD2} is missing; run swift build -c release, or set DMD2_PROGRAMS")
        self.folder, self.keeps_folder = Path(tempfile.mkdtemp(prefix="watched-")), keeps_folder
        self.run = self.folder / "run"
        self.sessions = self.folder / "tmp"
        self.sessions.mkdir()
        # All its processes inherit the mark. Swift's handler of a crash prints a trace and returns, to meet the fault
        # again. A signal from outside does not come again, so with that handler a rank would live on.
        self.environment = dict(
            os.environ, DMD2_WATCHED=str(self.folder), TMPDIR=str(self.sessions), SWIFT_BACKTRACE="enable=no")

    def __enter__(self) -> Self:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
        return self

    def __exit__(self, *_: object) -> None:
        self.end()
        if not self.keeps_folder:
            shutil.rmtree(self.folder, ignore_errors=True)

    def end(self) -> None:
        while processes := self.processes():
            for process in processes:
                with suppress(ProcessLookupError):
                    os.kill(process.pid, signal.SIGKILL)
        for folder in self.segments():
            shutil.rmtree(folder, ignore_errors=True)

    def start(self, settings: list[str], *options: str) -> None:
        keys = [f"--set={setting}" for setting in [f"run.folder={self.run}", *settings]]
        with (self.folder / "out").open("w") as out, (self.folder / "err").open("w") as err:
            self.process = subprocess.Popen(
                [DMD2, "run", ROOT / "configs/digits.yaml", "--print-weights-hash", *keys, *options],
                cwd=self.folder, env=self.environment, stdin=subprocess.DEVNULL, stdout=out, stderr=err)

    def ended(self) -> bool:
        return self.process.poll() is not None

    def succeeds(self, seconds: float = 600) -> bool:
        """Waits for its end."""
        wait(self.ended, seconds, 0.1)
        return self.process.returncode == 0

    def said(self) -> str:
        return (self.folder / "out").read_text() + (self.folder / "err").read_text()

    def weights(self) -> list[str]:
        """The hash of each stage."""
        lines = (self.folder / "out").read_text().splitlines()
        return sorted({line for line in lines if line.startswith("weights ")})

    def answer(self, command: str, *options: str) -> dict[str, Any]:
        """What a command such as `status` says of the run; nothing if it cannot tell."""
        printed = subprocess.run([DMD2, command, self.run, "--json", *options], capture_output=True).stdout
        return json.loads(printed or "{}")

    def status_when(self, what: str, holds: Callable[[dict[str, Any]], object]) -> dict[str, Any]:
        deadline = time.monotonic() + 600
        while not holds(status := self.answer("status")):
            if self.ended() or time.monotonic() > deadline:
                fail(f"waited in vain for {what}; status: {status}; the run said: {self.said()[-1000:]}")
            time.sleep(0.1)
        return status

    def rows(self, query: str, *values: object) -> list[Any]:
        """What the journal says; nothing while there is none."""
        try:
            with closing(sqlite3.connect(f"file:{self.run}/journal.sqlite?mode=ro", uri=True)) as journal:
                return journal.execute(query, values).fetchall()
        except sqlite3.Error:
            return []

    def processes(self) -> list[Process]:
        """Those that are alive. A dead one has no environment."""
        found = []
        for entry in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                variables = os.fsdecode((entry / "environ").read_bytes()).split("\0")
                if f"DMD2_WATCHED={self.folder}" in variables:
                    environment = dict(variable.split("=", 1) for variable in variables if "=" in variable)
                    status = dict(line.split(":", 1) for line in (entry / "status").read_text().splitlines())
                    command = os.fsdecode((entry / "cmdline").read_bytes()).split("\0")
                    found.append(Process(int(entry.name), environment, command, status))
        return found

    def segments(self) -> list[Path]:
        """Folders of shared memory that its launches have made and left."""
        orders = [json.loads(path.read_text()) for path in self.run.glob("logs/launch-*/launch-order.json")]
        folders = [Path(folder) for order in orders for folder in order["scratchFolders"]]
        return [folder for folder in folders if folder.is_relative_to("/dev/shm") and folder.exists()]
