# SPDX-License-Identifier: Apache-2.0
"""Builds Covey in the ways that the tests need it and runs them, part by part. Started by tests/run.

Without PART all parts run, in stages. Builds, linters and the C tests come first, since they keep all processors busy.
Real nodes run only afterwards: on a saturated machine they would have elections that no test expects. The rows of a
stage run side by side. `quick` and `long` are other sets of parts: see WHOLE, LONG_RUN and quick_stages().

A part is either the C tests of one kind (`unit`, `fuzz`, `sim`, ...: the first word of their ctest names), or an
executable tests/PART/run, which gets the broker to test in COVEY_BIN and ends with the line `N passed, M failed`
(`, K skipped` may follow). What is no test, such as a build or a linted file, counts as `N checked, M failed`, and is
in the totals only if it fails. A part that passes prints one line; the log of a part that fails is shown.
The failed tests of all parts are listed once more at the end, before the totals.
"""
import argparse
import concurrent.futures
import contextlib
import functools
import glob
import json
import math
import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import time
import traceback
import xml.etree.ElementTree

import failures
import long_run
from conformance import sanitizers

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(HERE)
LOGS = os.path.join(ROOT, "build", "test-logs")
SILENCE_MAX = 2400      # seconds without a new line in its log, after which a part counts as hung
LONG_SILENCE_MAX = 7200     # the same for a part of the long series
CTEST_JOBS = (os.cpu_count() or 1) + 1      # some tests wait for the disk
SHOWN_LINES_MAX = 200   # of a failing part's log
LISTED_MAX = 20         # failed tests of one part, at the end
CTEST_PASSED = re.compile(r" +Start +\d+: | *\d+/\d+ Test +#\d+: .* Passed ")    # lines that would hide a failure

# Parts beside the kinds of C tests: name -> (build preset, arguments, what it is). The preset's broker is COVEY_BIN.
SCRIPTS = {
    "tidy": ("release", [], "rules of the source tree"),
    "conformance": ("asan", ["-j", "6"], "the MQTT standards, statement by statement"),
    "races": ("tsan", ["-j", "6"], "the same clients against a broker built with ThreadSanitizer"),
    "e2e": ("asan", [], "whole brokers: clients, command line, crashes, disks, TLS"),
    "compat": ("release", [], "a selection of the last release's end-to-end tests, unchanged"),
    "operator": ("asan", ["--workers", "4"], "three nodes under traffic while rows, users, settings and members change"),
    "edge": ("asan", ["--edge", "few"], "some of the conformance tests through the edge of replicated sessions"),
    "chaos": ("release", [], "three nodes and all kinds of clients while nodes, links, disks and clocks fail"),
    "fleet": ("release", [], "a day of devices and their back end, on three nodes with the default limits and timeouts"),
    "browser": ("asan", [], "the dashboard in a browser"),
    "mutants": ("sim", ["--some"], "deliberate bugs that the simulators have to find: one for each, or those of -k"),
    "model": ("release", [], "the models of replicated sessions, checked by spin"),
    "deploy": ("release", [], "the image, three containers, the Debian package, the manifests for Kubernetes"),
    "lint": ("asan", [], "clang-tidy and shellcheck on the files that the first release did not have, flake8, ESLint, types"),
    "programs": ("asan", [], "build the earlier releases and the variants that end-to-end tests start"),
}
# Parts of `quick` and `long`, and those that run only by name.
MORE_SCRIPTS = {
    "smoke": ("quick", ["test_smoke"], "a real node: publish and subscribe, ctl, HTTP, a restart"),
    "kills": ("asan", ["test_crash", "--kills", "200"], "kill -9 under load, 200 times"),
    "image": ("release", ["--from-source", "-k", "test_image"], "the image with all stages of its Dockerfile"),
    "kubernetes": ("release", [], "the chart and the manifests on a real Kubernetes; in no other run"),
    "platforms": (None, [], "bare Debians 12 and 13, and arm64 under emulation; in no other run"),
    "portable": ("release", ["--portable"], "install.sh and the portable packages in Debian 11 and without a C library; in no other run"),
    "edges": ("asan", ["--edge", "all"], "all conformance tests through an edge, over TCP, TLS and WebSocket"),
    "features": ("asan", ["--edge", "still"], "the end-to-end tests of what a client can observe, through an edge"),
    "moving": ("asan", ["--edge", "moving"], "the same while leaders change every second"),
    "costly": ("asan", ["--costly"], "the end-to-end modules that need the most processor time"),
    "compat-0.4.0": ("release", ["--release", "0.4.0", "--whole", "-j", "8"], "all end-to-end tests of 0.4.0, unchanged"),
    "compat-0.3.0": ("release", ["--release", "0.3.0", "--whole", "-j", "8"], "all end-to-end tests of 0.3.0, unchanged"),
    "sizes": ("asan", ["--long", "--budget", "1800"], "the end-to-end tests that have a full size, with that size"),
    "hostile": ("asan", ["--measured"], "the end-to-end tests with hostile input that measure memory, under ASan"),
    "workers": ("asan", ["--clusters", "--workers", "20"], "the end-to-end tests of clusters with 20 workers a node"),
    "cluster-races": ("tsan", ["--clusters", "-j", "3"], "the end-to-end tests of clusters under ThreadSanitizer"),
    "operator-races": ("tsan", ["-j", "1", "--workers", "3"], "the operator test under ThreadSanitizer, which is slow with many threads"),
    "operator-series": ("asan", ["--long"], "the operator test with many seeds"),
    "all-mutants": ("sim", [], "all deliberate bugs"),
    "pictures": ("asan", ["--long"], "the dashboard in a browser, with a picture of every page"),
    "all-lint": ("asan", ["--all"], "lint on all files, with the path analyzer of clang-tidy"),
    "fuzzing": ("fuzz", [], "every fuzz target under libFuzzer, for half a minute"),
    "chaos-series": ("release", ["--long"], "chaos runs with all faults, with five nodes, and with faults of a minute"),
    "fleet-series": ("release", ["--seed", "2", "--runs", "4", "--rounds", "3", "-j", "2"], "longer days of a fleet, with more seeds"),
    "firmware": ("release", ["-k", "firmware", "--gateways", "1800"], "the firmware step of a fleet at its full size"),
    "models": ("release", ["--long"], "the models with all their variants"),
}
SUITES = {"quick": "all unit tests but the slowest, tidy and a smoke test: one build, no root",
          "long": "the long series, of which a run without PART has only the first seeds or rounds"}
# Directory of a part's `run` where it is not the part's name.
SCRIPT_PATH = {"races": "conformance/run", "mutants": "sim/mutants/run", "smoke": "e2e/run", "kills": "e2e/run", "sizes": "e2e/run",
               "costly": "e2e/run", "features": "e2e/run", "moving": "e2e/run", "hostile": "e2e/run", "workers": "e2e/run", "cluster-races": "e2e/run",
               "programs": "e2e/build-programs", "operator-races": "operator/run", "operator-series": "operator/run",
               "image": "deploy/run", "portable": "deploy/run", "models": "model/run", "edge": "conformance/run", "edges": "conformance/run",
               "all-mutants": "sim/mutants/run", "pictures": "browser/run", "all-lint": "lint/run",
               "fuzzing": "fuzz/run", "chaos-series": "chaos/run", "fleet-series": "fleet/run", "firmware": "fleet/run",
               "compat-0.4.0": "compat/run", "compat-0.3.0": "compat/run"}
# Stages, each of rows, each of parts. "c" stands for all kinds of C tests.
WHOLE = [[("tidy", "lint", "model", "programs"), ("c", "tsan", "seeds", "mutants")],
         [("e2e",), ("deploy", "browser", "compat")],
         [("operator",), ("conformance", "races", "edge", "chaos"), ("fleet",)]]
LONG_RUN = [[("build", "programs", "smoke", "image", "series", "blob-seeds"), ("models", "all-mutants", "fuzzing", "all-lint")],
            [("costly", "kills", "sizes", "hostile", "workers", "cluster-races", "edges", "features", "moving", "chaos-series",
              "fleet-series", "firmware", "operator-series", "operator-races", "pictures", "compat-0.4.0", "compat-0.3.0")]]
# C tests that have threads run under ThreadSanitizer as well.
TSAN_KINDS = ("unit", "io")
# ctest has the tests long/... only in this configuration.
LONG = ("-C", "long")
KINDS = {"unit": "C modules", "fuzz": "the kept inputs of all fuzz targets", "sim": "simulated nodes from seeds",
         "io": "threads, sockets and disks", "bench": "the load generator", "tsan": "unit and io under ThreadSanitizer",
         "seeds": "the simulators again, optimised and without sanitizers, with more seeds"}


class Failed(Exception):
    pass


def sanitizer_prefix():
    """The sanitizers' shadow memory and a strongly randomised address space do not go together."""
    probe = subprocess.run(["setarch", "-R", "true"], stderr=subprocess.DEVNULL, check=False)
    return ["setarch", "-R"] if probe.returncode == 0 else []


def environment(binary=None):
    env = dict(os.environ, PYTHONDONTWRITEBYTECODE="1", PYTHONHASHSEED="0", CMAKE_COLOR_DIAGNOSTICS="OFF")
    # What is compiled once is not compiled again in another folder: a test builds a fresh clone.
    # CCACHE_DEPEND saves a run of the preprocessor for each file that the cache does not have.
    env.update(CCACHE_BASEDIR=ROOT, CCACHE_NOHASHDIR="1", CCACHE_DEPEND="1")
    for name, options in sanitizers.OPTIONS.items():
        env.setdefault(name, options)
    if binary:
        env.setdefault("COVEY_BIN", binary)
        env.setdefault("COVEY_BUILD", os.path.dirname(binary))
    return env


class Counts:
    def __init__(self, passed=0, failed=0, skipped=0, checked=0):
        self.passed, self.failed, self.skipped = passed, failed, skipped
        self.checked = checked      # not tests, so add() leaves them out

    def add(self, other):
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped

    def __str__(self):
        words = [f"{self.checked} checked"] * bool(self.checked) + [f"{self.passed} passed"] * bool(self.passed or not self.checked)
        return ", ".join([*words, f"{self.failed} failed", *[f"{self.skipped} skipped"] * bool(self.skipped)])

    def is_empty(self):
        return not (self.passed or self.failed or self.skipped or self.checked)


class Job:
    """Commands with one log, and what they have taken."""
    is_cancelled = False        # all of them end
    lock = threading.Lock()     # of what is counted and printed

    def __init__(self, name):
        self.name = name
        self.started, self.cpu_seconds = time.monotonic(), 0.0
        self.log = os.path.join(LOGS, f"{name}.log")
        self.failures = []      # (test, its error)
        open(self.log, "w").close()

    def run(self, command, env=None, seconds=SILENCE_MAX):
        """The exit status; kills the whole process group when it prints nothing for that long."""
        with open(self.log, "ab") as out:
            out.write(("$ " + " ".join(command) + "\n").encode())
            out.flush()
            process = subprocess.Popen(command, stdout=out, stderr=subprocess.STDOUT, cwd=ROOT,
                                       stdin=subprocess.DEVNULL, env=env or environment(), start_new_session=True)
            if self._ends(process, math.inf, lambda: self.is_cancelled or time.time() - os.path.getmtime(self.log) > seconds):
                return process.returncode
            for number in (signal.SIGTERM, signal.SIGKILL):
                os.killpg(process.pid, number)
                if self._ends(process, 10):
                    break
            out.write(f"stopped after {time.monotonic() - self.started:.0f} s\n".encode())
            return -1

    def _ends(self, process, seconds, is_over=lambda: False):
        """Waits for it. What its children have taken counts when it has waited for them."""
        deadline = time.monotonic() + seconds
        while time.monotonic() < deadline and not is_over():
            pid, status, usage = os.wait4(process.pid, os.WNOHANG)
            if pid:
                process.returncode = os.waitstatus_to_exitcode(status)
                self.cpu_seconds += usage.ru_utime + usage.ru_stime
                return True
            time.sleep(0.05)
        return False

    def find_failures(self, junit=None):
        """A part that has failed without naming a test is listed with the last line of its log."""
        with open(self.log, errors="replace") as file:
            text = file.read()
        found = failures.in_junit(junit) if junit and os.path.exists(junit) else failures.in_log(text)
        self.failures = list(found) or [(os.path.relpath(self.log, ROOT), failures.last_line(text))]

    def failures_text(self):
        lines = [f"{test[:200]}\n    {error[:300]}".rstrip() for test, error in self.failures[:LISTED_MAX]]
        if len(self.failures) > LISTED_MAX:
            lines.append(f"and {len(self.failures) - LISTED_MAX} more: {os.path.relpath(self.log, ROOT)}")
        return "".join(f"FAILED {self.name}: {line}\n" for line in lines)

    def text(self, counts):
        """One line; the log as well when something has failed."""
        took = f"{time.monotonic() - self.started:6.1f} s, {self.cpu_seconds:6.1f} s of processors"
        text = f"{self.name:<16} {str(counts):<36} {took}\n"
        if counts.failed or counts.is_empty():
            with open(self.log, errors="replace") as file:
                lines = [line for line in file.read().splitlines() if not CTEST_PASSED.match(line)]
            if len(lines) > SHOWN_LINES_MAX:
                text += f"  ... {len(lines) - SHOWN_LINES_MAX} lines before: {os.path.relpath(self.log, ROOT)}\n"
            text += "".join(f"  {line}\n" for line in lines[-SHOWN_LINES_MAX:])
        return text


class Runner:
    """Runs parts one after the other."""

    def __init__(self, args):
        self.args = args
        self.total = Counts()
        self.built = {}
        self.build_locks = {}       # by preset: two rows may need the same one
        self.jobs = []      # those that are reported
        self.long = long_run.LongRun(ROOT, LONG_RUN, args) if {"long", *long_run.parts_of(LONG_RUN)} & set(args.parts) else None

    def report(self, job, counts, junit=None):
        if counts.failed:
            job.find_failures(junit)
        with Job.lock:
            self.total.add(counts)
            self.jobs.append(job)
            print(job.text(counts), end="", flush=True)
            if self.long and not Job.is_cancelled:
                is_passed = not counts.failed and bool(counts.passed or counts.checked)
                self.long.store(job.name, is_passed, str(counts), time.monotonic() - job.started)

    # ------------------------------------------------------------ building

    def build(self, preset):
        """Configures and builds a preset once; its folder. One that does not build counts as a failed test."""
        with self.build_locks.setdefault(preset, threading.Lock()):
            if preset not in self.built:
                job = Job(f"build-{preset}")
                code = job.run(["cmake", "--preset", preset]) or job.run(["cmake", "--build", "--preset", preset])
                self.built[preset] = None if code else os.path.join(ROOT, "build", preset)
                self.report(job, Counts(0, 1) if code else Counts(checked=1))
        if self.built[preset] is None:
            raise Failed(f"preset {preset} does not build")
        return self.built[preset]

    # ------------------------------------------------------------ C tests

    def kinds(self, preset):
        """The kinds of C tests that a build has, the known ones first."""
        found = {name.split("/")[0] for name in self.names(self.build(preset))}
        return [k for k in KINDS if k in found] + sorted(found - set(KINDS))

    def ctest(self, name, preset, pattern, options=()):
        folder, job = self.build(preset), Job(name)
        junit = os.path.join(LOGS, f"{name}.xml")
        if os.path.exists(junit):
            os.remove(junit)
        command = [*sanitizer_prefix(), "ctest", "--test-dir", folder, "-R", pattern, "-j", str(CTEST_JOBS),
                   "--output-on-failure", "--output-junit", junit, "--test-output-size-passed", "1000000",
                   "--test-output-size-failed", "1000000", "--no-tests=error", *options]
        if self.args.k:
            # ctest takes one pattern only: the names that fit both.
            names = [n for n in self.names(folder, options) if re.search(pattern, n) and self.args.k in n]
            if not names:
                return
            command[command.index(pattern)] = "^(" + "|".join(re.escape(n) for n in names) + ")$"
        code = job.run(command, seconds=LONG_SILENCE_MAX if options == LONG else SILENCE_MAX)
        counts = junit_counts(junit) if os.path.exists(junit) else Counts(0, 1)
        if code and not counts.failed:
            counts.failed = 1
        self.report(job, counts, junit)

    def names(self, folder, options=()):
        listing = subprocess.run(["ctest", "--test-dir", folder, "--show-only=json-v1", *options], capture_output=True,
                                 text=True, check=True, env=environment()).stdout
        return [test["name"] for test in json.loads(listing)["tests"]]

    # ------------------------------------------------------------ scripts

    def script(self, name, other_preset=None):
        preset, extra, _ = {**SCRIPTS, **MORE_SCRIPTS}[name]
        preset = other_preset or preset
        binary = preset and os.path.join(self.build(preset), "covey")
        env = environment(binary)
        if SCRIPT_PATH.get(name, f"{name}/run") == "e2e/run" and preset in ("asan", "tsan"):
            env.setdefault("COVEY_RELEASE_BIN", binary if name == "hostile" else os.path.join(self.build("release"), "covey"))
        job = Job(name)
        command = [script_path(name), *extra] + (["-k", self.args.k] if self.args.k else []) + self.args.rest
        prefix = sanitizer_prefix() if preset in ("asan", "tsan", "fuzz") else []
        code = job.run(prefix + command, env, SILENCE_MAX if name in SCRIPTS else LONG_SILENCE_MAX)
        counts = last_line_counts(job.log)
        if self.args.k and counts and counts.is_empty():
            return      # no test of this part has the word in its name
        if counts is None or (code and not counts.failed):
            counts = Counts(0, 1)
        self.report(job, counts)

    # ------------------------------------------------------------ all

    def part(self, name):
        if name in SCRIPTS or name in MORE_SCRIPTS:
            self.script(name)
        elif name == "build":
            for preset in ("release", "asan", "tsan", "sim"):
                self.build(preset)
        elif name == "c":
            for kind in self.kinds("asan"):
                self.part(kind)
        elif name == "series":
            self.ctest("series", "asan", "^long/", LONG)
        elif name == "blob-seeds":
            self.ctest(name, "sim", "^blob-seeds/", LONG)
        elif name == "tsan":
            self.ctest("tsan", "tsan", "^(" + "|".join(TSAN_KINDS) + ")/")
        elif name == "seeds":
            self.ctest("seeds", "sim", "^sim/")
        else:
            self.ctest(name, "asan", f"^{re.escape(name)}/")

    def steps(self, names):
        """A generator, so that each part is weighed against --minutes when its turn has come."""
        return (functools.partial(self.part, name) for name in names if not self.long or self.long.should_start(name))

    def row(self, steps):
        """Takes the steps one after the other. A fault of this program counts as a failed test."""
        try:
            for step in steps:
                if not Job.is_cancelled:
                    with contextlib.suppress(Failed):   # reported where it happened, and counted once
                        step()
        except Exception:
            job = Job("runner")
            with open(job.log, "w") as file:
                traceback.print_exc(file=file)
            self.report(job, Counts(0, 1))

    def quick_stages(self):
        options = () if self.args.k else ("--label-exclude", "slow")
        return [[[lambda: self.build("quick")]],
                [[lambda: self.ctest("unit", "quick", "^unit/", options)], [lambda: self.script("smoke"), lambda: self.script("tidy", "quick")]]]

    def stages(self):
        if self.args.parts == ["quick"]:
            return self.quick_stages()
        names = {(): WHOLE, ("long",): LONG_RUN}.get(tuple(self.args.parts), [[self.args.parts]])
        return [[self.steps(row) for row in stage] for stage in names]

    def run(self):
        for rows in self.stages():
            with concurrent.futures.ThreadPoolExecutor(len(rows)) as pool:
                try:
                    for done in [pool.submit(self.row, steps) for steps in rows]:
                        # Only this thread runs signal handlers, and a signal that another thread got does not wake it.
                        while not done.done():
                            concurrent.futures.wait([done], timeout=0.2)
                        done.result()
                except BaseException:
                    Job.is_cancelled = True
                    raise


def machine_cpu_seconds() -> float:
    """The busy time of all processors. Unlike a job's own time it includes containers and orphans, such as Chromium's renderers."""
    with open("/proc/stat", encoding="ascii") as file:
        user, nice, system, _idle, _iowait, irq, softirq = map(int, file.readline().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def script_path(name):
    return os.path.join(HERE, SCRIPT_PATH.get(name, f"{name}/run"))


def prepare_machine(is_quick: bool) -> bool:
    """Gives this process the build tools, and installs the missing packages. Both scripts say why they fail."""
    toolchain = [os.path.join(ROOT, "deploy", "packages", "toolchain"), *["--only", "cc,cmake"] * is_quick]
    tools = subprocess.run([*toolchain, "env", "-0"], stdout=subprocess.PIPE, check=False)
    if tools.returncode:
        return False
    os.environb.update(entry.split(b"=", 1) for entry in tools.stdout.split(b"\0") if entry.startswith((b"PATH=", b"CC=")))
    return subprocess.run([os.path.join(HERE, "install-deps"), *["quick"] * is_quick], check=False).returncode == 0


def declared_kinds():
    """The kinds of C tests that the CMake files name, read without a build."""
    for path in glob.glob(os.path.join(HERE, "*", "CMakeLists.txt")):
        with open(path, encoding="utf-8") as file:
            yield from re.findall(r"add_test\(NAME (\w+)/", file.read())


def junit_counts(path):
    """Sums the tests inside the cmocka programs that ctest ran; another program counts as one test."""
    total = Counts()
    for case in xml.etree.ElementTree.parse(path).getroot().iter("testcase"):
        output = case.findtext("system-out") or ""
        status = case.get("status")
        inner = {word: sum(int(n) for n in re.findall(rf"^\[ +{word} +\] (?:.*: )?(\d+) test", output, re.M))
                 for word in ("PASSED", "FAILED", "SKIPPED")}
        if status == "run":
            total.add(Counts(inner["PASSED"], 0, inner["SKIPPED"]) if any(inner.values()) else Counts(1))
        elif status in ("disabled", "notrun") and case.find("skipped") is not None:
            total.add(Counts(0, 0, 1))
        else:
            total.add(Counts(inner["PASSED"], max(1, inner["FAILED"]), inner["SKIPPED"]))
    return total


def last_line_counts(log):
    with open(log, errors="replace") as file:
        text = file.read()
    tests = re.findall(r"^(\d+) passed, (\d+) failed(?:, (\d+) skipped)?$", text, re.M)
    checks = re.findall(r"^(\d+) checked, (\d+) failed$", text, re.M)
    if not tests and not checks:
        return None
    counts = Counts(*(int(n or 0) for n in tests[-1])) if tests else Counts()
    if checks:
        counts.checked, counts.failed = int(checks[-1][0]), counts.failed + int(checks[-1][1])
    return counts


def arguments():
    texts = {**KINDS, **{n: s[2] for n, s in {**SCRIPTS, **MORE_SCRIPTS}.items()}, "build": "only build",
             "series": "the C tests that have a series, with all its seeds",
             "blob-seeds": "the simulator with large payloads, optimised: 10,000 short seeds and 500 of the full length"}
    parser = argparse.ArgumentParser(
        prog="tests/run", formatter_class=argparse.RawDescriptionHelpFormatter,
        description="Installs what is missing, builds, and runs the tests. Without PART: every test, as CI does; needs root.\n\n" +
        "".join(f"  {n:<16} {t}\n" for n, t in SUITES.items()) + "\nparts:\n" +
        "".join(f"  {n:<16} {t}\n" for n, t in texts.items()),
        epilog="Logs are kept in build/test-logs. Options behind -- go to the part's own program:\n"
               "  tests/run e2e -k crash -- --kills 500")
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("-k", metavar="NAME", help="only tests whose name contains NAME")
    long_run.add_arguments(parser)
    argv, rest = sys.argv[1:], []
    if "--" in argv:
        argv, rest = argv[:argv.index("--")], argv[argv.index("--") + 1:]
    args = parser.parse_args(argv)
    args.rest = rest
    for name in args.parts:
        if name in SUITES and (rest or len(args.parts) > 1):
            parser.error(f"{name} goes with no other part, and with no options behind --")
        if name not in (*texts, *SUITES, *declared_kinds()):
            parser.error(f"there is no part {name!r}; there are: {' '.join([*SUITES, *texts])}")
    if rest and len(args.parts) != 1:
        parser.error("options behind -- need one part that they are for")
    long_run.check_arguments(parser, args)
    return args


def main():
    args = arguments()
    runner = Runner(args)
    if args.status or args.matrix:
        return runner.long.print_status() if args.status else runner.long.print_matrix()
    if not prepare_machine(is_quick=args.parts in (["quick"], ["smoke"])):
        return 1
    try:
        os.makedirs(LOGS, exist_ok=True)
        tempfile.TemporaryFile(dir=LOGS).close()
    except OSError as error:
        sys.exit(f"tests/run cannot write to {LOGS}: {error.strerror}. Does the folder belong to another user?")
    started, machine_before = time.monotonic(), machine_cpu_seconds()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    runner.run()
    is_whole_long = runner.long and runner.long.is_whole
    status = runner.long.print_status() if is_whole_long else 0
    cpu_seconds = sum(job.cpu_seconds for job in runner.jobs)
    print("".join(job.failures_text() for job in runner.jobs), end="")
    print(f"{'all':<16} {'':<36} {time.monotonic() - started:6.1f} s, {cpu_seconds:6.1f} s of processors"
          f" ({machine_cpu_seconds() - machine_before:.0f} s on the whole machine)")
    if args.parts != ["build"] and not is_whole_long and not runner.total.failed and all(job.name.startswith("build-") for job in runner.jobs):
        print("no test ran")
        runner.total.failed = 1
    print(runner.total)
    return 1 if runner.total.failed else status


if __name__ == "__main__":
    sys.exit(main())
