# SPDX-License-Identifier: Apache-2.0
"""A world like that of world.py whose nodes, network and time are the simulator's (tests/sim/puppet_main.c).

Clients and faults run unchanged, in an event loop that lets simulated time pass where another one would wait. Nothing depends on
the machine, so a seed gives the same history each time.
"""
import asyncio
import contextlib
import itertools
import math
import selectors
import signal
import socket
import subprocess
import tempfile
from typing import Any, Callable, Coroutine, Iterator

from history import Event

STALL_MS_MAX = 3_600_000
END_SECONDS_MAX = 60


class Broken(Exception):
    """The simulator has ended, or a client."""


class Connection(asyncio.Transport):
    """Begins with the first bytes, which say to which worker it goes."""

    def __init__(self, world: "World", number: int, node: "Node", protocol: asyncio.Protocol) -> None:
        super().__init__()
        self.world, self.number, self.node, self.protocol = world, number, node, protocol
        self.has_begun = self.is_over = False

    def write(self, data: bytes | bytearray | memoryview) -> None:
        if self.has_begun:
            self.world.order("send", self.number, data.hex())
        else:
            self.world.order("open", self.number, self.node.index, data.hex())
        self.has_begun = True

    def is_closing(self) -> bool:
        return self.is_over

    def close(self) -> None:
        self.end("close")

    def abort(self) -> None:
        self.end("drop")

    def end(self, order: str | None) -> None:
        if self.is_over:
            return
        self.is_over = True
        del self.world.connections[self.number]
        if order:
            self.world.order(order, self.number)
        self.world.loop.call_soon(self.protocol.connection_lost, None)

    def receive(self, data: bytes) -> None:
        if not self.is_over:
            self.protocol.data_received(data)


class Node:
    def __init__(self, world: "World", number: int) -> None:
        self.world, self.number, self.index, self.address = world, number, number - 1, f"n{number}"
        self.is_running = self.is_ending = False
        self.lines: list[str] = []

    def start(self) -> None:
        self.world.order("start", self.index)
        self.is_running, self.is_ending = True, False
        self.lines.append(" node started ")

    def is_alive(self) -> bool:
        return self.is_running

    def send(self, number: signal.Signals) -> None:
        self.world.order({signal.SIGKILL: "kill", signal.SIGTERM: "stop"}[number], self.index)
        self.is_ending = True
        if number == signal.SIGKILL:
            self.is_running = False
        else:
            self.lines.append(" node stopping ")

    def kill(self) -> None:
        self.send(signal.SIGKILL)

    def stall(self) -> None:
        self.world.order("stall", self.index, STALL_MS_MAX)

    def resume(self) -> None:
        self.world.order("stall", self.index, 0)

    def set_clock(self, offset_seconds: int) -> None:
        self.world.order("clock", self.index, offset_seconds * 1000)

    def fill_disk(self) -> None:
        self.world.order("full", self.index, 1)

    def free_disk(self) -> None:
        self.world.order("full", self.index, 0)

    def new_log_lines(self) -> list[str]:
        lines, self.lines = self.lines, []
        return lines


class Waiter(selectors.SelectSelector):
    def __init__(self, world: "World") -> None:
        super().__init__()
        self.world = world

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if timeout:
            self.world.let_pass(timeout)
        return []


class Loop(asyncio.SelectorEventLoop):
    def __init__(self, world: "World") -> None:
        self.world = world
        super().__init__(Waiter(world))

    def time(self) -> float:
        return self.world.now_ms / 1000

    async def create_connection(self, factory: Callable[[], asyncio.Protocol], address: str,    # type: ignore[override]
                                port: int) -> tuple[Connection, asyncio.Protocol]:
        return self.world.connect(address, factory())

    def run_in_executor(self, executor: Any, function: Callable[..., Any], *arguments: Any) -> "asyncio.Future[Any]":
        """Nothing takes time here, and a thread would bring chance in."""
        done = self.create_future()
        done.set_result(function(*arguments))
        return done


class World:
    """A context. trace: a file for all that happens; its words in capitals count nodes from 0."""

    def __init__(self, program: str, seed: int, trace: str | None) -> None:
        self.now_ms, self.is_traced = 1000, bool(trace)
        self.loop = Loop(self)
        self.nodes = [Node(self, number) for number in (1, 2, 3)]
        self.connections: dict[int, Connection] = {}
        self.numbers = itertools.count(1)
        self.orders: list[str] = []
        self.events: list[Event] = []
        self.events_noted = 0
        self.errors = tempfile.TemporaryFile()
        self.socket, theirs = socket.socketpair()
        self.answers = self.socket.makefile("r", encoding="utf-8")
        with theirs, open(trace or "/dev/null", "wb") as out:
            self.process = subprocess.Popen([program, str(seed), *(["trace"] if trace else [])], stdin=theirs, stdout=out,
                                            stderr=self.errors)

    def __enter__(self) -> "World":
        return self

    def __exit__(self, *_: object) -> None:
        self.loop.close()
        with self.socket, self.answers, contextlib.suppress(OSError):
            self.socket.shutdown(socket.SHUT_WR)
            self.answers.read()
        with self.errors:
            if self.process.wait(END_SECONDS_MAX):
                self.errors.seek(0)
                raise Broken(f"the simulator has ended with {self.process.returncode}\n{self.errors.read().decode(errors='replace')}")

    def run(self, work: Coroutine[Any, Any, None], events: list[Event]) -> None:
        """events: what is added to them goes into the trace."""
        self.events = events
        self.loop.run_until_complete(work)
        rest = asyncio.all_tasks(self.loop)
        for task in rest:
            task.cancel()
        self.loop.run_until_complete(asyncio.wait(rest) if rest else asyncio.sleep(0))

    # ------------------------------------------------------------ as in world.py

    def node(self, number: int) -> Node:
        return self.nodes[number - 1]

    def lose(self, source: int, target: int, percent: int) -> None:
        self.order("lose", source - 1, target - 1, percent)

    def mend_network(self) -> None:
        self.order("mend")

    async def are_linked(self) -> bool:
        return bool(self._look()[0])

    async def left_over(self) -> list[str]:
        names = [f"node {node.number}: {name}" for node in self.nodes for name in ("records.queue", "records.handoff")]
        return [f"{name} is {count}" for name, count in zip(names, self._look()[1:]) if count]

    # ------------------------------------------------------------ the simulator

    def order(self, *words: object) -> None:
        self.orders.append(" ".join(map(str, words)) + "\n")

    def connect(self, address: str, protocol: asyncio.Protocol) -> tuple[Connection, asyncio.Protocol]:
        node = next(node for node in self.nodes if node.address == address)
        if node.is_ending:
            raise ConnectionRefusedError
        connection = Connection(self, next(self.numbers), node, protocol)
        self.connections[connection.number] = connection
        protocol.connection_made(connection)
        return connection, protocol

    def let_pass(self, seconds: float) -> None:
        """Less when something comes."""
        if self.is_traced:
            for event in self.events[self.events_noted:]:
                self.order("note", type(event).__name__ + ":" + ",".join(str(getattr(event, n)) for n in event.__match_args__)
                           .replace(" ", ""))
            self.events_noted = len(self.events)
        self.now_ms = int(self._ask("run", self.now_ms + math.ceil(seconds * 1000)))

    def _look(self) -> list[int]:
        return [int(word) for word in self._ask("look").split()]

    def _ask(self, *words: object) -> str:
        """Works off what is told before the answer."""
        self.order(*words)
        for line in self._lines():
            what, _, rest = line.partition(" ")
            if what in ("now", "seen"):
                return rest
            number, _, text = rest.partition(" ")
            self._take(what, int(number), text)
        raise Broken("the simulator does not answer")

    def _lines(self) -> Iterator[str]:
        orders, self.orders = self.orders, []
        with contextlib.suppress(ConnectionError):
            self.socket.sendall("".join(orders).encode())
            while line := self.answers.readline():
                yield line[:-1]

    def _take(self, what: str, number: int, text: str) -> None:
        if what == "log":
            self.nodes[number].lines.append(text)
        elif what == "down":
            self.nodes[number].is_running = False
        elif connection := self.connections.get(number):
            if what == "data":
                self.loop.call_soon(connection.receive, bytes.fromhex(text))
            else:
                self.loop.call_soon(connection.end, None)
