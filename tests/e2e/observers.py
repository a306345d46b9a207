# SPDX-License-Identifier: Apache-2.0
"""Observers of processes: their time on a processor, and their output."""
import contextlib
import glob
import subprocess
import threading
import time


class Stopwatch:
    """Measures how long something takes a node and this thread, without the time in which other processes had the
    processors. What the node computes, sleeps or blocks for counts in full."""

    def __init__(self, node):
        self.node = node
        self.before, self.started = self._threads(), time.monotonic()

    def _threads(self):
        """{thread: (seconds on a processor, seconds of waiting for one)}"""
        found = {}
        for path in ["/proc/thread-self/schedstat", *glob.glob(f"/proc/{self.node.process.pid}/task/*/schedstat")]:
            with contextlib.suppress(OSError), open(path, encoding="ascii") as file:
                found[path] = [int(word) / 1e9 for word in file.read().split()[:2]]
        return found

    def seconds(self):
        passed = time.monotonic() - self.started
        spent = [[now - then for now, then in zip(times, self.before.get(path, (0, 0)))] for path, times in self._threads().items()]
        # Threads may have waited at the same time, but the work of the busiest one took its time in any case.
        return max([passed - sum(waited for _, waited in spent), *(ran for ran, _ in spent)])


class Output:
    """Lines that a child process writes, as they come."""

    def __init__(self, command, stdin=subprocess.DEVNULL, **options):
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                                        stdin=stdin, bufsize=1, **options)
        self.lines, self.changed = [], threading.Condition()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self):
        for line in self.process.stdout:
            with self.changed:
                self.lines.append(line.rstrip("\n"))
                self.changed.notify_all()
        self.process.stdout.close()
        with self.changed:
            self.changed.notify_all()

    def wait_for(self, condition, seconds=20, what="the expected output"):
        """Until condition(lines) is true; its value."""
        deadline = time.monotonic() + seconds
        with self.changed:
            while not (value := condition(self.lines)):
                left = deadline - time.monotonic()
                if left <= 0:
                    raise AssertionError(f"{what} did not come from {self.process.args}:\n" + "\n".join(self.lines[-30:]))
                self.changed.wait(min(left, 0.5))
            return value

    def wait_for_line(self, text, seconds=20):
        return self.wait_for(lambda lines: any(text in line for line in lines), seconds, repr(text))

    def end(self):
        if self.process.poll() is None:
            self.process.terminate()
        self.process.wait(10)
