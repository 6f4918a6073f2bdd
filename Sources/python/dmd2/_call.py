"""How a PyTorch module is called: which of its arguments get the noisy example, the time and each condition."""

from __future__ import annotations

import inspect
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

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

    def __call__(self, model: Module, *inputs: Data) -> Data:
        """The model's prediction for (noisy, time, *conditions). Of several results, that is the first."""
        count = len(inputs) - len(self.keywords)
        output = model(*inputs[:count], **dict(zip(self.keywords, inputs[count:], strict=True)), **self.constants)
        while isinstance(output, (Mapping, tuple, list)):
            output = next(iter(output.values() if isinstance(output, Mapping) else output), None)
        return getattr(output, "sample", output)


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

    def call(self, conditions: list[str], constants: dict[str, Data]) -> Call:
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
                "give the network that denoises, and only the conditions that it takes"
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
