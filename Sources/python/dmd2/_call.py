"""How a PyTorch module is called: which of its arguments get the noisy example, the time and each condition."""

import inspect
import math
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field, is_dataclass

from ._messages import Error, listed, warn
from ._nests import built
from ._types import Data, Module

# What usual programs call these arguments. The noisy example can be a `y` or `labels`, but never a context.
TIME_NAMES = {"t", "ts", "time", "times", "timestep", "timesteps", "time_step", "time_steps", "step", "sigma", "sigmas"}
TIME_NAMES |= {"noise_level", "noise_labels", "c_noise", "log_snr", "logsnr", "diffusion_step", "diffusion_time"}
CONTEXT_NAMES = {"cond", "condition", "conditions", "context", "obs", "observation"}
CONDITION_NAMES = CONTEXT_NAMES | {"y", "c", "label", "labels", "classes", "class_labels"}
# The value of a condition that asks for the pass with a switch. float32 holds it exactly.
MARK = -(2**20)
NESTING = "a dictionary or list that forward takes goes under its argument's name: {'cond': {'state': states}}"


@dataclass
class Call:
    # The names of the conditions, in the order of the inputs.
    conditions: list[str]
    # The last inputs go to these arguments by name, and those before them by position.
    keywords: list[str] = field(default_factory=list)
    constants: dict[str, Data] = field(default_factory=dict)
    ignores_time: bool = False
    # The second half of the output's channels is a learned variance.
    has_variance: bool = False
    # If the model denoises several arrays: the argument and the sizes of each, as they lie side by side in an example.
    arrays: dict[str, list[int]] = field(default_factory=dict)
    # The layouts of the arguments that hold several conditions or constants.
    nests: dict[str, Data] = field(default_factory=dict)
    # Which of the model's results is the prediction.
    result: int = 0
    # The arguments that differ in the unconditional pass, and a condition that this pass does not read. Where that
    # one is MARK, the prediction is the unconditional one. So the student needs no further input.
    switch: dict[str, Data] = field(default_factory=dict)
    marked: str = ""

    @property
    def stored(self) -> dict[str, Data]:
        """Without what most models lack, so that the names of their folders stay the same."""
        always = ("conditions", "keywords", "constants")
        return {name: value for name, value in asdict(self).items() if value or name in always}

    @property
    def is_plain(self) -> bool:
        """True if the inputs are the model's arguments as they are."""
        return self == Call(self.conditions)

    def __call__(self, model: Module, *inputs: Data) -> Data:
        """The model's prediction for (noisy, time, *conditions)."""
        if not self.switch:
            return self.prediction(model, inputs, {})
        place = 2 + self.conditions.index(self.marked)
        marks = inputs[place] == MARK
        cleared = [*inputs[:place], inputs[place].masked_fill(marks, 0), *inputs[place + 1 :]]
        unconditional = self.prediction(model, [part.clone() for part in cleared], self.switch)
        is_marked = marks.reshape(marks.shape[0], -1)[:, 0].reshape(-1, *[1] * (unconditional.ndim - 1))
        return unconditional.where(is_marked, self.prediction(model, cleared, {}))

    def prediction(self, model: Module, inputs: Sequence[Data], changes: dict[str, Data]) -> Data:
        output = self.results(model, inputs, changes)[self.result][1]
        return output[:, : inputs[0].shape[1]] if self.has_variance else output

    def results(self, model: Module, inputs: Sequence[Data], changes: dict[str, Data]) -> list[tuple[str, Data]]:
        """All that the model returns, with any names. `changes` replace conditions, constants or whole arguments."""
        noisy = self.split(inputs[0]).values() if self.arrays else inputs[:1]
        conditions, constants = self.arguments(inputs[2:], changes)
        given = [*noisy, *inputs[1 + self.ignores_time : 2], *conditions]
        count = len(given) - len(self.keywords)
        output = model(*given[:count], **dict(zip(self.keywords, given[count:], strict=True)), **constants)
        if self.arrays:
            names = [name for name in Signature(model).named if name in self.arrays]
            named = output if isinstance(output, Mapping) else dict(zip(names, output, strict=False))
            return [("", self.joined(named).reshape(inputs[0].shape))]
        return _results("", output) or [("", output)]

    def arguments(self, conditions: Sequence[Data], changes: dict[str, Data]) -> tuple[list[Data], dict[str, Data]]:
        """The arguments that have conditions, in their order, and the others by name."""
        values = self.constants | dict(zip(self.conditions, conditions, strict=True)) | changes
        names = self.holders([*values, *self.nests])
        found = {name: values[name] if name in values else built(self.nests[name], values) for name in names}
        return [found.pop(name) for name in self.holders(self.conditions)], found

    def holders(self, names: Iterable[str]) -> list[str]:
        """The names, with that of its container in place of each entry."""
        return list(dict.fromkeys(next((n for n in self.nests if name.startswith(f"{n}.")), name) for name in names))

    def split(self, examples: Data) -> dict[str, Data]:
        parts = examples.flatten(1).split([math.prod(sizes) for sizes in self.arrays.values()], 1)
        return {name: part.reshape(-1, *self.arrays[name]) for name, part in zip(self.arrays, parts, strict=True)}

    def joined(self, arrays: Mapping[str, Data]) -> Data:
        import torch  # the exporter traces this method, and may not follow the stand-in of _types

        if any(name not in arrays or list(arrays[name].shape[1:]) != sizes for name, sizes in self.arrays.items()):
            raise Error(f"an example consists of {self.arrays}; the model and the noise need a tensor for each")
        return torch.cat([arrays[name].reshape(-1, math.prod(sizes)) for name, sizes in self.arrays.items()], 1)


def _results(name: str, output: Data) -> list[tuple[str, Data]]:
    if hasattr(output, "_asdict") or is_dataclass(output) and not isinstance(output, Mapping):
        output = output._asdict() if isinstance(output, tuple) else vars(output)  # type: ignore[attr-defined]
    if not isinstance(output, (Mapping, tuple, list)):
        return [(name, getattr(output, "sample", output))]
    parts = output.items() if isinstance(output, Mapping) else ((name, part) for part in output)
    return [result for key, part in parts for result in _results(str(key), part)]


class Signature:
    """The arguments of a module's `forward`, also behind torch.compile, DataParallel or AveragedModel."""

    def __init__(self, model: Module) -> None:
        model = getattr(model, "_orig_mod", model)
        try:
            parameters = list(inspect.signature(model.forward).parameters.values())
        except ValueError as failure:
            raise Error("the model has no Python code, as after torch.jit.trace; give the module itself") from failure
        if parameters and parameters[0].kind == inspect.Parameter.VAR_POSITIONAL and hasattr(model, "module"):
            parameters = Signature(model.module).parameters
        self.parameters: list[inspect.Parameter] = parameters
        self.named = {p.name: p for p in parameters if p.kind not in (p.VAR_POSITIONAL, p.VAR_KEYWORD)}
        self.required = {name for name, p in self.named.items() if p.default is p.empty}
        self.positional = [p.name for p in parameters if p.kind <= p.POSITIONAL_OR_KEYWORD]

    def order(self, given: Sequence[str] = ()) -> list[str]:
        """The arguments for the noisy example, for the time, and the others, if those in `given` get conditions."""
        return list(dict.fromkeys([*self._noisy_and_time(given), *self.named]))

    def _noisy_and_time(self, given: Sequence[str]) -> list[str]:
        """They are the first two that are left, unless names tell. The time is missing if nothing is left for it."""
        free, second = [name for name in self.named if name not in given], list(self.named)[1:2]
        # After a second argument that may be the time, an optional `sigma` or `step` is only an option.
        is_second_known = set(second) <= {*given, *CONDITION_NAMES, *TIME_NAMES}
        times = [n for n in free if n in TIME_NAMES and (is_second_known or n[0] == "t" or n in self.required)]
        times = times or [name for name in second if name in TIME_NAMES]
        rest = sorted((name for name in free if name not in times[:1]), key=CONTEXT_NAMES.__contains__)
        others = [name for name in rest[1:] if name in second or name in self.required]
        return rest[:1] + (times or sorted(others, key=CONDITION_NAMES.__contains__))[:1]

    def check_names(self, conditions: Sequence[str]) -> None:
        """For conditions that were given by position, and have got these names."""
        if times := [name for name in conditions if name in TIME_NAMES]:
            warn(f"{self.order()[1]} gets the time, and {times[0]} a condition; if that is wrong, give these by name")

    def call(
        self, conditions: list[str], constants: dict[str, Data], arrays: dict[str, list[int]] | None = None
    ) -> Call:
        """`arrays` are the sizes of the data's arrays. If several are named like arguments, each goes to its own."""
        several = arrays if arrays and len(arrays) > 1 and arrays.keys() <= self.named.keys() else {}
        first = self._noisy_and_time([*conditions, *constants])
        noisy = list(several) or first[:1]
        rest = [name for name in self.named if name not in [*noisy, *conditions, *constants]]
        are_all_named = len(self.named) == len(self.parameters) and set(conditions) <= self.named.keys() - set(noisy)
        if not several and (rest and len(first) > 1 or not are_all_named or not noisy):
            return self._call_with_time(conditions, constants)
        time = ([name for name in rest if name in TIME_NAMES] or rest)[:1] if several else []
        return Call(conditions, noisy + time + conditions, constants, ignores_time=not time, arrays=several)

    def _call_with_time(self, conditions: list[str], constants: dict[str, Data]) -> Call:
        """Conditions go to the arguments with their names. Others take the arguments that are left, in their order."""
        order = self.order([*conditions, *constants])
        free = [name for name in order[2:] if name not in conditions and name not in constants]
        strangers = [name for name in conditions if name not in order[2:]]
        kinds = {p.kind for p in self.parameters}
        are_too_few = len(strangers) > len(free) or len(order) < 2
        are_numbered = conditions == [f"condition{number}" for number in range(len(conditions))]
        fit_no_argument = are_too_few or strangers and self.required.isdisjoint(free)
        if inspect.Parameter.VAR_KEYWORD in kinds and fit_no_argument and not are_numbered:
            return Call(conditions, order[:2] * (order[:2] != self.positional[:2]) + conditions, constants)
        if are_too_few:
            if inspect.Parameter.VAR_POSITIONAL in kinds:
                return Call(conditions, [], constants)
            raise Error(
                f"forward({listed(self.named)}) has too few arguments for {listed(['noisy', 'time', *conditions])}; "
                "give the network that denoises or wrap it, and only the conditions that it takes, by name if it takes "
                f"no time; {NESTING}"
            )
        places = dict(zip(strangers, free, strict=False))
        if strangers and len(free) > 1 or self.named.keys() & strangers:
            moves = listed(f"{name} goes to {argument}" for name, argument in places.items())
            warn(f"forward has other names than the conditions, so {moves}; if that is wrong, use its names")
        keywords = order[:2] + [places.get(name, name) for name in conditions]
        for name in self.positional:
            if keywords[:1] != [name]:
                break
            keywords.pop(0)
        return Call(conditions, keywords, constants)
