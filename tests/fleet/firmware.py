# SPDX-License-Identifier: Apache-2.0
"""The firmware step: one image for many persistent gateways, of which most read slowly, some hang and some are offline."""
import asyncio
import random
import resource
import ssl
from collections.abc import Callable

import wire
from client import Outgoing, Plan, Wire
from datacenter import BACK_END, FIRMWARE, GATEWAY, remaining, require
from devices import ANY_NODE, Subscriber
from ledger import Ledger
from transcript import Answered, Event, GivenUp
from world import Node

IMAGE = random.Random("firmware").randbytes(900_000)
SPARE_BYTES, SOCKET_BYTES = 512 * 10**6, 128 << 10
PAUSE_SECONDS, LOGINS_AT_ONCE = 0.5, 100


def cap_memory(node: Node) -> None:
    """The cap is relative, because RLIMIT_DATA also counts the unused stacks of threads."""
    assert node.process
    with open(f"/proc/{node.process.pid}/status", encoding="utf-8") as file:
        used = next(1024 * int(line.split()[1]) for line in file if line.startswith("VmData:"))
    resource.prlimit(node.process.pid, resource.RLIMIT_DATA, (used + SPARE_BYTES,) * 2)


def cap_socket_buffers() -> None:
    """For the namespace of HAProxy and the clients. Whole images in their sockets would use up the kernel's memory for TCP,
    which the links between the nodes need too."""
    for name in ("tcp_rmem", "tcp_wmem"):
        with open(f"/proc/sys/net/ipv4/{name}", "w", encoding="ascii") as file:
            file.write(f"4096 {SOCKET_BYTES} {SOCKET_BYTES}")


class Gateway(Subscriber):
    has_image = False

    def __init__(self, number: int, tls: ssl.SSLContext, ledger: Ledger) -> None:
        super().__init__(Plan(f"{GATEWAY}-{number}", (ANY_NODE,), (wire.V311, wire.V5)[number % 2], filters={FIRMWARE: 1}), GATEWAY, tls, ledger)

    def _take_message(self, link: Wire, packet: wire.Packet) -> None:
        if packet.payload != IMAGE:
            self.ledger.violation(f"{self.name} got a damaged image")
        self.has_image = True
        link.send(wire.ack(wire.PUBACK, packet.pid))

    async def read_slowly(self) -> None:
        while not self.has_image:
            transport = self.connection.transport if self.connection and self.is_up() else None
            if transport:
                transport.pause_reading()
            await asyncio.sleep(PAUSE_SECONDS)
            if transport and not transport.is_closing():
                transport.resume_reading()
            await asyncio.sleep(PAUSE_SECONDS / 100)


class Publisher(Subscriber):
    reason: int | None = None

    def _publish(self, link: Wire, pid: int, message: Outgoing, again: bool) -> None:
        link.send(wire.publish(FIRMWARE, IMAGE, 1, pid, False, again, version=self.plan.version))

    def _note(self, event: Event) -> None:
        if isinstance(event, (Answered, GivenUp)):
            self.reason = event.reason if isinstance(event, Answered) else 0x80


async def switch_on(clients: list[Subscriber]) -> None:
    for first in range(0, len(clients), LOGINS_AT_ONCE):
        for client in clients[first:first + LOGINS_AT_ONCE]:
            client.switch_on()
        await require(lambda: [f"{client.name} is not connected" for client in clients[:first + LOGINS_AT_ONCE] if not client.is_ready()])


async def lacking(gateways: list[Gateway]) -> list[str]:
    def names() -> list[str]:
        return [gateway.name for gateway in gateways if not gateway.has_image]
    left = await remaining(names, progress=lambda: len(names()))
    return [f"{len(left)} gateways lack the image: {' '.join(left[:8])}"] if left else []


async def roll_out(count: int, tls: ssl.SSLContext, ledger: Ledger, say: Callable[[str], None]) -> list[str]:
    """Returns the findings. The hanging and the offline gateways reboot only when all others have the image."""
    gateways = [Gateway(number, tls, ledger) for number in range(count)]
    publisher = Publisher(Plan(FIRMWARE, (ANY_NODE,), wire.V5, clean=True), BACK_END, tls, ledger)
    hanging, offline = gateways[0::11], gateways[1::11]
    await switch_on([*gateways, publisher])
    for gateway in hanging:
        gateway.hang()
    for gateway in offline:
        gateway.switch_off()
    reading = [gateway for gateway in gateways if gateway.task]
    slow = [asyncio.create_task(gateway.read_slowly()) for gateway in reading[count // 10:]]
    say("the gateways have subscribed, and the image is published")
    publisher.publish(FIRMWARE, 0, 1)
    await require(lambda: ["the image is not acknowledged"] * (publisher.reason is None))
    findings = [f"the image is answered with {publisher.reason:#x}"] if publisher.reason else await lacking(reading)
    say(f"{sum(gateway.has_image for gateway in gateways)} gateways have the image, and the hanging and offline ones reboot")
    await switch_on([*hanging, *offline])
    findings = findings or await lacking(gateways)
    for task in slow:
        task.cancel()
    for client in (*gateways, publisher):
        client.switch_off()
    return findings
