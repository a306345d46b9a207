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

import heap_profile  # noqa: E402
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


class HeapProfile(unittest.TestCase):
    MAPS = "\nMAPPED_LIBRARIES:\n1000-2000 r--p 0 fe:00 7 /my (own)/covey\n2000-3000 r-xp 1000 fe:00 7 /my (own)/covey\n8000-9000 r-xp 0 fe:00 8 /libc.so\n"

    def profile(self, seconds: int, blocks: dict[int, tuple[int, int]]) -> heap_profile.Profile:
        """blocks: the number and the bytes of the samples, by the address of their caller."""
        stacks = "".join(f"@ 0x8010 {address:#x} 0x8020\n  t*: {n}: {size} [0: 0]\n  t3: {n}: {size} [0: 0]\n" for address, (n, size) in blocks.items())
        return heap_profile.parse("heap_v2/4096\n  t*: 9: 9 [0: 0]\n" + stacks + self.MAPS, "/my (own)/covey", seconds)

    def test_a_sample_of_a_small_block_stands_for_many(self) -> None:
        sizes = self.profile(0, {0x2001: (10, 320), 0x2002: (1, 2**20), 0x2003: (0, 0)}).sizes
        self.assertEqual({stack: round(size / 4096) for stack, size in sizes.items()}, {(0x1001,): 10, (0x1002,): 256})

    def test_a_leak_is_named_and_peaks_and_warm_up_are_not(self) -> None:
        profiles = [self.profile(at, {0x2001: (1, at << 20), 0x2002: (1, (1 + 500 * (at > 97)) << 20), 0x2003: (1, min(at, 20) << 20)}) for at in range(1, 101)]
        names = {0x1001: "leak", 0x1002: "peak", 0x1003: "warm-up"}
        self.assertEqual(heap_profile.grown(profiles, names), [(38 << 20, 88 << 20, ("leak",))])
        self.assertEqual(heap_profile.grown([], names), [])


class Whole(unittest.TestCase):
    @unittest.skipUnless(series_size(0, 1) and os.geteuid() == 0, "only in tests/run long, as root")
    def test_two_minutes_pass(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            done = subprocess.run([os.path.join(ROOT, "tests", "soak", "run"), "--hours", "0.03", "--fault-interval", "10", "--out", folder + "/out"],
                                  env={**os.environ, "COVEY_BIN": program()}, capture_output=True, text=True, timeout=900, check=False)
        self.assertEqual(done.stdout.splitlines()[-1:], ["1 passed, 0 failed"], done.stdout + done.stderr)
