# SPDX-License-Identifier: Apache-2.0
"""A list excuses only what it names. The modules of these tests are made up, and run as those of a release do."""
import pathlib
import tempfile
import unittest

import outcomes
import releases
import verdicts
from outcomes import Outcome
from releases import CORRECTED, INTERNALS, NOT_RUN, OLD_DATA, ROOT, Entry, Release
from verdicts import FAILED, LISTED, PASSED, SKIPPED

TEST = "test_m.A.test_a"
PASSES = Outcome([TEST], [TEST], {}, {})
FAILS = Outcome([TEST], [], {TEST: ["AssertionError: 1 != 2"]}, {})
MODULE = """
import unittest
class A(unittest.TestCase):
    def test_a(self):
        for n in (1, 2, 3):
            with self.subTest("a b.c", n=n):
                self.assertEqual(n, 2)
    def test_passes(self): pass
    def test_skips(self): self.skipTest("no server")
    def test_left_out(self): self.fail()
class B(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise RuntimeError("no node")
    def test_b(self): pass
"""


def judged(outcome: Outcome | None, *entries: Entry, upgraded: Outcome | None = None) -> dict[str, str]:
    return {each.test: each.result for each in verdicts.of_module(Release("", [], list(entries)), "test_m", outcome, upgraded)}


class Lists(unittest.TestCase):
    def test_a_failure_needs_an_entry_with_its_error(self) -> None:
        self.assertEqual(judged(PASSES), {TEST: PASSED})
        self.assertEqual(judged(FAILS), {TEST: FAILED})
        for kind in (CORRECTED, INTERNALS):
            self.assertEqual(judged(FAILS, Entry(TEST, kind, "why", "1 != 2")), {TEST: LISTED})
            self.assertEqual(judged(FAILS, Entry(TEST, kind, "why", "1 != 3")), {TEST: FAILED})

    def test_an_entry_that_no_longer_fails_is_an_error(self) -> None:
        for kind in (CORRECTED, INTERNALS, OLD_DATA):
            self.assertEqual(judged(PASSES, Entry(TEST, kind, "why", "1 != 2"), upgraded=PASSES), {TEST: FAILED})

    def test_an_entry_of_a_test_that_was_not_chosen_is_no_error(self) -> None:
        self.assertEqual(judged(Outcome([TEST], [], {}, {}), Entry(TEST, CORRECTED, "why", "1 != 2")), {})

    def test_an_entry_that_names_no_test_is_an_error(self) -> None:
        for name, kind in (("test_m.A.test_b", CORRECTED), ("test_m.A", INTERNALS), ("test_m.A.test", NOT_RUN)):
            self.assertEqual(judged(PASSES, Entry(name, kind, "why", "x")), {name: FAILED, TEST: PASSED})
        release = Release("", ["test_m", "test_x"], [Entry("test_y.A", NOT_RUN, "why"), Entry(TEST, NOT_RUN, "why")])
        self.assertEqual({each.test: each.result for each in verdicts.of_names(release, ["test_m"])}, {"test_x": FAILED, "test_y.A": FAILED})

    def test_from_a_data_directory_of_the_release_it_must_pass(self) -> None:
        entry = Entry(TEST, OLD_DATA, "why")
        self.assertEqual(judged(FAILS, entry, upgraded=PASSES), {TEST: PASSED})
        for upgraded in (FAILS, None, Outcome([TEST], [], {}, {TEST: "why"}), Outcome([TEST], [TEST], {"test_m.A": ["tearDownClass"]}, {})):
            self.assertEqual(judged(FAILS, entry, upgraded=upgraded), {TEST: FAILED})

    def test_an_incomplete_or_repeated_entry_is_refused(self) -> None:
        entry = f'[[entry]]\ntests = ["{TEST}"]\nkind = "{CORRECTED}"\nreason = "why"\nerror = "1 != 2"\n'
        self.assertEqual(releases.parse(f'commit = "c"\n{entry}').names(CORRECTED), [TEST])
        for text in (entry * 2, entry.replace(CORRECTED, "flaky"), entry.replace("why", ""), entry.replace("1 != 2", "")):
            self.assertRaises(ValueError, releases.parse, f'commit = "c"\n{text}')


class Modules(unittest.TestCase):
    def outcome(self, text: str, *options: str, seconds: float = 120) -> Outcome | None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        (folder / "test_m.py").write_text(text)
        return outcomes.run_module(folder, "test_m", list(options), {"PYTHONPATH": str(ROOT / "tests/e2e")}, folder / "m.log", seconds)

    def test_subtests_fixtures_and_skips(self) -> None:
        outcome = self.outcome(MODULE, "--without", "test_m.A.test_left_out")
        others = {"test_m.A.test_passes": PASSED, "test_m.A.test_skips": SKIPPED, "test_m.B": FAILED}
        self.assertEqual(judged(outcome, Entry(TEST, CORRECTED, "why", "[13] != 2")), {TEST: LISTED, **others})
        self.assertEqual(judged(outcome, Entry(TEST, CORRECTED, "why", "1 != 2")), {TEST: FAILED, **others})

    def test_a_module_that_does_not_finish_fails(self) -> None:
        for text, seconds in (("import os; os._exit(0)", 120), ("import no_such_module", 120), ("import time; time.sleep(100)", 0.5)):
            self.assertEqual(judged(self.outcome(text, "-k", "test_a", seconds=seconds)), {"test_m": FAILED}, text)
