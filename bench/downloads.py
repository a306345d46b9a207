# SPDX-License-Identifier: Apache-2.0
"""The devices of bench/firmware. They download an image, compare each byte, and go to the next node when theirs is lost. They run in a
process of their own with a low priority, so that they do not delay the clients whose pauses are measured."""
import asyncio
import contextlib
import dataclasses
import multiprocessing
import os
import socket
import time

import wire

TOPIC, PERSISTENT = "firmware", [(wire.SESSION_EXPIRY, 3600)]
SLOW_BUFFER_BYTES, READ_BYTES, RETRY_SECONDS = 32768, 1 << 18, 0.2


def device_socket() -> socket.socket:
    """With the segments of Ethernet. Those of the loopback would give each connection of a node a send buffer of megabytes at once."""
    sock = socket.socket()
    sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1460)
    return sock


@dataclasses.dataclass
class Device:
    number: int
    rate: int                       # bytes a second; 0: unlimited
    sock: socket.socket | None      # None: it is offline

    def attach(self, sock: socket.socket) -> None:
        self.sock = sock
        sock.setblocking(False)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, SLOW_BUFFER_BYTES if self.rate else READ_BYTES)

    async def _read(self, most: int) -> bytes:
        assert self.sock
        data = await asyncio.get_running_loop().sock_recv(self.sock, min(most, READ_BYTES))
        if not data:
            raise ConnectionResetError
        return data

    async def _read_exactly(self, count: int) -> bytes:
        data = b""
        while len(data) < count:
            data += await self._read(count - len(data))
        return data

    async def _read_header(self, kind: int) -> int:
        """Returns the length of the packet's body."""
        header = await self._read_exactly(2)
        while header[-1] & 0x80:
            header += await self._read(1)
        if header[0] >> 4 != kind:
            raise ConnectionAbortedError
        return int(wire.Cursor(header[1:]).varint())

    async def connect(self, port: int) -> None:
        sock = device_socket()
        self.attach(sock)
        await asyncio.get_running_loop().sock_connect(sock, ("127.0.0.1", port))
        sock.send(wire.connect(f"device-{self.number}", clean=False, props_=PERSISTENT))
        if (await self._read_exactly(await self._read_header(wire.CONNACK)))[1]:
            raise PermissionError

    async def download(self, image: bytes) -> bool:
        """Returns whether the image is intact."""
        head = await self._read_exactly(await self._read_header(wire.PUBLISH) - len(image))
        at, is_intact = 0, head[:-3] == wire.text(TOPIC)
        while at < len(image):
            data = await self._read(len(image) - at)
            is_intact &= image.startswith(data, at)
            at += len(data)
            await asyncio.sleep(len(data) / self.rate if self.rate else 0)
        assert self.sock
        self.sock.send(wire.ack(wire.PUBACK, int.from_bytes(head[-3:-1])))
        return is_intact


class Downloads:
    """Offline devices connect when half of the others have the image."""

    def __init__(self, devices: list[Device], ports: list[int], image: bytes) -> None:
        self.devices, self.ports, self.image, self.began = devices, ports, image, time.monotonic()
        self.online = sum(device.sock is not None for device in devices)
        context = multiprocessing.get_context("fork")
        self.intact, self.refused = context.Value("i", 0, lock=False), context.Value("i", 0, lock=False)
        self.process = context.Process(target=lambda: asyncio.run(self._run()), daemon=True)
        self.process.start()

    async def _run(self) -> None:
        os.nice(10)
        await asyncio.gather(*map(self._serve, self.devices))

    async def _serve(self, device: Device) -> None:
        while not device.sock and self.intact.value < self.online // 2:
            await asyncio.sleep(RETRY_SECONDS)
        for attempt in range(100):
            with contextlib.suppress(ConnectionError):
                try:
                    if attempt or not device.sock:
                        await device.connect(self.ports[(device.number + attempt) % len(self.ports)])
                    is_intact = await device.download(self.image)
                    self.intact.value += is_intact
                    return
                except PermissionError:
                    self.refused.value += 1
            await asyncio.sleep(RETRY_SECONDS)

    def result(self, seconds_max: float) -> str:
        self.process.join(seconds_max)
        self.process.kill()
        return f"{self.intact.value:,} after {time.monotonic() - self.began:.0f} s" if self.devices else ""
