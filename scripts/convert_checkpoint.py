#!/usr/bin/env python3
"""Turns a file of PyTorch (.ckpt, .pt, .pth, .bin) into a safetensors file.

    scripts/convert_checkpoint.py model.ckpt model.safetensors
    scripts/convert_checkpoint.py model.ckpt model.safetensors --entry generator    # if the file holds several networks

It reads all that torch.save has written since 2016, on GPUs too, and whole modules. A PyTorch file can contain code. This
script runs none: it rebuilds arrays, and leaves out every object of another class.

If a file has several lists of weights, the script takes the moving average, and otherwise the largest. For Stable Diffusion,
which keeps both in one list, the average takes the place of the weights, because pictures are drawn with it.

It needs numpy, but not PyTorch.
exit codes: 0 done; 2 wrong arguments; 65 the file holds something else, or is damaged; 66 it cannot be opened; 69 numpy is
missing; 73 the new file cannot be written
"""

import argparse
import collections
import io
import json
import mmap
import os
import pickle
import re
import struct
import sys
import tarfile
import zipfile
from pathlib import Path

try:
    import numpy
except ImportError:
    if __name__ != "__main__":
        raise
    if {"-h", "--help"} & set(sys.argv[1:]):
        print(__doc__)
        sys.exit(0)
    print("convert_checkpoint: no numpy: run it with an interpreter that has it", file=sys.stderr)
    sys.exit(69)

# PyTorch's types: numpy's type of the same size, and the name in safetensors. numpy lacks some, but only copies them.
TYPES = {
    "float64": ("<f8", "F64"), "float32": ("<f4", "F32"), "float16": ("<f2", "F16"), "bfloat16": ("<u2", "BF16"),
    "int64": ("<i8", "I64"), "int32": ("<i4", "I32"), "int16": ("<i2", "I16"), "int8": ("i1", "I8"),
    "uint64": ("<u8", "U64"), "uint32": ("<u4", "U32"), "uint16": ("<u2", "U16"), "uint8": ("u1", "U8"),
    "bool": ("?", "BOOL"), "complex64": ("<c8", "C64"), "float8_e4m3fn": ("u1", "F8_E4M3"),
    "float8_e5m2": ("u1", "F8_E5M2"),
}
STORAGES = {
    "DoubleStorage": "float64", "FloatStorage": "float32", "HalfStorage": "float16", "BFloat16Storage": "bfloat16",
    "LongStorage": "int64", "IntStorage": "int32", "ShortStorage": "int16", "CharStorage": "int8", "ByteStorage": "uint8",
    "BoolStorage": "bool", "ComplexFloatStorage": "complex64", "UntypedStorage": "uint8",
}
# The first number in the files of PyTorch 0.1.10 to 1.5.
MAGIC_NUMBER = 0x1950A86A20F9469CFC6C
# The names that people give to moving averages.
AVERAGE = re.compile(r"(^|[._])(g?ema|shadow|averaged?)([._]|$)", re.IGNORECASE)


class Refused(Exception):
    """Why the file is not converted."""


class Storage:
    """The memory of one or more tensors. Old files have its content after the tensors."""

    def __init__(self, type_name, data=None):
        self.type_name, self.data = type_name, data

    @property
    def item_size(self):
        return numpy.dtype(TYPES[self.type_name][0]).itemsize


class StoragePart:
    """A part of a storage that PyTorch before 0.4 kept as one of its own. `start` counts elements."""

    def __init__(self, storage, start):
        self.storage, self.start, self.type_name = storage, start, storage.type_name

    @property
    def data(self):
        return self.storage.data[self.start * self.storage.item_size :]


class Tensor:
    """A view of a storage. Offset and strides count elements."""

    def __init__(self, storage, offset, shape, strides, type_name=None):
        self.storage, self.offset, self.shape, self.strides = storage, offset, tuple(shape), tuple(strides)
        self.type_name = type_name or storage.type_name

    def in_single_precision(self):
        """The same tensor with numbers of 32 bits, from one of floating-point numbers."""
        array = self.array()
        if self.type_name == "bfloat16":  # the first half of a number of 32 bits
            array = (array.astype("<u4") << 16).view("<f4")
        return contiguous(Storage("float32", array.astype("<f4").tobytes()), self.shape)

    def __setstate__(self, state):
        pass

    def array(self):
        """The numbers. Throws: if the storage does not have them."""
        kind = numpy.dtype(TYPES[self.type_name][0])
        if 0 in self.shape:
            return numpy.empty(self.shape, kind)
        return numpy.ndarray(
            self.shape, kind, self.storage.data, self.offset * kind.itemsize, [it * kind.itemsize for it in self.strides])


def contiguous(storage, shape, is_fortran=False):
    """A tensor that fills its storage, with the last index running fastest, or the first."""
    strides, step = [], 1
    for size in shape if is_fortran else reversed(shape):
        strides.append(step)
        step *= size
    return Tensor(storage, 0, shape, strides if is_fortran else reversed(strides))


class NumpyType:
    """The type of a numpy array, in place of numpy.dtype, which could also be one of objects."""

    NAMES = {code: name for name, (code, _) in reversed(TYPES.items()) if name not in ("bfloat16", "float8_e5m2")}

    def __init__(self, code, *_):
        self.code, self.order = str(code), "<"

    def __setstate__(self, state):
        self.order = state[1]

    def tensor(self, data, shape, is_fortran=False):
        name = {numpy.dtype(code).str[1:]: name for code, name in self.NAMES.items()}.get(self.code)
        if name is None:
            raise Refused(f"it holds an array of numpy's type {self.code}")
        data = data.encode("latin1") if isinstance(data, str) else bytes(data)  # Python 2 had no bytes
        if self.order == ">":
            data = numpy.frombuffer(data, f">{self.code}").astype(f"<{self.code}").tobytes()
        return contiguous(Storage(name, data), shape, is_fortran)


class NumpyArray(Tensor):
    """An array of numpy, which gets its content after it was made."""

    def __init__(self, *_):
        super().__init__(Storage("uint8"), 0, (0,), (1,))

    def __setstate__(self, state):
        _, shape, kind, is_fortran, data = state
        self.__dict__.update(vars(kind.tensor(data, shape, is_fortran)))


class OtherTensor(Tensor):
    """A sparse or quantised tensor, for which safetensors has no form."""

    def __init__(self, *_):
        super().__init__(Storage("float32"), 0, (0,), (1,))

    def array(self):
        raise Refused("it has sparse or quantised weights, for which safetensors has no form")


class Kept(dict):
    """An object of an unknown class, as the dictionary of its attributes."""

    __hash__, __eq__ = object.__hash__, object.__eq__  # it may be the key of a dictionary

    def __init__(self, *_, **__):
        super().__init__()

    def __setstate__(self, state):
        for part in state if isinstance(state, tuple) else (state,):
            if isinstance(part, dict):
                self.update(part)

    def append(self, _):
        pass

    extend = add = append


def rebuild_tensor(storage, offset, shape, strides, *_):
    return Tensor(storage, offset, shape, strides)


def rebuild_typed_tensor(storage, offset, shape, strides, requires_grad, hooks, kind, *_):
    return Tensor(storage, offset, shape, strides, kind)


def rebuild_from_numpy(array, *_):
    return array


def rebuild_from_type(function, kind, arguments, state):
    return function(*arguments)


def first(value=None, *_):
    return value


def plain(kind):
    """A function that makes a `kind` of nothing or of one object. The class itself would accept more."""

    def make(content=()):
        return kind(content)

    return make


def stored_file(data):
    """What a pickle has that was written without torch.save."""
    return read_stream(io.BytesIO(data), memoryview(data))


ALLOWED = {
    ("collections", "OrderedDict"): collections.OrderedDict,
    ("collections", "defaultdict"): lambda *_: {},
    ("torch._utils", "_rebuild_tensor"): rebuild_tensor,
    ("torch._utils", "_rebuild_tensor_v2"): rebuild_tensor,
    ("torch._utils", "_rebuild_tensor_v3"): rebuild_typed_tensor,
    ("torch._utils", "_rebuild_parameter"): first,
    ("torch._utils", "_rebuild_parameter_with_state"): first,
    ("torch._utils", "_rebuild_device_tensor_from_numpy"): first,
    ("torch._tensor", "_rebuild_from_type_v2"): rebuild_from_type,
    ("torch.nn.parameter", "Parameter"): first,
    ("torch.autograd.variable", "Variable"): first,
    ("torch.storage", "_load_from_bytes"): stored_file,
    ("torch", "Size"): plain(tuple),
    ("numpy", "dtype"): NumpyType,
    ("numpy", "ndarray"): NumpyArray,
    ("_codecs", "encode"): lambda text, _: text.encode("latin1"),
}
for module in ("builtins", "__builtin__"):
    ALLOWED |= {(module, kind.__name__): plain(kind) for kind in (dict, list, tuple, set, frozenset)}
for module in ("copyreg", "copy_reg"):
    ALLOWED[module, "_reconstructor"] = lambda kind, *_: kind()
for module in ("numpy.core", "numpy._core"):  # the second since numpy 2
    ALLOWED[f"{module}.multiarray", "_reconstruct"] = NumpyArray
    ALLOWED[f"{module}.numeric", "_frombuffer"] = lambda data, kind, shape, order: kind.tensor(data, shape, order == "F")


class Reader(pickle.Unpickler):
    """Reads objects without running code. `find` gives what the file keeps outside of the pickle."""

    def __init__(self, file, find=None):
        super().__init__(file, encoding="latin1")  # PyTorch for Python 2 wrote bytes as text
        self.find = find

    def persistent_load(self, identity):
        if self.find is None:
            raise Refused("it refers to another file")
        return self.find(identity)

    def find_class(self, module, name):
        if (module, name) in ALLOWED:
            return ALLOWED[module, name]
        if module.startswith("torch") and name in STORAGES:
            return STORAGES[name]
        if module == "torch" and name in TYPES:
            return name
        if module == "torch._utils" and name.startswith("_rebuild"):
            return OtherTensor
        return type(name, (Kept,), {})


def read_zip(path, data):
    """The content of a file of PyTorch 1.6 or newer."""
    try:
        archive = zipfile.ZipFile(path)
    except zipfile.BadZipFile as error:
        raise Refused("it is cut off or damaged; download it again") from error
    with archive:
        files = {entry.filename: entry for entry in archive.infolist()}
        pickles = sorted((name for name in files if name.rsplit("/", 1)[-1] == "data.pkl"), key=len)
        if not pickles:
            raise Refused(f"it is a zip file without weights; it has {', '.join(list(files)[:3]) or 'nothing'}")
        folder = pickles[0].removesuffix("data.pkl")
        if f"{folder}byteorder" in files and archive.read(f"{folder}byteorder") != b"little":
            raise Refused("it was written on a big-endian machine")

        def content(name):
            entry = files[name]
            if entry.compress_type != zipfile.ZIP_STORED:
                return archive.read(name)
            # After the entry's header of 30 bytes come its name and further fields, whose sizes are at its end.
            start = entry.header_offset + 30 + sum(struct.unpack_from("<HH", data, entry.header_offset + 26))
            return data[start : start + entry.file_size]

        def find(identity):
            _, type_name, key, *_ = identity
            return Storage(type_name, content(f"{folder}data/{key}"))

        return Reader(io.BytesIO(archive.read(pickles[0])), find).load()


def read_stream(file, data):
    """The content of a file of PyTorch 0.1.10 to 1.5, or of a simple pickle. `data` are the bytes of `file`."""
    storages = {}

    def find(identity):
        kind, *rest = identity
        if kind == "module":  # a class with its source code
            return rest[0]
        type_name, key, _, _, part = rest
        storage = storages.setdefault(key, Storage(type_name))
        return StoragePart(storage, part[1]) if part else storage

    content = Reader(file).load()
    if content != MAGIC_NUMBER:
        return content
    Reader(file).load()  # the version of the format
    if not Reader(file).load()["little_endian"]:
        raise Refused("it was written on a big-endian machine")
    content = Reader(file, find).load()
    for key in Reader(file).load():
        storages[key].data = read_storage(file, data, storages[key].item_size)
    return content


def read_storage(file, data, item_size):
    """The bytes at the position of `file`, after their number of elements."""
    (count,) = struct.unpack("<q", file.read(8))
    start, end = file.tell(), file.tell() + count * item_size
    if not start <= end <= len(data):
        raise Refused("it is cut off; download it again")
    file.seek(end)
    return data[start:end]


def read_tar(path, file, data):
    """The content of a file of the first versions of PyTorch."""
    with tarfile.open(path, "r:") as archive:
        starts = {entry.name: entry.offset_data for entry in archive}
    objects = {}
    file.seek(starts["storages"])
    for _ in range(Reader(file).load()):
        key, _, type_name = Reader(file).load()
        objects[key] = Storage(type_name)
        objects[key].data = read_storage(file, data, objects[key].item_size)
    for key, storage, start, _ in Reader(file).load():
        objects[key] = StoragePart(objects[storage], start)
    file.seek(starts["tensors"])
    for _ in range(Reader(file).load()):
        key, storage, _ = Reader(file).load()
        (rank, _) = struct.unpack("<ii", file.read(8))
        *sizes, offset = struct.unpack(f"<{2 * rank + 1}q", file.read(16 * rank + 8))
        objects[key] = Tensor(objects[storage], offset, sizes[:rank], sizes[rank:])
    file.seek(starts["pickle"])
    # A tuple is a class with its source code.
    return Reader(file, lambda it: it[0] if isinstance(it, tuple) else objects[int(it)]).load()


def read_safetensors(data, header_end):
    """The content of a safetensors file, which some people give another name."""
    names = {name: type_name for type_name, (_, name) in TYPES.items()}
    weights = {}
    for name, entry in json.loads(bytes(data[8:header_end])).items():
        if name != "__metadata__":
            start, end = entry["data_offsets"]
            storage = Storage(names[entry["dtype"]], data[header_end + start : header_end + end])
            weights[name] = contiguous(storage, entry["shape"])
    return weights


def read(path):
    """The objects in a file, with its tensors as `Tensor`."""
    with open(path, "rb") as opened:
        if not os.fstat(opened.fileno()).st_size:
            raise Refused("it is empty")
        file = mmap.mmap(opened.fileno(), 0, access=mmap.ACCESS_READ)
    data = memoryview(file)
    header_end = 8 + int.from_bytes(data[:8], "little")
    try:
        if data[:2] == b"PK":
            return read_zip(path, data)
        if data[257:262] == b"ustar":
            return read_tar(path, file, data)
        if data[8:9] == b"{" and header_end <= len(data):
            return read_safetensors(data, header_end)
        return read_stream(file, data)
    except Refused:
        raise
    except Exception as error:  # a damaged pickle can raise any
        start = bytes(data[:100]).lstrip()
        if start.startswith((b"<", b"version https://git-lfs")):
            raise Refused("it is a page or a pointer in place of the file; download it again") from error
        if start.startswith(b"\x80") and (isinstance(error, (EOFError, struct.error)) or "truncated" in str(error)):
            raise Refused("it is cut off; download it again") from error
        raise Refused(f"it is damaged, or no file of PyTorch: {type(error).__name__}: {error}") from error


def weights_of(module, prefix="", around=()):
    """The weights of an object, under the names that PyTorch's state_dict gives them. `around` are the objects around it."""
    parts = [module[name] for name in ("_parameters", "_buffers", "_modules") if isinstance(module.get(name), dict)]
    passing = module.get("_non_persistent_buffers_set") or ()
    for part in parts or [module]:
        for name, value in part.items():
            if isinstance(value, Tensor) and name not in passing:
                yield f"{prefix}{name}", value
            elif isinstance(value, Kept) and value is not module and value not in around:
                yield from weights_of(value, f"{prefix}{name}.", (*around, module))


def lists_of_weights(content):
    """The lists of weights in an object, after the keys that lead to each."""
    waiting, seen = [("", content)], set()
    while waiting:
        path, value = waiting.pop()
        if not isinstance(value, (dict, list, tuple)) or id(value) in seen:
            continue
        seen.add(id(value))
        own = weights_of(value) if isinstance(value, Kept) else value.items() if isinstance(value, dict) else ()
        weights = {str(name): it for name, it in own if isinstance(it, Tensor)}
        if weights:
            yield path, weights
            if isinstance(value, Kept):
                continue
        inner = value.items() if isinstance(value, dict) else enumerate(value)
        waiting += reversed([(f"{path}.{key}" if path else str(key), it) for key, it in inner])


def chosen(found, entry):
    """The list that `entry` names, or the one to draw with."""
    if entry is not None:
        if entry not in found:
            raise Refused(f"it has no entry {entry}, but: {', '.join(found)}")
        return entry
    # An optimiser may keep as many numbers, under the same names.
    networks = [path for path in found if "optim" not in path.lower()] or list(found)
    largest = max(networks, key=lambda path: len(found[path]))
    averages = [path for path in networks if AVERAGE.search(path) and 2 * len(found[path]) > len(found[largest])]
    return max(averages, key=lambda path: len(found[path]), default=largest)


def with_average(weights):
    """The weights of a Stable Diffusion, with the moving averages that it may have beside them under names without dots."""
    averages = {name: value for name, value in weights.items() if name.startswith("model_ema.")}
    return {
        name: averages.get(f"model_ema.{name.removeprefix('model.').replace('.', '')}", value)
        for name, value in weights.items() if name not in averages
    }


def without_wrapper(weights):
    """The weights under the names that they had before PyTorch distributed or compiled the module."""
    for prefix in ("module.", "_orig_mod.", "module."):
        if all(name.startswith(prefix) for name in weights):
            weights = {name.removeprefix(prefix): value for name, value in weights.items()}
    return weights


def write(path, weights, metadata=None):
    """Writes a safetensors file."""
    # The largest types come first, so that each number is at a multiple of its size.
    order = sorted(weights, key=lambda name: -numpy.dtype(TYPES[weights[name].type_name][0]).itemsize)
    header, end = {"__metadata__": {"format": "pt", **(metadata or {})}}, 0
    for name in order:
        value = weights[name]
        start, end = end, end + value.array().nbytes
        header[name] = {"dtype": TYPES[value.type_name][1], "shape": value.shape, "data_offsets": [start, end]}
    text = json.dumps(header, separators=(",", ":")).encode()
    text += b" " * (-len(text) % 8)
    temporary = Path(path).with_name(f".{Path(path).name}.{os.getpid()}")
    try:
        with open(temporary, "wb") as file:
            file.write(struct.pack("<Q", len(text)) + text)
            for name in order:
                file.write(numpy.ascontiguousarray(weights[name].array()).data)
            file.flush()
            os.fsync(file.fileno())
        temporary.rename(path)
    finally:
        temporary.unlink(missing_ok=True)


def convert(source, target, entry=None):
    """Writes the weights of a file. Returns the name of their entry, their number, and other entries of a similar size."""
    try:
        found = dict(lists_of_weights(read(source)))
        if not found:
            raise Refused("it has no weights")
        name = chosen(found, entry)
        weights = with_average(without_wrapper(found[name]))
        write(target, weights)
    except (TypeError, ValueError) as error:
        raise Refused(f"a tensor in it is damaged: {error}") from error
    return name, len(weights), [path for path in found if path != name and 2 * len(found[path]) > len(found[name])]


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("source", type=Path, help="the file of PyTorch")
    parser.add_argument("target", type=Path, help="the safetensors file to write")
    parser.add_argument("--entry", help="the list of weights to convert; a wrong name prints all")
    arguments = parser.parse_args()
    try:
        with open(arguments.source, "rb"):
            pass
    except OSError as error:
        print(f"convert_checkpoint: {arguments.source}: {error.strerror}", file=sys.stderr)
        sys.exit(66)
    try:
        name, count, others = convert(arguments.source, arguments.target, arguments.entry)
    except OSError as error:
        print(f"convert_checkpoint: cannot write {arguments.target}: {error.strerror}", file=sys.stderr)
        sys.exit(73)
    except Refused as error:
        print(f"convert_checkpoint: {arguments.source}: {error}", file=sys.stderr)
        sys.exit(65)
    print(f"{arguments.target}: {count} tensors{f' of {name}' if name else ''}")
    if others:
        print(f"--entry takes others: {', '.join(others)}")


if __name__ == "__main__":
    main()
