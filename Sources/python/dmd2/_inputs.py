"""Stores what a call of `distil` has in memory, and finds the keys that name it."""

import hashlib
import os
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path

from ._arrays import save
from ._call import Call, Signature
from ._examples import Examples, column_labels, read_examples
from ._export import TRIAL_COUNT, call_for, frozen_parameters, write_checked, write_features
from ._folder import Folder, stored_input
from ._form import by_name
from ._graph import Graph
from ._guidance import Unconditional
from ._messages import BAD_DATA, Error, listed, warn
from ._migrations import keys_of_loose_inputs, loose_data, same_data
from ._nests import flattened
from ._programs import assignments
from ._progress import shown
from ._teacher_samples import blank_data, drawn_by_dmd2, drawn_by_owner, with_conditions
from ._types import Array, Data, Module

Keys = dict[str, object]
# The teacher's samples: their share of the minutes and their number, in place of data, and for the report.
STAND_IN_SHARE, STAND_IN_COUNTS = 0.2, range(200, 20_000)
REPORT_SHARE, REPORT_COUNTS = 0.1, range(100, 5000)


def is_path(value: Data) -> bool:
    return isinstance(value, (str, os.PathLike))


@dataclass
class Inputs:
    """Arguments of `distil`."""

    model: Module
    data: Data
    conditions: Data
    features: Module
    unconditional: Data
    shape: Data
    samples: Data
    minutes: float
    progress: bool
    _nests: dict[str, Data] = field(default_factory=dict, init=False)

    @property
    def is_onnx(self) -> bool:
        return is_path(self.model) and Path(self.model).suffix.lower() == ".onnx"

    @property
    def minutes_of_run(self) -> float:
        """What the teacher's samples leave."""
        share = STAND_IN_SHARE if self._draws_data else REPORT_SHARE if callable(self.samples) else 0
        return max(0.1, (1 - share) * self.minutes) if share else self.minutes

    @property
    def _module(self) -> Module:
        return None if is_path(self.model) else self.model

    @property
    def _draws_data(self) -> bool:
        return self.data is None and (self.samples is None or callable(self.samples))

    def keys(self, folder: Folder, stated: Keys) -> Keys:
        """The `stated` keys, and those that name the inputs."""
        data = self.samples if self.data is None else self.data
        files = {"teacher.weights": self.model, "distil.features": self.features, "data.source": data}
        files["teacher.samples"] = None if self.data is None else self.samples
        keys: Keys = {key: Path(given).absolute() for key, given in files.items() if is_path(given)}
        keys["data.fromTeacher"] = self.data is None
        if self.features is not None and not is_path(self.features) and (is_path(data) or not callable(self.features)):
            raise Error("features must be an ONNX file or, for data in memory, a PyTorch module or function")
        if self.unconditional is not None and is_path(self.model):
            inputs = Graph(Path(self.model)).conditions
            keys["network.unconditional"] = Unconditional(self.unconditional, inputs, {}).words
        if is_path(data):
            keys["data.conditions"] = self._conditions_of_file()
        elif folder.continues and (source := loose_data(folder.run)):
            if self.features is not None or self.samples is not None:
                raise folder.refusal("no features and no samples")
            keys |= keys_of_loose_inputs(folder, source, self._module, data, self.conditions)
        else:
            self._open_containers(data)
            data = blank_data(self.shape, self.conditions) if self._draws_data else data
            keys |= self._stored(folder, data, keys, stated)
        return _merged(keys, stated)

    def _open_containers(self, data: Data) -> None:
        if isinstance(self.conditions, Mapping):
            self.conditions, self._nests = flattened(self.conditions, data)
        elif isinstance(self.conditions, tuple) and len(self._arguments) >= len(self.conditions):
            found, self._nests = flattened(dict(zip(self._arguments, self.conditions, strict=False)), data)
            self.conditions = found if self._nests else self.conditions

    @property
    def _arguments(self) -> list[str]:
        """Those of the module that take conditions by position."""
        return [] if self._module is None else Signature(self._module).order()[2:]

    def _conditions_of_file(self) -> list[Data]:
        if self._module is not None:
            raise Error("a module is exported with some of its data; give them as arrays, or name its ONNX file")
        if self.samples is not None and not is_path(self.samples):
            raise Error("if the data are a file, samples must be the path of one with the same arrays")
        names = column_labels(self.conditions)
        if not all(map(is_path, names)):
            raise Error("the conditions of a file are the names of its columns or arrays, as texts")
        return names

    def _stored(self, folder: Folder, data: Data, files: Keys, stated: Keys) -> Keys:
        masks = [str(stated[key]) for key in ("data.mask", "data.known") if key in stated]
        with shown("storing the data" if self.model is None else "checking and exporting the model", self.progress, 1):
            examples = self._examples(data, masks)
            # To name a column is to ask for it, even if it identifies people.
            values = (
                examples.value_names if any(examples.sizes.values()) and examples.form.container == "dictionary" else []
            )
            keys: Keys = {"data.values": values, "data.conditions": examples.form.conditions}
            if not self._draws_data:
                keys["data.source"] = _stored_data(folder, examples)
            if callable(self.features):
                keys["distil.features"] = _stored_features(folder, self.features, examples)
            keys |= self._stored_model(folder, examples, masks, str(stated.get("network.prediction")))
        if self._draws_data:
            keys["data.source"] = self._stored_stand_ins(folder, examples, _merged(files | keys, stated))
        elif self.data is not None and self.samples is not None and not is_path(self.samples):
            keys["teacher.samples"] = self._stored_samples(folder, examples)
        return keys

    def _examples(self, data: Data, masks: list[str]) -> Examples:
        examples = read_examples(data, self.conditions, self._arguments, self.is_onnx or self._module is not None)
        if self._module is not None and examples.form.container == "array" and by_name(self.conditions) is None:
            Signature(self._module).check_names(examples.form.conditions)
        if self._module is None and examples.constants:
            raise Error(f"conditions need a row for each example, not {listed(map(repr, examples.constants.values()))}")
        counts = {name: len(array) for name, array in examples.arrays.items()}
        if len(set(counts.values())) > 1:
            found = listed(f"{name} has {count}" for name, count in counts.items())
            raise Error(f"each array needs a row for each example, but {found}", BAD_DATA)
        if missing := [name for name in masks if name not in examples.form.conditions]:
            raise Error(f"{listed(missing)} is not among the conditions: {listed(examples.form.conditions)}")
        return examples

    def _stored_model(self, folder: Folder, examples: Examples, masks: list[str], prediction: str) -> Keys:
        def ordered(read: list[str]) -> Keys:
            names = read + [name for name in masks if name not in read]
            return {"data.conditions": names} if set(names) == set(examples.form.conditions) else {}

        if self.is_onnx and Path(self.model).exists():
            graph = Graph(Path(self.model))
            if unread := sorted(set(graph.conditions) - graph.read_values - set(masks)):
                warn(f"the model does not read its input {listed(unread)}, so samples will not depend on it")
            return ordered(graph.conditions)
        if self._module is None:
            return {}
        call = call_for(self.model, examples, self._nests, masks)
        with folder.draft() as draft:
            graph, none = write_checked(
                self.model, call, examples, draft / "model.onnx", self.unconditional, prediction
            )
            place = folder.keep(draft, "model", hashlib.sha256(f"{graph.digest} {call.stored}".encode()).hexdigest())
        keys: Keys = {"teacher.weights": place / "model.onnx", "network.frozen": frozen_parameters(self.model, graph)}
        return keys | ordered(call.conditions) | {"network.unconditional": none.words}

    def _stored_stand_ins(self, folder: Folder, blank: Examples, keys: Keys) -> Path:
        """How many there are depends on a clock, so a run that continues keeps its own."""
        with folder.draft() as draft:
            order = _digest(save({name: blank.arrays[name] for name in blank.form.conditions}, draft / "order.npz"))
            if folder.continues:
                kept = stored_input(folder.run, "data")
                if not kept or not (kept / f"conditions-{order}").exists():
                    raise folder.refusal("other data or conditions")
                return kept / "data.npz"
            minutes = STAND_IN_SHARE * self.minutes
            if callable(self.samples):
                arrays = self._drawn_by_owner(blank, STAND_IN_COUNTS, minutes)
            else:
                arguments = [keys.pop("teacher.weights"), f"--minutes={minutes}", *assignments(keys)]
                arrays = drawn_by_dmd2(arguments, blank, draft, self.progress)
        source = _stored_data(folder, Examples(blank.form, arrays))
        source.with_name(f"conditions-{order}").touch()
        return source

    def _stored_samples(self, folder: Folder, examples: Examples) -> Path:
        if not callable(self.samples):
            arrays = with_conditions(self.samples, examples)
        elif folder.continues and (kept := stored_input(folder.run, "samples")):
            return kept / "samples.npz"
        else:
            counts = range(REPORT_COUNTS.start, min(REPORT_COUNTS.stop, len(examples)))
            arrays = self._drawn_by_owner(examples, counts, REPORT_SHARE * self.minutes)
        with folder.draft() as draft:
            return folder.keep(draft, "samples", _digest(save(arrays, draft / "samples.npz"))) / "samples.npz"

    def _drawn_by_owner(self, examples: Examples, counts: range, minutes: float) -> dict[str, Array]:
        call = Call(examples.form.conditions, constants=examples.constants, nests=self._nests)
        with shown("drawing with your sampler", self.progress, 1):
            return drawn_by_owner(self.samples, call, examples, counts, minutes)


def _merged(found: Mapping[str, object], stated: Keys) -> Keys:
    return {key: value for key, value in found.items() if value} | stated


def _digest(*files: Path) -> str:
    digest = hashlib.sha256()
    for path in files:
        with path.open("rb") as file:
            while block := file.read(1 << 20):
                digest.update(block)
    return digest.hexdigest()


def _stored_data(folder: Folder, examples: Examples) -> Path:
    with folder.draft() as draft:
        examples.form.write(draft / "form.json")
        digest = _digest(draft / "form.json", save(examples.arrays, draft / "data.npz"))
        return (same_data(folder, examples, digest) or folder.keep(draft, "data", digest)) / "data.npz"


def _stored_features(folder: Folder, features: Module, examples: Examples) -> Path:
    with folder.draft() as draft:
        graph = write_features(features, examples.inputs(TRIAL_COUNT)[0], draft / "features.onnx")
        return folder.keep(draft, "features", graph.digest) / "features.onnx"
