# SPDX-License-Identifier: Apache-2.0
"""The soak test runs, and its checks find what they are meant to find."""
import os
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable

from harness import ROOT, program, series_size

sys.path.append(os.path.join(ROOT, "tests", "soak"))

from growth import growth  # noqa: E402
from ledger import Flow, Ledger  # noqa: E402


class Messages(unittest.TestCase):
    def problems(self, arrivals: list[int], is_strict: bool, acknowledged: int = 3) -> list[str]:
        ledger = Ledger()
        ledger.flows["s", "t"] = Flow(is_ordered=is_strict, is_exactly_once=is_strict)
        for _ in range(3):
            if ledger.next_number("t") < acknowledged:
                ledger.acknowledge("t")
        for number in arrivals:
            ledger.arrive("s", "t", number)
        return ledger.violations + ledger.outstanding()

    def test_what_is_promised_passes(self) -> None:
        self.assertEqual(self.problems([0, 1, 2], True), [])
        self.assertEqual(self.problems([2, 2, 0, 1, 0], False), [])

    def test_a_loss_is_found(self) -> None:
        self.assertEqual(self.problems([0, 2, 2], False), ["s lacks 1 messages of t, first number 1"])
        self.assertEqual(self.problems([0, 1], True), ["s lacks 1 messages of t, first number 2"])
        self.assertEqual(self.problems([0, 1, 2], True, acknowledged=2), ["1 messages of t are not acknowledged"])

    def test_duplicates_and_a_wrong_order_are_found(self) -> None:
        self.assertEqual(self.problems([0, 1, 1, 2], True), ["s got message 1 of t twice"])
        self.assertIn("s got message 1 of t after message 2", self.problems([0, 2, 1], True))

    def test_a_message_that_nobody_may_publish_is_found(self) -> None:
        self.assertRegex(self.problems([0, 1, 2, 3], False)[0], "no authorized client")
        ledger = Ledger()
        ledger.arrive("s", "denied", 0)
        self.assertRegex(ledger.violations[0], "no authorized client")


class Growth(unittest.TestCase):
    def grows(self, megabytes: Callable[[int], float]) -> bool:
        return growth([(at, megabytes(at)) for at in range(5, 7200, 5)], noise=1) is not None

    def test_a_leak_is_found_among_the_peaks_of_faults(self) -> None:
        self.assertTrue(self.grows(lambda at: 30 + at / 1200 + 100 * (at % 180 < 30)))

    def test_warm_up_peaks_and_a_single_step_are_no_growth(self) -> None:
        self.assertFalse(self.grows(lambda at: min(at, 1500) / 10))
        self.assertFalse(self.grows(lambda at: 30 + at * (at % 180 < 30)))
        self.assertFalse(self.grows(lambda at: 30 if at < 4500 else 60))


class Whole(unittest.TestCase):
    @unittest.skipUnless(series_size(0, 1) and os.geteuid() == 0, "only in tests/run long, as root")
    def test_two_minutes_pass(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([os.path.join(ROOT, "tests", "soak", "run"), "--hours", "0.03", "--fault-interval", "10", "--out", folder + "/out"],
                                  env={**os.environ, "COVEY_BIN": program()}, capture_output=True, text=True, timeout=900, check=False)
        self.assertEqual(done.stdout.splitlines()[-1:], ["1 passed, 0 failed"], done.stdout + done.stderr)
