# SPDX-License-Identifier: Apache-2.0
"""Three nodes as the manual sets them up: by `cluster init` and `join`, behind HAProxy, with TLS, users and an ACL.
The process must be alone in its namespaces, so that its end also ends the nodes."""
import asyncio
import contextlib
import inspect
import json
import os
import re
import signal
import ssl
import subprocess
import time
from collections.abc import Awaitable, Callable
from typing import Any

import world
from backends import HUB, spawn, write
from broker import to_yaml
from fleet import PASSWORD, hashed
from installation import HTTP_PORT
from world import Node

TLS_PORT = 8883     # at HAProxy, TLS_PORT + N leads to node N alone
WORKERS, DELAY_SECONDS = 4, 0.002
WAIT_SECONDS_MAX, POLL_SECONDS = 180, 0.5
BACK_END, GATEWAY, FIRMWARE = "back-end", "gateway", "firmware"
REPORTS, STATES, COMMANDS = "reports/", "states/", "commands/"      # each followed by a device's name
ACL = f"""\
allow all publish {REPORTS}${{username}}
allow all publish {STATES}${{username}}
allow all subscribe {COMMANDS}${{username}}
allow user {BACK_END} subscribe {REPORTS}#
allow user {BACK_END} subscribe {STATES}#
allow user {BACK_END} publish {COMMANDS}#
allow user {BACK_END} publish {FIRMWARE}
allow user {GATEWAY} subscribe {FIRMWARE}
"""
HAPROXY = f"""\
global
    nbthread 1
defaults
    mode tcp
    timeout connect 5s
    timeout client 2h
    timeout server 2h
listen covey
    bind {HUB}:{TLS_PORT}
    balance leastconn
    option httpchk GET /readyz?user_sources=404
    http-check disable-on-404
"""
Problems = Callable[[], list[str] | Awaitable[list[str]]]


async def remaining(problems: Problems, seconds: float = WAIT_SECONDS_MAX, progress: Callable[[], int] = lambda: 0) -> list[str]:
    """Waits until there are no problems. Returns those that remain when progress() has not changed for this time."""
    reached, since = progress(), time.monotonic()
    while True:
        found = problems()
        left = await found if inspect.isawaitable(found) else found
        assert isinstance(left, list)
        if progress() != reached:
            reached, since = progress(), time.monotonic()
        if not left or time.monotonic() - since > seconds:
            return left
        await asyncio.sleep(POLL_SECONDS)


async def require(problems: Problems) -> None:
    if left := await remaining(problems):
        raise TimeoutError(f"after {WAIT_SECONDS_MAX} s: {'; '.join(left[:5])}")


async def ask(node: Node, *words: str) -> str:
    """What `covey ctl WORDS` prints, or "" without an answer. The control socket costs less than a start of the program."""
    with contextlib.suppress(OSError):
        reader, writer = await asyncio.open_unix_connection(os.path.join(node.data, "ctl.sock"))
        with contextlib.closing(writer):
            writer.write("".join(f"{word}\0" for word in (*words, "")).encode())
            async with asyncio.timeout(WAIT_SECONDS_MAX):       # wait_for() may swallow a cancellation
                return (await reader.read()).partition(b"\n")[2].partition(b"\0")[0].decode()
    return ""


async def covey(node: Node, *words: str) -> subprocess.CompletedProcess[str]:
    return await asyncio.to_thread(subprocess.run, [node.program, "--config", node.conf, *words], stdin=subprocess.DEVNULL, capture_output=True,
                                   text=True, env=node.env, timeout=2 * WAIT_SECONDS_MAX, check=False)


async def command(node: Node, *words: str) -> str:
    """The output of `covey WORDS`, which has to succeed."""
    done = await covey(node, *words)
    if done.returncode:
        raise OSError(f"covey {' '.join(words)} fails at {node.name}: {done.stdout}{done.stderr}")
    return done.stdout


async def heap_bytes(node: Node) -> int:
    """0 if the node does not answer."""
    found = re.search(r"heap\.allocated +: (\d+)", await ask(node, "vm", "heap"))
    return int(found[1]) if found else 0


class Datacenter:
    def __init__(self, folder: str, program: str, users: list[str], delay_seconds: float = DELAY_SECONDS, disk_mb: int = 0) -> None:
        """delay_seconds: from one node to another, each way. disk_mb: each node has a disk of this size in memory."""
        self.folder, self.users, self.ca_file = folder, [*users, BACK_END, GATEWAY], os.path.join(folder, "certs", "ca.pem")
        world.run(os.path.join(world.ROOT, "deploy", "make-certs"), os.path.join(folder, "certs"), HUB)
        self.tls = ssl.create_default_context(cafile=self.ca_file)
        self.world = world.World(folder, program, disk_mb=disk_mb)
        self.world.delay(delay_seconds)
        self.nodes = self.world.nodes

    async def _install(self, node: Node, settings: dict[str, Any]) -> None:
        async def silent() -> list[str]:
            return [] if await ask(node, "status") else [f"{node.name} does not start"]
        write(node.folder, "covey.yaml", to_yaml({"node.name": node.name, "node.data_dir": node.data, "node.workers": WORKERS,
                                                  "dashboard.listeners.http.bind": f"0.0.0.0:{HTTP_PORT}", **settings}))
        node.start()
        await require(silent)

    async def set_up(self, gateways: int = 0) -> None:
        first, *others = self.nodes
        await self._install(first, {
            "authentication.password_file": write(self.folder, "users", "".join(f"{user}:{hashed(PASSWORD)}\n" for user in self.users)),
            "authorization.file": write(self.folder, "acl.conf", ACL),
            "listeners.ssl.default": {"bind": f"0.0.0.0:{TLS_PORT}", "proxy_protocol": True, "proxy_protocol_trusted": [HUB], "ssl_options": {
                "certfile": f"{self.folder}/certs/server.pem", "keyfile": f"{self.folder}/certs/server.key"}}})
        await command(first, "cluster", "init", "--share")
        for node in others:
            await self.join(node, first)
        await require(self.unhealthy)
        servers = {node.number: f"    server n{node.number} {node.address}:{TLS_PORT} send-proxy-v2" for node in self.nodes}
        balanced = "".join(f"{server} check port {HTTP_PORT} on-marked-down shutdown-sessions\n" for server in servers.values())
        direct = "".join(f"listen n{number}\n    bind {HUB}:{TLS_PORT + number}\n{server}\n" for number, server in servers.items())
        spawn(self.folder, "haproxy", "-db", "-n", str(400 + 2 * gateways), "-f", write(self.folder, "haproxy.cfg", HAPROXY + balanced + direct))

    async def join(self, node: Node, member: Node) -> None:
        """Starts an empty node. It gets its listener, users and ACL from the cluster, so it serves no device before it is a member."""
        await self._install(node, {})
        await command(node, *(await command(member, "cluster", "init")).split()[1:])

    async def upgrade(self, node: Node, program: str) -> None:
        await command(node, "ctl", "cluster", "drain", "--wait", str(WAIT_SECONDS_MAX))
        node.send(signal.SIGTERM)
        await require(lambda: [f"{node.name} does not stop"] * node.is_alive())
        node.program = program
        node.start()
        await require(self.unsafe)

    async def unsafe(self) -> list[str]:
        return [] if await self.world.are_linked() else ["the cluster lacks links or replicas"]

    async def unhealthy(self) -> list[str]:
        for node in self.nodes:
            if (done := await covey(node, "ctl", "health")).returncode:
                return [f"ctl health is red at {node.name}: {done.stdout}{done.stderr}"]
        return []

    def unbalanced(self) -> list[str]:
        """The nodes to which HAProxy sends no clients, by its log."""
        with open(os.path.join(self.folder, "haproxy.log"), encoding="utf-8") as file:
            states = dict(re.findall(r"Server covey/(\w+) is (UP|DOWN)", file.read()))
        return [f"HAProxy does not use {name}" for name, state in states.items() if state == "DOWN"]

    async def leader_of(self, client_id: str) -> Node:
        found: list[Node] = []

        async def unknown() -> list[str]:
            answer = await ask(self.nodes[0], "api", f"/clients/{client_id}")
            found.extend(node for node in self.nodes if f'"session_node":{json.dumps(node.name)}' in answer)
            return [] if found else [f"{client_id} has no leader: {answer}"]
        await require(unknown)
        return found[0]
