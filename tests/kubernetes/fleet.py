# SPDX-License-Identifier: Apache-2.0
"""Persistent sessions under traffic, and the comparison of what was acknowledged with what they got.

Each device subscribes to its own topic and to "all". One publisher sends it numbered messages, with QoS 1 or 2. Some
devices stay connected, and the others are away until the end. Clients connect again by themselves, as real ones do."""
import collections
import concurrent.futures
import contextlib
import itertools
import threading
import time

import wire
from mqttlib import Client

STORED = [(wire.SESSION_EXPIRY, 86400)]
PUBLISHERS = 4
PAUSE = 0.04        # between two messages of a publisher
PATIENCE = 15       # a client that waits longer for an answer connects again
OUTAGE_MAX = 300
TRY_AGAIN = (0x88, 0x9C)


class Session:
    """The client's side of a persistent session."""

    def __init__(self, fleet: "Fleet", name: str) -> None:
        self.fleet, self.name = fleet, name
        self.client: Client | None = None
        self.exists = False

    def connected(self) -> Client:
        deadline = time.monotonic() + OUTAGE_MAX
        while not self.client:
            assert time.monotonic() < deadline and not self.fleet.is_cancelled, f"{self.name} cannot connect"
            try:
                self.client = Client(self.fleet.address, timeout=3)
                self.client.timeout = PATIENCE
                connack = self.client.connect(self.name, STORED, expect=None, clean=False)
            except (OSError, AssertionError):
                connack = None
            if not connack or connack.reason:
                assert not connack or connack.reason in TRY_AGAIN, f"{self.name}: {connack!r}"
                self.drop()
                time.sleep(0.5)
            elif self.exists and not connack.session_present:
                self.fleet.faults.append(f"{self.name} was told that it has no session")
        self.exists = True
        return self.client

    def drop(self) -> None:
        if self.client:
            self.client.close()
        self.client = None

    def ask(self, packet: bytes, kind: int, repeated: bytes | None = None) -> wire.Packet:
        """Sends a packet until it is answered, on a new connection each time."""
        while True:
            client = self.connected()
            try:
                return client.send(packet).wait(kind)
            except (OSError, AssertionError):
                self.drop()
                packet = repeated or packet


class Device(Session):
    def __init__(self, fleet: "Fleet", number: int) -> None:
        super().__init__(fleet, f"device-{number}")
        self.qos = 1 + number % PUBLISHERS % 2
        self.acknowledged: list[int] = []
        self.got: list[int] = []
        self.got_broadcasts: set[int] = set()
        self.unreleased: set[int] = set()

    def subscribe(self) -> None:
        suback = self.ask(wire.subscribe(1, [(self.name, 2), ("all", 1)]), wire.SUBACK)
        assert suback.reasons == [2, 1], suback
        self.drop()

    def receive(self, seconds: float) -> None:
        """Takes one packet, if one comes in time."""
        client = self.connected()
        try:
            packet = client.recv(timeout=seconds)
        except (OSError, AssertionError) as error:
            if client.eof or isinstance(error, OSError):
                self.drop()
            return
        with contextlib.suppress(OSError):
            if packet.type == wire.PUBLISH:
                if packet.topic == "all":
                    self.got_broadcasts.add(int(packet.payload))
                elif packet.pid not in self.unreleased:
                    self.got.append(int(packet.payload))
                if packet.qos == 2:
                    self.unreleased.add(packet.pid)
                client.send(wire.ack(wire.PUBREC if packet.qos == 2 else wire.PUBACK, packet.pid))
            elif packet.type == wire.PUBREL:
                self.unreleased.discard(packet.pid)
                client.send(wire.ack(wire.PUBCOMP, packet.pid))

    def stay(self) -> None:
        while not self.fleet.is_over:
            count, since = len(self.got), time.monotonic()
            while len(self.got) == count and time.monotonic() - since < PATIENCE and not self.fleet.is_over:
                self.receive(1)
            if len(self.got) == count:      # a killed pod closes no connection
                self.drop()

    def missing(self) -> list[str]:
        return ([f"message {n}" for n in sorted(set(self.acknowledged) - set(self.got))]
                + [f"broadcast {n}" for n in self.fleet.broadcasts if n not in self.got_broadcasts])

    def collect(self) -> None:
        deadline = time.monotonic() + PATIENCE
        self.connected()
        while self.missing() and time.monotonic() < deadline:
            self.receive(1)
        self.drop()


class Publisher(Session):
    def run(self, staying: list[Device], away: list[Device]) -> None:
        """Every other message is for a device that is connected."""
        targets = itertools.chain.from_iterable(zip(itertools.cycle(staying), itertools.cycle(away)))
        for number, device in enumerate(targets):
            if self.fleet.is_over:
                break
            pid, started = number % 65535 + 1, time.monotonic()
            first, repeated = (wire.publish(device.name, b"%d" % number, device.qos, pid, dup=dup) for dup in (False, True))
            answer = self.ask(first, wire.PUBACK if device.qos == 1 else wire.PUBREC, repeated)
            if answer.reason < 0x80:
                device.acknowledged.append(number)
                if device.qos == 2:
                    self.ask(wire.ack(wire.PUBREL, pid), wire.PUBCOMP)
            self.fleet.answers.append((answer.reason < 0x80, time.monotonic() - started))
            time.sleep(PAUSE)
        self.drop()


class Fleet:
    def __init__(self, address: str, sessions: int, staying: int) -> None:
        self.address, self.staying = address, staying
        self.devices = [Device(self, n) for n in range(sessions)]
        self.faults: list[str] = []
        self.broadcasts: list[int] = []     # acknowledged ones
        self.answers: collections.deque[tuple[bool, float]] = collections.deque()   # (is acknowledged, seconds)
        self.is_over = self.is_cancelled = False
        self.threads: list[threading.Thread] = []

    def start(self) -> None:
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(Device.subscribe, self.devices))
        staying, away = self.devices[:self.staying], self.devices[self.staying:]
        threading.excepthook = lambda failure: self.faults.append(repr(failure.exc_value))
        self.threads = [threading.Thread(target=device.stay) for device in staying]
        self.threads += [threading.Thread(target=Publisher(self, f"publisher-{n}").run, args=(staying[n::PUBLISHERS], away[n::PUBLISHERS]))
                         for n in range(PUBLISHERS)]
        for thread in self.threads:
            thread.daemon = True        # a run that is interrupted must get to removing its Kubernetes
            thread.start()

    def broadcast(self) -> None:
        """Publishes one message for every session."""
        session, number = Session(self, "broadcaster"), len(self.broadcasts)
        answer = session.ask(wire.publish("all", b"%d" % number, 1, 1), wire.PUBACK)
        session.drop()
        assert answer.reason == 0, answer
        self.broadcasts.append(number)

    def summary(self) -> str:
        """The answers that publishers have had since the last call."""
        answers = [self.answers.popleft() for _ in range(len(self.answers))]
        good = sum(is_acknowledged for is_acknowledged, _ in answers)
        return f"{good} acknowledged, {len(answers) - good} refused, longest wait {max(seconds for _, seconds in answers):.1f} s"

    def stop(self, is_cancelled: bool = False) -> None:
        self.is_over, self.is_cancelled = True, is_cancelled
        for thread in self.threads:
            thread.join()

    def reconnect(self, address: str) -> None:
        self.address = address
        for device in self.devices:
            device.drop()

    def verify(self) -> list[str]:
        """Connects every device once more, and returns all that is wrong."""
        self.stop()
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            list(pool.map(Device.collect, self.devices))
        for device in self.devices:
            first = list(dict.fromkeys(device.got))
            if lost := device.missing():
                self.faults.append(f"{device.name} never got {lost}")
            if first != sorted(first):
                self.faults.append(f"{device.name} got its messages out of order: {first}")
            if device.qos == 2 and first != device.got:
                self.faults.append(f"{device.name} got a QoS 2 message twice: {device.got}")
        return self.faults
