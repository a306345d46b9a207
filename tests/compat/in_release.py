# SPDX-License-Identifier: Apache-2.0
"""Runs one test module of a release with that release's harness, and writes its Outcome as JSON.
outcomes.py starts it in the release's tests/e2e."""
import argparse
import functools
import importlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import unittest
import unittest.mock
from typing import Any

from releases import ROOT, covers


@functools.lru_cache(None)
def released(commit: str) -> str:
    """The program of a release, from today's build/released."""
    return subprocess.run([ROOT / "tests/e2e/build-released", commit], stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


def start_from_data_of(commit: str, harness: Any) -> None:
    """Before a node's first start, the release's program starts with the same configuration and stops."""
    spawn = harness.Node.spawn

    def spawn_upgraded(node: Any) -> Any:
        if not node.starts and not node.program:
            with unittest.mock.patch.multiple(node, program=released(commit), starts=0, log_path=f"{node.log_path}.release"):
                spawn(node).wait_ctl()
                assert node.stop() == 0, node.log()
        return spawn(node)
    harness.Node.spawn = spawn_upgraded


def accept_padded_status(api: Any) -> None:
    """0.3.0's api.set_password() speaks the private protocol of the control socket, and compares the status with "0". Since 0.4.0 a
    node writes "00", which the `covey ctl` of 0.3.0 reads as the same number. Nearly all tests of the API begin with this helper."""
    set_password = api.set_password

    def accepting(node: Any) -> None:
        try:
            set_password(node)
        except AssertionError as error:
            if error.args != (b"00\nok\n\x000",):
                raise
    api.set_password = accepting


def name_of(test: unittest.TestCase) -> str:
    """A subtest has the name of its test. The id of a fixture is like `setUpClass (module.Class)`: it has the name of its class."""
    first, _, rest = test.id().partition(" ")
    return first if "." in first else rest.strip("()")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("module")
    parser.add_argument("outcome", type=pathlib.Path)
    parser.add_argument("-k", default="")
    parser.add_argument("--only", nargs="*")
    parser.add_argument("--without", nargs="*", default=[])
    parser.add_argument("--data-of", metavar="COMMIT")
    args = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    sys.path[0] = os.getcwd()
    runner: Any = importlib.import_module("module")
    for holder in (runner.harness, sys.modules[runner.harness.released.__module__]):
        setattr(holder, "released", lambda commit=runner.harness.RELEASE: released(commit))
    accept_padded_status(importlib.import_module("api"))
    if args.data_of:
        start_from_data_of(args.data_of, runner.harness)
    importlib.import_module(args.module)    # unittest would turn an ImportError into a test, which -k leaves out
    tests = list(runner.load(args.module, None))
    chosen = [test for test in tests if args.k in test.id() and (args.only is None or test.id() in args.only)
              and not any(covers(name, test.id()) for name in args.without)]
    result: Any = unittest.TextTestRunner(stream=sys.stdout, resultclass=runner.Result, verbosity=2).run(unittest.TestSuite(chosen))
    failed: dict[str, list[str]] = {}
    for test, traceback in result.failures + result.errors:
        failed.setdefault(name_of(test), []).append(traceback)
    skipped = {name_of(test): why for test, why in result.skipped if name_of(test) not in failed}
    passed = [name for name in result.started if name not in failed and name not in skipped]
    args.outcome.write_text(json.dumps({"tests": [test.id() for test in tests], "passed": passed, "failed": failed, "skipped": skipped,
                                        "cpu_seconds": sum(os.times()[:4])}, indent=1))


if __name__ == "__main__":
    main()
