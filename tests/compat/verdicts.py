# SPDX-License-Identifier: Apache-2.0
"""Compares what became of a release's tests with the release's list."""
import dataclasses
import re
from collections.abc import Iterator

from outcomes import Outcome
from releases import NOT_RUN, OLD_DATA, Entry, Release, covers

PASSED, LISTED, FAILED, SKIPPED = "passed", "failed as listed", "failed", "skipped"
NO_TEST = "the list names it, but the release has no such test"


@dataclasses.dataclass(frozen=True)
class Verdict:
    test: str
    result: str
    why: str = ""
    traceback: str = ""


def of_names(release: Release, modules: list[str]) -> Iterator[Verdict]:
    """Finds the names on the list whose module the release does not have."""
    for name in [*release.selection, *(entry.test for entry in release.entries)]:
        if name.partition(".")[0] not in modules:
            yield Verdict(name, FAILED, NO_TEST)


def of_failure(test: str, tracebacks: list[str], entry: Entry | None, upgraded: Outcome | None) -> Verdict:
    if not entry:
        return Verdict(test, FAILED, "not on the list", "\n".join(tracebacks))
    if others := [text for text in tracebacks if not re.search(entry.error, text)]:
        return Verdict(test, FAILED, "not the error that the list expects", "\n".join(others))
    if entry.kind != OLD_DATA:
        return Verdict(test, LISTED, entry.kind)
    if not upgraded or upgraded.failed.keys() - set(upgraded.tests) or test not in upgraded.passed:
        texts = [text for name, each in upgraded.failed.items() if covers(name, test) for text in each] if upgraded else []
        return Verdict(test, FAILED, "does not pass from a data directory of the release", "\n".join(texts))
    return Verdict(test, PASSED, entry.kind)


def of_module(release: Release, module: str, outcome: Outcome | None, upgraded: Outcome | None) -> Iterator[Verdict]:
    """`upgraded` is the second run, of the tests that start from a data directory of the release."""
    if not outcome:
        yield Verdict(module, FAILED, "did not finish")
        return
    entries = {entry.test: entry for entry in release.entries if entry.module == module or entry.test in outcome.tests}
    for name, entry in entries.items():
        if not any(covers(name, test) if entry.kind == NOT_RUN else name == test for test in outcome.tests):
            yield Verdict(name, FAILED, NO_TEST)
    for test in outcome.passed:
        yield Verdict(test, FAILED, "no longer fails: take it off the list") if test in entries else Verdict(test, PASSED)
    for test, why in outcome.skipped.items():
        yield Verdict(test, SKIPPED, why)
    for test, tracebacks in outcome.failed.items():
        yield of_failure(test, tracebacks, entries.get(test), upgraded)
