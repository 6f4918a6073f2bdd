"""All that this package knows about the folders of earlier releases.

`convert` rewrites what can be rewritten when a folder is opened. The data and the model of a run stay as they are,
because the run knows them by their hashes. So a repeated call is compared with them in the way that they were written.
"""

import filecmp
import json
import os
from contextlib import suppress
from pathlib import Path

import numpy as np

from ._arrays import as_series
from ._call import Call, Signature
from ._examples import Examples, column_labels, named_conditions
from ._export import copy_for_export, trial_arguments, write
from ._folder import Folder, read_json, recorded, stored_input, unwritten
from ._form import Field, Form
from ._graph import Graph
from ._messages import Error, listed, warn
from ._times import Times
from ._types import Array, Data, Module


def convert(run: Path) -> None:
    """Gives the files of a run today's form. Each step replaces one file, and does nothing when it is repeated."""
    if stored := stored_input(run, "data"):
        _name_kinds_and_zones(stored / "form.json")
    # Up to f0eca60, a run that was kept inside another lacked the names of its classes.
    if run.match("teacher-*") and not (run / "classes.json").exists():
        if names := read_json(run.parent / "classes.json"):
            _replace(run / "classes.json", names, like=run.parent / "classes.json")


def _name_kinds_and_zones(path: Path) -> None:
    """The times of f0eca60 had only their type, such as `datetime64[us, Europe/Berlin]`."""
    form = read_json(path) or {"fields": []}
    codings = [own["coding"] for own in form["fields"] if own["kind"] == "Times" and "kind" not in own["coding"]]
    for coding in codings:
        zone = coding["dtype"].removesuffix("]").partition(", ")[2] or None
        coding.update(kind=coding["dtype"].partition("64")[0], zone=zone, clock=zone)
    if codings:
        _replace(path, form, like=path)


def _replace(path: Path, content: Data, like: Path) -> None:
    """The file is whole at any moment, and has the permissions of `like`. In a read-only folder, memory stands in."""
    draft = path.with_name(f".{path.name}.{os.getpid()}")
    try:
        with open(draft, "w", opener=lambda name, flags: os.open(name, flags, like.stat().st_mode & 0o777)) as file:
            json.dump(content, file)
            file.flush()
            os.fsync(file.fileno())
        draft.replace(path)
    except OSError:
        unwritten[path] = content
        with suppress(OSError):
            draft.unlink()


def same_data(folder: Folder, examples: Examples, digest: str) -> Path | None:
    """The folder with the run's data, if f0eca60 has made it of these examples, and so under another `digest`.

    That release chose other codings, and left out times that are objects or of Arrow.
    """
    kept = stored_input(folder.run, "data") if folder.continues else None
    # Comparing the arrays copies them, so the digest comes first.
    if not kept or f"data-{digest}".startswith(kept.name) or not (kept / "form.json").exists():
        return None
    convert(folder.run)
    form = Form.read(kept / "form.json")
    added = {own.name: own.coding for own in examples.form.fields if own.name not in {old.name for old in form.fields}}
    if not all(isinstance(own, Times) and own.dtype.endswith(("object", "[pyarrow]")) for own in added.values()):
        return None
    with suppress(KeyError, Error, OSError), np.load(kept / "data.npz") as stored:
        pairs = ((_encoded(own, examples.columns[own.name]), stored[own.name]) for own in form.fields)
        are_equal = all(a.shape == b.shape and a.tobytes() == b.tobytes() for a, b in pairs)
        if are_equal and form.conditions == examples.form.conditions:
            if added:
                warn(f"left out {listed(added)}, as when the run began; start over with fresh=True to learn it")
            return kept
    return None


def _encoded(own: Field, column: Data) -> Array:
    """f0eca60 let the clock go back when summer time ends."""
    if isinstance(own.coding, Times) and getattr(getattr(column, "dtype", None), "tz", None):
        return as_series(column).dt.tz_localize(None).to_numpy()
    return own.coding.encode(column, own.name)


def loose_data(run: Path) -> Path | None:
    """Releases up to 0e29875 wrote data.csv or data.npz, and model.onnx, beside the run. None for other runs.

    A later run may read somebody's own file of that name, but its choices list the keys that it was given.
    """
    name = Path(recorded(run, "data.source")).name
    if run.name != "run" or name not in ("data.csv", "data.npz") or stored_input(run, "data"):
        return None
    choices = read_json(run / "choices.json")
    return run.with_name(name) if choices and not choices.get("givenKeys") else None


def keys_of_loose_inputs(folder: Folder, source: Path, module: Module, data: Data, conditions: Data) -> dict[str, Data]:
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
            are_numbered = module is None or recorded(folder.run, "data.conditions") == ["condition0"]
            arguments = [] if are_numbered else Signature(module).positional[2:]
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
