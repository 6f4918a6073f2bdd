"""Runs the command `dmd2`, and turns what it says into progress, warnings and errors."""

import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO

from ._messages import Error, warn
from ._progress import Progress, shown
from ._types import Data

# What a caller in Python writes for the options and keys that messages name.
ARGUMENTS = {"fresh": "fresh=True", "named": "named=True", "allow-copies": "allow_copies=True", "minutes": "minutes"}
ARGUMENTS |= {"labels": "conditions", "prompt": "conditions", "set": "settings"}
ARGUMENTS |= {"run.folder": "folder", "network.unconditional": "the argument unconditional"}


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
        return _follow([_program(), *map(str, arguments)], progress, tells_routine=bool(shows_progress))


def assignments(keys: Mapping[str, object]) -> list[str]:
    """The options that set configuration keys."""

    def plain(value: Data) -> Data:
        return value.tolist() if hasattr(value, "tolist") else list(value) if isinstance(value, range) else str(value)

    return [f"--set={key}={json.dumps(value, ensure_ascii=False, default=plain)}" for key, value in keys.items()]


def _follow(words: list[str], progress: Progress, tells_routine: bool) -> str:
    # The last warnings of a command that fails are its reasons. So they wait until it is seen to go on.
    doubts: list[str] = []

    def pass_on_doubts() -> None:
        while doubts:
            warn(doubts.pop(0))

    with tempfile.TemporaryFile("w+") as output:
        with _started(words, output) as process:
            for message in map(_message, filter(str.strip, process.stderr or ())):
                text = "".join(map(_in_python, message.get("parts", [message])))
                if message["kind"] in ("warning", "failure"):
                    doubts += [] if text in doubts else [text]
                    continue
                pass_on_doubts()
                if message["kind"] == "progress":
                    progress.step(text, message["step"], message["steps"])
                elif tells_routine and message["kind"] == "result":
                    progress.say("\n" + text, sys.stdout)
                elif tells_routine:
                    progress.say(text)
        if process.returncode:
            raise Error("\n".join(doubts) or f"dmd2 ended with {process.returncode}", process.returncode)
        pass_on_doubts()
        output.seek(0)
        return output.read()


def _message(line: str) -> dict[str, Data]:
    """Libraries and crashes write plain lines, which count as warnings."""
    with suppress(ValueError):
        if isinstance(message := json.loads(line), dict) and message.keys() >= {"kind", "text"}:
            return message
    return {"kind": "warning", "text": line.rstrip()}


def _in_python(part: Mapping[str, str]) -> str:
    """A part of a message, with an argument in place of an option or a key."""
    option, key, value = (part.get(name, "") for name in ("option", "key", "value"))
    if option and key:
        return f'settings={{"{key}": {_literal(value)}}}' if value else f"{key} in settings"
    if (argument := ARGUMENTS.get(option or key)) is None:
        return part["text"]
    return f"{argument}={value}" if value else argument


def _literal(value: str) -> str:
    """A value of YAML in Python. Capitals stand for something that the reader fills in."""
    if value.startswith("["):
        return f"[{', '.join(_literal(entry.strip()) for entry in value[1:-1].split(',') if entry)}]"
    if value in ("true", "false"):
        return value.title()
    return value if value.isupper() or value.lstrip("-")[:1].isdigit() else f'"{value}"'


def _program() -> str:
    return str(Path(os.environ.get("DMD2_PROGRAMS") or Path(__file__).parent / "lib/dmd2", "dmd2"))


@contextmanager
def _started(words: list[str], output: IO[str]) -> Iterator[subprocess.Popen[str]]:
    """A process that is asked to stop if Python is interrupted or killed. Leaving the block waits for its end."""
    try:
        # In a session of its own, it gets Ctrl-C only once, and has time to save when Jupyter kills its kernel's group.
        process = subprocess.Popen(
            words,
            env=os.environ | {"DMD2_MESSAGES": "json", "DMD2_OWN_RUN": "1"},  # A launcher's tasks are the caller's.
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
