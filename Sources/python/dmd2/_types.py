"""Types for annotations. PyTorch and pandas are imported only by those who use them, so theirs are unknown."""

import os
from typing import Any, TypeAlias

from numpy.typing import NDArray

Module: TypeAlias = Any
Data: TypeAlias = Any
Array: TypeAlias = NDArray[Any]
PathName: TypeAlias = str | os.PathLike[str]
