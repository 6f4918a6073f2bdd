"""What an ONNX file tells about its network."""

import hashlib
import json
from collections.abc import Iterator
from pathlib import Path

from ._call import Call
from ._messages import BAD_DATA, explained
from ._types import Array, Data, onnx

CALL_KEY = "dmd2.call"


class Graph:
    def __init__(self, path: Path) -> None:
        from google.protobuf.message import DecodeError  # type: ignore[import-untyped, unused-ignore]

        with explained(f"cannot read {path} as an ONNX file", OSError, DecodeError, code=BAD_DATA):
            model = onnx.load(path, load_external_data=False)
        self._graph, self._folder = model.graph, path.parent
        calls = [Call(**json.loads(entry.value)) for entry in model.metadata_props if entry.key == CALL_KEY]
        # How the module was called for the export. Other exporters pass all inputs by position.
        self.call = calls[0] if calls else Call(self.conditions)

    @property
    def conditions(self) -> list[str]:
        """The inputs after the noisy example and the time."""
        stored = {tensor.name for tensor in self._graph.initializer}
        return [value.name for value in self._graph.input if value.name not in stored][2:]

    @property
    def is_adapted(self) -> bool:
        """True if `export` has passed some inputs by name. PyTorch names the first like the adapter's arguments."""
        return self._graph.input[0].name == "adapted_0"

    @property
    def read_values(self) -> set[str]:
        """The names of all values whose numbers, not only their sizes or their type, can change the prediction."""
        read = {value.name for value in self._graph.output[:1]}
        for node in reversed(self._graph.node):
            if read.intersection(node.output):
                read.update(_inputs(node))
        return read

    def tensors(self) -> Iterator[tuple[str, Array]]:
        """The parameters, buffers and other tensors of the module, by their names there."""
        for stored in self._graph.initializer:
            yield stored.name, onnx.numpy_helper.to_array(stored, str(self._folder))

    @property
    def digest(self) -> str:
        """Of operations and weights. Unlike the file's, it does not depend on where the model's code lies."""
        digest = hashlib.sha256()
        for node in self._graph.node:
            attributes = [attribute.SerializeToString() for attribute in node.attribute]
            digest.update(repr((node.op_type, list(node.input), attributes)).encode())
        for name, tensor in self.tensors():
            digest.update(name.encode() + tensor.tobytes())
        return digest.hexdigest()


def _inputs(node: Data) -> list[str]:
    inner = [name for attribute in node.attribute for part in attribute.g.node for name in _inputs(part)]
    return list(node.input)[: {"Shape": 0, "Size": 0, "CastLike": 1}.get(node.op_type)] + inner
