# SPDX-License-Identifier: Apache-2.0
"""The programs that end-to-end tests start: the one under test, its release build, its variants, and the earlier releases.
Tests import them from harness.py."""
import contextlib
import functools
import os
import subprocess
import unittest
import unittest.mock
from typing import TypeVar

import broker
from broker import ROOT
from sanitizers import is_sanitized

T = TypeVar("T")
RELEASE = "53528f7a"        # 0.1.0, the last one without replicated sessions
RELEASE_0_2_0 = "67ffc49d"  # the last one without blobs, pieces, a journal and cluster settings
RELEASE_0_3_0 = "a666f9dc"  # the last one without histories, tenants, repairs and the file of the journal
LAST_RELEASE = "42e3c245"   # 0.4.0


def program():
    found = broker.program()
    if found is None or not os.access(found, os.X_OK):
        raise RuntimeError("no broker to test: build preset release or set COVEY_BIN")
    return found


def release_program() -> str:
    """What tests with @release_build run: COVEY_RELEASE_BIN, else program() if that has no sanitizer, else build/release/covey."""
    return os.environ.get("COVEY_RELEASE_BIN") or (os.path.join(ROOT, "build", "release", "covey") if is_sanitized(program()) else program())


def using_release_build() -> contextlib.AbstractContextManager:
    """Makes program() that one."""
    return unittest.mock.patch.dict(os.environ, COVEY_BIN=release_program())


def release_build(test: T) -> T:
    """For a test of a Case, or a whole Case, that measures or dumps memory, or tests a package. A sanitizer keeps freed memory, and no
    package has one."""
    setattr(test, "needs_release_build", True)
    return test


@functools.lru_cache(None)
def variant(target: str) -> str:
    """Builds another executable of the build folder of program(), such as covey-minimal; its path."""
    return broker.variant(program(), target)


@functools.lru_cache(None)
def released(commit: str = RELEASE) -> str:
    """The program of a release: the one that COVEY_RELEASED names, or a build of its commit in build/released."""
    if os.environ.get("COVEY_RELEASED"):
        return os.environ["COVEY_RELEASED"]
    if subprocess.run(["git", "cat-file", "-e", commit], cwd=ROOT, capture_output=True, check=False).returncode:
        raise unittest.SkipTest(f"no commit {commit} in this tree")
    done = subprocess.run([os.path.join(ROOT, "tests", "e2e", "build-released"), commit], capture_output=True, text=True, check=False)
    if done.returncode:
        raise AssertionError(done.stdout + done.stderr)
    return done.stdout.strip()
