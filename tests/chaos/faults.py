# SPDX-License-Identifier: Apache-2.0
"""What is done to the nodes: a plan from a seed, and how each fault is carried out."""
import asyncio
import random
import signal
from dataclasses import dataclass
from typing import Awaitable, Callable

from world import Node, World

SHORT, LONG = (0.2, 0.7), (2.5, 4.5)    # seconds; the longer ones are deaths, see world.SETTINGS
KINDS = {
    "calm": "nothing",
    "kill": "kill -9 of one node",
    "kill2": "kill -9 of two nodes at once",
    "killall": "kill -9 of all nodes, started again at once",
    "power": "kill -9 of all nodes, started again seconds apart",
    "rolling": "SIGTERM and start, one node after the other",
    "stall": "a node stands still, for a moment or until it is taken for dead",
    "cut": "no packet between two nodes",
    "oneway": "no packet from one node to another one, but back",
    "isolate": "no packet between one node and the others",
    "loss": "packets between all nodes are lost at random",
    "full": "the disk of a node is full",
    "slow": "each sync of a node's disk takes 500 ms",
    "clock": "the wall clock of a node is set",
    "wrongclock": "the machine of a node restarts with a clock that is hours early or late, and is corrected later",
}
LOST_DISK = {"wipe": "not with --serve: kill -9 of one node, which starts again with an empty disk",
             "olddisk": "not with --serve: kill -9 of one node, which starts again from an earlier snapshot of its disk"}
NODES_OF = {"kill": 1, "wipe": 1, "stall": 1, "isolate": 1, "full": 1, "slow": 1, "clock": 1, "calm": 0, "kill2": 2, "cut": 2, "oneway": 2,
            "olddisk": 1, "wrongclock": 1}
NETWORK = {"cut", "oneway", "isolate", "loss"}


@dataclass(frozen=True)
class Step:
    """wait: seconds since the last one ended; lengths: how long each part of it takes."""
    wait: float
    kind: str
    nodes: tuple[int, ...]
    lengths: tuple[float, ...]
    amount: int = 0
    together: bool = False      # with the one before

    def __str__(self) -> str:
        where = "+".join(str(n) for n in self.nodes)
        return f"{self.kind}({where}, {'/'.join(f'{s:.1f}' for s in self.lengths)} s{f', {self.amount}' if self.amount else ''})"


def plan(seed: int, kinds: list[str], seconds: float, nodes_n: int = 3, longest: float = 0) -> list[Step]:
    """Steps of these kinds that take about so long together. With `longest`, each fault of one part lasts nearly so long."""
    dice, steps, total = random.Random(f"faults {seed}"), [], 0.0
    pairs = random.Random(f"together {seed}")
    while total < seconds or not steps:
        kind = dice.choice(kinds)
        count = NODES_OF.get(kind, nodes_n)
        nodes = tuple(dice.sample(range(1, nodes_n + 1), count))
        parts = count if kind in ("power", "rolling") else 1
        lengths = tuple(dice.uniform(*(SHORT if dice.random() < 0.5 or kind == "rolling" else LONG)) for _ in range(parts))
        lengths = (longest * dice.uniform(0.9, 1),) if longest and parts == 1 else lengths
        amount = {"loss": dice.randint(5, 40), "clock": dice.choice((-7200, -60, 60, 7200))}.get(kind, 0)
        amount = dice.choice((-8, -2, 2, 8)) * 3600 if kind == "wrongclock" else amount
        # One fault of the network and one of the nodes may be at work at once.
        together = bool(steps) and not steps[-1].together and (kind in NETWORK) != (steps[-1].kind in NETWORK) and \
            pairs.random() < 0.5
        steps.append(Step(dice.uniform(0.2, 1.2), kind, nodes, lengths, amount, together))
        total += steps[-1].wait + sum(lengths)
    return steps


async def kill_all(nodes: list[Node]) -> None:
    """A process may take its time to end, and the clients go on meanwhile."""
    for node in nodes:
        node.send(signal.SIGKILL)
    await asyncio.gather(*(asyncio.to_thread(node.kill) for node in nodes))


class Faults:
    """note(kind, nodes, over, text) is told of each beginning and end."""

    def __init__(self, world: World, note: Callable[[str, tuple[int, ...], bool, str], None]) -> None:
        self.world, self.note = world, note
        self.changing = asyncio.Lock()

    async def carry_out(self, steps: list[Step]) -> None:
        for step, then in zip(steps, [*steps[1:], None]):
            if not step.together:
                await asyncio.gather(*(self._one(s) for s in (step, then) if s is step or s and s.together))

    async def _one(self, step: Step) -> None:
        await asyncio.sleep(step.wait)
        nodes = [self.world.node(n) for n in step.nodes]
        ways: dict[str, Callable[[Step, list[Node]], Awaitable[None]]] = {
            "power": self._power, "rolling": self._rolling, "kill": self._kill, "kill2": self._kill, "killall": self._kill,
            "wipe": self._wipe, "olddisk": self._restore, "wrongclock": self._reboot}
        if step.kind == "olddisk":
            await self._snapshot(step, nodes[0])
        if step.kind in LOST_DISK:
            await self.world.await_copies()
        await self._noted(step.kind, step, str(step), ways.get(step.kind, self._for_a_while)(step, nodes))
        if step.kind == "wrongclock":
            await self._correct_clock(step, nodes[0])

    async def _noted(self, kind: str, step: Step, text: str, action: Awaitable[None]) -> None:
        self.note(kind, step.nodes, False, text)
        await action
        self.note(kind, step.nodes, True, "")

    async def _snapshot(self, step: Step, node: Node) -> None:
        """The step's length is the age of the snapshot."""
        await self.world.await_copies()
        await self._noted("stall", step, f"snapshot({node.number})", asyncio.to_thread(node.take_snapshot))
        await asyncio.sleep(step.lengths[0])

    async def _restore(self, step: Step, nodes: list[Node]) -> None:
        await kill_all(nodes)
        await asyncio.to_thread(nodes[0].restore_snapshot)
        nodes[0].start()

    async def _reboot(self, step: Step, nodes: list[Node]) -> None:
        await kill_all(nodes)
        nodes[0].set_clock(step.amount)
        nodes[0].reboot()
        nodes[0].start()

    async def _correct_clock(self, step: Step, node: Node) -> None:
        """Until then the node counts as healthy: a wrong clock excuses nothing."""
        await self.world.await_copies()
        await asyncio.sleep(step.lengths[0])
        await self._noted("clock", step, f"corrected({node.number})", asyncio.to_thread(node.set_clock, 0))

    async def _kill(self, step: Step, nodes: list[Node]) -> None:
        await kill_all(nodes)
        await asyncio.sleep(0 if step.kind == "killall" else step.lengths[0])
        for node in nodes:
            node.start()

    async def _wipe(self, step: Step, nodes: list[Node]) -> None:
        await kill_all(nodes)
        await asyncio.sleep(step.lengths[0])
        nodes[0].wipe()
        nodes[0].start()

    async def _power(self, step: Step, nodes: list[Node]) -> None:
        await kill_all(nodes)
        for node, length in zip(nodes, step.lengths):
            node.start()
            await asyncio.sleep(length)

    async def _rolling(self, step: Step, nodes: list[Node]) -> None:
        for node, length in zip(nodes, step.lengths):
            node.send(signal.SIGTERM)
            while node.is_alive():
                await asyncio.sleep(0.02)
            node.start()
            await asyncio.sleep(length)

    async def _for_a_while(self, step: Step, nodes: list[Node]) -> None:
        await self._change(self._begin, step, nodes)
        await asyncio.sleep(step.lengths[0])
        await self._change(self._end, step, nodes)

    async def _change(self, how: Callable[[Step, list[Node]], None], step: Step, nodes: list[Node]) -> None:
        """The kernel of a busy machine may take seconds for it, and the clients go on meanwhile."""
        async with self.changing:
            await asyncio.to_thread(how, step, nodes)

    def _begin(self, step: Step, nodes: list[Node]) -> None:
        if not nodes:
            return
        a, b = step.nodes[0], step.nodes[-1]
        every = [node.number for node in self.world.nodes]
        others = [n for n in every if n != a]
        pairs = {"cut": [(a, b), (b, a)], "oneway": [(a, b)],
                 "isolate": [(a, n) for n in others] + [(n, a) for n in others],
                 "loss": [(x, y) for x in every for y in every if x != y]}
        for source, target in pairs.get(step.kind, []):
            self.world.lose(source, target, step.amount or 100)
        if step.kind == "stall":
            nodes[0].stall()
        elif step.kind == "full":
            nodes[0].fill_disk()
        elif step.kind == "slow":
            nodes[0].slow_disk(True)
        elif step.kind == "clock":
            nodes[0].set_clock(step.amount)

    def _end(self, step: Step, nodes: list[Node]) -> None:
        if step.kind == "stall":
            nodes[0].resume()
        elif step.kind == "full":
            nodes[0].free_disk()
        elif step.kind == "slow":
            nodes[0].slow_disk(False)
        elif step.kind != "clock":      # a clock that was set stays so
            self.world.mend_network()
