"""Writes a PyTorch module as an ONNX file, after trying that it can be called as a denoiser."""

import copy
import itertools
import json
import logging
import pickle
import random
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from dataclasses import replace
from pathlib import Path

import numpy as np

from ._call import MARK, NESTING, Call, Signature
from ._examples import Examples, named_conditions, read_examples
from ._graph import CALL_KEY, Graph
from ._guidance import Unconditional
from ._messages import BAD_DATA, Error, explained, listed, warn
from ._nests import flattened
from ._progress import shown
from ._types import Array, Data, Module, PathName, torch

# The model is tried on at most so many examples.
TRIAL_COUNT = 13
TRIAL_TIMES: list[list[float]] = [[0.5, 1.0], [0, 1]]
# What models call their prediction among several results.
RESULT_NAMES = {"epsilon": "eps|nois", "x0": "x_?0|start|clean|denoised|original", "v": r"(\b|_)v(\b|_)|veloc"}
RESULT_NAMES |= {"flow": RESULT_NAMES["v"] + "|flow", "score": "score"}
DRAWS_RANDOM_NUMBERS = (
    "the model draws random numbers, even after eval(); switch off its dropping of labels, as with "
    "conditions={..., 'cond_drop_prob': 0.0}, pass training=self.training to dropout, or give the inner network"
)


def export(model: Module, path: PathName, data: Data, *conditions: Data, **named: Data) -> None:
    """Writes a PyTorch module as an ONNX file, which the command line takes as `teacher.weights`.

    Args:
        model: A module that is called as `model(noisy, time, *conditions)`.
        path: The file to write. Its weights go into a second file, whose name ends in `.data`.
        data: A few examples, which give the sizes of the input.
        conditions: Their conditions, in the order of the model's arguments, or one dictionary with their names.
        named: Conditions by the names of the model's arguments. A single number, text, truth value or `None` is the
            same in each call, and does not become an input of the file. `unconditional=` stores an array that stands
            for no condition, as in `distil`.
    """
    check_module(model)
    signature = Signature(model)
    if len(conditions) == 1 and isinstance(only := conditions[0], Mapping):
        conditions, named = (), {**only, **named}
    none = None if "unconditional" in signature.named else named.pop("unconditional", None)
    named, nests = flattened(named, data)
    if hasattr(data, "shape"):
        data = data[:TRIAL_COUNT].to_numpy() if hasattr(data, "columns") else data[:TRIAL_COUNT]
    if any(isinstance(part, Mapping) for part in conditions):
        raise Error("give the conditions in one dictionary, or as arrays in the order of the model's arguments")
    parts = [part if hasattr(part, "ndim") else np.asarray(part) for part in conditions]
    arguments = [name for name in signature.order([*named, *nests])[2:] if name not in [*named, *nests]]
    examples = read_examples(data, named_conditions(parts, arguments) | named or None, arguments, has_model=True)
    signature.check_names(arguments[: len(parts)])
    call = call_for(model, examples, nests)
    with shown("checking and exporting the model", after_seconds=5):
        write_checked(model, call, examples, Path(path), none)


def call_for(model: Module, examples: Examples, nests: dict[str, Data], masks: Sequence[str] = ()) -> Call:
    """The model gets those of the `masks` among the conditions for which it has an argument."""
    signature = Signature(model)
    own = Call([], constants=examples.constants, nests=nests)
    read = [name for name in examples.form.conditions if name not in masks or own.holders([name])[0] in signature.named]
    holders = own.holders(read)
    constants = dict.fromkeys(name for name in own.holders([*own.constants, *nests]) if name not in holders)
    call = signature.call(holders, constants, {} if examples.form.container == "frame" else examples.sizes)
    call = replace(call, conditions=read, constants=own.constants, nests=nests)
    if not call.arrays and len(set(map(tuple, examples.sizes.values()))) > 1:
        cure = f"name them like the arguments of forward({listed(signature.named)})"
        raise Error(f"{listed(examples.value_names)} have different sizes; {cure}")
    return call


def check_module(model: Module) -> None:
    if not hasattr(model, "named_parameters"):
        raise Error(
            f"the model is a {type(model).__name__}; give a torch.nn.Module that holds the weights, such as the unet "
            "of a pipeline, or the path of an ONNX file"
        )
    if not hasattr(getattr(getattr(torch, "export", None), "Dim", None), "DYNAMIC"):
        raise Error(f"PyTorch {torch.__version__} cannot export the model; install 2.7 or newer")


def write_checked(
    model: Module, call: Call, examples: Examples, path: Path, unconditional: Data, prediction: str = ""
) -> tuple[Graph, Unconditional]:
    """Completes `call` by trials. The model and PyTorch's random numbers stay as they are."""
    inputs, names = examples.inputs(TRIAL_COUNT, call.conditions), [*call.conditions, *call.constants, *call.nests]
    none = Unconditional(unconditional, call.conditions, examples.arrays, names + Signature(model).order(names)[2:])
    with torch.random.fork_rng(devices=[]):
        own = copy_for_export(model)
        # In a batch as long as another axis, a time of the wrong shape would spread over that axis without an error.
        sizes = {size for array in inputs for size in array.shape[1:]}
        batch = next((size for size in (3, 5, 7, 11) if size not in sizes), TRIAL_COUNT)
        arguments = trial_arguments(own, call, inputs, (batch, 2), prediction)
        if none.switch:
            call.marked, call.switch = _dropped_condition(own, call, arguments, none.switch), none.switch
            none.set(call.marked, MARK)
        uses_generator = _check_repeats(own, call, arguments)
        try:
            write(own, call, arguments, path, none.arrays)
        except Error as failure:
            if uses_generator:
                raise Error(DRAWS_RANDOM_NUMBERS, BAD_DATA) from failure
            raise
    graph = Graph(path)
    read = graph.read_values
    if unread := [name for name, port in zip(call.conditions, graph.conditions, strict=True) if port not in read]:
        raise Error(
            f"the model does not read the condition {listed(unread)}; name the right one of "
            f"forward({listed(Signature(model).named)}), as in conditions={{'label': y}}, with None for unused ones",
            BAD_DATA,
        )
    return graph, none


def _dropped_condition(model: Module, call: Call, arguments: tuple[Data, ...], switch: dict[str, Data]) -> str:
    """The first one that changes the prediction, but not with the `switch`."""

    def is_read(place: int, changes: dict[str, Data]) -> bool:
        tried = [arguments[place], *(arguments[place] * 0 + number for number in (0, 1))]
        inputs = [[own.clone() for own in (*arguments[:place], value, *arguments[place + 1 :])] for value in tried]
        first, *others = (call.prediction(model, given, changes) for given in inputs)
        return not all(first.allclose(other, rtol=0, atol=0, equal_nan=True) for other in others)

    cure = "wrap the model in a small module in which a value such as the label -1 stands for no condition"
    with explained(f"the model cannot be tried with unconditional={switch}", Exception, cure=cure):
        for place, name in enumerate(call.conditions, 2):
            if arguments[place].dtype.is_signed and is_read(place, {}) and not is_read(place, switch):
                return name
    raise Error(f"with unconditional={switch}, the model drops none of its conditions; correct that, or {cure}")


def write_features(features: Module, examples: Array, path: Path) -> Graph:
    """Exports a module or a function of PyTorch that takes a batch like `examples`."""
    class Features(torch.nn.Module):  # type: ignore[name-defined]
        def __init__(self) -> None:
            super().__init__()
            self.function = features

        def forward(self, batch: Data) -> Data:
            return self.function(batch)

    module, batch = copy_for_export(Features()), torch.from_numpy(np.array(examples, "float32", order="C"))
    with explained(f"features(examples) fails for a tensor of the sizes {list(batch.shape)}", Exception):
        module(batch.clone())
    write(module, Call([]), (batch,), path)
    return Graph(path)


def frozen_parameters(model: Module, graph: Graph) -> list[str]:
    """Those without `requires_grad` that the graph reads. If that is all of them, as in a moving average, none."""
    read = graph.read_values
    used = {name: weight for name, weight in model.named_parameters(remove_duplicate=False) if name in read}
    frozen = [name for name, weight in used.items() if not weight.requires_grad]
    return frozen if len(frozen) < len(used) else []


def copy_for_export(model: Module) -> Module:
    # The older weight_norm keeps tensors that cannot be copied. Each call computes them again.
    computed = [x for part in model.modules() for x in vars(part).values() if torch.is_tensor(x) and not x.is_leaf]
    cure = f"give the inner network, such as one of {listed(name for name, _ in model.named_children())}"
    with explained(f"the {type(model).__name__} cannot be copied for the export", Exception, cure=cure):
        own = copy.deepcopy(model, {id(x): x.detach() for x in computed}).cpu().float()
    own.eval()
    return own


def trial_arguments(
    model: Module, call: Call, inputs: Sequence[Array], batches: Sequence[int], prediction: str = ""
) -> tuple[Data, ...]:
    """Two examples, their times and their conditions. The times have the first usual form that the model takes.

    It notes in `call` which result is the prediction, and if that has a variance.
    """
    def tensor(name: str, array: Array, batch: int) -> Data:
        if array.dtype.kind not in "biuf":
            raise Error(f"{name} has the type {array.dtype}; give the numbers that the model saw in training", BAD_DATA)
        dtype = {"b": "bool", "f": "float32"}.get(array.dtype.kind, "int64")
        return torch.from_numpy(np.nan_to_num(array[np.arange(batch) % len(array)].astype(dtype, order="C")))

    failures: list[Exception] = []
    for batch, axes, pair in itertools.product(batches, sorted({0, 1, inputs[0].ndim - 1}), TRIAL_TIMES):
        x, *others = (tensor(*named, batch) for named in zip(["data", *call.conditions], inputs, strict=True))
        arguments = (x.float(), torch.tensor((pair * batch)[:batch]).reshape(-1, *[1] * axes), *others)
        try:
            results = call.results(model, [given.clone() for given in arguments], {})
        except Exception as failure:  # of the user's code
            failures.append(failure)
            continue
        doubled = tuple(size * (2 if axis == 1 else 1) for axis, size in enumerate(x.shape))
        sizes, output = [getattr(result, "shape", None) for _, result in results], results[0][1]
        # Hidden states often have twice the channels too, so these count only in the first result.
        if fitting := [n for n, own in enumerate(sizes) if own == x.shape or n == 0 and own == doubled]:
            call.result = _prediction_among({place: results[place][0] for place in fitting}, prediction)
            call.has_variance = sizes[call.result] != x.shape
            return tuple(given[:2].clone() for given in arguments)
        found = f"the sizes {list(output.shape)}" if torch.is_tensor(output) else f"a {type(output).__name__}"
        cure = "give the inner network, or wrap it to return only the prediction, without a loss"
        failures.append(Error(f"the model returns {found} for examples of {list(x.shape)}; {cure}", BAD_DATA))
    if wrong_outputs := [found for found in failures if isinstance(found, Error)]:
        raise wrong_outputs[0]
    shapes = [[batches[0], *sizes] for sizes in (inputs[0].shape[1:], (), *(c.shape[1:] for c in inputs[1:]))]
    # The first two trials differ in the type of the time, and either may be the model's.
    reasons = "; with whole times: ".join(dict.fromkeys(map(str, failures[:2])))
    call_text = f"model(noisy, time, *conditions) fails for the sizes {listed(shapes)}"
    cure = f"check the order of forward({listed(Signature(model).named)}), or wrap it; {NESTING}"
    raise Error(f"{call_text}: {reasons}; {cure}") from failures[0]


def _prediction_among(names: dict[int, str], prediction: str) -> int:
    """The place of the result whose name says so, or else the first."""
    for pattern in RESULT_NAMES.get(prediction), "^(sample|pred|prediction|out|output)$":
        if pattern and len(found := [n for n, name in names.items() if re.search(pattern, name.lower())]) == 1:
            return found[0]
    if len(set(names.values())) > 1:
        warn(f"the first of {listed(names.values())} is taken for the prediction; wrap the model if that is wrong")
    return min(names)


def write(
    model: Module, call: Call, arguments: tuple[Data, ...], path: Path, none: Mapping[str, Array] | None = None
) -> None:
    """`none` has what stands for no condition, for some of them."""
    from onnxscript import ir

    from ._complex import AsRealPairs

    is_adapted = not call.is_plain
    try:
        try:
            program = _exported(_adapted(model, call, nullcontext) if is_adapted else model, arguments)
        except torch.onnx.OnnxExporterError as failure:
            if "complex" not in str(failure).lower():
                raise
            is_adapted, program = True, _exported(_adapted(model, call, AsRealPairs), arguments)
    except Exception as failure:  # the exporter has no common type for them
        cause: BaseException = failure
        while cause.__cause__:
            cause = cause.__cause__
        reason = str(cause).strip().partition("\n")[0] or type(cause).__name__
        if "fake tensor" in reason:
            reason = f"{reason.partition('. ')[0]}; if forward calls autograd, record it first with make_fx"
        raise Error(f"PyTorch cannot export the model: {reason}") from failure
    program.model.metadata_props[CALL_KEY] = json.dumps(call.stored)
    if is_adapted:
        _name_conditions(program.model.graph, call.conditions)
    for condition, array in (none or {}).items():
        name = f"unconditional.{program.model.graph.inputs[2 + call.conditions.index(condition)].name}"
        program.model.graph.register_initializer(ir.Value(name=name, const_value=ir.tensor(array, name=name)))
    with explained(f"cannot write {path}", OSError):
        program.save(path, external_data=True)


def _exported(module: Module, arguments: tuple[Data, ...]) -> Data:
    """With a free batch size, if the module allows that."""
    free = torch.export.ShapesCollection()
    for given in arguments:
        free[given] = {0: torch.export.Dim.DYNAMIC}
    # It warns of each operator of torchvision that is not installed, whether the model needs it or not.
    logging.getLogger("torch.onnx._internal.exporter._registration").setLevel(logging.ERROR)
    options = {"dynamo": True, "optimize": False, "opset_version": 23, "verbose": False}
    try:
        return torch.onnx.export(module, arguments, dynamic_shapes=free.dynamic_shapes(module, arguments), **options)
    except torch.onnx.OnnxExporterError:
        return torch.onnx.export(module, arguments, **options)


def _check_repeats(model: Module, call: Call, arguments: tuple[Data, ...]) -> bool:
    """Raises if equal inputs give different outputs. Returns whether the model draws random numbers nevertheless."""
    def states() -> bytes:
        return pickle.dumps((torch.get_rng_state().numpy(), np.random.get_state(), random.getstate()))

    def output() -> Data:
        return call(model, *(given.clone() for given in arguments)).detach().clone()

    before, first = states(), output()
    uses_generator = states() != before
    # The file would keep one outcome of a choice such as `random() < 0.1`. So many calls miss it once in 200 times.
    for _ in range(50 if uses_generator else 1):
        if not torch.allclose(output(), first, rtol=1e-5, atol=1e-7, equal_nan=True):
            keeps_state = "two equal calls of the model differ; switch off what it counts, caches or draws at random"
            raise Error(DRAWS_RANDOM_NUMBERS if uses_generator else keeps_state, BAD_DATA)
    return uses_generator


def _adapted(model: Module, call: Call, mode: Callable[[], Data]) -> Module:
    """A module that takes its inputs by position. It shares the model's tables, so the weights keep their names."""
    class Adapter(torch.nn.Module):  # type: ignore[name-defined]
        def forward(self, *adapted: Data) -> Data:
            with mode():
                return call(model, *adapted)

    adapter = Adapter().eval()
    for table in "_modules", "_parameters", "_buffers", "_non_persistent_buffers_set":
        vars(adapter)[table] = vars(model)[table]
    return adapter


def _name_conditions(graph: Data, names: list[str]) -> None:
    taken = {value.name for node in graph for value in node.outputs} | set(graph.initializers)
    for value, name in zip(graph.inputs[2:], names, strict=True):
        if name not in taken:
            value.name = name
