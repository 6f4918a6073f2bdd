"""How the module reports failures and doubts."""

import inspect
import warnings
from collections.abc import Iterable, Iterator
from contextlib import contextmanager


class Error(RuntimeError):
    """Raised for any failure, with its cause and what to do next. `code` is the exit code of `dmd2`."""

    def __init__(self, message: str, code: int = 2) -> None:
        super().__init__(message)
        self.code = code


BAD_DATA, UNUSABLE_FOLDER = 65, 73


@contextmanager
def explained(problem: str, *kinds: type[Exception], cure: str = "", code: int = 2) -> Iterator[None]:
    """Turns failures of these kinds into an `Error` with their reason. The user's own code can raise any kind."""
    try:
        yield
    except kinds as failure:
        reason = getattr(failure, "strerror", None) or failure
        raise Error(f"{problem}: {reason}" + (cure and f"; {cure}"), code) from failure


def warn(text: str) -> None:
    """Warns at the line that has called this package."""
    frame, level = inspect.currentframe(), 1
    while frame and frame.f_globals.get("__package__") == __package__:
        frame, level = frame.f_back, level + 1
    warnings.warn(text, stacklevel=level)


def listed(items: Iterable[object], most: int = 20) -> str:
    texts = list(map(str, items)) or ["none"]
    return ", ".join(texts[:most]) + (f" and {len(texts) - most} more" if len(texts) > most else "")
