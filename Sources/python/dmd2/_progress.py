"""The progress bar, in a terminal and in a notebook."""

import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

from ._types import Data

TICK_SECONDS = 3


class Progress:
    def __init__(self, bar: Data) -> None:
        self._bar = bar
        # The first count of a stage tells nothing of its pace: it includes the start, or the steps of an earlier call.
        self._first = (0, 0.0)

    def step(self, stage: str, done: int, total: int) -> None:
        bar, now = self._bar, time.monotonic()
        if bar.disable:
            return
        bar.bar_format = "{desc}: {bar:20} {n}/{total} [{elapsed}]"
        if bar.desc != stage or done <= self._first[0]:
            self._first = (done, now)
        else:
            seconds_left = (now - self._first[1]) / (done - self._first[0]) * (total - done)
            bar.bar_format = bar.bar_format.replace("]", f"<{bar.format_interval(seconds_left)}]")
        if bar.desc != stage:
            bar.desc, bar.total = stage, total
            if not bar.delay:  # it would draw the bar at once
                bar.reset()
        bar.update(done - bar.n)

    def say(self, text: str, stream: Data = None) -> None:
        self._bar.write(text, stream or _stream())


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
