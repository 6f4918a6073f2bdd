#!/usr/bin/env python3
"""Overwrites the data on languages and encodings in Foundation's copy of ICU with zeros, which compress to nothing.

The programs sort, format and split text without a locale, and decode it themselves. Unicode's own tables stay, and so
does English, which Foundation takes as the current language.
"""

import argparse
import re
import struct
import sys
from itertools import pairwise
from pathlib import Path

# ICU's archive (ucmndata.h) has a header that begins with its own size, then a count, and for each item the offsets
# of its name and its data. These count from the header's end.
HEADER = re.compile(rb"(..)\xda\x27.{8}CmnD", re.DOTALL)
FOLDERS = rb"(brkitr|coll|curr|lang|rbnf|region|translit|unit|zone)/"
LANGUAGES = rb"(?!en|res_index)[a-z]{2,3}(_\w+)?\.res"
ENCODINGS = rb"[^\0]+\.cnv"
UNUSED = re.compile(rb"icudt\w+/(%s|%s|%s)" % (FOLDERS, LANGUAGES, ENCODINGS))


def blank(path: Path) -> None:
    data = bytearray(path.read_bytes())
    header = HEADER.search(data) or sys.exit(f"blank-locales: {path} has no data of ICU")
    table = header.start() + int.from_bytes(header[1], "little")
    (count,) = struct.unpack_from("<I", data, table)
    for (name, start), (_, end) in pairwise(struct.iter_unpack("<II", data[table + 4 : table + 4 + 8 * count])):
        if UNUSED.match(data, table + name):
            data[table + start : table + end] = bytes(end - start)
    path.write_bytes(data)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("library", type=Path)
    blank(parser.parse_args().library)
