"""Runs a student in its teacher's PyTorch module. ONNX.md has the formulas."""

import json
from collections.abc import Callable, Mapping
from functools import reduce
from itertools import accumulate, pairwise
from typing import Any

import numpy as np

from ._call import Call
from ._graph import Graph
from ._messages import Error, listed
from ._nests import entries
from ._types import Data, Module, torch


def load_weights(model: Module, trained: Mapping[str, Data], teacher: Graph | None) -> None:
    """A module that was built anew also needs what was not trained, such as statistics and random frequencies."""
    def own(name: str, like: Data) -> Data:
        found = reduce(lambda part, key: getattr(part, key, None), name.split("."), model)
        if torch.is_tensor(found) and found.is_complex():
            found = torch.view_as_real(found.detach())
        return found if torch.is_tensor(found) and found.shape == like.shape else None

    for name, weight in trained.items():
        if own(name, weight) is None:
            raise Error(f"the model has no {name} of {list(weight.shape)}; give the module that was distilled")
    kept = {
        name: torch.tensor(tensor) for name, tensor in (teacher.tensors() if teacher else ()) if name not in trained
    }
    with torch.inference_mode():
        for name, weight in (*kept.items(), *trained.items()):
            if (target := own(name, weight)) is not None and not torch.equal(target.to(weight), weight):
                target.copy_(weight)
    model.eval()


def sampler(model: Module, call: Call, metadata: Mapping[str, str], order: list[str]) -> Callable[..., Data]:
    """`order` has the conditions as their owner gave them, if that is known."""
    steps, baseline = json.loads(metadata["student.calls"]), json.loads(metadata.get("student.baseline", "null"))
    time_sizes, time_type = json.loads(metadata["student.timeSizes"]), getattr(torch, metadata["student.timeType"])
    waves, mask = json.loads(metadata["student.waves"]), json.loads(metadata.get("student.mask", "null"))
    hole_flags, gaps = (json.loads(metadata.get(f"student.{key}", "[]")) for key in ("holeFlags", "missing"))
    inputs_of_student = call.conditions + json.loads(metadata.get("student.maskInputs", "[]"))
    names = order if set(order) == set(inputs_of_student) else inputs_of_student
    holders = call.holders(names)

    def draw(*inputs: Data, **named: Data) -> Data:
        noises = [call.joined(z) if call.arrays and isinstance(z, Mapping) else z for z in inputs[: len(steps)]]
        given = inputs[len(steps) :]
        if len(noises) < len(steps) or not all(torch.is_tensor(z) and z.shape == noises[0].shape for z in noises):
            raise Error(f"give a torch.Tensor of noise for each call ({len(steps)}), and then the conditions")
        if len(given) > len(holders) or named.keys() != set(holders[len(given) :]):
            raise Error(f"after the noise, give the conditions that the student has learnt: {listed(holders)}")
        named = entries(named | dict(zip(holders, given, strict=False)), names)
        if missing := [name for name in names if name not in named]:
            raise Error(f"the conditions lack {listed(missing)}; give them in the containers that distil got")
        conditions = [like_in_training(named[name], noises[0]) for name in inputs_of_student]
        conditions = _masked(conditions, mask, hole_flags) if mask else conditions
        y = guess = _guess(baseline, conditions).reshape_as(noises[0]) if baseline else 0
        y = y + sum(_wave(wave, noises[0], steps[0]["noise"]) for wave in waves)
        for c, noise in zip(steps, noises, strict=True):
            x, times = y + c["noise"] * noise, noise.new_full((len(noise), *time_sizes), c["time"], dtype=time_type)
            known = [part.clone() for part in conditions[: len(call.conditions)]]
            output = call.prediction(model, [c["input"] * x, times, *known], {})
            y = (c["baseline"] * guess + c["skip"] * x + c["output"] * output).clamp(c["least"], c["most"])
            y = _completed(y, mask, conditions) if mask else y
        if gaps:
            y = torch.flatten(y, 1).index_fill(1, noises[0].new_tensor(gaps, dtype=torch.long), np.nan).view_as(noise)
        return call.split(y) if call.arrays else y

    return draw


def like_in_training(condition: Data, noise: Data) -> Data:
    tensor = condition if torch.is_tensor(condition) else torch.tensor(np.asarray(condition))
    dtype = noise.dtype if tensor.is_floating_point() else torch.bool if tensor.dtype == torch.bool else torch.long
    return tensor.to(noise.device, dtype)


def _side_by_side(conditions: Data) -> Data:
    return torch.cat([part.reshape(len(part), -1).float() for part in conditions], 1).contiguous()


def _masked(conditions: list[Data], mask: Mapping[str, Any], hole_flags: list[int]) -> list[Data]:
    """Checks the mask, and returns the conditions with 0 for the known values in its holes."""
    places = [list(own) for own in pairwise(accumulate((part[0].numel() for part in conditions), initial=0))]
    if any(source["places"] not in places for source in mask.values()):
        raise Error("give the mask and the other conditions in the sizes that the student has learnt them in")
    flags = conditions[places.index(mask["flags"]["places"])]
    if ((flags != 0) & (flags != 1)).any():
        raise Error("the mask must be 1 for the entries that are generated, and 0 for the others")
    holes = _side_by_side(conditions)[:, hole_flags] == 1
    return [
        part.masked_fill(holes.reshape_as(part), 0) if hole_flags and own == mask["known"]["places"] else part
        for own, part in zip(places, conditions, strict=True)
    ]


def _completed(examples: Data, mask: Mapping[str, Any], conditions: Data) -> Data:
    def entries(source: Mapping[str, Any]) -> Data:
        first, end = source["places"]
        places = first + np.arange(examples[0].numel()) // source["repeats"] % (end - first)
        return _side_by_side(conditions)[:, places].reshape_as(examples).to(examples)

    return examples.where(entries(mask["flags"]) != 0, entries(mask["known"]) if "known" in mask else 0)


def _guess(baseline: Mapping[str, Any], conditions: Data) -> Data:
    known = _side_by_side(conditions)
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
