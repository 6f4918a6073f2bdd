#!/usr/bin/env python3
"""Lets libraries from Debian 12 run on systems with an older glibc, such as AlmaLinux 9.

usage: scripts/release/lower-glibc.py VERSION FILE...

A library names the version of glibc that each function came with. Some functions got a new version without a change that
matters here, such as `hypot` in 2.35. The script changes each version above VERSION, such as 2.34, to 2.2.5, the first one
on x86-64. Functions that are missing in the old glibc must come from another library: see scripts/package.
"""

import struct
import sys
from pathlib import Path

BASE_VERSION = b"GLIBC_2.2.5"
# Layouts from the System V ABI and the Linux Standard Base: the file's header, a section's header, Verneed and Vernaux.
FILE_HEADER, SECTION_HEADER = struct.Struct("<16sHHIQQQIHHHHHH"), struct.Struct("<IIQQQQIIQQ")
NEED, NEEDED_VERSION = struct.Struct("<HHIII"), struct.Struct("<IHHII")
VERSION_NEEDS = 0x6FFFFFFE  # the section's type


def elf_hash(name):
    value = 0
    for byte in name:
        value = (value << 4) + byte
        value = (value ^ (value & 0xF0000000) >> 24) & 0x0FFFFFFF
    return value


def version_needs(data):
    """The places of all Vernaux entries in a file, and the start of their names."""
    header = FILE_HEADER.unpack_from(data)
    first, size, count = header[6], header[11], header[12]
    sections = [SECTION_HEADER.unpack_from(data, first + i * size) for i in range(count)]
    for section in sections:
        if section[1] != VERSION_NEEDS:
            continue
        names, need = sections[section[6]][4], section[4]
        for _ in range(section[7]):
            _, entries, _, first_entry, next_need = NEED.unpack_from(data, need)
            place = need + first_entry
            for _ in range(entries):
                yield place, names
                place += NEEDED_VERSION.unpack_from(data, place)[4]
            need += next_need


def lower(path, newest):
    data = bytearray(path.read_bytes())
    changed = False
    for place, names in version_needs(data):
        _, flags, index, name, next_entry = NEEDED_VERSION.unpack_from(data, place)
        text = bytes(data[names + name : data.index(b"\0", names + name)])
        if not text.startswith(b"GLIBC_2.") or numbers(text) <= newest:
            continue
        base = data.find(b"\0" + BASE_VERSION + b"\0", names)
        if base < 0:
            sys.exit(f"lower-glibc: {path} needs {text.decode()}, and no function of {BASE_VERSION.decode()}")
        NEEDED_VERSION.pack_into(data, place, elf_hash(BASE_VERSION), flags, index, base + 1 - names, next_entry)
        changed = True
    if changed:
        path.write_bytes(data)


def numbers(version):
    """2.34 as (2, 34), because 2.4 is older than 2.34."""
    return tuple(int(part) for part in version.removeprefix(b"GLIBC_").split(b"."))


if __name__ == "__main__":
    if len(sys.argv) < 3 or sys.argv[1] == "--help":
        sys.exit(__doc__)
    newest = numbers(sys.argv[1].encode())
    for file in sys.argv[2:]:
        lower(Path(file), newest)
