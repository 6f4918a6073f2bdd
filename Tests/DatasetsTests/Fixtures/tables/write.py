"""Writes one small table in the forms that TableFileTests reads, into the working directory."""

import h5py
import numpy
import pandas

frame = pandas.DataFrame(
    {
        "kind": ["γ", "e-", "γ"],
        "time": [1700000000.25, 1700000001.5, 1e45],
        "µ": numpy.array([0.5, -1.5, 2], "f4"),
        "hits": numpy.array([3, -2, 0], "i2"),
    }
)
records = frame.to_records(index=False, column_dtypes={"kind": "U2"})
numpy.save("records.npy", records.astype(numpy.dtype(records.dtype.descr, align=True)))
numpy.savez_compressed("columns.npz", **{name: records[name] for name in frame})
numpy.savez("records.npz", events=records)
with h5py.File("records.h5", "w") as file:
    file["run/events"] = frame.to_records(index=False, column_dtypes={"kind": h5py.string_dtype()})
with h5py.File("columns.h5", "w") as file:
    for name in frame:
        file["events/" + name] = numpy.char.encode(records[name]) if name == "kind" else records[name]
frame.to_hdf("pandas-fixed.h5", key="events", mode="w", complevel=9)
frame.to_hdf("pandas-table.h5", key="events", mode="w", format="table", index=False, complevel=9)
frame.astype({"kind": "category"}).to_hdf(
    "pandas-columns.h5", key="events", mode="w", format="table", index=False, data_columns=True, complevel=9
)
frame.to_csv("pandas.csv")
