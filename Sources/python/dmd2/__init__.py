"""Distils a diffusion model, or just data, into a generator of one network call.

    student = dmd2.distil(model, data, prediction="epsilon", schedule="ddpm", minutes=10)
    samples = student.sample(1000)

This module writes files and calls the command `dmd2`, which makes all decisions.
"""

from __future__ import annotations

import copy
import inspect
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import warnings
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any, TypeAlias

import numpy as np

__all__ = ["Error", "Student", "distil", "export"]

# PyTorch and pandas are imported only by those who use them.
Module: TypeAlias = Any
Data: TypeAlias = Any


class Error(RuntimeError):
    """What failed, and what to do next. `code` is the exit code of `dmd2`."""

    def __init__(self, message: str, code: int = 2) -> None:
        super().__init__(message)
        self.code = code


class Student:
    """The result of `distil`. `Student(folder)` opens it again, or any other run. Commands take its `run`."""

    def __init__(self, folder: str | os.PathLike[str]) -> None:
        place = Path(folder).absolute()
        if not place.is_dir():
            raise Error(f"{folder} is not a folder; name that of a run")
        self.run = place / "run" if (place / "run").is_dir() else place

    def __repr__(self) -> str:
        return f"dmd2.Student({str(self.run)!r})"

    @property
    def evaluation(self) -> dict[str, Any]:
        """Student and teacher against held-out data. `report.html` in `run` shows the same."""
        return json.loads((self.run / "evaluation.json").read_text())

    def sample(
        self, count: int | None = None, conditions: Data = None, *, seed: int = 0, teacher: bool = False
    ) -> Data:
        """Examples in the form of the data: an array or a data frame. Several arrays of a file come as a dictionary.

        `conditions` have a row for each example, and come in the order of `distil` or by name. By default they are
        those of some of the data. The same `seed` gives the same examples.
        """
        is_frame = self.run.name == "run" and self.run.with_name("data.csv").exists()
        with tempfile.TemporaryDirectory() as temporary:
            output = Path(temporary, "samples.csv" if is_frame else "samples.npz")
            options = [f"--seed={seed}", f"--output={output}", *["--teacher"] * teacher]
            if count is not None:
                options.append(f"--examples={count}")
            if conditions is not None:
                file = _save(_named(conditions, stem="arr_"), Path(temporary, "conditions"))
                options.append(f"--conditions={file}")
            for note in _command("sample", self.run, *options):
                warnings.warn(note, stacklevel=2)
            if is_frame:
                import pandas

                return pandas.read_csv(output, keep_default_na=False)
            with np.load(output) as arrays:
                return arrays["values"] if "values" in arrays else dict(arrays)

    def save(self, path: str | os.PathLike[str]) -> None:
        """Writes `.onnx` (from noise and conditions to examples), `.safetensors`, or without a model of yours `.c`."""
        _command("checkpoint", "export", self.run, "--role=student", f"--output={path}")

    def load_into(self, model: Module) -> Callable[..., Data]:
        """Replaces the teacher's weights in `model` by the student's, and returns its sampler.

        That takes what the student's ONNX model takes: standard normal noise for each call, then the conditions.
            samples = student.load_into(model)(torch.randn_like(x), labels)
        """
        import torch
        from safetensors import safe_open

        with tempfile.TemporaryDirectory() as temporary:
            self.save(path := Path(temporary, "student.safetensors"))
            with safe_open(path, "pt") as file:
                weights, metadata = {name: file.get_tensor(name) for name in file.keys()}, file.metadata()
        if unknown := sorted(weights.keys() - model.state_dict().keys()):
            raise Error(f"the model has no {unknown[0]}; give the module that was distilled")
        model.eval().load_state_dict(weights, strict=False)
        calls, baseline = json.loads(metadata["student.calls"]), json.loads(metadata.get("student.baseline", "null"))
        time_sizes, time_type = json.loads(metadata["student.timeSizes"]), getattr(torch, metadata["student.timeType"])
        waves = json.loads(metadata["student.waves"])

        def draw(*inputs: Data) -> Data:
            noises, conditions = inputs[: len(calls)], inputs[len(calls) :]
            if len(noises) < len(calls) or not all(torch.is_tensor(z) and z.shape == noises[0].shape for z in noises):
                raise Error(f"give a torch.Tensor of noise for each call ({len(calls)}), and then the conditions")
            y = guess = _guess(baseline, conditions).reshape_as(noises[0]) if baseline else 0
            y = y + sum(_wave(wave, noises[0], calls[0]["noise"]) for wave in waves)
            for c, noise in zip(calls, noises, strict=True):
                x, times = y + c["noise"] * noise, noise.new_full((len(noise), *time_sizes), c["time"], dtype=time_type)
                output = model(c["input"] * x, times, *conditions)
                output = output if torch.is_tensor(output) else output[0]  # diffusers wraps it
                y = (c["baseline"] * guess + c["skip"] * x + c["output"] * output).clamp(c["least"], c["most"])
            return y

        return draw


def distil(
    model: Module = None,
    data: Data = None,
    conditions: Data = None,
    *,
    prediction: str | None = None,
    schedule: Data = None,
    minutes: float = 10,
    calls: int = 1,
    folder: str | os.PathLike[str] | None = None,
    settings: Mapping[str, object] | None = None,
    progress: bool = True,
) -> Student:
    """Distils `model` in about `minutes`, on all cores. `distil(data)` trains a teacher first.

    model       a module that is called as model(noisy, time, *conditions), or its ONNX file. It stays as it is
    data        an array, a tensor, a data frame or a file, with the numbers that the model saw in its training
    conditions  an array with a row for each example, or a tuple or dictionary of them in the model's order;
                for a data frame or a file, the names of columns
    prediction  epsilon, v, x0, flow, reverseFlow, edm or denoiser; messages call it network.prediction
    schedule    ddpm, cosine, stableDiffusion, flow or karras, with parameters as in "cosine steps=200 time=fraction";
                or the betas, or a scheduler that has them. By default, the usual one of the prediction.
                Messages call it network.noiseSchedule
    calls       of the student's network for one example
    folder      by default a new one in ./runs. With the same folder, the same call continues the run
    settings    further keys of the configuration, such as {"launch.ranks": 4}
    """
    if data is None:
        model, data = None, model
    if data is None or callable(data):
        raise Error("there are no data; call distil(model, data, prediction=...) or distil(data)")
    if model is not None and prediction is None:
        raise Error("say what the model predicts, such as prediction='epsilon'; the run checks it")
    if schedule is not None and not isinstance(schedule, str):
        schedule = "betas " + " ".join(map(str, _array(getattr(schedule, "betas", schedule)).ravel()))
    with _home(folder) as home:
        source, names, arrays = _source(data, conditions, _condition_names(model), home)
        keys = _teacher(model, arrays, home) | {
            "run.folder": home / "run",
            "data.conditions": names,
            "network.prediction": prediction,
            "network.noiseSchedule": schedule,
        }
        keys = {key: value for key, value in keys.items() if value} | dict(settings or {})
        options = [f"--set={key}={json.dumps(value, ensure_ascii=False, default=str)}" for key, value in keys.items()]
        _command("run", source, f"--minutes={minutes}", f"--calls={calls}", *options, shows=progress)
    return Student(home)


def export(model: Module, path: str | os.PathLike[str], data: Data, *conditions: Data) -> None:
    """Writes a PyTorch module as the ONNX file that `teacher.weights` takes. The first two examples give the sizes."""
    import torch

    # The older weight_norm keeps tensors that cannot be copied. Each call computes them again.
    computed = [x for part in model.modules() for x in vars(part).values() if torch.is_tensor(x) and not x.is_leaf]
    own = copy.deepcopy(model, {id(x): x.detach() for x in computed}).cpu().float().eval()
    x, *others = (torch.tensor(np.ascontiguousarray(_array(array[:2]))) for array in (data, *conditions))
    others = [c.float() if c.is_floating_point() else c if c.dtype == torch.bool else c.long() for c in others]
    failures: list[Exception] = []
    for times in [0.5, 1.0], [0, 1], [[0.5], [1.0]]:
        args = (x.float(), torch.tensor(times), *others)
        try:
            own(*args)
            break
        except Exception as failure:  # of the user's code
            failures.append(failure)
    else:
        sizes = ", ".join(str(list(given.shape)) for given in (x, torch.ones(2), *others))
        raise Error(f"model(noisy, time, *conditions) fails for the sizes {sizes}: {failures[0]}") from failures[0]
    free = torch.export.ShapesCollection()
    for given in args:
        free[given] = {0: torch.export.Dim.DYNAMIC}
    for shapes in free.dynamic_shapes(own, args), None:
        try:
            torch.onnx.export(
                own, args, path, dynamo=True, optimize=False, opset_version=23, dynamic_shapes=shapes, verbose=False
            )
            return
        except torch.onnx.OnnxExporterError as failure:
            failures.append(failure)
    reason = str(failures[-1].__cause__ or failures[-1]).partition("\n")[0]
    raise Error(f"PyTorch cannot export the model: {reason}") from failures[-1]


def main() -> None:
    """The command `dmd2`."""
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)
    os.execv(_program(), [_program(), *sys.argv[1:]])


def _program() -> str:
    return str(Path(os.environ.get("DMD2_PROGRAMS") or Path(__file__).parent / "lib/dmd2", "dmd2"))


@contextmanager
def _home(folder: str | os.PathLike[str] | None) -> Iterator[Path]:
    """The folder of a call. One that nobody named is removed again if no run begins in it."""
    parent = Path("runs" if folder is None else folder).absolute()
    parent.mkdir(parents=True, exist_ok=True)
    home = Path(tempfile.mkdtemp(prefix=time.strftime("%Y-%m-%d-%H%M-"), dir=parent)) if folder is None else parent
    try:
        yield home
    finally:
        if folder is None and not (home / "run/journal.sqlite").exists():
            shutil.rmtree(home)


def _guess(baseline: Mapping[str, Any], conditions: Data) -> Data:
    import torch

    known = torch.cat([part.reshape(len(part), -1).float() for part in conditions], 1).contiguous()
    grid, channels = baseline["grid"], []
    for c in baseline["channels"]:
        source = known.as_strided((len(known), 1, *c["sizes"]), (known.shape[1], 1, *c["strides"]), c["first"])
        resized = torch.nn.functional.interpolate(source, grid, mode=["linear", "bilinear", "trilinear"][len(grid) - 1])
        channels.append(c["factor"] * resized[:, 0] + c["offset"])
    return torch.stack(channels, -1 if baseline["channelsLast"] else 1)


def _wave(wave: Mapping[str, Any], noise: Data, sigma: float) -> Data:
    shape = np.ones(())
    for frequency, size in zip(wave["frequencies"], noise.shape[1:], strict=False):
        shape = np.multiply.outer(shape, np.cos(np.pi * frequency * (np.arange(size) + 0.5) / size))
    direction = noise.new_tensor(shape.ravel() / np.linalg.norm(shape))
    gain = float(np.hypot(wave["deviation"], sigma)) - sigma
    return (wave["mean"] + gain * noise.reshape(len(noise), -1) @ direction).outer(direction).reshape_as(noise)


def _array(values: Data) -> np.ndarray[Any, Any]:
    array = np.asarray(values.detach().cpu() if hasattr(values, "detach") else values)
    return array.astype(str) if array.dtype == object else array


def _condition_names(model: Module) -> list[str]:
    """What a module calls the arguments after the noisy example and the time."""
    arguments = inspect.signature(model.forward).parameters.values() if hasattr(model, "forward") else ()
    names = [given.name for given in arguments if given.kind <= given.POSITIONAL_OR_KEYWORD][2:]
    return [] if "values" in names else names


def _named(conditions: Data, names: Sequence[str] = (), stem: str = "condition") -> dict[str, Data]:
    """Conditions without names get these `names`, or numbers if there are too few."""
    if isinstance(conditions, Mapping) or hasattr(conditions, "columns"):
        return {str(name): conditions[name] for name in conditions}
    if conditions is None:
        return {}
    are_several = isinstance(conditions, (tuple, list)) and all(getattr(part, "ndim", 0) for part in conditions)
    parts = conditions if are_several else [conditions]
    return {names[n] if len(names) >= len(parts) else f"{stem}{n}": part for n, part in enumerate(parts)}


def _save(arrays: Mapping[str, Data], stem: Path) -> Path:
    named: dict[str, Any] = {name: np.atleast_1d(_array(values)) for name, values in arrays.items()}
    np.savez(stem, **named)
    return stem.with_suffix(".npz")


def _source(data: Data, conditions: Data, arguments: list[str], home: Path) -> tuple[Path, list[str], list[Data]]:
    """A file with the data, the names of its conditions, and the model's inputs if they are in memory."""
    if not isinstance(data, (str, os.PathLike)) and not hasattr(data, "columns"):
        named = _named(conditions, arguments)
        if "values" in named:
            raise Error("`values` is the name of the examples; give the condition another")
        return _save({"values": data, **named}, home / "data"), list(named), [data, *named.values()]
    names = [conditions] if isinstance(conditions, str) else [] if conditions is None else list(conditions)
    if not all(isinstance(name, str) for name in names):
        raise Error("the conditions of a data frame or a file are the names of its columns")
    if isinstance(data, (str, os.PathLike)):
        return Path(data).absolute(), names, []
    data.to_csv(home / "data.csv", index=False)
    present = [name for name in names if name in data]
    return home / "data.csv", names, [data.drop(columns=present), *(data[name] for name in present)]


def _teacher(model: Module, inputs: list[Data], home: Path) -> dict[str, object]:
    """The keys that name the model. A module is exported for them."""
    if model is None:
        return {}
    if isinstance(model, (str, os.PathLike)):
        return {"teacher.weights": Path(model).absolute()}
    if not inputs:
        raise Error("a module is exported with some of its data; give them as arrays, or name its ONNX file")
    export(model, home / "model.onnx", *inputs)
    frozen = [name for name, weight in model.named_parameters() if not weight.requires_grad]
    # A moving average is usually frozen as a whole.
    is_part = len(frozen) < len(list(model.parameters()))
    return {"teacher.weights": home / "model.onnx", "network.frozen": frozen if is_part else []}


def _command(*arguments: object, shows: bool = False) -> list[str]:
    """Runs `dmd2`, and returns its notes. An interrupt makes a run save and stop."""
    from tqdm.auto import tqdm

    notes: list[str] = []
    with tempfile.TemporaryFile("w+") as output, tqdm(desc="starting", unit="step", disable=not shows) as bar:
        command = [_program(), *map(str, arguments)]
        process = subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=output,
            stderr=subprocess.PIPE,
            errors="replace",
            start_new_session=True,
        )
        try:
            for line in map(str.rstrip, process.stderr or ()):
                if step := re.match(r"([^:]+), step (\d+)/(\d+)", line):
                    if shows and bar.desc != step[1]:
                        bar.set_description_str(step[1], refresh=False)
                        bar.reset(int(step[3]))
                    bar.update(int(step[2]) - bar.n)
                    continue
                text, begins = re.subn(r"^dmd2[\w-]*: ", "", line)
                notes.append(text if begins or not notes else f"{notes.pop()}\n{text}")
                if shows:
                    tqdm.write(text, sys.stderr)
        except BaseException:
            process.send_signal(signal.SIGINT)
            raise
        finally:
            process.communicate()
        if process.returncode:
            raise Error(notes[-1] if notes else f"dmd2 ended with {process.returncode}", process.returncode)
        if shows:
            bar.update((bar.total or 0) - bar.n)
            output.seek(0)
            tqdm.write(output.read())
    return notes
