# SPDX-License-Identifier: Apache-2.0
"""Runs the tests of one module, optionally only those with a word in their id; the last line says
`RESULT passed failed skipped`. Started by ./run."""
import faulthandler
import os
import signal
import sys
import time
import unittest

# Compiling the shared modules anew would take longer than many a module's tests.
sys.pycache_prefix = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "build", "pycache")
sys.dont_write_bytecode = False

import harness  # noqa: E402,F401  (sets the paths and ports before the tests are imported)
from sanitizers import Reports  # noqa: E402

REPORTS = Reports()


def report_error():
    """What sanitizers have reported since the last call, as the error of a test; None if they have not."""
    texts = REPORTS.take()
    return (AssertionError, AssertionError("\n".join(["a sanitizer has reported:", *texts])), None) if texts else None


class Result(unittest.TextTestResult):
    def __init__(self, *args):
        super().__init__(*args)
        self.started, self.passed = {}, 0

    def addSuccess(self, test):
        if error := report_error():
            self.addFailure(test, error)
        else:
            self.passed += 1
            super().addSuccess(test)

    def addReports(self, test):
        if error := report_error():
            self.addFailure(test, error)

    def stopTestRun(self):
        self.addReports(unittest.FunctionTestCase(report_error, description="at the end of the module"))
        super().stopTestRun()

    def startTest(self, test):
        self.started[test.id()] = time.monotonic()
        super().startTest(test)

    def stopTest(self, test):
        self.addReports(test)
        print(f"    {time.monotonic() - self.started[test.id()]:.1f} s", flush=True)
        super().stopTest(test)


def load(module, word):
    found = unittest.TestSuite()

    def walk(suite):
        for item in suite:
            if isinstance(item, unittest.TestSuite):
                walk(item)
            elif not word or word in item.id() or unittest.defaultTestLoader.errors:    # a failed import stands in for the tests
                found.addTest(item)
    walk(unittest.defaultTestLoader.loadTestsFromName(module))
    return found


def main():
    faulthandler.register(signal.SIGUSR1)
    signal.signal(signal.SIGTERM, signal.default_int_handler)   # unittest would take SystemExit for the error of one test, and go on
    suite = load(sys.argv[1], sys.argv[2] if len(sys.argv) > 2 else None)
    if not suite.countTestCases():
        print("RESULT 0 0 0")
        return 0
    result = unittest.TextTestRunner(stream=sys.stdout, resultclass=Result, verbosity=2).run(suite)
    bad = {test.id().split(" ")[0] for test, _ in result.failures + result.errors}
    print(f"{sum(os.times()[:4]):.1f} s of processors")
    print(f"RESULT {result.passed} {len(bad)} {len(result.skipped)}")
    return 1 if bad else 0


if __name__ == "__main__":
    sys.exit(main())
