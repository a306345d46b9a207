# SPDX-License-Identifier: Apache-2.0
"""Runs the unit tests of a test's own checks."""
import sys
import unittest
from types import ModuleType


def results_of(module: ModuleType, word: str) -> list[bool]:
    """For each test with this word in its name, whether it has passed."""
    loader = unittest.TestLoader()
    loader.testNamePatterns = [f"*{word}*"]
    result = unittest.TextTestRunner(sys.stdout, verbosity=0).run(loader.loadTestsFromModule(module))
    failed = len(result.failures) + len(result.errors)
    return [False] * failed + [True] * (result.testsRun - failed)
