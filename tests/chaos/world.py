# SPDX-License-Identifier: Apache-2.0
"""The nodes, each in a network namespace of its own, on one bridge, with a folder, a disk and a clock of their own.

The process that makes a World is the hub: it must already be alone in a network and a mount namespace (`unshare --net
--mount`, see main.py). No namespace has a name, so all of them end with the processes, however these end.
"""
import asyncio
import contextlib
import ctypes
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import uuid
from typing import Any, Callable, Iterable

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.insert(0, os.path.join(ROOT, "tests", "conformance"))

from broker import preloadable, to_yaml  # noqa: E402

SUBNET = "10.77.0"
MQTT_PORT, CLUSTER_PORT = 1883, 7946
KILL_SECONDS_MAX = 120     # the kernel of a busy machine takes its time
COPIES_SECONDS_MAX = 60
WAITING = ("records.queue", "records.handoff", "records.delayed", "records.requests")      # of `covey ctl storage`
FAKETIME = "/usr/lib/{}/faketime/libfaketimeMT.so.1"
_CLONE_NEWNET, _CLONE_NEWNS, _MS_BIND, _PR_SET_PDEATHSIG = 0x40000000, 0x20000, 0x1000, 1
_libc = ctypes.CDLL(None, use_errno=True)

# The timers are shorter than the defaults, in the same proportions, so that a run sees deaths and returns within seconds.
# All limits have their defaults.
SETTINGS: dict[str, Any] = {
    "node.workers": 2, "node.shutdown_timeout": "5s",
    "mqtt.allow_anonymous": True,
    "listeners.ws.default.enable": False, "dashboard.listeners.http.enable": False,
    "cluster.probe_interval": "250ms", "cluster.probe_timeout": "120ms", "cluster.gossip_interval": "100ms",
    "cluster.ping_interval": "250ms", "cluster.silence": "700ms", "cluster.push_pull_interval": "2s",
    "cluster.forward_timeout": "2s", "cluster.takeover_delay": "2s", "shared_groups": {"h": {"ack_timeout": "1s"}},
}


def _check(result: int, what: str) -> None:
    if result:
        raise OSError(ctypes.get_errno(), what)


def run(*words: str, text: str | None = None, before: Callable[[], None] | None = None) -> str:
    done = subprocess.run(words, input=text, capture_output=True, text=True, check=False, preexec_fn=before)
    if done.returncode:
        raise OSError(f"{' '.join(words)}: {done.stderr.strip()}")
    return done.stdout


class Space:
    """A network namespace with one address, wired to the hub's bridge."""

    def __init__(self, number: int, address: str) -> None:
        hub = os.open("/proc/self/ns/net", os.O_RDONLY)
        _check(_libc.unshare(_CLONE_NEWNET), "unshare")
        self.fd = os.open("/proc/self/ns/net", os.O_RDONLY)
        _check(_libc.setns(hub, _CLONE_NEWNET), "setns")
        os.close(hub)
        wire = f"node{number}"
        run("ip", "link", "add", wire, "type", "veth", "peer", "name", "eth0", "netns", f"/proc/{os.getpid()}/fd/{self.fd}")
        run("ip", "link", "set", wire, "master", "br0", "up")
        run("ip", "-batch", "-", before=self.enter,
            text=f"link set lo up\naddr add {address}/24 dev eth0\nlink set eth0 up\n")

    def enter(self) -> None:
        """For a child process before it runs another program."""
        _check(_libc.setns(self.fd, _CLONE_NEWNET), "setns")


class Node:
    """A broker process and all that it has."""

    def __init__(self, number: int, folder: str, settings: dict[str, Any], program: str, clock: str | None, disk: str | None) -> None:
        self.number, self.name, self.address = number, f"covey@n{number}", f"{SUBNET}.{10 + number}"
        self.folder, self.data, self.program = folder, os.path.join(folder, "data"), program
        self.conf, self.log_path = os.path.join(folder, "covey.yaml"), folder + ".log"
        self.space = Space(number, self.address)
        self.process: subprocess.Popen[bytes] | None = None
        self.stalled = self.is_ending = False
        self.log_read = 0
        self.clock = os.path.join(folder, "clock") if clock else None
        self.env = {k: v for k, v in os.environ.items() if not k.startswith("COVEY_")}
        if self.clock and clock:
            self.set_clock(0)
            self.env.update(LD_PRELOAD=clock, FAKETIME_TIMESTAMP_FILE=self.clock, FAKETIME_CACHE_DURATION="1",
                            FAKETIME_DONT_FAKE_MONOTONIC="1", FAKETIME_DONT_RESET="1")
        self.boot_id, self.snapshot = folder + ".boot_id", folder + ".snapshot"
        self.disk_fault = folder + ".fault"
        if disk:
            self.env.update(LD_PRELOAD=f"{self.env.get('LD_PRELOAD', '')} {disk}".strip(), COVEY_TEST_DISK_DIR=self.data,
                            COVEY_TEST_DISK_FAULT=self.disk_fault)
        with open(self.conf, "w", encoding="utf-8") as file:
            file.write(to_yaml({
                **SETTINGS, "node.name": self.name, "node.data_dir": self.data,
                "listeners.tcp.default.bind": f"{self.address}:{MQTT_PORT}",
                "cluster.bind": f"{self.address}:{CLUSTER_PORT}", **settings}))

    # ------------------------------------------------------------ process

    def start(self) -> None:
        assert not self.is_alive()
        self.stalled = self.is_ending = False
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen([self.program, "foreground", "--config", self.conf], stdout=log, stderr=log,
                                            stdin=subprocess.DEVNULL, cwd=self.folder, env=self.env,
                                            preexec_fn=self._prepare)

    def _prepare(self) -> None:
        _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
        self.space.enter()
        if os.path.exists(self.boot_id):
            _check(_libc.unshare(_CLONE_NEWNS), "unshare")
            _check(_libc.mount(self.boot_id.encode(), b"/proc/sys/kernel/random/boot_id", None, _MS_BIND, None), "mount")

    def is_alive(self) -> bool:
        return self.process is not None and self.process.poll() is None

    def send(self, number: signal.Signals) -> None:
        self.is_ending |= number in (signal.SIGKILL, signal.SIGTERM)
        if self.process and self.is_alive():
            self.process.send_signal(number)

    def kill(self) -> None:
        self.send(signal.SIGKILL)
        if self.process:
            self.process.wait(KILL_SECONDS_MAX)

    def stall(self) -> None:
        self.send(signal.SIGSTOP)
        self.stalled = True

    def resume(self) -> None:
        self.send(signal.SIGCONT)
        self.stalled = False

    # ------------------------------------------------------------ its surroundings

    def set_clock(self, offset_seconds: int) -> None:
        """Its wall clock is that of the machine and so much more."""
        assert self.clock
        with open(self.clock + ".new", "w", encoding="utf-8") as file:
            file.write(f"{offset_seconds:+d}s\n")
        os.rename(self.clock + ".new", self.clock)

    def wipe(self) -> None:
        shutil.rmtree(self.data)

    def reboot(self) -> None:
        """The node's next process finds that the machine has been started again."""
        with open(self.boot_id, "w", encoding="ascii") as file:
            file.write(f"{uuid.uuid4()}\n")

    def take_snapshot(self) -> None:
        """Copies the data directory while all threads stand still."""
        assert self.process
        self.stall()
        os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
        run("cp", "-a", self.data, self.snapshot)
        self.resume()

    def restore_snapshot(self) -> None:
        self.wipe()
        run("mv", self.snapshot, self.data)
        self.reboot()

    def fill_disk(self) -> None:
        with open(os.path.join(self.folder, "filler"), "wb", buffering=0) as file:
            block = bytes(1 << 20)
            while block:
                try:
                    file.write(block)
                except OSError:
                    block = block[:len(block) // 2]

    def slow_disk(self, is_slow: bool) -> None:
        with open(self.disk_fault, "w", encoding="ascii") as file:
            file.write("slow sync" if is_slow else "")

    def free_disk(self) -> None:
        if os.path.exists(os.path.join(self.folder, "filler")):
            os.remove(os.path.join(self.folder, "filler"))

    # ------------------------------------------------------------ what it tells

    def new_log_lines(self) -> list[str]:
        """Whole lines since the last time."""
        if not os.path.exists(self.log_path):
            return []
        with open(self.log_path, "rb") as file:
            file.seek(self.log_read)
            data = file.read()
        data = data[:data.rfind(b"\n") + 1]
        self.log_read += len(data)
        return data.decode(errors="replace").splitlines()

    async def ctl(self, *words: str, seconds: float = 5) -> str | None:
        """`covey ctl WORDS`, or None when it fails."""
        process = await asyncio.create_subprocess_exec(
            self.program, "--config", self.conf, "ctl", *words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL, env=self.env)
        try:
            output, _ = await asyncio.wait_for(process.communicate(), seconds)
        except asyncio.TimeoutError:
            with contextlib.suppress(ProcessLookupError):   # it may have ended at this moment
                process.kill()
            await process.wait()
            return None
        return output.decode() if process.returncode == 0 else None

    async def status(self) -> dict[str, Any] | None:
        output = await self.ctl("cluster", "status", "--json")
        return json.loads(output) if output else None


class World:
    """disk_mb: each node has a disk of this size in memory, which can be full. clocks: wall clocks can be set.
    slow_disks: disks can be slow. settings: those of the node with an address."""

    def __init__(self, folder: str, program: str, count: int = 3, disk_mb: int = 0, clocks: bool = False, slow_disks: bool = False,
                 settings: Callable[[str], dict[str, Any]] = lambda address: {}) -> None:
        run("ip", "-batch", "-", text="link set lo up\nlink add br0 type bridge\n"
            f"addr add {SUBNET}.1/24 dev br0\nlink set br0 up\n")
        self.folder = folder
        self._rules: dict[tuple[int, int], int] = {}
        secret = os.path.join(folder, "secret")
        with open(secret, "w", encoding="utf-8", opener=lambda p, f: os.open(p, f, 0o600)) as file:
            file.write("a secret for the tests, not for use\n")
        common = {"cluster.secret_file": secret,
                  "cluster.static.seeds": [f"{SUBNET}.{10 + n}:{CLUSTER_PORT}" for n in range(1, count + 1)]}
        clock = FAKETIME.format(os.uname().machine + "-linux-gnu") if clocks else None
        disk = preloadable("tests/io/failing_disk.c", os.path.join(folder, "failing_disk.so")) if slow_disks else None
        self.nodes: list[Node] = []
        for number in range(1, count + 1):
            place = os.path.join(folder, f"n{number}")
            os.makedirs(place)
            if disk_mb:
                run("mount", "-t", "tmpfs", "-o", f"size={disk_mb}m", "none", place)
            self.nodes.append(Node(number, place, {**common, **settings(f"{SUBNET}.{10 + number}")}, program, clock, disk))

    def node(self, number: int) -> Node:
        return self.nodes[number - 1]

    # ------------------------------------------------------------ the network between nodes

    def delay(self, seconds: float) -> None:
        """From now on a packet takes this long from one node to another, because the hub routes it through delay.c."""
        program = os.path.join(self.folder, "delay")
        run("gcc", "-O1", "-D_GNU_SOURCE", "-o", program, os.path.join(ROOT, "tests", "chaos", "delay.c"))
        run("ip", "-batch", "-", text="tuntap add delay mode tun\nlink set delay up\nrule add iif br0 table 1\nroute add default dev delay table 1\n")
        for name, value in (("ip_forward", 1), ("conf/all/rp_filter", 0), ("conf/delay/rp_filter", 0), ("conf/br0/rp_filter", 0)):
            with open(f"/proc/sys/net/ipv4/{name}", "w", encoding="ascii") as file:
                file.write(str(value))
        subprocess.Popen([program, "delay", str(round(seconds * 1e6))], preexec_fn=lambda: _libc.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL))
        for node in self.nodes:
            run("ip", "-batch", "-", before=node.space.enter,
                text="".join(f"route add {other.address} via {SUBNET}.1\n" for other in self.nodes if other is not node))

    def lose(self, source: int, target: int, percent: int) -> None:
        """So many of the packets on their way from one node to another are lost; 100 is a link that is cut, 0 a good one."""
        self._rules[source, target] = percent
        self._set_rules()

    def mend_network(self) -> None:
        self._rules.clear()
        self._set_rules()

    def _set_rules(self) -> None:
        lines = ["table bridge chaos", "delete table bridge chaos", "table bridge chaos {", "chain wires {",
                 "type filter hook prerouting priority 0"]
        for (source, target), percent in self._rules.items():
            chance = "" if percent == 100 else f"numgen random mod 100 < {percent} "
            if percent:
                lines.append(f"ip saddr {SUBNET}.{10 + source} ip daddr {SUBNET}.{10 + target} {chance}drop")
        run("nft", "-f", "-", text="\n".join(lines + ["}", "}", ""]))

    # ------------------------------------------------------------ all together

    async def are_linked(self) -> bool:
        """Each node is alive to each other one, with a link, all of its routes and nothing that waits for it."""
        return all(await asyncio.gather(*(self._is_linked(node) for node in self.nodes)))

    async def _is_linked(self, node: Node) -> bool:
        status = await node.status()
        if not status:
            return False
        up = {m["name"] for m in status["members"] if m["state"] == "alive" and m.get("link") == "up" and m.get("routes_complete")}
        return {n.name for n in self.nodes if n is not node} <= up and status["replication"]["state"] == "safe"

    async def are_histories_recording(self) -> bool:
        rows = await self.nodes[0].ctl("history", "list", "--json") or ""
        return {json.loads(row)["status"] for row in rows.splitlines()} == {"recording"}

    async def await_copies(self) -> None:
        """Until the loss of a disk would be survived, as the nodes say."""
        for _ in range(COPIES_SECONDS_MAX * 5):
            if await self.are_linked():
                return
            await asyncio.sleep(0.2)
        raise TimeoutError("the partitions do not get their copies")

    async def left_over(self) -> list[str]:
        """Messages that wait, in memory or on a disk."""
        left = []
        for node in self.nodes:
            status = await node.status()
            left += [f"node {node.number}: {m['ring_bytes']} bytes wait for {m['name']}"
                     for m in (status["members"] if status else []) if m.get("ring_bytes")]
            store = dict(re.findall(r"^(\S+) +: (\d+)$", await node.ctl("storage") or "", re.M))
            left += [f"node {node.number}: {name} is {store[name]}" for name in WAITING if int(store.get(name, 0))]
        for listing, fields in ((("clients", "list", "--sort", "mqueue_len", "--desc", "--limit", "3"), ("mqueue_len",)),
                                (("shared_groups", "list"), ("backlog", "inflight"))):
            rows = await self.nodes[0].ctl(*listing, "--json")
            left += [f"no answer to {listing[0]} list"] if rows is None else [
                f"{row.get('clientid') or row['topic']}: {field} is {row[field]}"
                for row in map(json.loads, rows.splitlines()) for field in fields if row[field]]
        return left

    def remove(self) -> None:
        """All at once: a busy kernel takes seconds to end a process."""
        for node in self.nodes:
            node.send(signal.SIGKILL)
        each(self.nodes, lambda node: node.kill())


def each(nodes: Iterable[Node], action: Callable[[Node], None]) -> None:
    for node in nodes:
        action(node)
