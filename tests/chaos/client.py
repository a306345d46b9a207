# SPDX-License-Identifier: Apache-2.0
"""An MQTT client that keeps its side of a session as the standard says, whatever happens to its connections.

It repeats PUBLISH with DUP and PUBREL when a session was present, gives up what was under way when it was not, and tells
the application of a QoS 2 message once. All that it sees goes into the transcript.
"""
import asyncio
from dataclasses import dataclass, field
from typing import Callable

import world  # it finds wire.py
import wire
from features import LOGIN, Features
from transcript import (DELAY_SECONDS, DELAYED, Answered, Connected, Connecting, Ended, Event, GivenUp, Got, Sent, Subscribed, Subscribing,
                        Unread, Willing)

CONNACK_SECONDS_MAX = 3.0
PING_SECONDS, SILENT_SECONDS_MAX = 1.0, 3.5


@dataclass(slots=True)
class Outgoing:
    """A QoS 1 or 2 message of this client that is under way."""
    topic: str
    number: int
    qos: int
    retain: bool
    received: bool = False      # PUBREC came: what is repeated is PUBREL


@dataclass
class Plan:
    """What a client is. nodes: those it goes to, one of them at random each time."""
    name: str
    nodes: tuple[int, ...]
    version: int = wire.V5
    clean: bool = False
    expiry: int = 3600
    filters: dict[str, int] = field(default_factory=dict)
    ack_delay: float = 0.0
    will: str | None = None
    payload_bytes: int = 20
    features: Features | None = None
    hangs: bool = False     # it reads its messages, and never acknowledges one
    history: str = ""       # the one that it reads


def message_of(packet: wire.Packet) -> tuple[str, int]:
    text = packet.payload.decode(errors="replace").partition(" ")[0]
    return packet.topic, int(text) if text.isdecimal() else -1


class Wire(asyncio.Protocol):
    """One connection: bytes to packets. `lost` is set when it is over."""

    def __init__(self, number: int, node: int, version: int, take: Callable[["Wire", wire.Packet], None]) -> None:
        self.number, self.node, self.version, self.take = number, node, version, take
        self.buffer, self.lost, self.reason, self.by = b"", asyncio.Event(), -1, "server"
        self.transport: asyncio.Transport | None = None
        self.heard_at = self.pinged_at = 0.0

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        assert isinstance(transport, asyncio.Transport)
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.buffer += data
        while (found := wire.split(self.buffer)) is not None:
            first, body, raw, self.buffer = found
            self.take(self, wire.parse(first, body, raw, self.version))

    def connection_lost(self, error: Exception | None) -> None:
        self.lost.set()

    def send(self, data: bytes) -> None:
        if self.transport and not self.transport.is_closing():
            self.transport.write(data)

    def end(self, by: str) -> None:
        if not self.lost.is_set() and self.transport:
            self.by = by
            self.transport.abort()


class Client:
    connack_seconds_max = CONNACK_SECONDS_MAX

    def __init__(self, plan: Plan, addresses: dict[int, str], record: Callable[[Event], None]) -> None:
        self.plan, self.addresses, self.record = plan, addresses, record
        self.loop = asyncio.get_running_loop()
        self.started_at = 0.0
        self.connection: Wire | None = None     # with a CONNACK
        self.connections = self.last_pid = 0
        self.outgoing: dict[int, Outgoing] = {}
        self.incoming: dict[int, tuple[str, int]] = {}
        self.wanted_filters: dict[int, list[str]] = {}
        self.subscribed: set[str] = set()
        self.connack: asyncio.Future[wire.Packet] | None = None
        self.heard_at = 0.0     # the last message or answer

    def now(self) -> float:
        return round(self.loop.time() - self.started_at, 4)

    # ------------------------------------------------------------ connections

    async def connect(self, node: int) -> bool:
        """Tries once; what there was before as connection is of no interest any more."""
        plan = self.plan
        self.connections += 1
        number = self.connections
        self.connack = self.loop.create_future()
        try:
            link = await self._open(number, node)
        except (OSError, asyncio.TimeoutError):
            return False
        props = [(wire.SESSION_EXPIRY, plan.expiry)] if plan.version == wire.V5 and not plan.clean else []
        self.record(Connecting(self.now(), plan.name, node, number, plan.version, plan.clean, plan.expiry))
        link.send(self._connect_packet(number, props))
        lost = asyncio.ensure_future(link.lost.wait())
        await asyncio.wait([self.connack, lost], timeout=self.connack_seconds_max, return_when=asyncio.FIRST_COMPLETED)
        lost.cancel()
        if not self.connack.done() or self.connack.result().reason:
            reason = self.connack.result().reason if self.connack.done() else -1
            by = "refused" if self.connack.done() else "server" if link.lost.is_set() else "silent"
            link.end(by)
            self.record(Ended(self.now(), plan.name, node, number, by, reason))
            return False
        return True

    async def _open(self, number: int, node: int) -> Wire:
        plan = self.plan
        link = Wire(number, node, plan.version, self._take)
        tls = {"ssl": plan.features.tls, "server_hostname": "localhost"} if plan.features else {}
        await asyncio.wait_for(self.loop.create_connection(lambda: link, self.addresses[node], world.MQTT_PORT, **tls), 1)
        return link

    def _connect_packet(self, number: int, props: list[tuple[int, int]]) -> bytes:
        plan = self.plan
        will = wire.Will(plan.will, str(number).encode(), 1) if plan.will else None
        return wire.connect(plan.name, plan.version, plan.clean, 5, props, will, **(LOGIN if plan.features else {}))

    def _start(self, link: Wire, present: bool) -> None:
        """CONNACK: what the session still owes goes first, in its order."""
        name, node = self.plan.name, link.node
        self.record(Connected(self.now(), name, node, link.number, present))
        if self.plan.will:
            self.record(Willing(self.now(), name, node, link.number, self.plan.will, link.number))
        self.connection, link.heard_at = link, self.loop.time()
        if not present:
            for message in self.outgoing.values():
                if not message.received:
                    self.record(GivenUp(self.now(), name, message.topic, message.number))
            self.outgoing.clear()
            self.incoming.clear()
            self.subscribed.clear()
        for pid, message in self.outgoing.items():
            if message.received:
                link.send(wire.ack(wire.PUBREL, pid))
            else:
                self._publish(link, pid, message, True)
        self.subscribe()

    def is_up(self) -> bool:
        return self.connection is not None and not self.connection.lost.is_set()

    def leave(self, by: str) -> None:
        """`client`: with DISCONNECT; `dropped`: without; `forgotten`: the server still has the connection, and only the
        next one of this client ends it."""
        link = self.connection
        if not link:
            return
        self.connection = None
        if by == "client":
            link.send(wire.disconnect())
            if link.transport:
                link.transport.close()
        elif by == "dropped" or by == "silent":
            link.end(by)
        elif link.transport:
            self.loop.call_later(CONNACK_SECONDS_MAX + 1, link.transport.abort)
        self.record(Ended(self.now(), self.plan.name, link.node, link.number, by, -1))

    def look_after(self) -> None:
        """To be called often: pings, and notices what is over."""
        link = self.connection
        if not link:
            return
        now = self.loop.time()
        if link.lost.is_set():
            self.connection = None
            self.record(Ended(self.now(), self.plan.name, link.node, link.number, "server", link.reason))
        elif link.pinged_at > link.heard_at and now - link.pinged_at > SILENT_SECONDS_MAX:
            self.leave("silent")
        elif now - max(link.heard_at, link.pinged_at) > PING_SECONDS:
            link.pinged_at = now
            link.send(wire.pingreq())

    # ------------------------------------------------------------ what it asks for

    def _next_pid(self) -> int:
        while True:
            self.last_pid = self.last_pid % 65535 + 1
            if self.last_pid not in self.outgoing and self.last_pid not in self.wanted_filters:
                return self.last_pid

    def subscribe(self) -> None:
        """Asks for what has not been granted yet."""
        link, missing = self.connection, [f for f in self.plan.filters if f not in self.subscribed]
        if not link or not missing:
            return
        self.wanted_filters.clear()
        pid = self._next_pid()
        self.wanted_filters[pid] = missing
        for name in missing:
            self.record(Subscribing(self.now(), self.plan.name, link.node, name, self.plan.filters[name]))
        link.send(wire.subscribe(pid, [(f, self.plan.filters[f]) for f in missing], version=self.plan.version))

    def publish(self, topic: str, number: int, qos: int, retain: bool = False) -> None:
        assert self.connection
        pid = self._next_pid()
        self.outgoing[pid] = message = Outgoing(topic, number, qos, retain)
        self._publish(self.connection, pid, message, False)

    def _publish(self, link: Wire, pid: int, message: Outgoing, again: bool) -> None:
        self.record(Sent(self.now(), self.plan.name, link.node, message.topic, message.number, message.qos,
                         message.retain, again))
        payload = f"{message.number} ".ljust(self.plan.payload_bytes, ".")
        topic = f"$delayed/{DELAY_SECONDS}/{message.topic}" if message.topic.startswith(DELAYED) else message.topic
        link.send(wire.publish(topic, payload, message.qos, pid, message.retain, again,
                               version=self.plan.version))

    # ------------------------------------------------------------ what it is sent

    def _take(self, link: Wire, packet: wire.Packet) -> None:
        link.heard_at = self.loop.time()
        if packet.type == wire.CONNACK:
            if self.connack and not self.connack.done() and link.number == self.connections:
                self.connack.set_result(packet)
                if not packet.reason:
                    self._start(link, bool(packet.session_present))
        elif packet.type == wire.DISCONNECT:
            link.reason = packet.reason or 0
        elif link is not self.connection or (self.plan.hangs and packet.type == wire.PUBLISH):
            if packet.type == wire.PUBLISH:
                self.record(Unread(self.now(), self.plan.name, link.node, link.number, *message_of(packet)))
        elif packet.type == wire.PUBLISH:
            self._take_message(link, packet)
        elif packet.type in (wire.PUBACK, wire.PUBREC):
            self._take_answer(link, packet)
        elif packet.type == wire.PUBREL:
            self.incoming.pop(packet.pid, None)
            link.send(wire.ack(wire.PUBCOMP, packet.pid))
        elif packet.type == wire.PUBCOMP:
            self.outgoing.pop(packet.pid, None)
        elif packet.type == wire.SUBACK:
            self._take_suback(link, packet)

    def _take_message(self, link: Wire, packet: wire.Packet) -> None:
        self.heard_at = self.loop.time()
        message = message_of(packet)
        # A repeated QoS 2 message is known by its id; the same id with another message is a new one to the application.
        if packet.qos < 2 or self.incoming.get(packet.pid) != message:
            self.record(Got(self.now(), self.plan.name, link.node, link.number, *message, packet.qos, packet.dup,
                            packet.retain))
        if packet.qos == 2:
            self.incoming[packet.pid] = message
        if packet.qos:
            answer = wire.ack(wire.PUBACK if packet.qos == 1 else wire.PUBREC, packet.pid)
            if self.plan.ack_delay:
                self.loop.call_later(self.plan.ack_delay, lambda: link is self.connection and link.send(answer))
            else:
                link.send(answer)

    def _take_answer(self, link: Wire, packet: wire.Packet) -> None:
        self.heard_at = self.loop.time()
        message = self.outgoing.get(packet.pid)
        if not message:
            return
        reason = packet.reason or 0
        if not message.received:
            self.record(Answered(self.now(), self.plan.name, link.node, message.topic, message.number, reason))
        if packet.type == wire.PUBREC and reason < 0x80:
            message.received = True
            link.send(wire.ack(wire.PUBREL, packet.pid))
        else:
            del self.outgoing[packet.pid]

    def _take_suback(self, link: Wire, packet: wire.Packet) -> None:
        for name, reason in zip(self.wanted_filters.pop(packet.pid, []), packet.reasons):
            if reason < 0x80:
                self.subscribed.add(name)
                self.record(Subscribed(self.now(), self.plan.name, link.node, name, reason))
        if len(self.subscribed) < len(self.plan.filters):
            self.loop.call_later(0.3, self.subscribe)
