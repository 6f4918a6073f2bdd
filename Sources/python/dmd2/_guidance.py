"""Classifier-free guidance, as the keys of a run say it."""

from collections.abc import Mapping, Sequence

import numpy as np

from ._arrays import as_array
from ._messages import Error, listed, warn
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
    """What stands for no condition: the `words` of `network.unconditional`, and `arrays` for the model's file."""

    def __init__(self, given: Data, conditions: Sequence[str], examples: Mapping[str, Array]) -> None:
        self.words: list[str] = []
        self.arrays: dict[str, Array] = {}
        if given is None:
            return
        if not isinstance(given, Mapping) and len(conditions) == 1:
            given = {conditions[0]: given}
        if not isinstance(given, Mapping) or not given.keys() <= set(conditions):
            raise Error(f"give unconditional as a dictionary with some of the model's conditions: {listed(conditions)}")
        for name in conditions:
            self.words.append(self._word(name, given[name], examples.get(name)) if name in given else "same")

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
