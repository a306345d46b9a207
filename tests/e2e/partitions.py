# SPDX-License-Identifier: Apache-2.0
"""Clusters whose sessions are replicated, and clients that keep their side of a session."""
import collections
import select
import time
from collections.abc import Callable, Iterable
from typing import TypeVar

from cluster import Cluster, ClusterCase
from harness import Node, Raw, until, wire

T = TypeVar("T")
STORED = [(wire.SESSION_EXPIRY, 3600)]
WINDOW = 5
TRY_AGAIN = (0x88, 0x9C)
QUICK_DEATHS = {"cluster.probe_interval": "250ms", "cluster.probe_timeout": "120ms", "cluster.gossip_interval": "100ms"}


def local_sessions(node: Node) -> int:
    """The sessions in the node's own store."""
    return next(int(line.split(":")[1]) for line in node.cli("ctl", "storage").stdout.splitlines() if line.startswith("records.sessions"))


def admitted(attempt: Callable[[], T | None], node: Node, after_fault: bool) -> T:
    """What attempt() returns for a CONNECT that is accepted. Only after a fault may the node refuse one with "try again"."""
    results: list[T | None] = []

    def is_over() -> bool:
        results.append(attempt())
        return bool(results[-1]) or not after_fault
    until(is_over, 60, node.log)
    assert results[-1], f"a CONNECT was refused while there was no fault:\n{node.log()[-3000:]}"
    if len(results) > 1:
        print(f"    {len(results) - 1} refused CONNECTs after a fault")
    return results[-1]


class PartitionCase(ClusterCase):
    def replicated(self, settings: dict[str, object] | None = None, count: int = 3, disk: str | None = None) -> Cluster:
        """Nodes whose partitions have all their copies."""
        self.needs_covey()
        nodes: Cluster = self.cluster(count, {"cluster.without_majority": "refuse", **(settings or {})}, disk=disk)
        return nodes

    def await_spread(self, nodes: Cluster) -> None:
        """Each node leads its share of the partitions, and all nodes say so."""
        def is_spread(i: int) -> bool:
            leads = nodes.leads(i)
            return len(leads) == len(nodes) and all(leads) and max(leads.values()) - min(leads.values()) <= 1

        until(lambda: all(map(is_spread, range(len(nodes)))), 120, nodes.told)

    def stored(self, node: Node, client_id: str, **connect: object) -> Raw:
        client: Raw = self.connected(node, client_id, STORED, clean=False, connect=connect)
        return client


class Device:
    """A client with a persistent session. It publishes numbered messages to its own topic, and notes all that it gets."""

    def __init__(self, name: str, qos: int) -> None:
        self.name, self.qos = name, qos
        self.node: Node | None = None
        self.client: Raw | None = None
        self.has_session = False
        self.to_publish, self.published = 0, 0
        self.flights: dict[int, int | None] = {}        # packet id -> number; None: it is released
        self.unreleased: set[int] = set()
        self.got: dict[str, list[int]] = collections.defaultdict(list)
        self.answered, self.longest_pause = time.monotonic(), 0.0
        self.left, self.longest_outage, self.tries = time.monotonic(), 0.0, 0

    def connect(self, node: Node, after_fault: bool = False) -> None:
        admitted(lambda: self.try_connect(node), node, after_fault)

    def try_connect(self, node: Node) -> bool:
        try:
            self.client = node.client(timeout=30)
            self.client.send(wire.connect(self.name, clean=False, props_=STORED))
            connack = self.client.recv(timeout=30)
        except (OSError, AssertionError):       # the node is down, or stops
            connack = None
        if not connack or connack.reason:
            assert not connack or connack.reason in TRY_AGAIN, connack
            self.leave()
            return False
        assert self.client and (connack.session_present or not self.has_session), f"{self.name} has lost its session"
        self.node, self.has_session, self.answered = node, True, time.monotonic()
        self.longest_outage = max(self.longest_outage, self.answered - self.left)
        for pid, number in self.flights.items():
            self.client.send(wire.ack(wire.PUBREL, pid) if number is None else self._packet(pid, number, dup=True))
        return True

    def leave(self) -> None:
        self.left = time.monotonic() if self.node else self.left
        if self.client:
            self.client.close()
        self.client = self.node = None

    def _packet(self, pid: int, number: int, dup: bool = False) -> bytes:
        packet: bytes = wire.publish(f"t/{self.name}", b"%d" % number, self.qos, pid, dup=dup)
        return packet

    def step(self) -> None:
        assert self.client
        for pkt in self.client.poll(0.0005):
            self._take(self.client, pkt)
        while self.published < self.to_publish and len(self.flights) < WINDOW:
            pid = next(p for p in range(1, WINDOW + 1) if p not in self.flights)
            self.answered = self.answered if self.flights else time.monotonic()
            self.flights[pid] = self.published
            self.client.send(self._packet(pid, self.published))
            self.published += 1

    def _take(self, client: Raw, pkt: wire.Packet) -> None:
        if pkt.type == wire.PUBLISH:
            if pkt.pid not in self.unreleased:
                self.got[pkt.topic].append(int(pkt.payload))
            if pkt.qos == 2:
                self.unreleased.add(pkt.pid)
            client.send(wire.ack(wire.PUBREC if pkt.qos == 2 else wire.PUBACK, pkt.pid))
        elif pkt.type == wire.PUBREL:
            self.unreleased.discard(pkt.pid)
            client.send(wire.ack(wire.PUBCOMP, pkt.pid))
        elif pkt.type != wire.DISCONNECT:
            assert pkt.reason < 0x80 or pkt.type == wire.PUBCOMP, f"{self.name}: {pkt!r}"
            now = time.monotonic()
            self.answered, self.longest_pause = now, max(self.longest_pause, now - self.answered)
            if pkt.type == wire.PUBREC:
                self.flights[pkt.pid] = None
                client.send(wire.ack(wire.PUBREL, pkt.pid))
            else:
                del self.flights[pkt.pid]


def run(devices: Iterable[Device], is_done: Callable[[], bool], may_end: Iterable[Node] = (), seconds: float = 90) -> None:
    """Lets those work that are connected. Only a connection to one of the nodes may_end may be closed."""
    devices, deadline = list(devices), time.monotonic() + seconds
    while not is_done():
        assert time.monotonic() < deadline, {d.name: (d.published, d.flights, {t: len(v) for t, v in d.got.items()}) for d in devices}
        online = [d for d in devices if d.client]
        ready, _, _ = select.select([d.client.sock for d in online if d.client], [], [], 0.02)
        for device in online:
            if device.client and (device.client.sock in ready or device.client.inbox or not device.flights):
                device.step()
            if device.client and device.client.eof:
                assert device.node in may_end, f"the connection of {device.name} was closed"
                device.leave()
