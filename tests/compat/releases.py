# SPDX-License-Identifier: Apache-2.0
"""A release as the compatibility test knows it: its list in VERSION.toml, and its tree in build/compat."""
import dataclasses
import fcntl
import pathlib
import shutil
import subprocess
import tomllib

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]
BUILD = ROOT / "build" / "compat"

CORRECTED, INTERNALS = "corrected wrong result", "test of internals"
OLD_DATA, NOT_RUN = "data directory of the release", "does not run the program"


def covers(name: str, test: str) -> bool:
    """Whether the name is that of the test, of its class or of its module."""
    return f"{test}.".startswith(f"{name}.")


@dataclasses.dataclass(frozen=True)
class Entry:
    test: str       # module.Class.test; NOT_RUN may also name a class or a module
    kind: str
    reason: str
    error: str = ""     # a regular expression, which each traceback of the test must contain

    def __post_init__(self) -> None:
        if self.kind not in (CORRECTED, INTERNALS, OLD_DATA, NOT_RUN):
            raise ValueError(f"{self.test}: there is no kind {self.kind!r}")
        if not self.reason or not (self.error or self.kind in (OLD_DATA, NOT_RUN)):
            raise ValueError(f"{self.test}: the entry lacks its reason or its error")

    @property
    def module(self) -> str:
        return self.test.partition(".")[0]


@dataclasses.dataclass(frozen=True)
class Release:
    commit: str
    selection: list[str]    # the modules of a run without --whole
    entries: list[Entry]

    def names(self, kind: str) -> list[str]:
        return [entry.test for entry in self.entries if entry.kind == kind]


def versions() -> list[str]:
    """The releases that have a list, the newest first."""
    return sorted((path.stem for path in HERE.glob("*.toml")), key=lambda version: [int(n) for n in version.split(".")], reverse=True)


def parse(text: str) -> Release:
    table = tomllib.loads(text)
    entries = [Entry(test, **entry) for entry in table.get("entry", []) for test in entry.pop("tests")]
    tests = [entry.test for entry in entries]
    if twice := {test for test in tests if tests.count(test) > 1}:
        raise ValueError(f"listed twice: {' '.join(twice)}")
    return Release(table["commit"], table.get("selection", []), entries)


def provide_npm_packages(tree: pathlib.Path) -> None:
    """Links the packages of today's tests where the lock files are equal, and installs the others."""
    for lock in tree.glob("tests/e2e/*/package-lock.json"):
        todays, packages = ROOT / lock.relative_to(tree), lock.with_name("node_modules")
        if packages.is_symlink():
            packages.unlink()
        if packages.exists():
            continue
        if todays.exists() and todays.read_bytes() == lock.read_bytes():
            packages.symlink_to(todays.with_name("node_modules"))
        else:
            subprocess.run(["npm", "ci", "--ignore-scripts"], cwd=lock.parent, check=True)


def extract(commit: str) -> pathlib.Path:
    """Returns the tree of a commit, which the first call takes from git."""
    tree, partial = BUILD / commit, BUILD / f"{commit}.partial"
    BUILD.mkdir(parents=True, exist_ok=True)
    with open(BUILD / "lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not tree.exists():
            archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=False)
            if archive.returncode:
                raise SystemExit(f"this clone lacks the commit {commit}: run `git fetch --unshallow`")
            shutil.rmtree(partial, ignore_errors=True)
            partial.mkdir()
            subprocess.run(["tar", "-x", "-C", partial], input=archive.stdout, check=True)
            partial.rename(tree)
        provide_npm_packages(tree)
    return tree
