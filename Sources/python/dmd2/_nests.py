"""Conditions that a model takes in dictionaries, lists and tuples. A run has an array for each entry: `cond.state`.

A *layout* is the name of such an entry, or else the container's type and a pair of key and layout for each part.
"""

from collections.abc import Collection, Mapping, Sized
from dataclasses import is_dataclass

import numpy as np

from ._arrays import array_names
from ._messages import Error
from ._types import Data


def flattened(conditions: Mapping[str, Data], data: Data) -> tuple[dict[str, Data], dict[str, Data]]:
    """All entries, and the layouts of the containers. A list with an array for each example is no container."""
    examples = next(iter(data.values()), None) if isinstance(data, Mapping) else data
    count = len(examples) if isinstance(examples, Sized) else None
    found: dict[str, Data] = {}

    def layout(name: str, value: Data) -> Data:
        if kind := _container(name, value, count):
            return [kind, [[key, layout(inner, value[key])] for inner, key in _keys(name, value).items()]]
        found[name] = value.item() if isinstance(value, np.generic) else value
        return name

    layouts = {str(name): layout(str(name), value) for name, value in conditions.items()}
    return found, {name: own for name, own in layouts.items() if own != name}


def entries(conditions: Mapping[Data, Data], names: Collection[str]) -> dict[str, Data]:
    """Opens the containers that have some of the entries `names`."""
    found: dict[str, Data] = {}
    for name, value in conditions.items():
        if isinstance(value, (Mapping, list, tuple)) and any(own.startswith(f"{name}.") for own in names):
            found |= entries({inner: value[key] for inner, key in _keys(name, value).items()}, names)
        else:
            found[str(name)] = value
    return found


def built(layout: Data, values: Mapping[str, Data]) -> Data:
    if isinstance(layout, str):
        return values[layout]
    parts = {key: built(part, values) for key, part in layout[1]}
    return parts if layout[0] == "dict" else list(parts.values()) if layout[0] == "list" else tuple(parts.values())


def _container(name: str, value: Data, example_count: int | None) -> str | None:
    if isinstance(value, Mapping):
        return "dict"
    if is_dataclass(value) or isinstance(value, tuple) and hasattr(value, "_fields"):
        raise Error(f"{name} is a {type(value).__name__}; wrap the model in a small module that takes a dictionary")
    if not isinstance(value, (list, tuple)) or not any(getattr(p, "ndim", 0) or isinstance(p, Mapping) for p in value):
        return None
    are_rows = len(value) == example_count if example_count else isinstance(value, list) and len(value) > 1
    return None if are_rows else "list" if isinstance(value, list) else "tuple"


def _keys(name: str, container: Data) -> dict[str, Data]:
    keys = list(container if isinstance(container, Mapping) else range(len(container)))
    return dict(zip(array_names(f"{name}.{key}" for key in keys), keys, strict=True))
