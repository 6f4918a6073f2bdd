"""Continues folders of versions up to 0e29875, which have data.csv or data.npz, and model.onnx, beside their run.

The inputs are written as those versions did, and only to be compared with what is there.
"""

import filecmp
from pathlib import Path

import numpy as np

from ._call import Call, Signature
from ._examples import column_labels, named_conditions
from ._export import copy_for_export, trial_arguments, write
from ._folder import Folder, recorded, stored_input
from ._graph import Graph
from ._messages import warn
from ._types import Array, Data, Module


def earlier_source(run: Path) -> Path | None:
    """The data of a run that such a version has begun. None for other runs."""
    name = Path(recorded(run, "data.source")).name
    is_earlier = run.name == "run" and recorded(run, "run.defaults") == "5" and not stored_input(run, "data")
    return run.with_name(name) if is_earlier and name in ("data.csv", "data.npz") else None


def earlier_keys(folder: Folder, source: Path, module: Module, data: Data, conditions: Data) -> dict[str, object]:
    """The keys that name the inputs. Raises unless the run began with these."""
    is_frame = hasattr(data, "to_csv") and hasattr(data, "columns")
    with folder.draft() as draft:
        file = draft / ("data.csv" if is_frame else "data.npz")
        if is_frame:
            names = column_labels(conditions)
            data.to_csv(file, index=False)
            present = [name for name in names if name in data]
            parts = [data.drop(columns=present), *(data[name] for name in present)]
        else:
            known = recorded(folder.run, "data.conditions").strip("[],")
            arguments = [] if module is None or known == "condition0" else Signature(module).positional[2:]
            named = named_conditions(conditions, arguments)
            names, parts = list(named), [data, *named.values()]
            arrays: dict[str, Data] = dict(zip(["values", *names], map(_array, parts), strict=True))
            np.savez(file, **arrays)
        if file.name != source.name or source.exists() and not filecmp.cmp(file, source, shallow=False):
            raise folder.refusal("other data or conditions")
        keys: dict[str, object] = {"data.source": source, "data.conditions": names}
        if module is not None:
            keys["teacher.weights"] = _model(folder, draft, module, names, [_array(part[:2]) for part in parts])
        for written in draft.iterdir():
            if not (folder.path / written.name).exists():
                written.rename(folder.path / written.name)
    return keys


def _model(folder: Folder, draft: Path, module: Module, conditions: list[str], inputs: list[Array]) -> Path:
    own, call, path = copy_for_export(module), Call(conditions), folder.path / "model.onnx"
    write(own, call, trial_arguments(own, call, inputs, batches=[2]), draft / path.name)
    is_other = path.exists() and Graph(draft / path.name).digest != Graph(path).digest
    if is_other or not recorded(folder.run, "teacher.weights"):
        raise folder.refusal("another model or other weights")
    arguments = Signature(module).positional[2:]
    for name, argument in zip(conditions, arguments, strict=False):
        if name != argument and name in arguments:
            warn(f"this run passes {name} to the argument {argument}, as it began; start over with fresh=True")
    return path


def _array(values: Data) -> Array:
    array = np.atleast_1d(np.asarray(values.detach().cpu() if hasattr(values, "detach") else values))
    return array.astype(str) if array.dtype == object else array
