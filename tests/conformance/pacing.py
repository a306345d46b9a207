# SPDX-License-Identifier: Apache-2.0
"""Fits a test run to its machine: how many test processes run at once, and when one counts as hung.

An idle cluster needs processor time for its heartbeats. So on an overloaded machine each test takes longer and costs more, until
nodes miss their timeouts. A limit on a run's total time would then fail a slow machine, where nothing hangs.
"""
import concurrent.futures
import contextlib
import os
import selectors
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Iterator
from typing import Any, TypeVar

Item = TypeVar("Item")
Result = TypeVar("Result")
JOBS_MIN = 2            # whatever the load is, since other programs may cause it
LOAD_MAX = 2            # runnable threads for each processor
SAMPLES, SAMPLE_SECONDS = 10, 0.05
PROCESSES: set[subprocess.Popen[bytes]] = set()     # of the running calls of lines_of()


def load() -> float:
    """The other runnable threads for each processor, over the next half second. The load average follows too slowly."""
    runnable = 0
    for _ in range(SAMPLES):
        time.sleep(SAMPLE_SECONDS)
        with open("/proc/loadavg", encoding="ascii") as file:
            runnable += int(file.read().split()[3].split("/")[0]) - 1
    return runnable / SAMPLES / (os.cpu_count() or 1)


def side_by_side(run: Callable[[Item], Result], items: Iterable[Item], jobs_max: int, measure: Callable[[], float] = load) -> Iterator[Result]:
    """Yields run(item) of all items, as they end. The next one starts when the processors have time for it."""
    waiting, running = list(items), set[concurrent.futures.Future[Result]]()
    with concurrent.futures.ThreadPoolExecutor(jobs_max) as pool:
        try:
            while waiting or running:
                may_start = bool(waiting) and len(running) < jobs_max
                if may_start and (len(running) < JOBS_MIN or measure() < LOAD_MAX):
                    running.add(pool.submit(run, waiting.pop(0)))
                ended, running = concurrent.futures.wait(running, 0 if may_start else None, concurrent.futures.FIRST_COMPLETED)
                yield from (job.result() for job in ended)
        finally:    # Ctrl-C does not reach the modules, which have sessions of their own
            for process in list(PROCESSES):
                signal_group(process, signal.SIGTERM)


def lines_of(command: list[str], silence_max: float, stop_seconds: float = 10, **options: Any) -> Iterator[str]:
    """Runs a module of tests, which prints a line for each. Its process group is ended if it prints nothing for `silence_max` seconds."""
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True, **options) as process, \
            selectors.DefaultSelector() as selector:
        pipe, rest, has_ended = selector.register(process.stdout, selectors.EVENT_READ).fd, b"", False
        PROCESSES.add(process)
        try:
            while not has_ended and selector.select(silence_max):
                data = os.read(pipe, 65536)
                (*lines, rest), has_ended = (rest + data).split(b"\n"), not data
                yield from (line.decode(errors="replace") + "\n" for line in lines)
        finally:
            PROCESSES.remove(process)
            if not has_ended:
                rest += stop(process, stop_seconds) + f"\nstopped: no test has ended for {silence_max} s\n".encode()
    yield from rest.decode(errors="replace").splitlines(keepends=True)


def output_of(command: list[str], silence_max: float, **options: Any) -> str:
    return "".join(lines_of(command, silence_max, **options))


def signal_group(process: subprocess.Popen[bytes], number: int) -> None:
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, number)


def stop(process: subprocess.Popen[bytes], seconds: float) -> bytes:
    """SIGTERM lets a module remove its containers and namespaces. Returns the rest of its output."""
    for number in (signal.SIGTERM, signal.SIGKILL):
        signal_group(process, number)
        with contextlib.suppress(subprocess.TimeoutExpired):
            return process.communicate(timeout=seconds)[0]
    return b""
