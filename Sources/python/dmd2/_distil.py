"""From a model and data to a run."""

from collections.abc import Mapping
from pathlib import Path

from ._export import check_module
from ._folder import Folder, recorded
from ._guidance import guidance_keys
from ._inputs import Inputs, is_path
from ._messages import Error, listed
from ._parquet import parquet_files, read_parquet
from ._programs import assignments, command
from ._schedule import training_keys
from ._student import Student
from ._types import Data, Module, PathName

# The keys that say what is learnt, and what sets them.
ARGUMENTS = {
    "data.conditions": "conditions",
    "network.noiseSchedule": "a schedule",
    "network.frozen": "frozen weights",
    "distil.features": "features",
    "distil.teacherGuidance": "guidance",
    "network.guidedTimes": "guided times",
    "data.mask": "a mask",
    "data.known": "known values",
}


def distil(
    model: Module = None,
    data: Data = None,
    conditions: Data = None,
    *,
    prediction: str | None = None,
    schedule: Data = None,
    guidance: float = 1,
    unconditional: Data = None,
    guided_times: tuple[float, float] | None = None,
    mask: str | None = None,
    known: str | None = None,
    shape: Data = None,
    samples: Data = None,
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
            Parquet files can also be a list of paths.
            With a model, scale the data as you did when you trained it.
        conditions: What you want to choose when you sample, such as a class or an energy. For a data frame, a
            dictionary or a file, give the names of columns. Otherwise give an array with a row for each example, a
            tuple of such arrays in the order of the model's arguments, or a dictionary with their names.
        prediction: What the model returns: `epsilon`, `v`, `x0`, `score`, `flow`, `reverseFlow`, `edm` or `denoiser`.
            The default is what a scheduler of diffusers records. Messages call it `network.prediction`.
        schedule: The noise schedule of the model's training: `ddpm`, `cosine`, `stableDiffusion`, `flow` or `karras`,
            with parameters as in `"cosine steps=200 time=fraction"`. An array of betas or a scheduler of diffusers
            works too. The default is the usual one for the prediction. Messages call it `network.noiseSchedule`.
        guidance: The scale w of classifier-free guidance, `unconditional + w * (conditional - unconditional)`. The
            student learns it, and needs no second pass. Messages call it `distil.teacherGuidance`.
        unconditional: What stood for no condition in the model's training: a number such as the label -1, or an array
            such as the embedding of an empty prompt. With several conditions, give a dictionary of those that change.
            It may also hold `None` for one, or a flag of the model.
        guided_times: The range of the model's time in which guidance holds. Messages call it `network.guidedTimes`.
        mask: The name of a condition that is 1 for the entries to generate, and 0 for padding, gaps and known entries.
            The model gets it only if it has an argument of this name. Messages call it `data.mask`.
        known: The name of a condition with the values that samples have where the mask is 0. Without it, they are 0.
        shape: The sizes of one example, if you have no data. Samples of the model then stand in for them.
        samples: What your own sampler makes of the model, for the teacher's figures in the report. Give an array with
            samples for the first rows of the conditions, or a function `samples(noise, *conditions)` of tensors.
            Without data, they stand in for the data.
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
    if data is None and shape is None and samples is None:
        model, data = None, model
    if parts := parquet_files(data):
        data = read_parquet(data, parts)
    settings = dict(settings or {})
    inputs = Inputs(model, data, conditions, features, unconditional, shape, samples, minutes, progress)
    stated = training_keys(schedule, prediction)
    _check_arguments(inputs, stated["network.prediction"], settings)
    if not all(name is None or isinstance(name, str) for name in (mask, known)):
        raise Error("mask and known are names of conditions, as in conditions={'gaps': gaps}, mask='gaps'")
    stated |= guidance_keys(guidance, unconditional, guided_times, has_model=model is not None)
    stated |= {"data.mask": mask, "data.known": known}
    with Folder.opened(folder, fresh) as home:
        keys = inputs.keys(home, {key: value for key, value in stated.items() if value is not None} | settings)
        source = keys.pop("data.source")
        _check_omissions(home, keys)
        options = [f"--minutes={inputs.minutes_of_run}", f"--calls={calls}", *["--fresh"] * fresh]
        command("run", source, *options, *assignments(keys | {"run.folder": home.run}), shows_progress=progress)
    return Student(home.run)


def _check_arguments(inputs: Inputs, prediction: str | None, settings: Mapping[str, object]) -> None:
    model, data = inputs.model, inputs.data
    if callable(data) or data is None and inputs.shape is None and (inputs.samples is None or callable(inputs.samples)):
        raise Error("there are no data; call distil(data), distil(model, data, ...) or distil(model, shape=...)")
    if inputs.shape is not None and data is not None:
        raise Error("shape is for a model without data; leave it out, or give the conditions as conditions=...")
    if (inputs.shape is not None or inputs.samples is not None) and not (callable(model) or inputs.is_onnx):
        raise Error("shape and samples need a model: a PyTorch module, or the path of its ONNX file")
    for key, argument in ("run.folder", "folder"), ("data.source", "data"):
        if key in settings:
            raise Error(f"{key} is no setting here; give it as {argument}=...")
    if model is None:
        return
    without_model = "without a model, call distil(data, conditions=...)"
    if not callable(model) and not is_path(model):
        raise Error(f"the first of two arguments is the model, not a {type(model).__name__}; {without_model}")
    if not is_path(model):
        check_module(model)
    if prediction is None:
        cure = "say what the model predicts, such as prediction='epsilon'; the run checks it"
        may_be_data = is_path(model) and Path(model).suffix not in (".onnx", ".safetensors")
        raise Error(f"{model} is taken for the model: {without_model}; with one, {cure}" if may_be_data else cure)


def _check_omissions(folder: Folder, keys: Mapping[str, object]) -> None:
    """`dmd2` compares the keys that it gets with its run's. It continues with the run's own for those left out."""
    if folder.continues and recorded(folder.run, "teacher.weights") and "teacher.weights" not in keys:
        raise folder.refusal("a model")
    if omitted := [ARGUMENTS[key] for key in folder.first_keys if key in ARGUMENTS and key not in keys]:
        raise folder.refusal(listed(omitted))
