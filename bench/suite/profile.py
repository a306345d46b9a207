# SPDX-License-Identifier: Apache-2.0
"""Where Covey's time goes in one case: processor time by function with the kernel's (perf), system calls (perf) and
instructions (callgrind) for each message.

What is counted comes from two runs, a short and a long one: the difference has neither the start of the broker nor the
connecting of the clients in it."""
import os
import re
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Callable
from dataclasses import replace

from suite import Problem, brokers, runs, text
from suite.scenarios import Case, Scenario

SHOWN = 25
SIZED_BY_COUNT = {"queue", "retained", "idle", "subs", "fleet"}     # the others run for a time
CALLS = ["read", "write", "readv", "writev", "recvfrom", "sendto", "recvmsg", "sendmsg", "epoll_wait", "epoll_pwait", "epoll_ctl",
         "accept4", "close", "futex", "mmap", "munmap", "madvise", "brk", "mprotect", "pread64", "pwrite64", "pwritev", "fdatasync",
         "fsync", "fallocate", "msync"]
# Under callgrind, a thousand handshakes take longer than the default limits.
PATIENT = {"listeners.ssl.default.ssl_options.handshake_timeout": "5m", "mqtt.idle_timeout": "5m"}
Counts = dict[str, float]


def sized(case: Case, is_long: bool) -> tuple[str, ...]:
    if case.loads[0][0] in SIZED_BY_COUNT:
        return "--ms", "1", "--count", "10000" if is_long else "2000"
    return "--warmup-ms", "0", "--ms", "2500" if is_long else "200"


def messages(reports: list[runs.Report]) -> float:
    """Or connections: what the load counts."""
    total = 0.0
    for report in reports:
        if not report["ok"]:
            raise Problem(f"the load failed: {report['broken'] or report['error']}")
        figures = report["figures"]
        total += next(figures[name] for name in ("checked", "count", "store_count") if name in figures)
    return total


def each(case: Case, count: Callable[[tuple[str, ...]], tuple[Counts, float]]) -> Counts:
    """count() returns counts and messages of one run; this, what one message more costs."""
    (few, less), (many, more) = (count(sized(case, is_long)) for is_long in (False, True))
    if more <= less:
        raise Problem("the long run had no more messages than the short one: the machine is too busy")
    return {name: (value - few.get(name, 0)) / (more - less) for name, value in many.items()}


def table(head: str, found: Counts, form: str) -> str:
    ranked, total = sorted(found.items(), key=lambda item: -item[1]), sum(found.values())
    rows = [[name, form.format(value)] for name, value in ranked[:SHOWN] if value >= total / 1000]
    return text.table([[head, ""], ["all", form.format(total)], *rows])


def perf(words: list[str], pid: int) -> subprocess.Popen[str]:
    """On a process, until it gets a SIGINT."""
    return subprocess.Popen(["perf", *words, "-p", str(pid)], stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)


def ended(process: subprocess.Popen[str]) -> None:
    process.send_signal(signal.SIGINT)
    _, error = process.communicate(timeout=60)
    if process.returncode not in (0, -signal.SIGINT):
        raise Problem(f"perf does not work here, it may need root: {error.strip()[-500:]}")


def time_by_function(setting: brokers.Setting, kind: brokers.Kind, case: Case, core: int, folder: str) -> str:
    data = os.path.join(folder, "perf.data")
    with brokers.started(kind, setting, case.nodes) as nodes:
        recorder = perf(["record", "-q", "-e", "cpu-clock", "-F", "997", "-o", data], nodes[0].pid)
        messages(runs.load(setting, nodes, case, ("--ms", "2500"), core))
        ended(recorder)
    out = subprocess.run(["perf", "report", "-i", data, "--stdio", "--no-children", "-F", "overhead,dso,symbol", "-t", "\t"],
                         capture_output=True, text=True, check=True).stdout
    found: Counts = {}
    for line in out.splitlines():
        share, *rest = line.split("\t")
        if re.fullmatch(r"\s*[\d.]+%?\s*", share) and len(rest) == 2:
            name = f"{rest[1].strip()[4:]} ({rest[0].strip()})"     # without [k] or [.]
            found[name] = found.get(name, 0) + float(share.strip().rstrip("%"))
    return table("processor time", found, "{:.1f} %")


def system_calls(setting: brokers.Setting, kind: brokers.Kind, case: Case, core: int, folder: str) -> str:
    output = os.path.join(folder, "calls")
    events = ["raw_syscalls:sys_enter", *(f"syscalls:sys_enter_{name}" for name in CALLS)]

    def count(more: tuple[str, ...]) -> tuple[Counts, float]:
        with brokers.started(kind, setting, case.nodes) as nodes:
            counter = perf(["stat", "-x", ",", "-o", output, "-e", ",".join(events)], nodes[0].pid)
            total = messages(runs.load(setting, nodes, case, more, core))
            ended(counter)
        with open(output, encoding="utf-8") as file:
            rows = [line.split(",") for line in file if re.match(r"\d+,", line)]
        counts = {row[2].partition("sys_enter_")[2] or "others": float(row[0]) for row in rows}
        counts["others"] -= sum(value for name, value in counts.items() if name != "others")
        return counts, total
    return table("system calls a message", each(case, count), "{:.3f}")


def instructions_each(setting: brokers.Setting, kind: brokers.Kind, case: Case, core: int, folder: str) -> Counts:
    output = os.path.join(folder, "callgrind.out")
    slow = replace(setting, pin=(*setting.pin, "valgrind", "-q", "--tool=callgrind", f"--callgrind-out-file={output}"))

    def count(more: tuple[str, ...]) -> tuple[Counts, float]:
        with brokers.started(kind, slow, case.nodes) as nodes:
            total = messages(runs.load(setting, nodes, case, more, core))
            # The counts are taken before the node stops: a stop saves the journal of `covey ctl why`, which the load has filled.
            subprocess.run(["callgrind_control", "--dump", str(nodes[0].pid)], capture_output=True, check=True)
        out = subprocess.run(["callgrind_annotate", "--threshold=100", f"{output}.1"], capture_output=True, text=True, check=True).stdout
        os.remove(f"{output}.1")
        found: Counts = {}
        for match in re.finditer(r"^\s*([\d,]+) \([\s\d.]+%\)\s+\S*?:(\S+)", out, re.M):
            found[match[2]] = found.get(match[2], 0) + float(match[1].replace(",", ""))
        return found, total
    return each(case, count)


def instructions(setting: brokers.Setting, kind: brokers.Kind, case: Case, core: int, folder: str) -> str:
    return table("instructions a message", instructions_each(setting, kind, case, core, folder), "{:,.1f}")


def show(setting: brokers.Setting, chosen: list[Scenario], core: int) -> None:
    cases = [case for scenario in chosen for case in scenario.cases]
    if len(cases) != 1:
        raise Problem(f"--profile wants one case, as in `--profile {cases[0].name.split(' ')[0]}`")
    if cases[0].nodes > 1:
        raise Problem("--profile looks at one node only")
    kind = runs.with_settings(brokers.known()["covey"], {**PATIENT, **cases[0].settings}, cases[0].config)
    setting = replace(setting, workers=cases[0].workers or setting.workers)
    with tempfile.TemporaryDirectory(prefix="covey-profile-") as folder:
        for needed, part in (("perf", time_by_function), ("perf", system_calls), ("callgrind_annotate", instructions)):
            if shutil.which(needed):
                print(part(setting, kind, cases[0], core, folder) + "\n", flush=True)
            else:
                print(f"{part.__name__}: there is no {needed} here\n")
