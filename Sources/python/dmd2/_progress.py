"""The progress bar, in a terminal and in a notebook."""

import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager

from ._types import Data

TICK_SECONDS = 3


class Progress:
    def __init__(self, bar: Data) -> None:
        self._bar = bar

    def step(self, stage: str, done: int, total: int) -> None:
        bar = self._bar
        if bar.disable:
            return
        if bar.desc != stage:
            bar.desc, bar.bar_format = stage, "{desc}: {bar:20} {n}/{total} [{elapsed}<{remaining}]"
            bar.total = total
            if not bar.delay:  # it would draw the bar at once
                bar.reset()
        bar.update(done - bar.n)

    def say(self, text: str) -> None:
        self._bar.write(text, _stream())


@contextmanager
def shown(activity: str, is_shown: bool = True, after_seconds: float = 0) -> Iterator[Progress]:
    """A bar whose clock also runs while there are no steps to count."""
    from tqdm import tqdm

    options = {"bar_format": "{desc} [{elapsed}]", "leave": False, "miniters": 0, "smoothing": 0}
    with tqdm(desc=activity, disable=not is_shown, delay=after_seconds, file=_stream(), **options) as bar:
        ended = threading.Event()

        def tick() -> None:
            while not ended.wait(TICK_SECONDS):
                bar.update(0)

        clock = threading.Thread(target=tick, daemon=True)
        clock.start()
        try:
            yield Progress(bar)
        finally:
            ended.set()
            clock.join()


def _stream() -> Data:
    """Jupyter paints standard error red."""
    return sys.stdout if "ipykernel" in sys.modules else sys.stderr
