"""The form in which somebody gave their data. It is kept beside the run, and samples get it."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Literal

import numpy as np

from ._arrays import plain
from ._codings import CODINGS, Classes, Coding, Numbers, Plain
from ._folder import read_json
from ._messages import BAD_DATA, Error, listed, warn
from ._nests import entries
from ._types import Array, Data, pandas
from ._values import from_json


@dataclass
class Field:
    """An array or a column. `name` is what `dmd2` calls it, and `label` what its owner does, in JSON."""

    name: str
    label: Data
    coding: Coding


@dataclass
class Form:
    container: Literal["array", "dictionary", "frame"]
    fields: list[Field] = field(default_factory=list)
    # The names of the fields that are conditions, in the order in which they were given.
    conditions: list[str] = field(default_factory=list)
    # What a frame calls the levels of its columns.
    level_names: list[Data] = field(default_factory=lambda: [None])

    def write(self, path: Path) -> None:
        fields = [asdict(own) | {"kind": type(own.coding).__name__} for own in self.fields]
        path.write_text(json.dumps(vars(self) | {"fields": fields}))

    @classmethod
    def read(cls, path: Path) -> Form:
        stored = read_json(path)
        fields = [Field(own["name"], own["label"], CODINGS[own["kind"]](**own["coding"])) for own in stored["fields"]]
        return cls(**stored | {"fields": fields})

    def as_learnt(self, transform: Path) -> Form:
        """The same form with only the classes that the run with this transform has learnt."""
        codings = {own.name: own.coding for own in self.fields if isinstance(own.coding, Classes)}
        learnt = read_json(transform).get("fields", {}) if codings and transform.exists() else {}
        for own in [*learnt.get("values", []), *learnt.get("conditions", [])]:
            if own["name"] in codings:
                codings[own["name"]].keep_only(own.get("words", []))
        return self

    def samples(self, arrays: Mapping[str, Array]) -> Data:
        """What `dmd2 sample` wrote, in this form. A form without fields is that of a file."""
        if self.container == "array" and "values" in arrays:
            return np.asanyarray(self.fields[0].coding.decode(arrays["values"])) if self.fields else arrays["values"]
        fields = [own for own in self.fields if own.name in arrays and self.container != "array"]
        fields = fields or [Field(name, name, Plain()) for name in arrays]
        if self.container != "frame":
            return {from_json(own.label): np.asanyarray(self._decoded(own, arrays[own.name])) for own in fields}
        frame = pandas.DataFrame({own.name: self._decoded(own, arrays[own.name].ravel()) for own in fields})
        labels = pandas.Index([from_json(own.label) for own in fields], tupleize_cols=len(self.level_names) > 1)
        return frame.set_axis(labels.set_names(list(map(from_json, self.level_names))), axis="columns")

    def _decoded(self, own: Field, array: Array) -> Data:
        decoded = own.coding.decode(array)
        # A condition of 2.5 stays what was asked for, also if the data have only whole numbers.
        if own.name in self.conditions and isinstance(own.coding, (Plain, Numbers)) and array.dtype.kind == "f":
            return decoded if np.allclose(np.asarray(decoded, float), array, rtol=1e-6, atol=0) else array
        return decoded

    def condition_arrays(self, conditions: Data, sizes: Mapping[str, list[int]] | None = None) -> dict[str, Array]:
        """Conditions for samples, as `dmd2` takes them. A single row holds for all, also with just its `sizes`."""
        wanted = [own for name in self.conditions for own in self.fields if own.name == name]
        sizes = sizes or {}
        labels = [str(from_json(own.label)) for own in wanted] or list(sizes)
        is_series = hasattr(conditions, "iloc") and conditions.ndim == 1
        named = dict(conditions) if is_series and {*labels} <= {*map(str, conditions.index)} else by_name(conditions)
        is_row = isinstance(conditions, (tuple, list)) and len(conditions) == len(labels) > 1
        is_row = is_row and not isinstance(conditions[0], (tuple, list))
        is_vector = getattr(conditions, "shape", None) == (len(labels),) and len(labels) > 1
        parts = list(conditions) if is_row or is_vector else in_order(conditions)
        if named is not None and wanted:
            parts = _chosen(named, labels)
        if len(parts) == len(wanted):
            arrays = {own.name: own.coding.encode(part, own.name) for own, part in zip(wanted, parts, strict=True)}
        else:
            named = named or {f"arr_{number}": part for number, part in enumerate(parts)}
            arrays = {str(name): plain(part, str(name)) for name, part in named.items()}
        single = {f"arr_{number}": own for number, own in enumerate(sizes.values())} | dict(sizes)
        arrays = {name: part[None] if list(part.shape) == single.get(name) else part for name, part in arrays.items()}
        count = max(map(len, arrays.values()), default=0)
        if count == 0:
            raise Error("the conditions are empty; give a row for each example, or leave them out", BAD_DATA)
        return {name: np.repeat(array, count, 0) if len(array) == 1 else array for name, array in arrays.items()}


def by_name(conditions: Data) -> dict[Data, Data] | None:
    """The entries of a dictionary, or the columns of a table. None for anything else."""
    if isinstance(conditions, Mapping):
        return dict(conditions)
    names = getattr(conditions, "column_names", getattr(conditions, "columns", None))
    return None if names is None else {name: conditions[name] for name in names}


def in_order(conditions: Data) -> list[Data]:
    """Several arrays in a tuple or a list, or else a single one."""
    if conditions is None:
        return []
    are_several = isinstance(conditions, (tuple, list)) and all(getattr(part, "ndim", 0) for part in conditions)
    is_mixed = isinstance(conditions, tuple) and any(getattr(part, "ndim", 0) for part in conditions)
    return list(conditions) if are_several or is_mixed else [conditions]


def _chosen(named: Mapping[Data, Data], wanted: list[str]) -> list[Data]:
    given = entries(named, wanted)
    if not given.keys() >= set(wanted):
        raise Error(f"the call has {listed(given)}, but the student's conditions are {listed(wanted)}", BAD_DATA)
    if others := [name for name in given if name not in wanted]:
        warn(f"samples do not depend on {listed(others)}: the student's conditions are {listed(wanted)}")
    return [given[name] for name in wanted]
