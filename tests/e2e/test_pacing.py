# SPDX-License-Identifier: Apache-2.0
"""tests/conformance/pacing.py: a slow machine gets fewer modules at once, and only a hung module is stopped."""
import threading
import unittest

import pacing


class SideBySide(unittest.TestCase):
    def test_an_idle_machine_runs_as_many_as_are_allowed(self) -> None:
        barrier = threading.Barrier(5, timeout=30)
        self.assertEqual(sorted(pacing.side_by_side(lambda _: barrier.wait(), range(5), 5, lambda: 0)), list(range(5)))

    def test_a_busy_machine_runs_two_at_once_and_all_in_the_end(self) -> None:
        readings, may_end = [], threading.Event()

        def measure() -> float:
            readings.append(pacing.LOAD_MAX)
            if len(readings) == 20:
                may_end.set()
            return readings[-1]

        def run(item: int) -> tuple[int, bool]:
            is_early = not may_end.is_set()
            return item, may_end.wait(30) and is_early
        found = dict(pacing.side_by_side(run, range(6), 5, measure))
        self.assertEqual(sorted(found), list(range(6)))
        self.assertEqual([item for item in range(2, 6) if found[item]], [])


class Silence(unittest.TestCase):
    def test_a_module_that_makes_progress_may_outlast_the_limit(self) -> None:
        output = pacing.output_of(["sh", "-c", "for n in $(seq 12); do echo $n; sleep 0.5; done"], 5)
        self.assertEqual(output.split(), [str(n) for n in range(1, 13)])

    def test_a_hung_module_is_stopped_with_its_children(self) -> None:
        output = pacing.output_of(["sh", "-c", "(sleep 8; echo survived) & wait"], 0.2)
        self.assertEqual(output, "\nstopped: no test has ended for 0.2 s\n")
