"""Puts the programs into the wheel.

scripts/package has portable ones, and names their folder in DMD2_PACKAGE_TREE. When pip installs from the source,
they are built here, for the processor and the libraries of this machine.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

CHECKOUT = Path(__file__).resolve().parents[2]


class Programs(BuildHookInterface):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version == "editable":
            sys.exit("dmd2: an editable installation has no programs; see 'Work in a clone' in Installing.md")
        portable = os.environ.get("DMD2_PACKAGE_TREE")
        tree = Path(portable) if portable else build_for_this_machine()
        build_data["pure_python"] = False
        build_data["tag"] = "py3-none-" + ("manylinux_2_34_x86_64" if portable else "linux_x86_64")
        # A wheel has no links, so it gets the configurations twice. The programs read the example data in lib.
        for folder, _, names in os.walk(tree, followlinks=True):
            for file in (Path(folder, name).relative_to(tree) for name in names):
                if file.parts[0] != "bin" and not file.match("share/dmd2/configs/examples/*.*"):
                    build_data["force_include"][str(tree / file)] = f"dmd2/{file}"


def build_for_this_machine() -> Path:
    """Builds the programs, and returns a folder in which they are laid out as under /usr."""
    if not shutil.which("swift"):
        sys.exit("dmd2: building needs Swift; get it from https://www.swift.org/install/linux, or install a wheel")
    if shutil.which("dpkg-query"):
        run("scripts/setup")
    tree = CHECKOUT / ".build/wheel"
    shutil.rmtree(tree, ignore_errors=True)
    for program in "dmd2", "dmd2-coordinator", "dmd2-worker":
        run("swift", "build", "--configuration", "release", "--product", program)
        run("install", "-D", "--strip", f".build/release/{program}", f"{tree}/lib/dmd2/{program}")
    run("scripts/release/install-data", str(tree))
    return tree


def run(*command: str) -> None:
    if subprocess.run(command, cwd=CHECKOUT).returncode:
        sys.exit(f"dmd2: '{' '.join(command)}' failed; the lines above say why")
