"""Reads Parquet files into a data frame, which keeps their types."""

import glob
import os
from pathlib import Path

from ._inputs import is_path
from ._messages import BAD_DATA, Error, explained, listed
from ._types import Data, pandas


def parquet_files(data: Data) -> list[str]:
    """Those that a path, a folder, a pattern or a list of these names. Empty for other data."""
    files = []
    for given in data if isinstance(data, (list, tuple)) else [data]:
        if not is_path(given):
            return []
        for path in map(Path, [given] if os.path.exists(given) else glob.glob(str(given)) or [given]):
            for file in filter(Path.is_file, path.rglob("*")) if path.is_dir() else [path]:
                if file != Path(given) and file.name.startswith((".", "_")):  # such as `_SUCCESS` beside the parts
                    continue
                if not {file.suffix.lower(), path.suffix.lower()} & {".parquet", ".parq", ".pq"}:
                    return []
                files.append(str(file))
    return sorted(files)


def read_parquet(data: Data, files: list[str]) -> Data:
    """Folders such as `region=north` give a column."""
    with explained("a Parquet file is read through pyarrow", ImportError, cure="install it"):
        from pyarrow.parquet import read_schema
    kinds = OSError, ImportError, ValueError, TypeError, NotImplementedError
    with explained(f"{listed(files, 3)} cannot be read as Parquet", *kinds, code=BAD_DATA):
        # The reader would take the columns of the first file, and drop others or fill them with gaps.
        columns = [{name for name in read_schema(file).names if not name.startswith("__index")} for file in files]
        for file, own in zip(files, columns, strict=True):
            if odd := sorted(own ^ columns[0]):
                raise Error(f"only one of {files[0]} and {file} has {listed(odd)}; add or drop them", BAD_DATA)
        if is_path(data) and os.path.exists(data):
            return pandas.read_parquet(data)
        above = {name.split("=")[0] for name in os.path.commonprefix(files).split("/")[:-1] if "=" in name}
        return pandas.read_parquet(files).drop(columns=list(above - columns[0]))
