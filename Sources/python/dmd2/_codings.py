"""How an array or a column becomes numbers or words for `dmd2`, and how samples get its type and values back."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import dataclass
from typing import TypeAlias

import numpy as np

from ._arrays import as_array, distinct, plain
from ._messages import BAD_DATA, Error, listed, warn
from ._types import Array, Data
from ._values import from_json, to_json

# The limits of `dmd2`: see WordArray.swift.
FEW_CLASSES, MOST_CLASSES = 100, 50_000


class Unlearnable(Error):
    """A column that a table can do without."""


@dataclass
class Plain:
    """An array, which `dmd2` reads as it is. `dtype` is None unless it holds numbers."""

    dtype: str | None = None
    is_masked: bool = False

    def encode(self, values: Data, name: str) -> Array:
        return plain(values, name)

    def decode(self, array: Array) -> Data:
        if self.dtype is None:
            return array
        if self.is_masked:
            return np.ma.masked_array(_cast(np.nan_to_num(array), self.dtype), np.isnan(array))
        return _cast(array, self.dtype)


@dataclass
class Numbers:
    """A column of numbers, with its type in pandas and in NumPy."""

    dtype: str
    stored_dtype: str

    def encode(self, values: Data, name: str) -> Array:
        if str(getattr(values, "dtype", None)) == self.dtype:
            with suppress(TypeError, ValueError):  # dmd2 names what is no number
                filled = values.astype(float) if getattr(values, "hasnans", False) else values
                return np.atleast_1d(np.asarray(filled, self.stored_dtype))
        return plain(values, name)

    def decode(self, array: Array) -> Data:
        return _typed(_series(_cast(array, self.stored_dtype)), self.dtype)


@dataclass
class Classes:
    """A column of classes. `dmd2` gets the entry of `codes` for each of the `values`, among which None is missing."""

    dtype: str
    values: list[Data]
    codes: list[Data]
    # Those of a categorical column, used or not. `dtype` is then theirs.
    categories: list[Data] | None
    is_ordered: bool

    def encode(self, values: Data, name: str) -> Array:
        places, given = _factorized(_series(values))
        known = self._column(np.arange(len(self.values)))
        own = [None if value is None else typed for value, typed in zip(self.values, known, strict=True)]
        codes = dict(zip(map(str, own), self.codes, strict=True)) | dict(zip(own, self.codes, strict=True))

        def code(value: Data) -> Data:
            for key in value, str(value):
                if key in codes:
                    return codes[key]
            if isinstance(value, str) and self.dtype.startswith(("datetime", "timedelta")):
                with suppress(KeyError, ValueError):
                    return codes[_typed(_series([value]), self.dtype)[0]]
            # As on the command line and in exports, a number counts the sorted words.
            if all(isinstance(word, str) and not word[:1].isdigit() for word in own) and value in range(len(own)):
                return sorted(self.codes)[int(value)]
            raise Error(f"{value!r} is not a class of {name}; the data have {listed(map(repr, own))}", BAD_DATA)

        return np.array(list(map(code, given)))[places]

    def decode(self, array: Array) -> Data:
        order = np.argsort(self.codes)
        codes = np.array(self.codes)[order]
        # The student of a given model draws numbers between the codes.
        borders = codes[:-1] if codes.dtype.kind == "U" else codes[:-1] / 2 + codes[1:] / 2
        return self._column(order[np.searchsorted(borders, array)])

    def _column(self, places: Array) -> Data:
        import pandas

        def typed(stored: list[Data]) -> Data:
            return _typed(pandas.Series(list(map(from_json, stored)), dtype=object), self.dtype)

        if self.categories is None:
            return typed(self.values).take(places).reset_index(drop=True)
        numbers = {repr(category): number for number, category in enumerate(self.categories)}
        used = np.array([numbers.get(repr(value), -1) for value in self.values])
        categories = typed(self.categories)
        dtype = pandas.CategoricalDtype(pandas.Index(categories, dtype=categories.dtype), self.is_ordered)
        return pandas.Series(pandas.Categorical.from_codes(used[places], dtype=dtype))


@dataclass
class Times:
    """Dates or durations, which `dmd2` gets without their zone. The step is the longest that reaches all of them."""

    dtype: str
    first: Data
    step: Data

    def encode(self, values: Data, name: str) -> Array:
        try:
            return _on_the_clock(_typed(_series(values), self.dtype)).to_numpy()
        except (TypeError, ValueError) as failure:
            raise Error(f"{name} takes values of the type {self.dtype}: {failure}", BAD_DATA) from failure

    def decode(self, array: Array) -> Data:
        import pandas

        first, step = from_json(self.first), from_json(self.step)
        times = first + (_series(array) - first).dt.round(step)
        if zone := getattr(pandas.api.types.pandas_dtype(self.dtype), "tz", None):
            times = times.dt.tz_localize(zone, ambiguous=np.ones(len(times), bool), nonexistent="shift_forward")
        return _typed(times, self.dtype)


Coding: TypeAlias = Plain | Numbers | Classes | Times
CODINGS = {coding.__name__: coding for coding in (Plain, Numbers, Classes, Times)}


def coding_of_array(values: Data, name: str, has_model: bool) -> Coding:
    array = as_array(values, name)
    is_categorical = str(getattr(values, "dtype", None)) == "category"
    if array.ndim == 1 and (is_categorical or array.dtype.kind in "OMm"):
        with suppress(ImportError):
            return coding_of_column(_series(values), name, has_model)
    if array.dtype == object and array.size != len(np.atleast_1d(array)):
        raise Error(f"{name} has other objects than numbers; give a table with words as a data frame of pandas")
    return Plain(array.dtype.name if array.dtype.kind in "biuf" else None, np.ma.isMaskedArray(array))


def coding_of_column(column: Data, name: str, has_model: bool) -> Coding:
    """A column keeps the meaning that its type gives it. A given model gets the numbers themselves."""
    import pandas

    kind, missing_count = pandas.api.types.infer_dtype(column.dropna()), int(column.isna().sum())
    if missing_count == len(column):
        raise Unlearnable(f"the column {name} is empty", BAD_DATA)
    if kind not in ("integer", "floating", "mixed-integer-float", "decimal", "boolean"):
        return _coding_of_objects(column, name, has_model)
    if missing_count and kind == "boolean":
        return _coding_of_objects(column, name, has_model)
    if missing_count and has_model:
        raise Error(
            f"the column {name} has {missing_count} missing numbers, first at the index {column.isna().idxmax()}; "
            "use fillna or dropna",
            BAD_DATA,
        )
    if missing_count:
        return Numbers(str(column.dtype), "float32" if str(column.dtype).lower() == "float32" else "float64")
    stored = np.asarray(column.infer_objects(), getattr(column.dtype, "numpy_dtype", None))
    # float64 would round such numbers to others.
    is_long = kind == "integer" and max(int(column.max()), -int(column.min())) > 2**53
    if is_long and not has_model and _are_few_classes(column.nunique(), len(column)):
        return _coding_of_objects(column, name, has_model)
    return Numbers(str(column.dtype), "float64" if stored.dtype == object else stored.dtype.name)


def _coding_of_objects(column: Data, name: str, has_model: bool) -> Coding:
    import pandas

    try:
        _, values = _factorized(column)
    except TypeError as failure:
        raise Unlearnable(f"the column {name} holds lists or the like; give each number a column") from failure
    categories = column.cat.categories if str(column.dtype) == "category" else None
    if categories is not None:
        values.sort(key=lambda value: -1 if value is None else categories.get_loc(value))
    are_times = str(column.dtype).startswith(("datetime64", "timedelta64"))
    codes: list[Data]
    if has_model:
        codes = list(map(to_json, values))
        if not all(isinstance(code, (int, float)) for code in codes):
            raise Error(f"{name} has {listed(values, 3)}; give the numbers that the model saw in training", BAD_DATA)
    elif _are_few_classes(len(values), len(column)) or not are_times and _are_many_classes(column):
        codes = distinct("(missing)" if x is None else str(x).replace("\0", "").strip()[:80] or '""' for x in values)
    elif categories is not None:
        warn(
            f"the {len(values)} categories of {name} are too rare to be classes, so their places in its order are "
            "learnt as numbers, and neighbours get mixed up; join rare ones"
        )
        codes = list(range(len(values)))
    elif are_times:
        times = _on_the_clock(column.dropna())
        spans = (times - times.min()).to_numpy()
        step = pandas.Timedelta(np.gcd.reduce(spans.view(np.int64)).astype(spans.dtype))
        return Times(str(column.dtype), to_json(times.min()), to_json(step))
    else:
        raise Unlearnable(
            f"the column {name} has {len(values)} different values, too many to be classes, as names and "
            "identifiers do; otherwise convert it with pandas.to_numeric, pandas.to_datetime or astype('category')",
            BAD_DATA,
        )
    stored = list(map(to_json, values))
    if categories is None:
        return Classes(str(column.dtype), stored, codes, None, False)
    return Classes(str(categories.dtype), stored, codes, list(map(to_json, categories)), bool(column.cat.ordered))


def _are_few_classes(value_count: int, row_count: int) -> bool:
    return value_count <= FEW_CLASSES and (row_count < 20 or 2 * value_count <= row_count)


def _are_many_classes(column: Data) -> bool:
    """At most a fifth of the filled cells may be unique."""
    counts = np.bincount(column.dropna().factorize()[0])
    is_short = len(counts) + column.hasnans <= min(MOST_CLASSES, len(column) // 2)
    return bool(is_short and 5 * (counts == 1).sum() <= counts.sum())


def _on_the_clock(times: Data) -> Data:
    return times.dt.tz_localize(None) if getattr(times.dtype, "tz", None) else times


def _factorized(column: Data) -> tuple[Array, list[Data]]:
    """The place of each row's value, and the different values. A missing one is None, at the place -1."""
    places, values = column.factorize()
    return places, list(values) + [None] * bool((places < 0).any())


def _series(values: Data) -> Data:
    import pandas

    if isinstance(values, (pandas.Series, pandas.Index, pandas.api.extensions.ExtensionArray)):
        return pandas.Series(values)
    if isinstance(values, (list, tuple)):
        return pandas.Series(values, dtype=object)
    return pandas.Series(as_array(values, "conditions").ravel())


def _typed(column: Data, dtype: str) -> Data:
    """Another version of pandas, or one without pyarrow, may not know the type. The values are right without it."""
    import pandas

    try:
        known = pandas.api.types.pandas_dtype(dtype)
    except (TypeError, ImportError, NotImplementedError):
        return column
    return column if known.kind == "U" else column.astype(known)


def _cast(array: Array, dtype: str) -> Array:
    """The nearest numbers of a type."""
    if array.dtype.kind == "f" and dtype == "bool":
        return array > 0.5
    if array.dtype.kind == "f" and np.dtype(dtype).kind in "iu":
        array = np.clip(np.rint(array), np.iinfo(dtype).min, np.iinfo(dtype).max)
    return array.astype(dtype, copy=False)
