# SPDX-License-Identifier: Apache-2.0
"""Members of a shared subscription that work, hang or fail, and the publisher of their jobs."""
import json
import select
import time
from collections.abc import Callable, Iterable
from typing import Any

from harness import Case, Node, Raw, wire
from partitions import STORED, TRY_AGAIN, admitted

GROUP = "$share/jobs/orders/#"


def connect(node: Node, name: str, props: list[tuple[int, int]], clean: bool, username: str | None = None, after_fault: bool = False) -> Raw:
    def attempt() -> Raw | None:
        client: Raw = node.client(timeout=30)
        client.send(wire.connect(name, clean=clean, props_=props, username=username))
        connack = client.recv(timeout=30)
        assert not connack.reason or connack.reason in TRY_AGAIN, connack
        if connack.reason:
            client.close()
        return None if connack.reason else client
    client: Raw = admitted(attempt, node, after_fault)
    return client


class Worker:
    """Notes the jobs that it gets, and those that it acknowledges. `takes` says which it acknowledges."""

    def __init__(self, node: Node, name: str, is_persistent: bool = False, qos: int = 1, window: int = 8,
                 takes: Callable[[int], bool] = lambda job: True, subscription: str = GROUP, username: str | None = None,
                 props: Iterable[tuple[int, int]] = ()) -> None:
        self.name, self.takes, self.username = name, takes, username
        self.props = [(wire.RECEIVE_MAX, window)] + STORED * is_persistent + list(props)
        self.packets: list[wire.Packet] = []
        self.got: list[int] = []
        self.done: list[int] = []
        self.topics: set[str] = set()
        self.unreleased: set[int] = set()
        self.client = connect(node, name, self.props, clean=not is_persistent, username=username)
        self.client.subscribe(subscription, qos=qos)

    def reconnect(self, node: Node, after_fault: bool = False) -> None:
        self.client.close()
        self.client = connect(node, self.name, self.props, clean=False, username=self.username, after_fault=after_fault)

    def step(self) -> None:
        for pkt in self.client.poll(0.0005):
            if pkt.type == wire.PUBREL:
                self.unreleased.discard(pkt.pid)
                self.client.send(wire.ack(wire.PUBCOMP, pkt.pid))
            elif pkt.type == wire.PUBLISH:
                self._take(pkt)

    def _take(self, pkt: wire.Packet) -> None:
        job = int(pkt.payload)
        if pkt.pid not in self.unreleased:
            self.got.append(job)
            self.packets.append(pkt)
            self.topics.add(pkt.topic)
            if not self.takes(job):
                return
            self.done.append(job)
        if not pkt.qos:
            return
        if pkt.qos == 2:
            self.unreleased.add(pkt.pid)
        self.client.send(wire.ack(wire.PUBREC if pkt.qos == 2 else wire.PUBACK, pkt.pid))


def never(job: int) -> bool:
    return False


def work(workers: Iterable[Worker], is_done: Callable[[], object], seconds: float = 60) -> None:
    workers, deadline = list(workers), time.monotonic() + seconds
    while not is_done():
        assert time.monotonic() < deadline, {w.name: (len(w.got), len(w.done), w.client.eof) for w in workers}
        ready, _, _ = select.select([w.client.sock for w in workers if not w.client.eof], [], [], 0.02)
        for worker in workers:
            if worker.client.sock in ready or worker.client.inbox:
                worker.step()


def done(*workers: Worker) -> list[int]:
    return sorted(job for worker in workers for job in worker.done)


def submit(publisher: Raw, jobs: Iterable[int], qos: int = 1, workers: Iterable[Worker] = ()) -> list[int]:
    """Publishes in rounds of 20 while the workers go on. Returns the jobs that were acknowledged without an error."""
    jobs, workers, accepted = list(jobs), list(workers), []
    for at in range(0, len(jobs), 20):
        open_jobs = dict(enumerate(jobs[at:at + 20], 1))
        publisher.send(*(wire.publish(f"orders/{job % 3}", b"%d" % job, qos, pid) for pid, job in open_jobs.items()))
        deadline = time.monotonic() + 60
        while open_jobs:
            assert time.monotonic() < deadline and not publisher.eof, open_jobs
            for pkt in publisher.poll(0.002):
                if pkt.type != wire.PUBCOMP and pkt.reason < 0x80:
                    accepted.append(open_jobs[pkt.pid])
                if pkt.type == wire.PUBREC and pkt.reason < 0x80:
                    publisher.send(wire.ack(wire.PUBREL, pkt.pid))
                else:
                    del open_jobs[pkt.pid]
            for worker in workers:
                worker.step()
    return accepted


def jobs_have(**settings: object) -> dict[str, object]:
    return {f"shared_groups.jobs.{key}": value for key, value in settings.items()}


class Workers(Case):
    def worker(self, node: Node, name: str, **options: object) -> Worker:
        worker = Worker(node, name, **options)  # type: ignore[arg-type]
        self.addCleanup(lambda: worker.client.close())
        return worker

    def publisher(self, node: Node, is_persistent: bool = False) -> Raw:
        client = connect(node, "publisher", STORED * is_persistent, clean=not is_persistent)
        self.addCleanup(client.close)
        return client

    def rows(self, node: Node, *words: str, of: str = "shared_groups") -> list[dict[str, Any]]:
        ran = node.cli("ctl", of, *words, "--json")
        self.assertEqual(ran.returncode, 0, ran)
        return [json.loads(line) for line in ran.stdout.splitlines()]
