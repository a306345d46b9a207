# SPDX-License-Identifier: Apache-2.0
"""The nodes of a cluster in network namespaces, clients of every kind, and faults from a seed; then everything heals, and
what the clients saw is held against what the documents promise.

Without --runs, --seed or --faults a short set with chosen seeds runs, and the tests of the checker. A seed gives the same faults and
clients again, not the same moments: a failure may need a few runs to come back.
"""
import argparse
import concurrent.futures
import functools
import os
import shutil
import subprocess
import sys
import tempfile
import time
import unittest
from collections import Counter
from dataclasses import dataclass, field
from typing import Callable

import checker
import transcript
import story
import test_checker
from faults import KINDS, LOST_DISK
from world import ROOT

RUN_SECONDS_MAX = 200
HERE = os.path.dirname(os.path.abspath(__file__))


def kinds_of(without_majority: str) -> list[str]:
    """A local session has one disk."""
    return [*KINDS, *(LOST_DISK if without_majority == "refuse" else ())]


@dataclass(frozen=True)
class Scenario:
    seed: int
    faults: str
    seconds: float
    log_level: str = "info"
    without_majority: str = "refuse"
    nodes: int = 3
    longest: float = 0
    features: bool = False
    workers: str = "2"      # of the first node, the second, ...; then from the beginning

    def __str__(self) -> str:
        faults = "" if self.faults == ",".join(kinds_of(self.without_majority)) else f" --faults {self.faults}"
        mode = "--serve " if self.without_majority == "serve" else ""
        more = f" --nodes {self.nodes}" * (self.nodes != 3) + f" --longest {self.longest:g}" * bool(self.longest) + " --features" * self.features
        more += f" --workers {self.workers}" * (self.workers != "2")
        return f"{mode}--seed {self.seed}{faults} --seconds {self.seconds:g}{more}"


# What runs without options: at most a minute on two cores, and clean.
SHORT_SET = [Scenario(1, "calm", 2, workers="20"), Scenario(17, "stall", 2.5), Scenario(3, "wipe", 1, features=True, workers="12,1,3")]
# With --long. Faults of a minute outlast the grace of tunnels, and the time after which a node counts as dead.
LONG_SET = [*(Scenario(seed, ",".join(kinds_of("refuse")), 5, nodes=nodes, features=seed > 2) for nodes in (3, 5) for seed in range(1, 5)),
            *(Scenario(seed, ",".join(kinds_of("serve")), 5, without_majority="serve") for seed in (1, 2)),
            *(Scenario(5, ",".join(kinds_of("refuse")), 5, workers=workers) for workers in ("1", "3", "12", "20", "20,1,12")),
            *(Scenario(seed, kinds, 5) for kinds in ("olddisk", "wrongclock", "olddisk,wrongclock,cut") for seed in (1, 2)),
            *(Scenario(1, kind, 1, longest=25) for kind in ("full", "slow", "cut")),
            *(Scenario(1, kind, 1, nodes=nodes, longest=60) for kind, nodes in (("kill", 3), ("isolate", 3), ("stall", 3), ("kill2", 5)))]


def isolation() -> list[str] | None:
    """What puts a command into namespaces of its own, or None where that is not allowed."""
    command = ["unshare", "--net", "--mount"] + (["--user", "--map-root-user"] if os.geteuid() else [])
    allowed = subprocess.run([*command, "true"], stderr=subprocess.DEVNULL, check=False).returncode == 0
    return command if allowed else None


@dataclass
class Result:
    scenario: Scenario
    lines: list[str]
    failed: bool
    excused: Counter[str] = field(default_factory=Counter)      # by the names of checker.EXCEPTIONS
    unjudged: Counter[str] = field(default_factory=Counter)     # by the names of checker.UNJUDGED


def run_one(scenario: Scenario, prefix: list[str], program: str, keep: bool) -> Result:
    started = time.monotonic()
    folder = tempfile.mkdtemp(prefix="covey-chaos-")
    command = [*prefix, "/usr/bin/python3", "-B", os.path.join(HERE, "one.py"), folder, program, str(scenario.seed),
               scenario.faults, str(scenario.seconds), scenario.log_level, scenario.without_majority, str(scenario.nodes),
               str(scenario.longest), scenario.workers, *["--features"] * scenario.features]
    seconds_max = RUN_SECONDS_MAX + 2 * (scenario.seconds + scenario.longest)
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=seconds_max, check=False)
        trouble = done.stderr if done.returncode else ""
    except subprocess.TimeoutExpired:
        trouble = f"over its time of {seconds_max:g} s"
    path = os.path.join(folder, "transcript")
    result = result_of(scenario, transcript.load(path) if os.path.exists(path) else [], trouble, started)
    if keep and result.failed:
        result.lines.append(f"     kept: {folder}")
    else:
        shutil.rmtree(folder, ignore_errors=True)
    return result


def result_of(scenario: Scenario, events: list[transcript.Event], trouble: str, started: float) -> Result:
    judgement = checker.judge(events)
    failed = bool(trouble or judgement.breaches)
    kinds = Counter(b.kind for b in judgement.breaches)
    steps = " ".join(e.text for e in events if isinstance(e, transcript.Fault) and not e.over)
    verdict = "broken" if trouble else ", ".join(f"{n} {k}" for k, n in kinds.items()) or "clean"
    lines = [f"{'FAIL' if failed else 'ok  '} seed {scenario.seed}: {steps}; "
             f"{sum(isinstance(e, transcript.Sent) for e in events)} messages, {sum(isinstance(e, transcript.Got) for e in events)} came, "
             f"{sum(judgement.excused.values())} excused, {sum(judgement.unjudged.values())} not judged; "
             f"{verdict} ({time.monotonic() - started:.0f} s)"]
    if failed:
        lines += [f"     {line}" for line in [*trouble.splitlines()[-12:], *story.tell(events, judgement)]]
        if late := max((e.seconds for e in events if isinstance(e, transcript.Late)), default=0.0):
            lines.append(f"     the machine was busy: the test itself stood still for {late:g} s")
        lines.append(f"     again: tests/chaos/run {scenario}")
    return Result(scenario, lines, failed, judgement.excused, judgement.unjudged)


def check_checker() -> bool:
    suite = unittest.defaultTestLoader.loadTestsFromModule(test_checker)
    return unittest.TextTestRunner(stream=sys.stdout, verbosity=0).run(suite).wasSuccessful()


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        prog="tests/chaos/run", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
        epilog="faults:\n" + "".join(f"  {name:<10} {text}\n" for name, text in (KINDS | LOST_DISK).items()))
    parser.add_argument("--runs", type=int, metavar="N", help="so many runs, with the seeds from --seed on")
    parser.add_argument("--seed", type=int, metavar="S", help="the first seed (1)")
    parser.add_argument("--faults", metavar="A,B", help="what may happen (all)")
    parser.add_argument("--seconds", type=float, default=5, metavar="N", help="how long faults go on in a run (5)")
    parser.add_argument("--nodes", type=int, default=3, choices=range(3, 8), metavar="N", help="in the cluster (3)")
    parser.add_argument("--longest", type=float, default=0, metavar="N", help="each fault lasts about so many seconds, instead of up to 5")
    parser.add_argument("--features", action="store_true", help="with client certificates, a mountpoint, an ACL, a token plugin and limits")
    parser.add_argument("--workers", default="2", metavar="N,N", help="of each node, or of the first, the second, ... (2)")
    parser.add_argument("--long", action="store_true", help="the set of `tests/run long` instead of the short one")
    parser.add_argument("--jobs", type=int, default=1, metavar="N", help="runs side by side (1)")
    parser.add_argument("--serve", action="store_const", const="serve", default="refuse", dest="without_majority",
                        help="the nodes have cluster.without_majority: serve, instead of refuse")
    parser.add_argument("--log", default="info", metavar="LEVEL", help="what the nodes log (info)")
    parser.add_argument("--keep", action="store_true", help="keep transcripts, logs and data of runs that fail")
    parser.add_argument("-k", default="", metavar="WORD", help="of the short set, only runs with this word in their faults")
    args = parser.parse_args()
    for name in (args.faults or "").split(","):
        if name and name not in kinds_of(args.without_majority):
            parser.error(f"there is no fault {name!r}")
    return args


def scenarios_of(args: argparse.Namespace) -> list[Scenario]:
    if not (args.runs or args.seed or args.faults or args.without_majority == "serve" or args.nodes != 3 or args.longest or args.features or
            args.workers != "2"):
        return [s for s in (LONG_SET if args.long else SHORT_SET) if args.k in s.faults]
    return [Scenario((args.seed or 1) + i, args.faults or ",".join(kinds_of(args.without_majority)), args.seconds, args.log,
                     args.without_majority, args.nodes, args.longest, args.features, args.workers) for i in range(args.runs or 1)]


def runner_of(args: argparse.Namespace) -> Callable[[Scenario], Result] | None:
    """None: it cannot be done here."""
    program = os.path.abspath(os.environ.get("COVEY_BIN") or os.path.join(ROOT, "build", "release", "covey"))
    prefix = isolation()
    return functools.partial(run_one, prefix=prefix, program=program, keep=args.keep) if prefix else None


def main() -> int:
    args = arguments()
    scenarios, runner = scenarios_of(args), runner_of(args)
    failed = 0 if check_checker() else 1
    passed = 1 - failed
    if runner is None:
        print(f"no namespaces here\n{passed} passed, {failed} failed, {len(scenarios)} skipped")
        return 1 if failed else 0
    excused: Counter[str] = Counter()
    unjudged: Counter[str] = Counter()
    with concurrent.futures.ProcessPoolExecutor(args.jobs) as pool:
        jobs = [pool.submit(runner, scenario) for scenario in scenarios]
        for job in concurrent.futures.as_completed(jobs):
            result = job.result()
            failed, passed = failed + result.failed, passed + (not result.failed)
            excused += result.excused
            unjudged += result.unjudged
            print("\n".join(result.lines), flush=True)
    for name, count in excused.most_common():
        print(f"{count:6} excused: {checker.EXCEPTIONS[name][1]}")
    for name, count in unjudged.most_common():
        print(f"{count:6} not judged: {checker.UNJUDGED[name]}")
    print(f"{passed} passed, {failed} failed")
    return 1 if failed else 0
