# SPDX-License-Identifier: Apache-2.0
"""A web server for the HTTP action, and the clients whose messages a rule sends there."""
import asyncio
import contextlib
import json
import multiprocessing
import time
from collections.abc import Iterator
from typing import Any, cast

from suite import HERE  # noqa: F401
import wire
from broker import Port
from mqttlib import Client


class Taker(asyncio.Protocol):
    """A web server that counts the messages it gets, and says 200."""
    taken: Any
    transport: Any
    rest = b""

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = transport

    def data_received(self, data: bytes) -> None:
        self.rest += data
        while (end := self.rest.find(b"\r\n\r\n")) >= 0:
            size = int(self.rest[:end].lower().split(b"content-length:")[1].split(b"\r\n")[0])
            if len(self.rest) < end + 4 + size:
                return
            self.taken.value += self.rest[end + 4:end + 4 + size].count(b'"x":')
            self.rest = self.rest[end + 4 + size:]
            self.transport.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")


def take(port: int, taken: Any) -> None:
    async def serve() -> None:
        await (await asyncio.get_running_loop().create_server(Taker, "127.0.0.1", port)).serve_forever()

    Taker.taken = taken
    asyncio.run(serve())


@contextlib.contextmanager
def web_server(batch: int) -> Iterator[tuple[dict[str, Any], Any]]:
    """Yields the rule engine's settings for a running server, and the count of the messages that it has taken."""
    port, taken = Port(), cast(Any, multiprocessing.Value("q", 0))
    server = multiprocessing.Process(target=take, args=(port.number, taken), daemon=True)
    server.start()
    try:
        yield {"connectors": {"http": {"srv": {"url": f"http://127.0.0.1:{port.number}"}}},
               "actions": {"http": {"out": {"connector": "srv", "parameters": {"body": "${payload}", "batch_size": batch}}}},
               "rules": {"all": {"sql": 'SELECT payload FROM "in"', "actions": ["http:out"]}}}, taken
    finally:
        server.terminate()
        port.free()


def skip(client: Client, count: int) -> None:
    """Reads so many bytes, without the cost of parsing them."""
    while count:
        if not (data := client.sock.recv(count)):
            raise SystemExit("the broker has closed a connection")
        count -= len(data)


def publish_to_server(clients: list[Client], taken: Any, rounds: int, qos: int = 0) -> int:
    """Returns the number of messages, when the server has them all."""
    piece = b"".join(wire.publish("in", json.dumps({"x": "y" * 1000}).encode(), qos, pid if qos else None, version=4) for pid in range(1, 21))
    total, deadline = taken.value + rounds * 20 * len(clients), time.monotonic() + 120
    for _ in range(rounds):
        for client in clients:
            client.send(piece)
        for client in clients if qos else ():
            skip(client, 20 * 4)
    while taken.value < total:
        if time.monotonic() > deadline:
            raise SystemExit(f"{taken.value} of {total} messages came")
        time.sleep(0.01)
    return rounds * 20 * len(clients)
