# SPDX-License-Identifier: Apache-2.0
"""One run: start the deployment and the clients, inject faults, take the operator's steps, sample resources, let everything settle, and judge."""
import asyncio
import contextlib
import itertools
import os
import random
import re
import threading
import time
from collections.abc import Awaitable, Callable, Iterable, Iterator
from dataclasses import dataclass

import deployment
import expected
import growth
import load
import plan
import server
import steps  # noqa: F401
from driver import Failure, Operator
from faults import Faults, Step
from fleet import TRAFFIC
from heap_profile import Profiler
from ledger import Ledger
from world import Node, run as run_command

SAMPLE_SECONDS = 5
START_SECONDS_MAX, REPAIR_SECONDS_MAX, SETTLE_SECONDS_MAX, COMMAND_SECONDS_MAX = 60, 300, 300, 120
FAULT_SECONDS = (2, 30)
STEPS_PER_FAULT = 3
# A restart would hide a leak, so the first node is never restarted. These are the nodes that a fault may hit, and how many.
FAULTS = {"kill": ((2, 3), 1), "wipe": ((2, 3), 1), "kill2": ((2, 3), 2), "rolling": ((2, 3), 2),
          "stall": ((1, 2, 3), 1), "isolate": ((1, 2, 3), 1), "cut": ((1, 2, 3), 2), "database": ((1, 2, 3), 1)}
# A run in which one of these never happened has not tested it.
EXPECTED = ("faults", "steps", "backups", "deliveries", "abandoned sessions", "denied messages", "refused logins")


@dataclass(frozen=True)
class Options:
    program: str
    folder: str
    seconds: float
    rate: float
    fault_interval: float
    seed: int
    has_heap_profile: bool
    has_short_lifetimes: bool


def faults_of(seed: int) -> Iterator[Step]:
    """Every kind of fault comes once before any comes again."""
    dice = random.Random(seed)
    while True:
        for kind in dice.sample(list(FAULTS), len(FAULTS)):
            nodes = tuple(dice.sample(*FAULTS[kind]))
            yield Step(0, kind, nodes, tuple(dice.uniform(*FAULT_SECONDS) for _ in (nodes if kind == "rolling" else nodes[:1])))


def suits_load(kind: str) -> bool:
    return not plan.KINDS[kind].limits_all_clients


async def until(problems: Callable[[], Awaitable[list[str]]], seconds: float) -> list[str]:
    """Waits until there are no problems. Returns those that are left after this time."""
    end = time.monotonic() + seconds
    while (left := await problems()) and time.monotonic() < end:
        await asyncio.sleep(1)
    return left


class Soak:
    def __init__(self, options: Options) -> None:
        self.options, self.ledger, self.started_at = options, Ledger(), time.monotonic()
        self.site = deployment.install(options.folder, options.program, options.has_short_lifetimes)
        self.world = self.site.world
        self.profiler = Profiler(options.folder, options.program, options.seconds) if options.has_heap_profile else None
        if self.profiler:
            self.world.node(1).env.update(self.profiler.env)
        self.proxy = deployment.start_proxy(options.folder, self.world.nodes)
        self.operator = Operator(self.site, self.world.nodes[1:])
        self.publishers, self.subscribers = load.fleet(self.ledger, options.rate, deployment.ca_file(options.folder))
        self.devices = [*self.publishers, *self.subscribers]
        self.fault_times: list[float] = []
        self.sampled_seconds, self.allocator = 0.0, "unknown"
        self.charts = {"memory": growth.Chart("anonymous memory (MB)", 1), "heap": growth.Chart("allocated heap (MB)", 3),
                       "descriptors": growth.Chart("file descriptors", 3), "store": growth.Chart("store size (MB)", 1),
                       "latency": growth.Chart("latency (ms)", 10)}

    def now(self) -> float:
        return time.monotonic() - self.started_at

    def say(self, text: str) -> None:
        print(f"{self.now():7.0f} s  {text}", flush=True)

    async def require(self, problems: Callable[[], Awaitable[list[str]]], seconds: float) -> None:
        if left := await until(problems, seconds):
            raise TimeoutError(f"after {seconds} s: {'; '.join(left)}")

    async def unhealthy(self) -> list[str]:
        return [] if await self.world.are_linked() else ["the cluster lacks links or replicas"]

    async def command(self, node: Node, *words: str) -> None:
        """Repeats it until it succeeds."""
        async def failure() -> list[str]:
            return [f"ctl {words[0]} fails on {node.name}"] if await node.ctl(*words, seconds=COMMAND_SECONDS_MAX) is None else []
        await self.require(failure, REPAIR_SECONDS_MAX)

    async def start(self) -> None:
        async def unready() -> list[str]:
            return [f"{s.name} has not subscribed" for s in self.subscribers if not s.ready.is_set()]

        async def unbridged() -> list[str]:
            bridges = await self.world.node(1).ctl("bridges", "list") or ""
            return [] if re.search(r"\bremote\b.*\bconnected\b", bridges) else ["the bridge is not connected"]
        await self.operator.sql(deployment.TABLES)
        await self.operator.set_up()
        await self.operator.change("settings", ("config set bridges.remote", deployment.BRIDGE))
        await self.command(self.world.node(1), "devices", "add", deployment.BUILT_IN_USER, deployment.PASSWORD)
        for subscriber in self.subscribers:
            subscriber.start()
        await self.require(unready, START_SECONDS_MAX)
        await self.require(unbridged, START_SECONDS_MAX)
        for publisher in self.publishers:
            publisher.start()
        if self.options.seconds >= growth.JUDGED_SECONDS_MIN:
            await self.warm_up()
        self.started_at = time.monotonic()

    async def warm_up(self) -> None:
        """A node allocates a feature's tables at its first use. Spread over the run, these first uses would look like a leak."""
        self.say("each kind of step runs once before the samples begin")
        await self.operate(plan.Step(kind, "calm", self.options.seed) for kind in sorted(plan.KINDS) if suits_load(kind))

    async def sample_node(self, node: Node) -> None:
        if not node.process or node.is_ending:
            return
        if not node.is_alive():
            raise OSError(f"{node.name} has ended by itself with status {node.process.returncode}: see {node.log_path}")
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"/proc/{node.process.pid}/status", encoding="ascii") as file:
            # The store's mapped pages are only cache, so they do not count.
            for kilobytes in re.findall(r"RssAnon:\s+(\d+)", file.read()):
                self.charts["memory"].add(node.name, self.now(), int(kilobytes) / 1024)
            self.charts["descriptors"].add(node.name, self.now(), len(os.listdir(f"/proc/{node.process.pid}/fd")))
        # A leak that fills memory which the allocator has kept free does not show in the resident memory.
        if self.profiler and node.number == 1:      # `ctl vm heap` does not see jemalloc's blocks
            if allocated := await asyncio.to_thread(self.profiler.collect, node.process.pid, self.now()):
                self.charts["heap"].add(node.name, self.now(), allocated / 2**20)
        elif heap := re.match(r"allocator +: (\w+)\nheap\.allocated +: (\d+)", await node.ctl("vm", "heap") or ""):
            self.allocator = heap[1]
            self.charts["heap"].add(node.name, self.now(), int(heap[2]) / 2**20)
        if sizes := re.findall(r"(?m)^(?:replicated\.)?bytes\.used +: (\d+)$", await node.ctl("storage") or ""):
            self.charts["store"].add(node.name, self.now(), sum(map(int, sizes)) / 2**20)

    async def sample(self) -> None:
        while True:
            await asyncio.gather(asyncio.sleep(SAMPLE_SECONDS), *map(self.sample_node, self.world.nodes))
            self.sampled_seconds = self.now()
            if latencies := self.ledger.take_latencies():
                for name, share in (("p50", 0.5), ("p99", 0.99)):
                    self.charts["latency"].add(name, self.now(), latencies[int(len(latencies) * share)] * 1000)

    async def back_up(self, node: Node) -> None:
        path = os.path.join(self.options.folder, "covey.backup")
        await self.command(node, "backup", path)
        await asyncio.to_thread(run_command, self.options.program, "verify-backup", path)
        os.remove(path)
        self.ledger.count("backups")

    async def stop_database(self, seconds: float) -> None:
        self.say(f"the database is away for {seconds:.0f} s")
        await asyncio.to_thread(self.operator.database.kill)
        await asyncio.sleep(seconds)
        await asyncio.to_thread(self.operator.database.start)

    async def operate(self, changes: Iterable[plan.Step]) -> None:
        await self.operator.recover()
        for change in changes:
            self.say(f"step {change}")
            await self.operator.take(change)
            self.ledger.count("steps")

    async def inject_faults(self) -> None:
        changes = (step for step in plan.endless(self.options.seed) if suits_load(step.kind))
        faults = Faults(self.world, lambda _kind, _nodes, is_over, text: None if is_over else self.say(text))
        for step in faults_of(self.options.seed):
            await asyncio.sleep(min(self.options.fault_interval, self.options.seconds - self.now()))
            if self.now() >= self.options.seconds or self.ledger.violations:
                return
            self.fault_times.append(self.now())
            await (self.stop_database(step.lengths[0]) if step.kind == "database" else faults.carry_out([step]))
            self.ledger.count("faults")
            await self.require(self.unhealthy, REPAIR_SECONDS_MAX)
            await self.back_up(self.world.node(step.nodes[0]))
            self.say(f"repaired and backed up; {self.ledger.acknowledged.total()} messages so far")
            await self.operate(itertools.islice(changes, STEPS_PER_FAULT))

    async def settle(self) -> None:
        async def outstanding() -> list[str]:
            return self.ledger.outstanding() or await self.world.left_over()
        self.say("waiting for the last messages")
        self.operator.fleet.is_paused = True
        for device in self.devices:
            device.settling.set()
        for problem in await until(outstanding, SETTLE_SECONDS_MAX):
            self.ledger.violation(problem)

    def on_request(self, topic: str, number: int) -> None:
        if topic.startswith(TRAFFIC):
            self.operator.on_request(topic, number)
        else:
            self.ledger.arrive("rule", topic, number)

    async def live(self) -> None:
        webhook = server.Server(self.options.seed, self.on_request)
        webhook.stays = True
        async with asyncio.TaskGroup() as group:
            serving = group.create_task(webhook.live())
            await self.start()
            sampling, visiting = map(group.create_task, (self.sample(), load.guests(self.ledger)))
            await self.inject_faults()
            visiting.cancel()
            sampling.cancel()
            await self.settle()
            serving.cancel()
        for device in self.devices:
            device.ending.set()
        await self.operator.shut_down()

    def report(self) -> int:
        charts, seconds = list(self.charts.values()), self.sampled_seconds or self.now()
        growth.write_table(os.path.join(self.options.folder, "samples.csv"), charts)
        growth.write_charts(os.path.join(self.options.folder, "charts.svg"), charts, seconds, self.fault_times)
        failures = self.ledger.violations + [f"the run had no {name}" for name in EXPECTED if not self.ledger.counts[name]]
        if self.allocator == "unknown":
            failures.append("no node has reported its heap")
        if self.profiler and not self.profiler.write_report():
            failures.append("the first node has written too few heap profiles")
        if seconds >= growth.JUDGED_SECONDS_MIN:
            # Nine tenths of a sanitizer's resident memory are its quarantine of freed blocks and its shadow memory.
            failures += growth.findings([c for c in charts if self.allocator != "sanitizer" or c is not self.charts["memory"]])
        else:
            print(f"Growth is not judged in a run of less than {growth.JUDGED_SECONDS_MIN // 60} minutes.")
        print(f"{self.ledger.acknowledged.total()} acknowledged messages, " + ", ".join(f"{n} {name}" for name, n in sorted(self.ledger.counts.items())))
        print(*expected.counted(self.operator.met), sep="\n")
        print(*(f"FAIL {text}" for text in failures), f"Charts, samples and logs are in {self.options.folder}",
              "0 passed, 1 failed" if failures else "1 passed, 0 failed", sep="\n")
        return 1 if failures else 0


async def _run(options: Options) -> int:
    soak = Soak(options)

    def on_thread_error(failure: threading.ExceptHookArgs) -> None:
        threading.__excepthook__(failure)
        soak.ledger.violation(f"a client of the test has failed: {failure.exc_value!r}")
    threading.excepthook = on_thread_error
    try:
        await soak.live()
    except* (OSError, Failure, asyncio.CancelledError) as group:        # Ctrl-C cancels
        soak.ledger.violations[:0] = [str(error) or "interrupted" for error in group.exceptions]
    if ended := await soak.operator.node_failure():
        soak.ledger.violations.insert(0, ended)
    for node in soak.site.nodes:
        node.kill()
    return soak.report()


def run(options: Options) -> int:
    """The process must be alone in its namespaces: its end also ends the nodes and the servers."""
    os.makedirs(options.folder)
    return asyncio.run(_run(options))
