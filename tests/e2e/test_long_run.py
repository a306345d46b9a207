# SPDX-License-Identifier: Apache-2.0
"""`tests/run long` stores its results and resumes, and deploy/release demands them. The real runner works in a small
repository, in which the builds and the parts are scripts that end at once."""
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from harness import ROOT

sys.path.insert(0, os.path.join(ROOT, "tests"))

import long_run  # noqa: E402
import runner  # noqa: E402

PARTS = long_run.parts_of(runner.LONG_RUN)
COPIED = ("tests/run", "tests/conformance/sanitizers.py", "tests/tidy/tree.py", "deploy/release", "CMakeLists.txt", ".gitignore",
          *(f"tests/{path.name}" for path in Path(ROOT, "tests").glob("*.py")))
SCRIPTS = {
    **{os.path.relpath(runner.script_path(name), runner.ROOT): 'eval "$IN_PART"; echo 1 passed, 0 failed'
       for name in {**runner.SCRIPTS, **runner.MORE_SCRIPTS}},
    "tests/install-deps": "",
    "deploy/packages/toolchain": 'eval "$IN_TOOLCHAIN"; exec "$@"',
    "bin/cmake": 'eval "$IN_BUILD"',
    "bin/ctest": """for word; do case $word in *.xml) echo '<testcase status="run"/>' >"$word";; esac; done""",
    "bin/id": "echo 1000",      # deploy/release stops before it makes anything
}


class LongRun(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in (*COPIED, *SCRIPTS):
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        for name in COPIED:
            shutil.copy(Path(ROOT, name), self.root / name)
        for name, text in SCRIPTS.items():
            (self.root / name).write_text(f"#!/bin/sh\n{text}\n")
            (self.root / name).chmod(0o755)
        self.sh("echo a >a.c && git init -q && git config user.name test && git config user.email test@example.com")

    def sh(self, command: str, status: int = 0) -> str:
        done = subprocess.run(command, shell=True, cwd=self.root, env={"PATH": f"{self.root}/bin:{os.environ['PATH']}"},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300, check=False)
        self.assertEqual(done.returncode, status, f"{command}\n{done.stdout}")
        return done.stdout

    def started(self, command: str, status: int = 0) -> set[str]:
        """The jobs of a run, without its builds."""
        self.sh(f"rm -rf build/test-logs; {command}", status)
        return {log.stem for log in self.root.glob("build/test-logs/*.log") if not log.stem.startswith("build-")}

    def stored(self, part: str = "*") -> list[Path]:
        return list(self.root.glob(f"{long_run.RESULTS}/*/{part}.json"))

    def release(self, option: str = "") -> str:
        return self.sh(f"git add -A && git commit -qm change --allow-empty && COVEY_RELEASE_URL=https://example.com deploy/release {option}", 1)

    def test_resume_runs_what_has_failed_or_is_missing(self) -> None:
        self.sh("IN_PART='[ \"$1\" != test_crash ] || exit 1' tests/run long", 1)
        self.assertRegex(self.sh("tests/run long --status", 3), rf"(?s)\nkills +failed.*\n{len(PARTS) - 1} of {len(PARTS)} parts")
        self.stored("models")[0].unlink()
        self.stored("image")[0].write_text('{"is_passed": true')
        self.assertEqual(self.started("tests/run long --resume"), {"programs", "kills", "models", "image"})
        self.assertRegex(self.sh("tests/run long --status"), r"kills +passed .* failed runs before: 1")
        self.assertEqual(self.started("tests/run long --resume"), set())

    def test_release_needs_every_job_of_the_matrix_with_its_own_sources(self) -> None:
        *jobs, last = json.loads(self.sh("tests/run long --matrix"))
        self.sh(f"tests/run {' '.join(jobs)}")
        self.assertIn("tests/run long --resume", self.release())
        self.assertRegex(self.release("--without-long"), r"not run(?s:.*)needs root")
        self.sh(f"tests/run {last} && mkdir docs && touch docs/a.png README.md a.c")
        self.assertIn("needs root", self.release())
        for change in ("echo b >a.c", "chmod +x a.c", "mv a.c b.c", "touch b.c"):
            self.sh(change)
            self.assertRegex(self.release(), r"\n0 of \d+ parts.*\n.*tests/run long --resume", change)
            self.sh("git reset --hard HEAD~")

    def test_a_new_clone_goes_on_from_the_committed_results(self) -> None:
        self.sh("tests/run kills && git add -A && git commit -qm results && git clone -q . build/clone")
        self.assertRegex(self.sh("build/clone/tests/run long --status", 3), r"(?s)\nkills +passed.*\n1 of ")

    def test_minutes_leave_out_what_would_end_too_late(self) -> None:
        self.assertEqual(self.started("tests/run long --minutes 1e-9", 3), set())
        self.sh("tests/run kills && echo b >a.c")
        path, = self.stored()
        result = json.loads(path.read_text())
        self.assertGreater(result["seconds"], 0)
        path.write_text(json.dumps({**result, "seconds": 3600}))
        self.assertRegex(self.sh("tests/run long --minutes 59", 3), r"kills +not run +60.0 min")
        self.assertEqual(self.started("tests/run long --resume --minutes 70"), {"programs", "kills"})

    def test_a_narrowed_run_stores_nothing(self) -> None:
        for command in ("tests/run kills -k a", "tests/run kills -- --kills 1", "COVEY_BIN=other tests/run kills", "ASAN_OPTIONS= tests/run kills"):
            self.assertIn("is not stored", self.sh(command))
        self.assertEqual(self.stored(), [])

    def test_a_change_during_the_run_stores_nothing_even_if_undone(self) -> None:
        self.assertIn("a.c has changed", self.sh("IN_BUILD='echo b >a.c' IN_PART='echo a >a.c' tests/run kills models"))
        self.assertIn("b.c has changed", self.sh("IN_PART='rm b.c || touch b.c' tests/run kills models"))
        self.assertEqual(self.stored(), [])

    def test_an_interrupted_part_stores_nothing(self) -> None:
        self.sh("IN_PART='echo 1 passed, 0 failed; kill $PPID; exec sleep 200' tests/run kills", 1)
        self.assertEqual(self.stored(), [])

    def test_a_failure_replaces_a_pass_and_a_part_without_tests_does_not_pass(self) -> None:
        self.sh("COVEY_KEEP=1 tests/run kills")
        self.assertEqual(len(self.stored()), 1)
        self.sh("IN_PART='echo 1 passed, 1 failed; exit' tests/run kills", 1)
        self.sh("IN_PART='echo 0 passed, 0 failed, 9 skipped; exit' tests/run image")
        self.sh("IN_BUILD=false tests/run models edges", 1)
        self.assertIn("\n0 of ", self.sh("tests/run long --status", 3))

    def test_builds_and_parts_get_the_tools_that_were_fetched(self) -> None:
        check = 'test "$CC ${PATH%%:*}" = "gcc-16 /fetched" || exit 1'
        self.sh(f"IN_TOOLCHAIN='export CC=gcc-16 PATH=/fetched:$PATH' IN_BUILD='{check}' IN_PART='{check}' tests/run kills")
        self.assertEqual(self.started("IN_TOOLCHAIN='exit 1' tests/run kills", 1), set())
        self.sh("IN_TOOLCHAIN='exit 1' tests/run long --status", 3)

    def test_wrong_options_are_refused(self) -> None:
        for options, error in (("--resume", "only with long"), ("long --minutes 0", "above 0"), ("long --resume -k a", "none are stored with -k")):
            self.assertIn(error, self.sh(f"tests/run {options}", 2))
