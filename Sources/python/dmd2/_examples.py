"""Reads data that are in memory: arrays, tensors, tables and data sets."""

import sys
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

import numpy as np

from ._arrays import array_names, as_array
from ._codings import Unlearnable, coding_of_array, coding_of_column
from ._form import Field, Form, by_name, in_order
from ._messages import BAD_DATA, Error, explained, listed, warn
from ._times import Times
from ._types import Array, Data
from ._values import to_json


@dataclass
class Examples:
    """Data as `dmd2` gets them, and the form that leads back."""

    form: Form
    arrays: dict[str, Array] = field(default_factory=dict)
    # Arguments of the model that are the same for all examples.
    constants: dict[str, Data] = field(default_factory=dict)
    # The arrays or columns as they were given.
    columns: dict[str, Data] = field(default_factory=dict)

    def __len__(self) -> int:
        return len(self.arrays[self.value_names[0]])

    @property
    def value_names(self) -> list[str]:
        return [name for name in self.arrays if name not in self.form.conditions]

    @property
    def sizes(self) -> dict[str, list[int]]:
        """Those of an example in each array that is generated."""
        return {name: list(self.arrays[name].shape[1:]) for name in self.value_names}

    def inputs(self, count: int, conditions: Sequence[str] = ()) -> list[Array]:
        """The first examples as a network gets them, and then some of their conditions."""
        values = [self.arrays[name][:count] for name in self.value_names]
        if len({array.shape for array in values}) > 1:
            values = [np.concatenate([array.reshape(len(array), -1) for array in values], 1)]
        x = values[0] if len(values) == 1 and self.form.container != "frame" else np.stack(values, 1)
        return [x, *(self.arrays[name][:count] for name in conditions)]


def read_examples(data: Data, conditions: Data, arguments: Sequence[str] = (), has_model: bool = False) -> Examples:
    """Conditions without names are called like the model's `arguments`."""
    if hasattr(data, "to_pandas") and (hasattr(data, "column_names") or hasattr(data, "columns")):
        with explained(f"a {type(data).__name__} is read through pyarrow", ImportError, cure="install it"):
            data = data.to_pandas()
    is_frame = hasattr(data, "columns") and hasattr(data, "items")
    form = Form("dictionary" if isinstance(data, Mapping) else "frame" if is_frame else "array")
    if form.container == "array":
        values, *others = _parts(data)
        if others and conditions is not None:
            raise Error("the items of the data set have conditions already; leave the others out, or give arrays")
        data, conditions = {"values": values}, named_conditions(others or conditions, arguments)
        if "values" in conditions:
            raise Error("`values` is the name of the examples; give the condition another")
    elif is_frame or not isinstance(conditions, Mapping) or conditions.keys() & data.keys():
        return _of_table(data, column_labels(conditions), Examples(form), has_model)
    constants = {name: part for name, part in conditions.items() if is_constant(part)}
    arrays = {name: part for name, part in conditions.items() if name not in constants}
    return _of_table({**data, **arrays}, list(arrays), Examples(form, constants=constants), has_model)


def column_labels(conditions: Data) -> list[Data]:
    """The conditions of a table or a file."""
    if conditions is None:
        return []
    return list(conditions) if isinstance(conditions, Iterable) and not isinstance(conditions, str) else [conditions]


def named_conditions(conditions: Data, arguments: Sequence[str]) -> dict[str, Data]:
    """Conditions without names get those of the `arguments`, or numbers if these are too few."""
    if (named := by_name(conditions)) is not None:
        return {str(name): part for name, part in named.items()}
    parts = in_order(conditions)
    are_named = len(arguments) >= len(parts) and "values" not in arguments
    return {arguments[n] if are_named else f"condition{n}": part for n, part in enumerate(parts)}


def is_constant(value: Data) -> bool:
    return value is None or isinstance(value, (bool, int, float, str))


def _parts(data: Data) -> list[Data]:
    """The examples, and the further parts of a data set's items."""
    kind, sets = type(data).__name__, sys.modules.get("torch.utils.data")
    if sets and isinstance(data, sets.DataLoader):
        raise Error("a DataLoader may shuffle, repeat or drop examples; give loader.dataset, or all as one tensor")
    if not hasattr(data, "__array__") and not (hasattr(data, "__len__") and hasattr(data, "__getitem__")):
        raise Error(f"the data are a {kind}; give an array, a tensor, a data frame, a Dataset with a length or a path")
    if sets and isinstance(data, sets.Dataset):
        if isinstance(data, sets.IterableDataset):
            raise Error(f"a {kind} is a stream; give its examples as one tensor: torch.stack(list(data))")
        data = [data[number] for number in range(len(data))]
        if data and isinstance(data[0], (tuple, list)) and np.ndim(data[0][0]):
            return [as_array(part, f"the {kind}") for part in zip(*data, strict=True)]
    if isinstance(data, tuple) and len(data) < 4:
        raise Error("the data are a tuple; give the examples alone, and the other arrays as conditions=(...)")
    if isinstance(data, (list, tuple)) and data and isinstance(data[0], Mapping):
        raise Error(f"the items of the {kind} are dictionaries; give a data frame, or the examples as one tensor")
    return [data if hasattr(data, "iloc") else as_array(data, "data")]


def _of_table(table: Data, conditions: list[Data], examples: Examples, has_model: bool) -> Examples:
    """Fills the `examples` with the columns of a frame, or the arrays of a dictionary."""
    form, labels = examples.form, list(table)
    names, is_frame = array_names(labels), form.container == "frame"
    for condition in conditions:
        found = [name for name, label in zip(names, labels, strict=True) if str(label) == str(condition)]
        if len(found) != 1 or found[0] in form.conditions:
            raise Error(
                f"the conditions of a table are the names of its columns, each once: {listed(labels)}; "
                f"not {str(condition)[:40]}"
            )
        form.conditions += found
    if is_frame:
        form.level_names = list(map(to_json, table.columns.names))
        if levels := [name for name in table.index.names if name is not None]:
            warn(f"left out the index {listed(levels)}; reset_index() makes it a column")
    zoned: list[tuple[Data, Times]] = []
    for name, (label, values) in zip(names, table.items(), strict=True):
        examples.columns[name] = values
        try:
            if is_frame:
                coding = coding_of_column(values, name, has_model, zoned)
                zoned += [(values, coding)] if isinstance(coding, Times) and coding.zone else []
            else:
                coding = coding_of_array(values, name, has_model)
        except Unlearnable as reason:
            if has_model or name in form.conditions or form.container == "array":
                raise
            warn(f"left out: {reason}")
        else:
            form.fields.append(Field(name, to_json(label), coding))
            examples.arrays[name] = coding.encode(values, name)
    if not examples.value_names or 0 in map(len, examples.arrays.values()):
        raise Error("the data have nothing to learn: no rows, or no usable column that is not a condition", BAD_DATA)
    return examples
