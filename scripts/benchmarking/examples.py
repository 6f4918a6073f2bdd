"""Examples in memory, and in the files that people would give to dmd2."""

from pathlib import Path
from typing import IO, Any, NamedTuple, TypeAlias

import h5py
import numpy as np
import pandas
from PIL import Image

# A data frame, or an array [examples, channels, axes...], or records with the fields of SHOWER. Bytes are pictures.
Examples: TypeAlias = Any

SHOWER = np.dtype([("incident_energies", "f4", (1,)), ("showers", "f4", (45 * 16 * 9,))])
MOST_UNSEEN = 4000


class Split(NamedTuple):
    """A run gets the training examples, and only the judges get the unseen ones."""

    training: Examples
    unseen: Examples


def split(examples: Examples) -> Split:
    """Keeps a random quarter unseen, up to MOST_UNSEEN. It is the same for every run."""
    shuffled = examples.take(np.random.RandomState(0).permutation(len(examples)), axis=0)
    count = min(MOST_UNSEEN, len(examples) // 4)
    return Split(training=shuffled[count:], unseen=shuffled[:count])


def suffix(examples: Examples) -> str:
    """That of their file. Pictures are in a folder, which has none."""
    if isinstance(examples, pandas.DataFrame):
        return ".csv"
    return {SHOWER: ".h5", np.dtype("u1"): ""}.get(examples.dtype, ".npz")


def write(examples: Examples, stem: Path) -> None:
    path = stem.with_suffix(suffix(examples))
    match path.suffix:
        case ".csv":
            examples.to_csv(path, index=False)
        case ".npz":
            np.savez(path, values=examples)
        case ".h5":
            with h5py.File(path, "w") as file:
                file.update({name: examples[name] for name in examples.dtype.names})
        case _:
            path.mkdir()
            for number, picture in enumerate(examples):
                Image.fromarray(np.moveaxis(picture, 0, -1).squeeze()).save(path / f"{number:06}.png")


def read(path: Path) -> Examples:
    match path.suffix:
        case ".csv" | ".gz":
            return pandas.read_csv(path, keep_default_na=False)
        case ".npz":
            return np.load(path)["values"].astype("f4")
        case ".h5":
            with h5py.File(path) as file:
                records = np.empty(len(file["showers"]), SHOWER)
                for name in SHOWER.names or ():
                    records[name] = file[name][:].reshape(len(records), -1)
                return records
        case _:
            return np.stack([read_picture(file) for file in sorted(path.rglob("*.png"))])


def read_picture(file: Path | IO[bytes]) -> np.ndarray:
    """[channels, height, width]"""
    with Image.open(file) as picture:
        return np.moveaxis(np.atleast_3d(picture), -1, 0)
