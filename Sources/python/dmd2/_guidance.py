"""Classifier-free guidance, as the keys of a run say it."""

from collections.abc import Collection, Mapping, Sequence

import numpy as np

from ._arrays import as_array
from ._examples import is_constant
from ._messages import Error, listed, warn
from ._nests import entries
from ._types import Array, Data

# The share of the examples that a teacher of dmd2 learns without their conditions.
DROPOUT = 0.1


def guidance_keys(guidance: float, unconditional: Data, times: Data, has_model: bool) -> dict[str, object]:
    """All but `network.unconditional`, which depends on the model's inputs."""
    if guidance == 1:
        if unconditional is not None or times is not None:
            raise Error("unconditional and guided_times are for guidance; give its scale too, such as guidance=2")
        return {}
    if not has_model and unconditional is not None:
        raise Error("unconditional is for a model of your own; leave it out")
    keys = {"distil.teacherGuidance": guidance, "network.guidedTimes": None if times is None else sorted(times)}
    return keys | {"teacher.labelDropout": None if has_model else DROPOUT}


class Unconditional:
    """What stands for no condition: the `words` of `network.unconditional`, and `arrays` for the model's file.

    The `switch` has the other values of some of the module's `arguments`, such as a flag, or None for a condition.
    """

    def __init__(
        self, given: Data, conditions: Sequence[str], examples: Mapping[str, Array], arguments: Collection[str] = ()
    ) -> None:
        self._examples, self._words = examples, dict.fromkeys([] if given is None else conditions, "same")
        self.arrays: dict[str, Array] = {}
        self.switch: dict[str, Data] = {}
        if given is not None and not isinstance(given, Mapping):
            given = {conditions[0] if len(conditions) == 1 else "": given}
        for name, value in entries(given or {}, [*conditions, *arguments]).items():
            if name in arguments and (value is None or is_constant(value) and name not in conditions):
                self.switch[name] = value
            elif name in conditions:
                self.set(name, value)
            else:
                names = listed(dict.fromkeys([*conditions, *arguments]))
                raise Error(f"give unconditional as a dictionary with some of the model's arguments: {names}")

    @property
    def words(self) -> list[str]:
        return list(self._words.values())

    def set(self, name: str, value: Data) -> None:
        self._words[name] = self._word(name, value, self._examples.get(name))

    def _word(self, name: str, value: Data, examples: Array | None) -> str:
        if isinstance(value, str):
            return value
        array = as_array(value, "unconditional")
        if array.dtype.kind not in "biuf":
            raise Error(f"unconditional needs numbers for {name}; let the model take a label such as -1 for None")
        if examples is not None:
            try:
                self.arrays[name] = np.broadcast_to(array, examples[:1].shape)[0].astype("float32")
            except ValueError as failure:
                sizes = f"{list(array.shape)}, but {name} has {list(examples.shape[1:])} for an example"
                raise Error(f"unconditional has the sizes {sizes}") from failure
        if len(np.unique(array)) == 1:
            are_labels = examples is not None and examples.dtype.kind in "iu" and examples[0].size == 1
            if are_labels and np.any(examples == array.flat[0]):
                warn(f"unconditional is {array.flat[0]}, which the data have in {name}; it should stand for no class")
            return f"{float(array.flat[0]):.9g}"
        if examples is None:
            raise Error("store such an array with dmd2.export(..., unconditional=...), and give unconditional='stored'")
        return "stored"
