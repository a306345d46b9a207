# SPDX-License-Identifier: Apache-2.0
"""The HTTP server of the nodes' rule. It comes and goes."""
import asyncio
import contextlib
import random
import re
from typing import Any, Callable

from transcript import REQUESTED
from world import SUBNET

ADDRESS, PORT = f"{SUBNET}.1", 8080
UP_SECONDS, AWAY_SECONDS = (0.5, 3.0), (0.5, 2.5)


def settings(mountpoint: str) -> dict[str, Any]:
    """A rule sees whole topics."""
    sql = f'SELECT substr(topic, {len(mountpoint)}) AS topic, payload FROM "{mountpoint}{REQUESTED}#"'
    return {"rule_engine.connectors": {"http": {"server": {"url": f"http://{ADDRESS}:{PORT}"}}},
            "rule_engine.actions": {"http": {"hook": {"connector": "server", "parameters": {
                "body": "${topic} ${payload}", "headers": {"Content-Type": "text/plain"}}}}},
            "rule_engine.rules": {"all": {"sql": sql, "actions": ["http:hook"]}}}


class Server:
    """take(topic, number) is told of each request that is answered with success."""

    def __init__(self, seed: int, take: Callable[[str, int], None]) -> None:
        self.random, self.take = random.Random(f"{seed} server"), take
        self.connections: set[asyncio.StreamWriter] = set()
        self.stays = False

    async def live(self) -> None:
        while True:
            listener = await asyncio.start_server(self._serve, ADDRESS, PORT)
            await asyncio.sleep(self.random.uniform(*UP_SECONDS))
            while self.stays:
                await asyncio.sleep(1)
            listener.close()
            for writer in list(self.connections):
                writer.transport.abort()
            await asyncio.sleep(self.random.uniform(*AWAY_SECONDS))

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.connections.add(writer)
        with contextlib.suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
            while True:
                length = re.search(rb"(?i)content-length: (\d+)", await reader.readuntil(b"\r\n\r\n"))
                if length and (words := (await reader.readexactly(int(length[1]))).split()):     # else a health check
                    self.take(words[0].decode(), int(words[1]))
                writer.write(b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")
        self.connections.discard(writer)
        writer.close()
