# SPDX-License-Identifier: Apache-2.0
"""Runs a test module of a release as a process of its own, and returns what became of each test."""
import dataclasses
import json
import os
import pathlib
import subprocess
import sys

from conformance import pacing
from releases import HERE


@dataclasses.dataclass
class Outcome:
    tests: list[str]                # all that the module has, whether they ran or not
    passed: list[str]
    failed: dict[str, list[str]]    # the tracebacks of a test, or of the fixture of a class
    skipped: dict[str, str]         # the reason
    cpu_seconds: float = 0.0


def run_module(folder: pathlib.Path, module: str, options: list[str], env: dict[str, str], log: pathlib.Path, seconds: float) -> Outcome | None:
    """The options are those of in_release.py. Returns None if the module dies, or if one test takes more than `seconds`.
    The outcome stays beside the log."""
    stored = log.with_suffix(".json")
    stored.unlink(missing_ok=True)
    command = [sys.executable, "-B", str(HERE / "in_release.py"), module, str(stored), *options]
    with open(log, "w", buffering=1, encoding="utf-8") as output:
        output.writelines(pacing.lines_of(command, seconds, cwd=folder, env={**os.environ, **env}, stdin=subprocess.DEVNULL))
    return Outcome(**json.loads(stored.read_text())) if stored.exists() else None
