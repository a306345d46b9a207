# SPDX-License-Identifier: Apache-2.0
"""The devices and the subscriber of their back end: clients of the chaos runs, which write to the ledger of the soak test."""
import asyncio
import collections
import itertools
import ssl

import wire
from backends import HUB
from client import Client, Outgoing, Plan, Wire, message_of
from datacenter import BACK_END, COMMANDS, REPORTS, STATES, TLS_PORT, require
from fleet import PASSWORD
from ledger import Flow, Ledger
from transcript import Answered, Connected, Event, GivenUp

NAMES = [f"device-{number}" for number in range(100)]
RATE, PAYLOAD_BYTES = 2000, 100
# Each device reports once a second, in one write, and a tenth of them do so together. That keeps the load cheap.
TICKS_PER_SECOND = 10
INFLIGHT_MAX = 90           # of a device, below the Receive Maximum of any release
BACKLOG_MAX = 150_000       # devices skip reports beyond this, or a slow machine would fill mqtt.max_mqueue_bytes
KEEP_ALIVE_SECONDS, PING_SECONDS, SILENT_SECONDS_MAX, RETRY_SECONDS = 10, 5, 30, 0.5
SLOW_EVERY, SLOW_SECONDS = 7, 0.5
ANY_NODE = 0
OFFLINE, ONLINE, FORGED = 0, 1, 10**9       # as numbers of messages
QUOTA_EXCEEDED = 0x97


class BufferedWire(Wire):
    """Sends the packets of one turn of the event loop in one TLS record."""
    unsent = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        super().connection_made(transport)
        self.buffer = bytearray()       # a large packet grows in place

    def data_received(self, data: bytes) -> None:
        """A part of a packet is a sign of life too, or a long download would begin again and again."""
        self.heard_at = asyncio.get_running_loop().time()
        super().data_received(data)

    def send(self, data: bytes) -> None:
        if not self.unsent:
            asyncio.get_running_loop().call_soon(self._flush)
        self.unsent += data

    def _flush(self) -> None:
        super().send(self.unsent)
        self.unsent = b""


class Subscriber(Client):
    """Connects through HAProxy, and stays connected while it is switched on."""
    connack_seconds_max = SILENT_SECONDS_MAX

    def __init__(self, plan: Plan, user: str, tls: ssl.SSLContext, ledger: Ledger) -> None:
        super().__init__(plan, {}, self._note)
        self.name, self.user, self.tls, self.ledger = plan.name, user, tls, ledger
        self.states: dict[str, bool] = {}       # whether each device is online, by the last message about it
        self.has_session = False
        self.task: asyncio.Task[None] | None = None

    def switch_on(self) -> None:
        """Drops the connection that the client may still have, as a reboot does."""
        self.switch_off()
        self.task = asyncio.create_task(self._live())

    def switch_off(self) -> None:
        self.hang()
        self.leave("dropped")

    def hang(self) -> None:
        """The client neither reads nor writes any more, and leaves its connection open."""
        if self.task:
            self.task.cancel()
            if self.connection and self.connection.transport and self.is_up():
                self.connection.transport.pause_reading()
        self.task = None

    def is_ready(self) -> bool:
        return bool(self.task) and self.is_up() and len(self.subscribed) == len(self.plan.filters)

    async def _live(self) -> None:
        while True:
            if await self.connect(self.plan.nodes[0]) and (link := self.connection):
                while self.is_up() and self.loop.time() - link.heard_at < SILENT_SECONDS_MAX:
                    try:
                        async with asyncio.timeout(PING_SECONDS):
                            await link.lost.wait()
                    except TimeoutError:
                        link.send(wire.pingreq())
                self.leave("dropped")
            await asyncio.sleep(RETRY_SECONDS)

    async def _open(self, number: int, node: int) -> Wire:
        link = BufferedWire(number, node, self.plan.version, self._take)
        await self.loop.create_connection(lambda: link, HUB, TLS_PORT + node, ssl=self.tls, ssl_handshake_timeout=SILENT_SECONDS_MAX)
        return link

    def _connect_packet(self, number: int, props: list[tuple[int, int]]) -> bytes:
        plan = self.plan
        will = wire.Will(plan.will, b"%d" % OFFLINE, 1, retain=True) if plan.will else None
        return bytes(wire.connect(plan.name, plan.version, plan.clean, KEEP_ALIVE_SECONDS, props, will, self.user, PASSWORD))

    def _take(self, link: Wire, packet: wire.Packet) -> None:
        if self.task:
            super()._take(link, packet)

    def _note(self, event: Event) -> None:
        if isinstance(event, Connected):
            if self.has_session and not event.present:
                self.ledger.violation(f"the session of {self.name} is lost")
            self.has_session = not self.plan.clean

    def _take_message(self, link: Wire, packet: wire.Packet) -> None:
        topic, number = message_of(packet)
        if topic.startswith(STATES) and self.user == BACK_END:
            self.states[topic.removeprefix(STATES)] = number == ONLINE
        else:
            self.ledger.arrive(self.name, topic, number)
        if self.plan.ack_delay:
            self.loop.call_later(self.plan.ack_delay, link.send, wire.ack(wire.PUBACK, packet.pid))
        else:
            link.send(wire.ack(wire.PUBACK, packet.pid))


class Device(Subscriber):
    """Announces itself on each connection, and repeats each message until it is acknowledged."""

    def __init__(self, number: int, tls: ssl.SSLContext, ledger: Ledger) -> None:
        name = NAMES[number]
        super().__init__(Plan(name, (ANY_NODE,), (wire.V311, wire.V5)[number % 2], clean=number % 4 < 2, filters={COMMANDS + name: 1},
                              ack_delay=0 if number % SLOW_EVERY else SLOW_SECONDS, will=STATES + name), name, tls, ledger)
        self.topic, self.neighbour = REPORTS + name, NAMES[number - 1]
        self.unsent: collections.deque[tuple[str, int]] = collections.deque()
        for flow in ((BACK_END, self.topic), (name, COMMANDS + name)):
            ledger.flows[flow] = Flow(is_ordered=False, is_exactly_once=False)

    def _start(self, link: Wire, present: bool) -> None:
        super()._start(link, present)
        self.unsent.appendleft((STATES + self.name, ONLINE))
        self.report(0)
        # The ACL forbids both of these. The ledger knows neither, so it objects if a message arrives.
        link.send(wire.subscribe(self._next_pid(), [(REPORTS + self.neighbour, 1)], version=self.plan.version))
        link.send(wire.publish(REPORTS + self.neighbour, str(FORGED), 1, self._next_pid(), version=self.plan.version))

    def report(self, count: int) -> None:
        """Sends what is to be repeated, and as many of `count` new reports as the window allows."""
        if not self.task or not self.is_up():
            return
        for _ in range(min(len(self.unsent) + count, INFLIGHT_MAX - len(self.outgoing))):
            topic, number = self.unsent.popleft() if self.unsent else (self.topic, self.ledger.next_number(self.topic))
            self.publish(topic, number, 1, retain=topic != self.topic)

    def _publish(self, link: Wire, pid: int, message: Outgoing, again: bool) -> None:
        link.send(wire.publish(message.topic, b"%-*d" % (PAYLOAD_BYTES, message.number), 1, pid, message.retain, again, version=self.plan.version))

    def _note(self, event: Event) -> None:
        if isinstance(event, Answered) and event.reason < 0x80:
            self.ledger.acknowledge(event.topic)
        elif isinstance(event, (Answered, GivenUp)):
            self.unsent.append((event.topic, event.number))
            if isinstance(event, Answered):
                self.ledger.count(refusals(event.reason))
        else:
            super()._note(event)


def refusals(reason: int) -> str:
    """The name of their count in the ledger."""
    return f"refusals with {reason:#x}"


class Fleet:
    def __init__(self, tls: ssl.SSLContext) -> None:
        self.ledger = Ledger()
        self.devices = [Device(number, tls, self.ledger) for number in range(len(NAMES))]
        self.back_end = Subscriber(Plan(BACK_END, (ANY_NODE,), filters={f"{REPORTS}#": 1, f"{STATES}#": 1}), BACK_END, tls, self.ledger)
        self.rate, self.backlog_max = 0, BACKLOG_MAX

    async def start(self) -> None:
        self.reporting = asyncio.create_task(self._report_steadily())
        self.back_end.switch_on()
        await require(self.unready)
        for device in self.devices:
            device.switch_on()
        await require(self.unready)

    def unready(self) -> list[str]:
        return [f"{client.name} is not connected" for client in (self.back_end, *self.devices) if client.task and not client.is_ready()]

    def unanswered(self) -> list[str]:
        return self.unready() or [f"{device.name} gets no acknowledgement" for device in self.devices if device.task and (device.outgoing or device.unsent)]

    def backlog(self) -> int:
        """The number of messages that are on their way."""
        return self.ledger.published.total() - self.ledger.counts["deliveries"] - self.ledger.counts["losses"]

    def report(self, devices: list[Device], count: int) -> None:
        count = max(0, min(count, (self.backlog_max - self.backlog()) // len(devices)))
        for device in devices:
            device.report(count)

    async def _report_steadily(self) -> None:
        loop = asyncio.get_running_loop()
        due = loop.time()
        for tick in itertools.cycle(range(TICKS_PER_SECOND)):
            self.report(self.devices[tick::TICKS_PER_SECOND], self.rate // len(self.devices))
            due = max(due + 1 / TICKS_PER_SECOND, loop.time() - 1)
            await asyncio.sleep(due - loop.time())
