# SPDX-License-Identifier: Apache-2.0
"""Collects the reports of sanitizers from all processes that a test has started.

Each process writes its report to a file of its own, in one folder. So it does not matter whether anybody reads the output of the
process, waits for it or still knows of it.

    reports = Reports()         # before the first process starts
    ...
    for text in reports.take(): print(text)
"""
import atexit
import functools
import os
import re
import shutil
import subprocess
import tempfile

# Beside ASan, gcc's UBSan writes to standard error whatever log_path says. It aborts, as a failed CHECK does, and handle_abort makes
# a report of that. Without its messages UBSan raises SIGILL, which cmocka must not catch.
# Tests preload libraries of their own, hence no check of the link order.
OPTIONS = {
    "ASAN_OPTIONS": "detect_stack_use_after_return=1:strict_string_checks=1:abort_on_error=1:handle_abort=1:handle_sigill=2:verify_asan_link_order=0",
    "UBSAN_OPTIONS": "print_stacktrace=1:abort_on_error=1",
    "TSAN_OPTIONS": "halt_on_error=1:abort_on_error=1:handle_abort=1:second_deadlock_stack=1",
}
# Not a finding: ASan says this when OpenSSL moves a handshake that waits for a plugin to a stack of its own.
OTHER_STACK = re.compile(r"==\d+==WARNING: ASan is ignoring requested __asan_handle_no_return.*\nFalse positive .*\nFor details .*\n")


@functools.lru_cache(None)
def is_sanitized(program: str, kinds: tuple[str, ...] = ("asan", "tsan")) -> bool:
    symbols = subprocess.run(["readelf", "--dyn-syms", "--wide", program], capture_output=True, text=True, check=False).stdout
    return any(f"__{kind}_init" in symbols for kind in kinds)


class Reports:
    """Sets the environment of this process, which the processes that it starts inherit."""

    def __init__(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="covey-reports-")
        os.chmod(self.folder, 0o1777)       # some nodes run as another user
        atexit.register(shutil.rmtree, self.folder, ignore_errors=True)
        for name, options in OPTIONS.items():
            os.environ[name] = f"{options}:{os.environ.get(name, '')}:log_path={self.folder}/report"

    def take(self) -> list[str]:
        """The reports that have been written since the last call."""
        texts = []
        for name in sorted(os.listdir(self.folder)):
            path = os.path.join(self.folder, name)
            with open(path, encoding="utf-8", errors="replace") as file:
                texts.append(OTHER_STACK.sub("", file.read()))
            os.remove(path)
        return [text for text in texts if text]
