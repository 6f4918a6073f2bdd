"""Runs the command `dmd2`, and turns what it says into progress, warnings and errors."""

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from ._messages import Error, warn
from ._progress import Progress, shown
from ._types import Data

# What a run says when all is well. Every other note is a warning, so that no new kind of doubt can go unseen.
ROUTINE = re.compile(
    "|".join(
        [
            r"(found|chose) .*",
            r"(\w+ [\d,]+ steps? in [^,]+, )+evaluate in .*",
            r"training runs at .*",
            r".* has these choices",
            r"learns [^;]*",
            r"in the samples as in the data, .*",
            r"samples have gaps in .*",
            r"the student (starts from|is that of update) .*",
            r".*; for other conditions the student returns the status .*",
            r"the showers .*; they .*",
            r"with network\.prediction [^;]*; its samples have [^;]*",
            r"\d+ ranks? with [^;]*; a rank needs [^;]*",
            r"starting|waiting for \d+ of \d+ ranks|finished",
            r"[\d,]+ (example|event)s? of .*",
            r".*: [\d,]+ pictures?\b.*, (data\.classes:|with captions) .*",
            r"the teacher is .*, SHA-256 \w+",
            r"values from [^;]*; scaled so that [^;]*",
            r"the (machines exchange data over|networks compute on) .*",
            r"the finished student and its report are kept .*",
            r"\S+ is \d+ now, \d+ before: .*",
        ]
    )
)
BAD_ENDING = re.compile(
    r"^(?:the student is unhealthy|stopped before the end|The student (?:copies|may copy|is judged worse)).*",
    re.MULTILINE,
)
# The command's cures, as a caller in Python follows them.
CURES = {
    r"--(fresh|named)": r"\1=True",
    r"--allow-copies": "allow_copies=True",
    r"more --minutes": "more minutes",
    r"give it --minutes (\d+)": r"give it minutes=\1",
    r"say it in network\.unconditional": "say it as unconditional=...",
    r"teacher\.mustFitData false": 'settings={"teacher.mustFitData": False}',
    r"set another run\.folder": "name another folder",
    r"--set ([a-z]+\.\w+)=(\d+|NUMBER)\b": r'settings={"\1": \2}',
    r"--set '([a-z]+\.\w+)=\[a, b\]'": r'settings={"\1": ["a", "b"]}',
    r"--set ([a-z]+\.\w+)\b(?!=)": r"\1 in settings",
    r"--(labels|prompt)\b": "conditions",
    r" \(see dmd2 [\w ]*--help\)": "",
}


def main() -> None:
    """The command `dmd2`."""
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    os.execv(_program(), [_program(), *sys.argv[1:]])


def example(name: str) -> Path:
    """Returns the path of a small data set that comes with dmd2.

    Args:
        name: `diamonds` is a CSV table, `digits` an npz file with `images` and `labels`, and `garments` a zip file of
            pictures in four classes.
    """
    return Path(command("example", "--path", "--", name).rstrip("\n"))


def command(*arguments: object, shows_progress: bool | None = None) -> str:
    """Runs `dmd2`, and returns what it prints. An interrupt makes a run save and stop.

    Its doubts always become warnings. By default, only a command that takes long shows progress.
    """
    with shown(f"dmd2 {arguments[0]}", shows_progress is not False, 0 if shows_progress else 5) as progress:
        ending = _follow([_program(), *map(str, arguments)], progress, tells_routine=bool(shows_progress))
    if shows_progress:
        print("\n" + _for_python(ending))
    for doubt in BAD_ENDING.findall(ending):
        warn(_for_python(doubt))
    return ending


def assignments(keys: Mapping[str, object]) -> list[str]:
    """The options that set configuration keys."""

    def plain(value: Data) -> Data:
        return value.tolist() if hasattr(value, "tolist") else list(value) if isinstance(value, range) else str(value)

    return [f"--set={key}={json.dumps(value, ensure_ascii=False, default=plain)}" for key, value in keys.items()]


def _follow(words: list[str], progress: Progress, tells_routine: bool) -> str:
    # The last notes of a command that fails are its reasons. So they wait until it is seen to go on.
    notes: list[str] = []

    def pass_on_notes() -> None:
        while notes:
            warn(_for_python(notes.pop(0)))

    with tempfile.TemporaryFile("w+") as output:
        with _started(words, output) as process:
            for line in filter(None, map(str.rstrip, process.stderr or ())):
                text, begins = re.subn(r"^dmd2[\w-]*: (warning: )?", "", line)
                if step := re.match(r"([^:]+), step (\d+)/(\d+)", line):
                    pass_on_notes()
                    progress.step(step[1], int(step[2]), int(step[3]))
                elif ROUTINE.fullmatch(text):
                    pass_on_notes()
                    if tells_routine:
                        progress.say(text)
                elif text not in notes and not line.startswith("still "):
                    notes.append(text if begins or not notes else f"{notes.pop()}\n{text}")
        if process.returncode:
            raise Error(_for_python("\n".join(notes)) or f"dmd2 ended with {process.returncode}", process.returncode)
        pass_on_notes()
        output.seek(0)
        return output.read()


def _program() -> str:
    return str(Path(os.environ.get("DMD2_PROGRAMS") or Path(__file__).parent / "lib/dmd2", "dmd2"))


def _for_python(text: str) -> str:
    for pattern, cure in CURES.items():
        text = re.sub(pattern, cure, text)
    return text


@contextmanager
def _started(words: list[str], output: IO[str]) -> Iterator[subprocess.Popen[str]]:
    """A process that is asked to stop if Python is interrupted or killed. Leaving the block waits for its end."""
    try:
        # In a session of its own, it gets Ctrl-C only once, and has time to save when Jupyter kills its kernel's group.
        process = subprocess.Popen(
            words,
            env=os.environ | {"DMD2_OWN_RUN": "1"},  # A launcher's other tasks belong to the caller.
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.PIPE,
            encoding="utf-8",
            errors="replace",
            start_new_session=True,
        )
    except OSError as failure:
        cure = "install the wheel, or set DMD2_PROGRAMS to the folder with the programs"
        is_missing = isinstance(failure, FileNotFoundError)
        raise Error(f"cannot start {words[0]}: {failure.strerror}" + f"; {cure}" * is_missing) from failure
    # However Python ends, the system closes the pipe on which this shell waits.
    watch = ["/bin/sh", "-c", f"read line || kill -TERM {process.pid}"]
    with subprocess.Popen(watch, stdin=subprocess.PIPE, start_new_session=True) as watcher:
        try:
            yield process
        except BaseException:
            process.send_signal(signal.SIGINT)
            raise
        finally:
            process.communicate()
            watcher.kill()
