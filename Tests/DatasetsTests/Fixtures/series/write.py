"""Writes files that hold the same arrays in other orders, or contradict the first, for ArrayLabelsTests."""

import h5py
import numpy

MAPS = numpy.arange(8.0).reshape(2, 2, 2)
ROWS = numpy.array([[100.0, 1], [200, 2], [300, 3]])


def maps(file: h5py.File, name: str, values: numpy.ndarray, **axes: list[int]) -> None:
    group = file.create_group(name)
    group["t"] = values
    for place, (axis, coordinates) in enumerate({"time": [0, 1], **axes}.items()):
        group[axis] = coordinates
        group[axis].attrs["units"] = "degrees_east" if axis == "lon" else "1"
        group[axis].make_scale(axis)
        group["t"].dims[place].attach_scale(group[axis])


def write(file: h5py.File, is_first: bool) -> None:
    lat, lon = [10, 20], [0, 270]
    for name, (values, axes) in {
        "flipped": (MAPS[:, ::-1], {"lat": lat[::-1], "lon": lon}),
        "transposed": (MAPS.transpose(0, 2, 1), {"lon": lon, "lat": lat}),
        "rolled": (MAPS[:, :, ::-1], {"lat": lat, "lon": [-90, 0]}),
        "tile": (MAPS[:, ::-1], {"lat": [40, 30], "lon": lon}),
        "coarser": (MAPS, {"lat": [10, 30], "lon": lon}),
    }.items():
        maps(file, name, MAPS if is_first else values, **({"lat": lat, "lon": lon} if is_first else axes))
    order = slice(None, None, 1 if is_first else -1)
    for name, columns in ("frame", ["pt", "eta"][order]), ("renamed", ["pt", "eta" if is_first else "phi"]):
        frame = file.create_group(name)
        frame.attrs["pandas_type"] = numpy.bytes_("frame")
        frame["axis0"] = frame["block0_items"] = numpy.array(columns, "S")
        frame["block0_values"] = ROWS[:, order]
    file["described"] = numpy.zeros((3, 4))
    file["described"].attrs["columns"] = ["a", "b", "c", "d"][order]
    file["features"], file["names"] = numpy.zeros((3, 5)), numpy.array(list("vwxyz")[order], "S")


for name in "a", "b":
    with h5py.File(f"{name}.h5", "w") as file:
        write(file, is_first=name == "a")
    classes = ["cat", "dog"][:: 1 if name == "a" else -1]
    with h5py.File(f"classes-{name}.h5", "w") as file:
        file["enum"] = numpy.array([0, 1, 1], h5py.enum_dtype({word: place for place, word in enumerate(classes)}))
        file["flags"] = [0, 1, 1]
        file["flags"].attrs["flag_meanings"] = " ".join(classes)
    numpy.savez(f"{name}.npz", labels=[0, 1, 1], x=[0.5, 1, 2], classes=classes, ids=[f"{name}{n}" for n in range(3)])
