# SPDX-License-Identifier: Apache-2.0
"""Single nodes as they are after an installation, and the commands that make a cluster of them.

    machines = Machines(3, bridge=netns.Bridge("10.88.0"))      # each in a network namespace, at .10, .11 and .12
    machines[0].client()                                        # harness.Node
    machines.form()                                             # init on the first, its command on the others
    machines.steps                                              # the commands that were typed
    machines.url(0)                                             # the dashboard, for a browser in the namespace bridge.hub

Without a bridge all nodes are on loopback, and the commands get --address. No node has a cluster key in its file."""
import functools
import shlex
import subprocess
from collections.abc import Callable
from typing import Any, TypeVar

import netns
from api import PASSWORD, Api
from cluster import Cluster
from harness import Node, Port, until

COMMAND_SECONDS_MAX = 180
T = TypeVar("T")


def has_carrier(namespace: str) -> bool:
    return " state UP " in subprocess.run(["ip", "-n", namespace, "link", "show", "eth0"], capture_output=True, text=True, check=True).stdout


class Machines(Cluster):
    """settings: for all nodes; each: for each by index. The last node starts first, so the first one is not the oldest."""

    def __init__(self, count: int = 3, settings: dict[str, Any] | None = None, each: dict[int, dict[str, Any]] | None = None,
                 bridge: netns.Bridge | None = None) -> None:
        super().__init__(0, start=False, bridge=bridge)
        self.locks = [Port() for _ in range(2 * count)]
        self.hosts = [f"{bridge.subnet}.{10 + i}" if bridge else "127.0.0.1" for i in range(count)]
        self.addresses = [f"{host}:{7946 if bridge else self.locks[i].number}" for i, host in enumerate(self.hosts)]
        self.http_ports = [lock.number for lock in self.locks[count:]]
        self.steps: list[str] = []
        try:
            for i, host in enumerate(self.hosts):
                own = {"dashboard.listeners.http.enable": True,
                       "dashboard.listeners.http.bind": f"{'0.0.0.0' if bridge else host}:{self.http_ports[i]}"}
                self.nodes.append(Node({**own, **(settings or {}), **(each or {}).get(i, {})}, start=False,
                                       space=bridge.space(host) if bridge else None))
            for node in reversed(self.nodes):
                node.start()
                if bridge:
                    until(functools.partial(has_carrier, node.space), 20, "the carrier")
        except BaseException:
            self.remove()
            raise

    def name(self, i: int) -> str:
        """The name that init and join give the node, unless its file or --name has another."""
        host, port = self.addresses[i].split(":")
        return str(self.nodes[i].settings.get("node.name") or (f"covey@{host}" if port == "7946" else f"covey-{port}@{host}"))

    def url(self, i: int) -> str:
        return f"http://{self.hosts[i]}:{self.http_ports[i]}"

    def on(self, i: int, function: Callable[[], T]) -> T:
        """Runs a function in the network of a node, such as a call of api(i)."""
        result: T = netns.inside(self.nodes[i].space, function) if self.bridge else function()
        return result

    def api(self, i: int, password: str = PASSWORD) -> Api:
        return self.on(i, lambda: Api(self.http_ports[i]).logged_in("admin", password))

    def typed(self, i: int, line: str) -> "subprocess.CompletedProcess[str]":
        """Types a command line that begins with `covey` on a machine."""
        program, *words = shlex.split(line, comments=True)
        assert program == "covey", line
        self.steps.append(line.strip())
        done: "subprocess.CompletedProcess[str]" = self.nodes[i].cli(*words, timeout=COMMAND_SECONDS_MAX)
        return done

    def address_option(self, i: int) -> str:
        return "" if self.bridge else f" --address {self.addresses[i]}"

    def init(self, options: str = "") -> str:
        """Starts the cluster on the first node. Returns the command that it prints."""
        done = self.typed(0, f"covey cluster init{self.address_option(0)} {options}")
        assert done.returncode == 0, done.stderr + self.log()
        return done.stdout.strip()

    def join(self, i: int, command: str) -> str:
        """Pastes that command on another machine. Returns what it says."""
        done = self.typed(i, command + self.address_option(i))
        assert done.returncode == 0, done.stderr + self.log()
        return done.stderr

    def form(self) -> "Machines":
        command = self.init()
        for i in range(1, len(self)):
            self.join(i, command)
        return self.await_healthy() if len(self) > 2 else self

    def await_healthy(self) -> "Machines":
        self.await_state("safe")
        until(lambda: self.nodes[0].cli("ctl", "health").returncode == 0, 60, lambda: self.nodes[0].ask("health"))
        return self
