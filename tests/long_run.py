# SPDX-License-Identifier: Apache-2.0
"""The results of the parts of `tests/run long`, stored as tests/long-results/HASH/PART.json, and the choice of the parts that still run.

HASH covers every file of the tree but the prose and the results. So the long series can be spread over several runs or clones,
and deploy/release can tell that all of them have passed with its own sources.
"""
import argparse
import dataclasses
import hashlib
import json
import math
import os
import re
import time
from collections.abc import Sequence
from pathlib import Path

from conformance import sanitizers
from tidy.tree import Tree

RESULTS = "tests/long-results"
UNHASHED = re.compile(rf"^docs/|\.md$|^{RESULTS}/")
# These steps only build what the later stages start. They have no result.
PREPARATIONS = ("build", "programs")
# Any other variable COVEY_* may choose another program, fewer seeds or other settings.
HARMLESS_VARIABLES = ("COVEY_KEEP", "COVEY_TEST_LOG", "COVEY_TEST_PORTS")
UNFINISHED = 3      # the exit status while a part has not passed

Stages = Sequence[Sequence[Sequence[str]]]


@dataclasses.dataclass
class Result:
    is_passed: bool
    counts: str
    seconds: float
    ended: float        # Unix time
    failed_runs: int    # with these sources: a pass does not hide an earlier failure


def read_result(path: Path) -> Result | None:
    """A damaged file is no result."""
    try:
        fields = json.loads(path.read_bytes())
        return Result(fields["is_passed"] is True, str(fields["counts"]), float(fields["seconds"]), float(fields["ended"]), int(fields["failed_runs"]))
    except (OSError, ValueError, TypeError, KeyError):
        return None


def parts_of(stages: Stages) -> list[str]:
    return [part for stage in stages for row in stage for part in row if part not in PREPARATIONS]


def source_states(root: Path) -> dict[str, tuple[int, int, int]]:
    """The time, size and mode of each source. Unlike the hash they show a change that was undone, which a build may have seen."""
    stats = {name: (root / name).stat() for name in Tree(str(root)).files if not UNHASHED.search(name)}
    return {name: (stat.st_mtime_ns, stat.st_size, stat.st_mode) for name, stat in stats.items()}


def source_hash(root: Path, names: list[str]) -> str:
    digest = hashlib.sha256()
    for name in names:
        content, is_executable = (root / name).read_bytes(), bool((root / name).stat().st_mode & 0o100)
        digest.update(f"{name}\0{is_executable} {len(content)}\0".encode() + content)
    return digest.hexdigest()[:16]


def deviations(args: argparse.Namespace) -> str:
    """Names the options and variables with which a part is not the one that a release needs."""
    variables = [name for name in sorted(os.environ) if name in sanitizers.OPTIONS or (name.startswith("COVEY_") and name not in HARMLESS_VARIABLES)]
    return ", ".join(["-k"] * bool(args.k) + ["options behind --"] * bool(args.rest) + variables)


def add_arguments(parser: argparse.ArgumentParser) -> None:
    group = parser.add_argument_group("options of long", f"The exit status is {UNFINISHED} if parts are left that have not passed with these sources.")
    group.add_argument("--resume", action="store_true", help="leave out the parts that have passed with these sources")
    group.add_argument("--minutes", metavar="N", type=float, help="start only parts that end within N minutes, going by their last pass; none is stopped")
    group.add_argument("--status", action="store_true", help="run nothing: print the result of each part")
    group.add_argument("--matrix", action="store_true", help="run nothing: print the arguments of one CI job for each part, as JSON")


def check_arguments(parser: argparse.ArgumentParser, args: argparse.Namespace) -> None:
    is_piecewise = args.resume or args.minutes is not None
    if (is_piecewise or args.status or args.matrix) and args.parts != ["long"]:
        parser.error("--resume, --minutes, --status and --matrix go only with long")
    if args.minutes is not None and not args.minutes > 0:
        parser.error("--minutes needs a number above 0")
    if is_piecewise and deviations(args):
        parser.error(f"--resume and --minutes need stored results, and none are stored with {deviations(args)}")


class LongRun:
    """A run of all long parts, or of those that the command line names. Rows may call it at once: each part has its own file."""

    def __init__(self, root: str, stages: Stages, args: argparse.Namespace) -> None:
        self.root, self.args = Path(root), args
        self.parts, self.prepared_parts = parts_of(stages), parts_of(stages[1:])
        self.deadline = time.monotonic() + 60 * (args.minutes or math.inf)
        self.states = source_states(self.root)
        self.folder = self.root / RESULTS / source_hash(self.root, sorted(self.states))
        self.is_whole = args.parts == ["long"] and not deviations(args)
        self.why_not_stored = deviations(args) and f"the run has {deviations(args)}"

    def result(self, part: str) -> Result | None:
        return read_result(self.folder / f"{part}.json")

    def has_passed(self, part: str) -> bool:
        result = self.result(part)
        return result is not None and result.is_passed

    def expected_seconds(self, part: str) -> float:
        """The time of the part's last pass with any sources, or 0."""
        passes = [result for result in map(read_result, self.folder.parent.glob(f"*/{part}.json")) if result and result.is_passed]
        return max(passes, key=lambda result: result.ended).seconds if passes else 0

    def should_start(self, part: str) -> bool:
        if part in PREPARATIONS:
            return any(map(self.should_start, self.prepared_parts))
        return not (self.args.resume and self.has_passed(part)) and time.monotonic() + self.expected_seconds(part) < self.deadline

    def store(self, part: str, is_passed: bool, counts: str, seconds: float) -> None:
        """For a part that has run to its end. A run builds each preset once, so a changed source spoils all its later parts."""
        if part not in self.parts:
            return
        if not self.why_not_stored and (changed := self.states.items() ^ source_states(self.root).items()):
            self.why_not_stored = f"{min(changed)[0]} has changed during the run"
        if self.why_not_stored:
            print(f"{part:<16} is not stored: {self.why_not_stored}", flush=True)
            return
        earlier = self.result(part)
        result = Result(is_passed, counts, seconds, time.time(), (earlier.failed_runs if earlier else 0) + (not is_passed))
        self.folder.mkdir(parents=True, exist_ok=True)
        draft = self.folder / f"{part}.{os.getpid()}"
        draft.write_text(json.dumps(dataclasses.asdict(result)) + "\n", encoding="utf-8")
        draft.replace(self.folder / f"{part}.json")

    def describe(self, part: str) -> str:
        result = self.result(part)
        if not result:
            seconds = self.expected_seconds(part)
            return "not run" + f"  {seconds / 60:5.1f} min with other sources" * bool(seconds)
        ended = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(result.ended))
        earlier = f"; failed runs before: {result.failed_runs}" if result.is_passed and result.failed_runs else ""
        return f"{'passed' if result.is_passed else 'failed'}   {result.seconds / 60:5.1f} min  {ended}  {result.counts}{earlier}"

    def print_status(self) -> int:
        """Returns the exit status."""
        for part in self.parts:
            print(f"{part:<16} {self.describe(part)}")
        passed = sum(map(self.has_passed, self.parts))
        print(f"{passed} of {len(self.parts)} parts have passed with the sources {self.folder.name}")
        return 0 if passed == len(self.parts) else UNFINISHED

    def print_matrix(self) -> int:
        print(json.dumps([f"programs {part}" if part in self.prepared_parts else part for part in self.parts]))
        return 0
