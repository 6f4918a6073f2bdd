"""Runs the command `dmd2`, and turns what it says into progress, warnings and errors."""

import os
import re
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import IO

from ._messages import Error, warn

# What a run says when all is well. Every other note is a warning, so that no new kind of doubt can go unseen.
ROUTINE = re.compile(
    "|".join(
        [
            r"(found|chose) .*",
            r"(\w+ [\d,]+ steps? in [^,]+(, )?)+",
            r".* has these choices",
            r"learns [^;]*",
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
            r"\S+ is \d+ now, \d+ before: .*",
        ]
    )
)
BAD_ENDING = re.compile(r"^(?:the student is unhealthy|stopped before the end).*", re.MULTILINE)
# The command's cures, as a caller in Python follows them.
CURES = {
    r"--fresh": "fresh=True",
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


def command(*arguments: object, shows_progress: bool = False) -> None:
    """Runs `dmd2`. Its doubts become warnings, also if it shows no progress. An interrupt makes a run save and stop."""
    from tqdm.auto import tqdm

    # The last notes of a command that fails are its reasons. So they wait until it is seen to go on.
    notes: list[str] = []

    def pass_on_notes() -> None:
        while notes:
            warn(_for_python(notes.pop(0)))

    with tempfile.TemporaryFile("w+") as output, tqdm(desc="starting", unit="step", disable=not shows_progress) as bar:
        with _started([_program(), *map(str, arguments)], output) as process:
            for line in filter(None, map(str.rstrip, process.stderr or ())):
                text, begins = re.subn(r"^dmd2[\w-]*: (warning: )?", "", line)
                if step := re.match(r"([^:]+), step (\d+)/(\d+)", line):
                    pass_on_notes()
                    if shows_progress and bar.desc != step[1]:
                        bar.set_description_str(step[1], refresh=False)
                        bar.reset(int(step[3]))
                    bar.update(int(step[2]) - bar.n)
                elif ROUTINE.fullmatch(text):
                    pass_on_notes()
                    if shows_progress:
                        tqdm.write(text, sys.stderr)
                elif text not in notes:
                    notes.append(text if begins or not notes else f"{notes.pop()}\n{text}")
        if process.returncode:
            raise Error(_for_python("\n".join(notes)) or f"dmd2 ended with {process.returncode}", process.returncode)
        output.seek(0)
        ending = output.read()
        if shows_progress:
            bar.update((bar.total or 0) - bar.n)
            tqdm.write(ending)
    notes += BAD_ENDING.findall(ending)
    pass_on_notes()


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
