"""How a PyTorch module is called: which of its arguments get the noisy example, the time and each condition."""

from __future__ import annotations

import inspect
import math
from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass, field

from ._messages import Error, listed, warn
from ._types import Data, Module

# What usual programs call these arguments.
TIME_NAMES = {"t", "time", "times", "timestep", "timesteps", "time_step", "step", "sigma", "sigmas", "noise_level"}
CONDITION_NAMES = {"y", "c", "cond", "condition", "conditions", "context", "label", "labels", "classes", "class_labels"}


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
        """The model's prediction for (noisy, time, *conditions). Of several results, that is the first."""
        noisy = self.split(inputs[0]).values() if self.arrays else inputs[:1]
        given = [*noisy, *inputs[1 + self.ignores_time :]]
        count = len(given) - len(self.keywords)
        output = model(*given[:count], **dict(zip(self.keywords, given[count:], strict=True)), **self.constants)
        if self.arrays:
            names = [name for name in Signature(model).named if name in self.arrays]
            named = output if isinstance(output, Mapping) else dict(zip(names, output, strict=False))
            return self.joined(named).reshape(inputs[0].shape)
        while isinstance(output, (Mapping, tuple, list)):
            output = next(iter(output.values() if isinstance(output, Mapping) else output), None)
        output = getattr(output, "sample", output)
        return output[:, : inputs[0].shape[1]] if self.has_variance else output

    def split(self, examples: Data) -> dict[str, Data]:
        parts = examples.flatten(1).split([math.prod(sizes) for sizes in self.arrays.values()], 1)
        return {name: part.reshape(-1, *self.arrays[name]) for name, part in zip(self.arrays, parts, strict=True)}

    def joined(self, arrays: Mapping[str, Data]) -> Data:
        import torch

        if any(name not in arrays or list(arrays[name].shape[1:]) != sizes for name, sizes in self.arrays.items()):
            raise Error(f"an example consists of {self.arrays}; the model and the noise need a tensor for each")
        return torch.cat([arrays[name].reshape(-1, math.prod(sizes)) for name, sizes in self.arrays.items()], 1)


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
        self.positional = [p.name for p in parameters if p.kind <= p.POSITIONAL_OR_KEYWORD]

    def order(self, conditions: Sequence[str] = ()) -> list[str]:
        """The arguments for the noisy example, for the time, and the others. The time is second unless names tell."""
        names = list(self.named)
        times = [name for name in names if name in TIME_NAMES and name not in conditions]
        if len(names) > 1 and times and names[1] not in times:
            if names[0] in times or names[1] in CONDITION_NAMES or names[1] in conditions:
                names.remove(times[0])
                names.insert(1, times[0])
        return names

    def call(
        self, conditions: list[str], constants: dict[str, Data], arrays: dict[str, list[int]] | None = None
    ) -> Call:
        """`arrays` are the sizes of the data's arrays. If several are named like arguments, each goes to its own."""
        several = arrays if arrays and len(arrays) > 1 and arrays.keys() <= self.named.keys() else {}
        noisy = list(several) or list(self.named)[:1]
        rest = [name for name in self.named if name not in [*noisy, *conditions, *constants]]
        are_all_named = len(self.named) == len(self.parameters) and set(conditions) <= self.named.keys() - set(noisy)
        if not several and (rest or not are_all_named):
            return self._call_with_time(conditions, constants)
        time = ([name for name in rest if name in TIME_NAMES] or rest)[:1]
        return Call(conditions, noisy + time + conditions, constants, ignores_time=not time, arrays=several)

    def _call_with_time(self, conditions: list[str], constants: dict[str, Data]) -> Call:
        """Conditions go to the arguments with their names. Others take the arguments that are left, in their order."""
        order = self.order([*conditions, *constants])
        free = [name for name in order[2:] if name not in conditions and name not in constants]
        strangers = [name for name in conditions if name not in order[2:]]
        kinds = {p.kind for p in self.parameters}
        if len(strangers) > len(free) or len(order) < 2:
            are_numbered = conditions == [f"condition{number}" for number in range(len(conditions))]
            if inspect.Parameter.VAR_KEYWORD in kinds and not are_numbered:
                return Call(conditions, conditions, constants)
            if inspect.Parameter.VAR_POSITIONAL in kinds:
                return Call(conditions, [], constants)
            raise Error(
                f"forward({listed(self.named)}) has too few arguments for {listed(['noisy', 'time', *conditions])}; "
                "give the network that denoises, and only the conditions that it takes, by name if it takes no time"
            )
        places = dict(zip(strangers, free, strict=False))
        if strangers and len(free) > 1:
            moves = listed(f"{name} goes to {argument}" for name, argument in places.items())
            warn(f"forward has other names than the conditions, so {moves}; if that is wrong, use its names")
        keywords = order[:2] + [places.get(name, name) for name in conditions]
        for name in self.positional:
            if keywords[:1] != [name]:
                break
            keywords.pop(0)
        return Call(conditions, keywords, constants)
