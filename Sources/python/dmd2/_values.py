"""Single values in JSON: the names of columns, and classes. Unlike a pickle, such a file is safe to open anywhere."""

import datetime
import decimal
import enum
import importlib
import uuid

import numpy as np

from ._messages import warn
from ._types import Data, pandas


def to_json(value: Data) -> Data:
    """A value that JSON has, or else a list of a type's name and its parts."""
    if isinstance(value, (np.number, np.bool_, np.character)):
        value = value.item()
    if isinstance(value, enum.Enum) and isinstance(value, (int, str)):
        value = value.value
    if value is None or isinstance(value, (bool, int, float, str)):
        return value
    match kind := type(value).__name__:
        case "tuple":
            return [kind, *map(to_json, value)]
        case "bytes":
            return [kind, value.hex()]
        case "date" | "time" | "datetime" | "Timestamp" | "Timedelta" | "Decimal" | "UUID":
            return [kind, str(value)]
        case "Period":
            return [kind, value.ordinal, value.freqstr]
        case "Interval":
            return [kind, to_json(value.left), to_json(value.right), value.closed]
        case "tzutc" | "tzlocal":
            return [kind]
        case "tzfile":
            return [kind, value._filename.rpartition("zoneinfo/")[2]]
        case "tzoffset" | "timezone" | "_FixedOffset":
            return [kind, value.utcoffset(None).total_seconds()]
    if isinstance(value, datetime.tzinfo):
        return str(value)
    warn(f"values of the type {kind} cannot be kept, so samples have their texts")
    return str(value)


def from_json(stored: Data) -> Data:
    if not isinstance(stored, list):
        return stored
    kind, *parts = map(from_json, stored)
    match kind:
        case "tuple":
            return tuple(parts)
        case "bytes":
            return bytes.fromhex(*parts)
        case "date" | "time" | "datetime":
            return getattr(datetime, kind).fromisoformat(*parts)
        case "Decimal":
            return decimal.Decimal(*parts)
        case "UUID":
            return uuid.UUID(*parts)
        case "timezone" | "_FixedOffset":
            return datetime.timezone(datetime.timedelta(seconds=parts[0]))
        case "tzutc" | "tzlocal" | "tzfile" | "tzoffset":
            make = getattr(importlib.import_module("dateutil.tz"), "gettz" if kind == "tzfile" else kind)
            return make(*[None] * (kind == "tzoffset"), *parts)
    if kind == "Period":
        return pandas.Period(ordinal=parts[0], freq=parts[1])
    return {"Timestamp": pandas.Timestamp, "Timedelta": pandas.Timedelta, "Interval": pandas.Interval}[kind](*parts)
