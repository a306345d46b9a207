# SPDX-License-Identifier: Apache-2.0
"""The heap profile of one node: jemalloc samples its allocations, and the report names the call stacks whose memory has grown."""
import math
import os
import re
import statistics
import subprocess
from collections import defaultdict
from dataclasses import dataclass

import growth

PROFILES_MAX = 200      # of a run
STACK_DEPTH, STACKS_LISTED = 5, 30
# One sample for each 4 KiB that the node allocates, and one dump for each 32 MiB.
MALLOC_CONF = "prof:true,lg_prof_sample:12,lg_prof_interval:25"

Stack = tuple[str, ...]     # functions, the innermost first


@dataclass(frozen=True)
class Profile:
    """Bytes in use by call stack. A stack has the return addresses within the program, as offsets from its start."""
    seconds: float
    sizes: dict[tuple[int, ...], float]


def parse(dump: str, program: str, seconds: float) -> Profile:
    """The format is in jemalloc(3), under HEAP PROFILE FORMAT. The program must be position-independent."""
    period = int(dump.partition("\n")[0].removeprefix("heap_v2/"))
    mapped = [int(address, 16) for pair in re.findall(rf"(?m)^(\w+)-(\w+) .* {re.escape(program)}(?: \(deleted\))?$", dump) for address in pair]
    start, end = min(mapped), max(mapped)
    sizes: dict[tuple[int, ...], float] = defaultdict(float)
    for addresses, count, size in re.findall(r"(?m)^@ (.*)\n +t\*: ([1-9]\d*): (\d+)", dump):
        stack = tuple(at - start for word in addresses.split() if start <= (at := int(word, 16)) < end)
        sizes[stack] += int(size) / -math.expm1(-int(size) / int(count) / period)       # divided by the chance of being sampled
    return Profile(seconds, sizes)


def function_names(program: str, profiles: list[Profile]) -> dict[int, str]:
    offsets = sorted({offset for profile in profiles for stack in profile.sizes for offset in stack})
    lines = subprocess.run(["addr2line", "--functions", "--basenames", "--exe", program], input="".join(f"{offset - 1:x}\n" for offset in offsets),
                           capture_output=True, text=True, check=True).stdout.splitlines()
    return {offset: f"{name} ({place.partition(':')[0]})" for offset, name, place in zip(offsets, lines[::2], lines[1::2])}


def grown(profiles: list[Profile], names: dict[int, str]) -> list[tuple[float, float, Stack]]:
    """The median bytes of each stack in the second and in the last quarter, the largest rise first. Empty if a quarter has no profile."""
    tables: list[tuple[float, dict[Stack, float]]] = []
    for profile in profiles:
        tables.append((profile.seconds, table := defaultdict(float)))
        for offsets, size in profile.sizes.items():
            table[tuple(names[offset] for offset in offsets[:STACK_DEPTH])] += size
    second, _, last = growth.quarters(tables)
    if not second or not last:
        return []
    rows = [(statistics.median(t.get(stack, 0) for t in second), statistics.median(t.get(stack, 0) for t in last), stack)
            for stack in {stack for table in last for stack in table}]
    return sorted((row for row in rows if row[1] > row[0]), key=lambda row: row[0] - row[1])


class Profiler:
    def __init__(self, folder: str, program: str, seconds: float) -> None:
        self.dumps, self.report_path = os.path.join(folder, "dumps"), os.path.join(folder, "heap-growth.txt")
        self.program, self.interval = os.path.realpath(program), seconds / PROFILES_MAX
        self.profiles: list[Profile] = []
        self.env = {"LD_PRELOAD": "libjemalloc.so.2", "MALLOC_CONF": f"{MALLOC_CONF},prof_prefix:../dumps/heap"}      # from the node's folder
        os.mkdir(self.dumps)

    def collect(self, pid: int, seconds: float) -> float | None:
        """Returns the bytes in use by the latest complete dump of the process, if there is a new one. Deletes the complete dumps."""
        own = sorted((name for name in os.listdir(self.dumps) if name.startswith(f"heap.{pid}.")), key=lambda name: int(name.split(".")[2]))
        complete = [os.path.join(self.dumps, name) for name in own[:-1]]
        if not complete:
            return None
        with open(complete[-1], encoding="utf-8", errors="replace") as file:
            profile = parse(file.read(), self.program, seconds)
        for path in complete:
            os.remove(path)
        if seconds >= len(self.profiles) * self.interval:
            self.profiles.append(profile)
        return sum(profile.sizes.values())

    def write_report(self) -> bool:
        """Returns false if there are too few profiles for it."""
        if not (rows := grown(self.profiles, function_names(self.program, self.profiles))):
            return False
        with open(self.report_path, "w", encoding="utf-8") as file:
            file.write("The call stacks that grew most: medians of the second and the last quarter, estimated from samples.\n")
            for before, after, stack in rows[:STACKS_LISTED]:
                file.write(f"\n+{(after - before) / 1024:.0f} kB, from {before / 1024:.0f} to {after / 1024:.0f}\n")
                file.writelines(f"    {function}\n" for function in stack or ["(only libraries)"])
        return True
