"""Dates, times of day, durations and periods in any of their types, as the times of NumPy that `dmd2` reads."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from ._arrays import as_series, typed
from ._messages import BAD_DATA, explained, warn
from ._types import Array, Data, pandas
from ._values import from_json, to_json

# By pandas' names for what a column holds.
KINDS = ("datetime", "timedelta", "date", "time", "period")


@dataclass
class Times:
    """`dmd2` gets them on the clock of the zone `clock`. The step is the longest that leads from `first` to all."""

    dtype: str
    kind: str
    zone: Data
    clock: Data
    first: Data = None
    step: Data = None

    @classmethod
    def of(cls, column: Data, kind: str, name: str, others: Sequence[tuple[Data, Times]]) -> Times:
        """It shares the clock of any of the `others` that is always before or after it, so that this still holds."""
        own = without_arrow(column).dropna()
        zones = {
            str(time.tzinfo): time.tzinfo for time in (own if own.dtype == object else own[:1]) if kind == KINDS[0]
        }
        if len(zones) > 1:
            warn(f"the column {name} has several time zones, so samples are in UTC; give the zone a column to keep it")
        zone = clock = "UTC" if len(zones) > 1 else next(iter(zones.values()), None)
        for other, coding in others if getattr(own.dtype, "tz", None) else []:
            beside = without_arrow(other)[own.index]
            if not ((own < beside).any() and (own > beside).any()):
                clock = from_json(coding.clock)
        is_plain = isinstance(column.dtype, pandas.DatetimeTZDtype)
        coding = cls("" if is_plain else str(column.dtype), kind, to_json(zone), to_json(clock))
        times = coding.encode(own, name)
        ticks = np.unique(times.view(np.int64))
        # Differences of nanoseconds need all 64 bits.
        step = min(int(np.gcd.reduce(np.diff(ticks.view(np.uint64)))) or 1, 2**62)
        coding.first = to_json(pandas.Series(np.array([int(ticks[0]) % step], times.dtype))[0])
        coding.step = to_json(pandas.Timedelta(np.array([step], times.dtype.str.replace("M8", "m8"))[0]))
        return coding

    def encode(self, values: Data, name: str) -> Array:
        with explained(f"{name} takes times such as {from_json(self.first)}", TypeError, ValueError, code=BAD_DATA):
            times = self._moments(without_arrow(as_series(values)))
        zone, clock = from_json(self.zone), from_json(self.clock)
        if zone is None:
            return (times.dt.tz_localize(None) if getattr(times.dtype, "tz", None) else times).to_numpy()
        times = (times if times.dt.tz else _in_zone(times, zone)).dt.tz_convert(clock)
        wall = times.dt.tz_localize(None)
        # An hour comes twice when summer time ends. The second counts as its end, so that the clock never goes back.
        again = _in_zone(wall, clock) < times
        return wall.mask(again, wall[again].dt.floor("h") + np.timedelta64(1, "h")).to_numpy()

    def _moments(self, column: Data) -> Data:
        match self.kind:
            case "period":
                return column.astype(self.dtype).dt.to_timestamp()
            case "date":
                return pandas.Series(np.array(column.astype(object).where(column.notna(), None).tolist(), "M8[s]"))
            case "time" | "timedelta":
                return pandas.to_timedelta(column.map(str, na_action="ignore") if self.kind == "time" else column)
        has_zone = column.notna().any() and pandas.Timestamp(column.dropna().iloc[0]).tz is not None
        return pandas.to_datetime(column, utc=bool(has_zone and self.zone), format="mixed")

    def decode(self, array: Array) -> Data:
        first, step = (pandas.Series([from_json(own)]).to_numpy() for own in (self.first, self.step))
        size = max(1, int(step.astype(f"m8[{np.datetime_data(array.dtype)[0]}]").view(np.int64)[0]))
        ticks = array.view(np.int64)
        rest = (ticks % size - first.astype(array.dtype).view(np.int64) % size) % size
        times = pandas.Series(
            np.where(np.isnat(array), ticks, ticks - rest + size * (rest > size // 2)).view(array.dtype)
        )
        zone, clock = from_json(self.zone), from_json(self.clock)
        if zone is not None:
            times = _in_zone(times, clock).dt.tz_convert(zone)
        if self.kind in ("date", "time"):
            objects = times.dt.date if self.kind == "date" else (times + pandas.Timestamp(0)).dt.time
            times = objects.astype(object).where(times.notna(), None)
        return typed(times, self.dtype) if self.dtype else times


def without_arrow(column: Data) -> Data:
    """The same values in the types that pandas has without Arrow, and numbered from 0."""
    is_arrow = hasattr(column.dtype, "pyarrow_dtype")
    return column.array.__arrow_array__().to_pandas() if is_arrow else column.reset_index(drop=True)


def _in_zone(times: Data, zone: Data) -> Data:
    return times.dt.tz_localize(zone, ambiguous=np.ones(len(times), bool), nonexistent="shift_forward")
