# SPDX-License-Identifier: Apache-2.0
"""A client that is banned for longer than any run, and keeps trying each node."""
import asyncio
from typing import Callable

from client import Client, Plan
from features import Features
from transcript import Connected, Ended, Event
from world import Node, World

CLIENT_ID = "banned"
BANNED = 0x8A
RETRY_SECONDS = 0.2


class BannedClient:
    """on_admitted gets the number of each node that lets it in."""

    def __init__(self, world: World, features: Features | None, on_admitted: Callable[[int], None]) -> None:
        self.world, self.features, self.on_admitted = world, features, on_admitted
        self.judged_by: set[int] = set()

    async def ban(self) -> bool:
        """The ban is shorter than the error of a wrong clock."""
        return await self.world.nodes[0].ctl("ban", "add", "clientid", CLIENT_ID, "--for", "90m") is not None

    async def is_listed(self) -> bool:
        return all([CLIENT_ID in (await node.ctl("ban", "list", "--json") or "") for node in self.world.nodes])

    def is_judged(self) -> bool:
        """Each node has admitted the client, or has named the ban as its reason."""
        return len(self.judged_by) == len(self.world.nodes)

    async def keep_trying(self, node: Node) -> None:
        client = Client(Plan(CLIENT_ID, (node.number,), clean=True, features=self.features), {node.number: node.address}, self._take)
        while True:
            if await client.connect(node.number) and client.is_up():
                client.leave("client")
            await asyncio.sleep(RETRY_SECONDS)

    def _take(self, event: Event) -> None:
        if isinstance(event, Connected):
            self.on_admitted(event.node)
        if isinstance(event, Connected) or isinstance(event, Ended) and event.reason == BANNED:
            self.judged_by.add(event.node)
