"""How an array or a column becomes numbers or words for `dmd2`, and how samples get its type and values back."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass
from decimal import Decimal
from typing import TypeAlias

import numpy as np

from ._arrays import as_array, as_series, distinct, plain, typed
from ._messages import BAD_DATA, Error, listed, warn
from ._times import KINDS, Times, without_arrow
from ._types import Array, Data, pandas
from ._values import from_json, to_json

# The limits of `dmd2`: see NumberArray+Words.swift.
FEW_CLASSES, MOST_CLASSES = 100, 50_000
# The class in which it joins those of very few rows.
RARE = "(rare)"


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
    # Those of a column of `Decimal`, or -1 for one of `int` objects.
    decimals: int | None = None

    def encode(self, values: Data, name: str) -> Array:
        with suppress(TypeError, ValueError):  # dmd2 names what is no number
            if self.decimals is not None:
                return np.asarray(as_series(values).astype(float))
            if str(getattr(values, "dtype", None)) == self.dtype:
                filled = values.astype(float) if getattr(values, "hasnans", False) else values
                return np.atleast_1d(np.asarray(filled, self.stored_dtype))
        return plain(values, name)

    def decode(self, array: Array) -> Data:
        if self.decimals is None:
            return typed(as_series(_cast(array, self.stored_dtype)), self.dtype)
        kind = int if self.decimals < 0 else Decimal
        numbers = [None if x != x else kind(f"{x:.{max(0, self.decimals)}f}") for x in array.tolist()]
        return typed(as_series(numbers), self.dtype)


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
        places, given = _factorized(as_series(values))
        known = self._column(np.arange(len(self.values)))
        own = [None if value is None else own for value, own in zip(self.values, known, strict=True)]
        codes = dict(zip(map(str, own), self.codes, strict=True)) | dict(zip(own, self.codes, strict=True))

        def code(value: Data) -> Data:
            for key in value, str(value):
                if key in codes:
                    return codes[key]
            if isinstance(value, str) and self.dtype.startswith(("datetime", "timedelta")):
                with suppress(KeyError, ValueError):
                    return codes[typed(as_series([value]), self.dtype)[0]]
            # A number counts the categories as pandas does, and otherwise the sorted words.
            words = sorted(self.codes) if self.categories is None else [codes.get(str(own)) for own in self.categories]
            are_words = all(isinstance(word, str) and not word[:1].isdigit() for word in own)
            if are_words and value in range(len(words)) and words[int(value)] is not None:
                return words[int(value)]
            raise Error(f"{value!r} is not a class of {name}; the data have {listed(map(repr, own))}", BAD_DATA)

        return np.array(list(map(code, given)))[places]

    def decode(self, array: Array) -> Data:
        order = np.argsort(self.codes)
        codes = np.array(self.codes)[order]
        # The student of a given model draws numbers between the codes.
        borders = codes[:-1] if codes.dtype.kind == "U" else codes[:-1] / 2 + codes[1:] / 2
        return self._column(order[np.searchsorted(borders, array)])

    def keep_only(self, words: list[str]) -> None:
        """Forgets the classes that the student has not learnt, so that not even the categories of samples name them."""
        known = set(words)
        if RARE not in known or RARE in self.codes:
            return
        pairs = list(zip(self.values, self.codes, strict=True))
        gone = {repr(value) for value, code in pairs if code not in known}
        joined = RARE if all(isinstance(value, str | None) for value in self.values) else None
        self.values = [value for value, code in pairs if code in known] + [joined]
        self.codes = [code for code in self.codes if code in known] + [RARE]
        if self.categories is None:
            self.dtype = {"int64": "Int64", "uint64": "UInt64"}.get(self.dtype, self.dtype)
        else:
            self.categories = [own for own in self.categories if repr(own) not in gone] + [RARE] * (joined == RARE)

    def _column(self, places: Array) -> Data:
        def column(stored: list[Data]) -> Data:
            return typed(pandas.Series(list(map(from_json, stored)), dtype=object), self.dtype)

        if self.categories is None:
            return column(self.values).take(places).reset_index(drop=True)
        numbers = {repr(category): number for number, category in enumerate(self.categories)}
        used = np.array([numbers.get(repr(value), -1) for value in self.values])
        categories = column(self.categories)
        dtype = pandas.CategoricalDtype(pandas.Index(categories, dtype=categories.dtype), self.is_ordered)
        return pandas.Series(pandas.Categorical.from_codes(used[places], dtype=dtype))


Coding: TypeAlias = Plain | Numbers | Classes | Times
CODINGS = {coding.__name__: coding for coding in (Plain, Numbers, Classes, Times)}


def coding_of_array(values: Data, name: str, has_model: bool) -> Coding:
    array = as_array(values, name)
    is_categorical = str(getattr(values, "dtype", None)) == "category"
    if array.ndim == 1 and (is_categorical or array.dtype.kind in "OMm"):
        return coding_of_column(as_series(values), name, has_model)
    if array.dtype == object and array.size != len(np.atleast_1d(array)):
        raise Error(f"{name} has other objects than numbers; give a table with words as a data frame of pandas")
    return Plain(array.dtype.name if array.dtype.kind in "biuf" else None, np.ma.isMaskedArray(array))


def coding_of_column(column: Data, name: str, has_model: bool, zoned: Sequence[tuple[Data, Times]] = ()) -> Coding:
    """A column keeps the meaning that its type gives it. A given model gets the numbers themselves.

    `zoned` are the times with zones that come before it in its table.
    """
    filled, missing_count = without_arrow(column.dropna()), int(column.isna().sum())
    kind = pandas.api.types.infer_dtype(filled).removesuffix("64")
    if missing_count == len(column):
        raise Unlearnable(f"the column {name} is empty", BAD_DATA)
    if kind in KINDS and not has_model:
        return Times.of(column.infer_objects() if kind == "period" else column, kind, name, zoned)
    if kind not in ("integer", "floating", "mixed-integer-float", "decimal", "boolean"):
        return _coding_of_objects(column, name, has_model)
    # float64 would round such numbers to others.
    is_long = kind == "integer" and max(int(filled.max()), -int(filled.min())) > 2**53
    are_codes = is_long and not has_model and (count := column.nunique()) <= FEW_CLASSES and _are_classes(column, count)
    if are_codes or missing_count and kind == "boolean":
        return _coding_of_objects(column, name, has_model)
    if missing_count and has_model:
        raise Error(
            f"the column {name} has {missing_count} missing numbers, first at the index {column.isna().idxmax()}; "
            "use fillna or dropna",
            BAD_DATA,
        )
    if kind == "decimal":
        return Numbers(str(column.dtype), "float64", max(0, *(-x.as_tuple().exponent for x in filled if x.is_finite())))
    if missing_count:
        stored_dtype = "float32" if getattr(column.dtype, "numpy_dtype", column.dtype) == np.float32 else "float64"
        return Numbers(str(column.dtype), stored_dtype, -1 if kind == "integer" and column.dtype == object else None)
    stored = np.asarray(column.infer_objects(), getattr(column.dtype, "numpy_dtype", None))
    return Numbers(str(column.dtype), "float64" if stored.dtype == object else stored.dtype.name)


def _coding_of_objects(column: Data, name: str, has_model: bool) -> Coding:
    try:
        _, values = _factorized(column)
    except TypeError as failure:
        raise Unlearnable(f"the column {name} holds lists or the like; give each number a column") from failure
    categories = column.cat.categories if str(column.dtype) == "category" else None
    if categories is not None:
        values.sort(key=lambda value: -1 if value is None else categories.get_loc(value))
    codes: list[Data]
    if has_model:
        codes = list(map(to_json, values))
        if not all(isinstance(code, (int, float)) for code in codes):
            raise Error(f"{name} has {listed(values, 3)}; give the numbers that the model saw in training", BAD_DATA)
    elif _are_classes(column, len(values)):
        codes = distinct("(missing)" if x is None else str(x).replace("\0", "").strip()[:80] or '""' for x in values)
    elif categories is not None and column.cat.ordered:
        warn(
            f"the {len(values)} categories of {name} are too rare to be classes, so their places in its order are "
            "learnt as numbers, and neighbours get mixed up; join rare ones"
        )
        codes = list(range(len(values)))
    else:
        raise Unlearnable(
            f"the column {name} has {len(values)} different values, too many to be classes, as names and "
            "identifiers do; otherwise convert it with pandas.to_numeric or pandas.to_datetime",
            BAD_DATA,
        )
    stored = list(map(to_json, values))
    if categories is None:
        return Classes(str(column.dtype), stored, codes, None, False)
    return Classes(str(categories.dtype), stored, codes, list(map(to_json, categories)), bool(column.cat.ordered))


def _are_classes(column: Data, value_count: int) -> bool:
    """If they are many, at most a fifth of the filled cells may be unique."""
    counts = np.bincount(column.dropna().factorize()[0])
    are_repeated = value_count <= MOST_CLASSES and (len(column) < 20 or 2 * value_count <= len(column))
    return are_repeated and (value_count <= FEW_CLASSES or 5 * (counts == 1).sum() <= counts.sum())


def _factorized(column: Data) -> tuple[Array, list[Data]]:
    """The place of each row's value, and the different values. A missing one is None, at the place -1."""
    places, values = column.factorize()
    return places, list(values) + [None] * bool((places < 0).any())


def _cast(array: Array, dtype: str) -> Array:
    """The nearest numbers of a type."""
    if array.dtype.kind == "f" and dtype == "bool":
        return array > 0.5
    if array.dtype.kind == "f" and np.dtype(dtype).kind in "iu":
        array = np.clip(np.rint(array), np.iinfo(dtype).min, np.iinfo(dtype).max)
    return array.astype(dtype, copy=False)
