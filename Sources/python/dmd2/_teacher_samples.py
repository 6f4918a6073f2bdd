"""Samples of a teacher: those that its owner draws, and those that stand in for data."""

import math
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

import numpy as np

from ._arrays import as_array, save
from ._call import Call
from ._examples import Examples, is_constant, named_conditions
from ._messages import BAD_DATA, Error, explained, listed
from ._programs import command
from ._sampler import like_in_training
from ._types import Array, Data, torch

# A sampling function gets batches of this size.
BATCH = 100
# People simulate their data with small seeds. From the same noise, samples would look like copies.
SEED = 2_718_281_828


def blank_data(shape: Data, conditions: Data) -> Data:
    """Zeros of a shape, or of a dictionary of shapes, for each row of the conditions. They take no memory."""
    if isinstance(shape, Mapping):
        return {name: blank_data(sizes, conditions) for name, sizes in shape.items()}
    sizes = np.atleast_1d(shape)
    if sizes.dtype.kind != "i" or sizes.ndim > 1 or (sizes < 1).any():
        raise Error(f"shape has the sizes of one example, such as (1, 28, 28), not {shape!r}")
    counts = [len(part) for part in named_conditions(conditions, ()).values() if not is_constant(part)]
    return np.broadcast_to(np.float32(0), (max(counts, default=1), *sizes))


def with_conditions(samples: Data, examples: Examples, rows: Array | None = None) -> dict[str, Array]:
    """The arrays of samples that were drawn for these rows of the conditions, by default the first."""
    if not isinstance(samples, Mapping):
        samples = dict(zip(examples.sizes, samples if isinstance(samples, tuple) else [samples], strict=False))
    arrays = {name: as_array(samples[name], "samples") for name in examples.sizes if name in samples}
    if (sizes := {name: list(array.shape[1:]) for name, array in arrays.items()}) != examples.sizes:
        raise Error(f"a sample has the sizes {sizes}, but an example {examples.sizes}", BAD_DATA)
    count = len(arrays[examples.value_names[0]])
    known = {name: examples.arrays[name][slice(count) if rows is None else rows] for name in examples.form.conditions}
    if any(len(array) != count for array in known.values()):
        raise Error(f"there are {count} samples; give at most one for each row of the conditions, in order", BAD_DATA)
    return arrays | known


def drawn_by_owner(
    draw: Callable[..., Data], call: Call, examples: Examples, counts: range, minutes: float
) -> dict[str, Array]:
    """As many of the `counts` as the time allows, for conditions in random order."""
    order = np.resize(np.random.default_rng(0).permutation(len(examples)), counts.stop)
    batches: list[dict[str, Array]] = []
    end = time.monotonic() + 60 * minutes
    with torch.random.fork_rng(devices=[]), torch.no_grad():
        torch.manual_seed(SEED)
        for first in range(0, counts.stop, BATCH):
            if first >= counts.start and time.monotonic() > end:
                break
            rows = order[first : first + BATCH]
            noises = [torch.randn(len(rows), *sizes) for sizes in examples.sizes.values()]
            conditions = [like_in_training(examples.arrays[name][rows], noises[0]) for name in examples.form.conditions]
            with explained(f"samples({listed(['noise', *examples.form.conditions])}) fails", Exception):
                samples = draw(*noises, *call.arguments(conditions, {})[0])
            batches.append(with_conditions(samples, examples, rows))
    return {name: np.concatenate([batch[name] for batch in batches]) for name in batches[0]}


def drawn_by_dmd2(arguments: Sequence[object], examples: Examples, scratch: Path, progress: bool) -> dict[str, Array]:
    """`arguments` are the teacher and the options for `dmd2 data draw`."""
    conditions = {name: examples.arrays[name] for name in examples.form.conditions}
    options = [f"--conditions={save(conditions, scratch / 'conditions.npz')}"] if conditions else []
    output = scratch / "samples.npz"
    command("data", "draw", *arguments, *options, f"--output={output}", shows_progress=None if progress else False)
    with np.load(output) as file:
        arrays = dict(file)
    rows, ends = arrays.pop("values"), np.cumsum([math.prod(sizes) for sizes in examples.sizes.values()])
    if rows[0].size != ends[-1]:
        raise Error(f"the model makes examples of {list(rows.shape[1:])}; give that as shape", BAD_DATA)
    parts = zip(examples.sizes.items(), np.split(rows.reshape(len(rows), -1), ends[:-1], 1), strict=True)
    return {name: part.reshape(-1, *sizes) for (name, sizes), part in parts} | arrays
