"""Arrays of NumPy from whatever holds numbers, and the file in which `dmd2` gets them."""

import numbers
import re
import unicodedata
import zipfile
from collections.abc import Iterable, Mapping
from pathlib import Path

import numpy as np

from ._messages import Error
from ._types import Array, Data, pandas, pyarrow


def as_array(values: Data, name: str) -> Array:
    """The same numbers, with their mask if they have one. `name` is for messages."""
    if hasattr(values, "detach"):
        tensor = values.detach().cpu().to_dense()
        is_foreign = tensor.is_floating_point() and not re.fullmatch(r"torch\.float(16|32|64)", str(tensor.dtype))
        return (tensor.float() if is_foreign else tensor).numpy()
    if hasattr(values, "toarray"):  # a sparse matrix of SciPy
        return values.toarray()
    if isinstance(values, (list, tuple)) and values and hasattr(values[0], "detach"):
        values = [as_array(part, name) for part in values]
    try:
        has_masks = isinstance(values, (list, tuple)) and any(map(np.ma.isMaskedArray, values))
        array = np.ma.stack(values) if has_masks else np.asanyarray(values)
    except ValueError as failure:
        raise Error(f"{name}: the examples have different sizes; cut or pad them to one size") from failure
    except TypeError as failure:
        raise Error(f"{name}: NumPy cannot read a {type(values).__name__}; give an array or a tensor") from failure
    if np.ma.isMaskedArray(array):
        return array
    if array.dtype == object and all(map(_may_hold_numbers, array.flat)):
        is_nested = array.size > 0 and not isinstance(array.flat[0], numbers.Real)
        return as_array(array.tolist(), name) if is_nested else np.array(array.tolist())
    return np.asarray(array, np.float32 if array.dtype.name == "bfloat16" else None)


def _may_hold_numbers(element: object) -> bool:
    if isinstance(element, np.ndarray):
        return element.ndim > 0 or element.dtype != object
    return isinstance(element, (numbers.Real, list))


def plain(values: Data, name: str) -> Array:
    """As a file has them: masked numbers are NaN, and objects are words."""
    array = as_array(values, name)
    if np.ma.is_masked(array):
        array = np.ma.filled(array.astype(np.result_type(array.dtype, np.float32)), np.nan)
    return np.atleast_1d(np.asarray(array, str if array.dtype == object else None))


def as_series(values: Data) -> Data:
    if isinstance(values, (pandas.Series, pandas.Index, pandas.api.extensions.ExtensionArray)):
        return pandas.Series(values)
    if isinstance(values, (list, tuple)):
        return pandas.Series(values, dtype=object)
    return pandas.Series(as_array(values, "conditions").ravel())


def typed(column: Data, dtype: str) -> Data:
    """Another version of pandas, or one without pyarrow, may not know the type. The values are right without it."""
    try:
        # pandas cannot parse Arrow's decimals, and takes its strings for others.
        if found := re.fullmatch(r"(string|decimal\d+)(?:\((.*)\))?\[pyarrow\]", dtype):
            make = getattr(pyarrow, found[1])
            known = pandas.ArrowDtype(make(*map(int, re.findall(r"\d+", found[2] or ""))))
        else:
            known = pandas.api.types.pandas_dtype(dtype)
    except (TypeError, ImportError, NotImplementedError):
        return column
    return column if isinstance(known, np.dtype) and known.kind == "U" else column.astype(known)


def distinct(texts: Iterable[str]) -> list[str]:
    """The texts, with a number behind those that `dmd2` could not tell from an earlier one."""
    found: dict[str, None] = {}
    for text in texts:
        stem = own = unicodedata.normalize("NFC", text)
        number = 1
        while own in found:
            number += 1
            own = f"{stem} ({number})"
        found[own] = None
    return list(found)


def array_names(labels: Iterable[object]) -> list[str]:
    """What a file calls some arrays. A name that ends in .npy would stand for a file, and a slash for a group."""
    texts = (re.sub(r"[\x00-\x1f\x7f-\x9f/]|\.(?=npy$)", "_", str(label), flags=re.IGNORECASE) for label in labels)
    return distinct(text or "_" for text in texts)


def save(arrays: Mapping[str, Array], path: Path) -> Path:
    """As `numpy.savez`, which mistakes names such as `file` for its own arguments. Equal arrays give equal bytes."""
    with zipfile.ZipFile(path, "w") as archive:
        for name, array in arrays.items():
            with archive.open(zipfile.ZipInfo(f"{name}.npy"), "w", force_zip64=True) as member:
                np.save(member, np.ascontiguousarray(array), allow_pickle=False)
    return path
