"""From a model and data to a run."""

import hashlib
import json
import os
from collections.abc import Mapping
from dataclasses import asdict
from pathlib import Path

from ._arrays import save
from ._call import Signature
from ._earlier import earlier_keys, earlier_source
from ._examples import Examples, column_labels, read_examples
from ._export import TRIAL_COUNT, check_module, frozen_parameters, write_checked, write_features
from ._folder import Folder, recorded
from ._graph import Graph
from ._messages import BAD_DATA, Error, listed, warn
from ._programs import command
from ._progress import shown
from ._schedule import schedule_text
from ._student import Student
from ._types import Data, Module, PathName

# The keys that say what is learnt, and what sets them.
ARGUMENTS = {
    "data.conditions": "conditions",
    "network.noiseSchedule": "a schedule",
    "network.frozen": "frozen weights",
    "distil.features": "features",
}


def distil(
    model: Module = None,
    data: Data = None,
    conditions: Data = None,
    *,
    prediction: str | None = None,
    schedule: Data = None,
    features: Module = None,
    minutes: float = 10,
    calls: int = 1,
    folder: PathName | None = None,
    fresh: bool = False,
    settings: Mapping[str, object] | None = None,
    progress: bool = True,
) -> Student:
    """Trains a student on all cores, and returns it.

    `distil(model, data)` distils your diffusion model. `distil(data)` first trains a teacher on the data.

    Args:
        model: A PyTorch module that is called as `model(noisy, time, *conditions)`, or the path of its ONNX file.
            It is not changed.
        data: An array, a tensor, a `Dataset`, a data frame, a dictionary of arrays, or the path of a file or folder.
            With a model, scale the data as you did when you trained it.
        conditions: What you want to choose when you sample, such as a class or an energy. For a data frame, a
            dictionary or a file, give the names of columns. Otherwise give an array with a row for each example, a
            tuple of such arrays in the order of the model's arguments, or a dictionary with their names.
        prediction: What the model returns: `epsilon`, `v`, `x0`, `flow`, `reverseFlow`, `edm` or `denoiser`.
            Messages call it `network.prediction`.
        schedule: The noise schedule of the model's training: `ddpm`, `cosine`, `stableDiffusion`, `flow` or `karras`,
            with parameters as in `"cosine steps=200 time=fraction"`. An array of betas or a scheduler of diffusers
            works too. The default is the usual one for the prediction. Messages call it `network.noiseSchedule`.
        features: What the student should get right: a PyTorch module or function, or the path of its ONNX file. It
            takes a batch of examples in the units of the data, and returns one or more tensors with numbers for each.
            The student learns to match their means and covariances. Messages call it `distil.features`.
        minutes: Roughly how long the run may take.
        calls: How often the student calls its network for one sample.
        folder: Where the run is kept. The default is a new folder in `./runs`. Repeating the call with the same folder
            continues the run, and other data or another model are refused. No file of yours in it is replaced.
        fresh: Begins a new run in the folder, and moves the last one to `run/previous`.
        settings: Further configuration keys, such as `{"launch.ranks": 4}`.
        progress: `False` hides the progress bar, the routine notes and the table of results, but no warning.
    """
    if data is None:
        model, data = None, model
    settings = dict(settings or {})
    _check_arguments(model, data, prediction, settings)
    convention = {"network.prediction": prediction, "network.noiseSchedule": schedule_text(schedule)}
    with Folder.opened(folder, fresh) as home:
        with shown("storing the data" if model is None else "checking and exporting the model", progress, 1):
            keys = _input_keys(home, model, data, conditions, features) | convention | {"run.folder": home.run}
        source = keys.pop("data.source")
        keys = {key: value for key, value in keys.items() if value} | settings
        _check_omissions(home, keys)
        options = [f"--minutes={minutes}", f"--calls={calls}", *["--fresh"] * fresh]
        options += [f"--set={key}={json.dumps(keys[key], ensure_ascii=False, default=_plain)}" for key in keys]
        command("run", source, *options, shows_progress=progress)
    return Student(home.run)


def _is_path(value: Data) -> bool:
    return isinstance(value, (str, os.PathLike))


def _plain(value: Data) -> Data:
    return value.tolist() if hasattr(value, "tolist") else list(value) if isinstance(value, range) else str(value)


def _check_arguments(model: Module, data: Data, prediction: str | None, settings: Mapping[str, object]) -> None:
    if data is None or callable(data):
        raise Error("there are no data; call distil(model, data, prediction=...) or distil(data)")
    for key, argument in ("run.folder", "folder"), ("data.source", "data"):
        if key in settings:
            raise Error(f"{key} is no setting here; give it as {argument}=...")
    if model is None:
        return
    without_model = "without a model, call distil(data, conditions=...)"
    if not callable(model) and not _is_path(model):
        raise Error(f"the first of two arguments is the model, not a {type(model).__name__}; {without_model}")
    if not _is_path(model):
        check_module(model)
    if prediction is None:
        cure = "say what the model predicts, such as prediction='epsilon'; the run checks it"
        may_be_data = _is_path(model) and Path(model).suffix not in (".onnx", ".safetensors")
        raise Error(f"{model} is taken for the model: {without_model}; with one, {cure}" if may_be_data else cure)


def _check_omissions(folder: Folder, keys: Mapping[str, object]) -> None:
    """`dmd2` compares the keys that it gets with its run's. It continues with the run's own for those left out."""
    if folder.continues and recorded(folder.run, "teacher.weights") and "teacher.weights" not in keys:
        raise folder.refusal("a model")
    if omitted := [ARGUMENTS[key] for key in folder.first_keys if key in ARGUMENTS and key not in keys]:
        raise folder.refusal(listed(omitted))


def _input_keys(folder: Folder, model: Module, data: Data, conditions: Data, features: Module) -> dict[str, object]:
    """The keys that name data, model and features. What is in memory is written to the folder."""
    file, module = (Path(model).absolute(), None) if _is_path(model) else (None, model)
    keys: dict[str, object] = {"teacher.weights": file}
    if _is_path(features):
        keys["distil.features"] = Path(features).absolute()
    elif features is not None and (_is_path(data) or not callable(features)):
        raise Error("features must be the path of an ONNX file or, for data in memory, a PyTorch module or function")
    if _is_path(data):
        if module is not None:
            raise Error("a module is exported with some of its data; give them as arrays, or name its ONNX file")
        names = column_labels(conditions)
        if not all(map(_is_path, names)):
            raise Error("the conditions of a file are the names of its columns or arrays, as texts")
        return keys | {"data.source": Path(data).absolute(), "data.conditions": names}
    if folder.continues and (source := earlier_source(folder.run)):
        if features is not None:
            raise folder.refusal("no features")
        return keys | earlier_keys(folder, source, module, data, conditions)

    is_onnx = file is not None and file.suffix.lower() == ".onnx"
    arguments = [] if module is None else Signature(module).order()[2:]
    examples = read_examples(data, conditions, arguments, has_model=is_onnx or module is not None)
    if module is None and examples.constants:
        raise Error(f"conditions need a row for each example, not {listed(map(repr, examples.constants.values()))}")
    keys |= _stored_data(folder, examples)
    if callable(features):
        keys["distil.features"] = _stored_features(folder, features, examples)
    if module is not None:
        keys |= _stored_model(folder, module, examples)
    elif file and is_onnx and file.exists():
        keys["data.conditions"] = _in_order_of(Graph(file), examples.form.conditions)
    return keys


def _stored_data(folder: Folder, examples: Examples) -> dict[str, object]:
    counts = {name: len(array) for name, array in examples.arrays.items()}
    if len(set(counts.values())) > 1:
        found = listed(f"{name} has {count}" for name, count in counts.items())
        raise Error(f"each array needs a row for each example, but {found}", BAD_DATA)
    with folder.draft() as draft:
        save(examples.arrays, draft / "data.npz")
        examples.form.write(draft / "form.json")
        digest = hashlib.sha256((draft / "form.json").read_bytes())
        with (draft / "data.npz").open("rb") as file:
            while block := file.read(1 << 20):
                digest.update(block)
        place = folder.keep(draft, "data", digest.hexdigest())
    values = examples.value_names if examples.form.container == "dictionary" else []
    return {"data.source": place / "data.npz", "data.values": values, "data.conditions": examples.form.conditions}


def _stored_model(folder: Folder, module: Module, examples: Examples) -> dict[str, object]:
    call = Signature(module).call(examples.form.conditions, examples.constants)
    with folder.draft() as draft:
        graph = write_checked(module, call, examples.inputs(TRIAL_COUNT), draft / "model.onnx")
        place = folder.keep(draft, "model", hashlib.sha256(f"{graph.digest} {asdict(call)}".encode()).hexdigest())
    return {"teacher.weights": place / "model.onnx", "network.frozen": frozen_parameters(module, graph)}


def _stored_features(folder: Folder, features: Module, examples: Examples) -> Path:
    with folder.draft() as draft:
        graph = write_features(features, examples.inputs(TRIAL_COUNT)[0], draft / "features.onnx")
        return folder.keep(draft, "features", graph.digest) / "features.onnx"


def _in_order_of(graph: Graph, conditions: list[str]) -> list[str]:
    if unread := sorted(set(graph.conditions) - graph.read_values):
        warn(f"the model does not read its input {listed(unread)}, so samples will not depend on it")
    return graph.conditions if set(graph.conditions) == set(conditions) else conditions
