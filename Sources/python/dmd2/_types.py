"""Types for annotations, and the large libraries. These are imported at their first use, so theirs are unknown."""

import importlib
import os
from typing import Any, TypeAlias

from numpy.typing import NDArray

Module: TypeAlias = Any
Data: TypeAlias = Any
Array: TypeAlias = NDArray[Any]
PathName: TypeAlias = str | os.PathLike[str]


class _Library:
    """Some may be missing, and each would delay the command `dmd2`, which starts through this package."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __getattr__(self, attribute: str) -> Any:  # noqa: ANN401
        return getattr(importlib.import_module(self._name), attribute)


onnx, pandas, pyarrow, torch = map(_Library, ["onnx", "pandas", "pyarrow", "torch"])
