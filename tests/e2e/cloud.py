# SPDX-License-Identifier: Apache-2.0
"""A stand-in for the MQTT broker of a cloud service, with one session.

It has the limits that AWS IoT Core documents: no QoS 2, a Receive Maximum of 100, a number of publishes a second, and
no retained messages for a filter with wildcards. It sends live messages without the retain flag, and ignores No Local.
Like HiveMQ, it disconnects after a PUBLISH that it denies."""
import contextlib
import socket
import threading
import time
import unittest
from typing import Optional

import wire
from harness import Port

NOT_AUTHORIZED, RATE_TOO_HIGH, QUOTA_EXCEEDED = 0x87, 0x96, 0x97


class Cloud:
    """`rate` is the number of publishes that it takes in a second. `excess` says what it does with the others:
    "refuse", "ignore" or "disconnect". It denies the topics that have "denied", and never answers those with "mute"."""

    def __init__(self, case: unittest.TestCase, rate: Optional[int] = None, excess: str = "refuse",
                 password: Optional[bytes] = None) -> None:
        self.rate, self.excess, self.password = rate, excess, password
        self.lock = Port()
        self.port: int = self.lock.number
        self.accepted: list[tuple[str, bytes]] = []
        self.retained: dict[str, bytes] = {}
        self.prefixes: set[str] = set()     # of the session's filters, which all end with "#"
        self.publishes = self.connects = self.taken = 0
        self.pings = 0      # since the last PUBLISH
        self.turned_away: set[bytes] = set()
        self.has_retry = False
        self.period_began, self.version = 0.0, wire.V5
        self.sock: Optional[socket.socket] = None
        self.guard = threading.RLock()
        self.listener = socket.create_server(("127.0.0.1", self.port))
        threading.Thread(target=self._listen, daemon=True).start()
        case.addCleanup(self._end)

    def numbers(self, topic: str) -> list[int]:
        """The payloads that it has accepted for a topic, in order and without duplicates."""
        return list(dict.fromkeys(int(payload) for name, payload in list(self.accepted) if name == topic))

    def publish(self, topic: str, payload: bytes, retain: bool = False) -> None:
        """A message of another client."""
        with self.guard:
            if retain:
                self.retained[topic] = payload
            if self.sock and any(topic.startswith(prefix) for prefix in self.prefixes):
                self.sock.sendall(wire.publish(topic, payload, version=self.version))

    def hang_up(self) -> None:
        with self.guard, contextlib.suppress(OSError):
            if self.sock:
                self.sock.shutdown(socket.SHUT_RDWR)

    def _end(self) -> None:
        self.hang_up()
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        self.lock.free()

    def _listen(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=(self.listener.accept()[0],), daemon=True).start()

    def _serve(self, sock: socket.socket) -> None:
        data, is_open = b"", True
        with sock, contextlib.suppress(OSError):
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while more := sock.recv(65536):     # reading to the end keeps a reset from overtaking the DISCONNECT
                data += more
                while is_open and (found := wire.split(data)):
                    first, body, _, data = found
                    with self.guard:
                        is_open = self._handle(sock, first, wire.Cursor(body))
                    if not is_open:
                        sock.shutdown(socket.SHUT_WR)

    def _handle(self, sock: socket.socket, first: int, body: wire.Cursor) -> bool:
        """Returns False if the connection is to end."""
        kind = first >> 4
        if kind == wire.CONNECT:
            return self._on_connect(sock, body)
        if kind == wire.PUBLISH:
            return self._on_publish(sock, first, body)
        if kind == wire.SUBSCRIBE:
            pid = body.take(2)
            self._skip_properties(body)
            self.prefixes.add(body.text().removesuffix("#"))
            sock.sendall(wire.packet(wire.SUBACK, 0, pid + (b"\0\1" if self.version == wire.V5 else b"\1")))
        elif kind == wire.PINGREQ:
            sock.sendall(wire.packet(wire.PINGRESP, 0))
            self.pings += 1
        return bool(kind != wire.DISCONNECT)

    def _skip_properties(self, body: wire.Cursor) -> None:
        if self.version == wire.V5:
            body.take(body.varint())

    def _on_connect(self, sock: socket.socket, body: wire.Cursor) -> bool:
        body.text()
        self.version = body.number(1) & 0x7f
        is_v5 = self.version == wire.V5
        if self.password is not None and not body.data.endswith(wire.u16(len(self.password)) + self.password):
            sock.sendall(wire.packet(wire.CONNACK, 0, b"\0\x86\0" if is_v5 else b"\0\4"))
            return False
        limits = wire.props([(wire.RECEIVE_MAX, 100), (wire.MAX_QOS, 1)]) if is_v5 else b""
        sock.sendall(wire.packet(wire.CONNACK, 0, bytes([self.connects > 0, 0]) + limits))
        self.sock, self.connects = sock, self.connects + 1
        return True

    def _is_within_rate(self, message: bytes) -> bool:
        """A limit that was reached also lasts until a message comes again. So it does not end amid the messages that are
        in flight, however slowly a busy machine reads them."""
        self.has_retry |= message in self.turned_away
        if time.monotonic() >= self.period_began + 1 and (self.has_retry or not self.turned_away):
            self.period_began, self.taken, self.has_retry = time.monotonic(), 0, False
            self.turned_away.clear()
        self.taken += 1
        if self.rate is None or self.taken <= self.rate:
            return True
        self.turned_away.add(message)
        return False

    def _on_publish(self, sock: socket.socket, first: int, body: wire.Cursor) -> bool:
        topic = body.text()
        pid = body.number(2) if first & 6 else 0
        self._skip_properties(body)
        self.publishes, self.pings = self.publishes + 1, 0
        if "denied" in topic:
            if self.version == wire.V5:
                sock.sendall((wire.ack(wire.PUBACK, pid, NOT_AUTHORIZED) if pid else b"") + wire.disconnect(NOT_AUTHORIZED))
            return False
        if "mute" in topic:
            return True
        payload = body.take(body.left())
        if not self._is_within_rate(topic.encode() + payload):
            if self.excess == "disconnect":
                sock.sendall(wire.disconnect(RATE_TOO_HIGH))
            elif self.excess == "refuse" and pid:
                sock.sendall(wire.ack(wire.PUBACK, pid, QUOTA_EXCEEDED))
            return self.excess != "disconnect"
        self.accepted.append((topic, payload))
        if pid:
            sock.sendall(wire.ack(wire.PUBACK, pid))
        self.publish(topic, payload, bool(first & 1))
        return True
