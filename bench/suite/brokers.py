# SPDX-License-Identifier: Apache-2.0
"""The brokers of bench/brokers: found, asked for their versions, started with a folder and ports of their own, and stopped."""
import contextlib
import getpass
import glob
import os
import re
import shutil
import signal
import string
import subprocess
import tempfile
import time
from collections.abc import Iterator
from dataclasses import dataclass, field

from suite import HERE, Problem, toml_files

import wire
from broker import Port, environment
from mqttlib import Client

NODES_MAX = 3
PORTS = ("port", "tls_port", "ws_port", "link", "spare")       # of each node
START_SECONDS_MAX = 120     # Erlang takes its time on a busy machine
LOG_TAIL = 2000


@dataclass(frozen=True)
class Kind:
    """One descriptor. Its texts have $names in them: see bench/README.md."""
    key: str
    name: str
    program: str
    version: list[str]
    command: list[str]
    helper: list[str]
    login: list[str]
    lacks: frozenset[str]
    files: dict[str, str]
    environment: dict[str, str]
    more_files: dict[str, str]      # of nodes of a cluster, behind the files above
    others_files: dict[str, str]    # of all nodes but the first, behind these
    join: list[str]


@dataclass(frozen=True)
class Setting:
    """What all brokers of a run share."""
    build: str
    cert: str
    key: str
    pin: tuple[str, ...] = ()
    workers: int = 1
    realtime: tuple[str, ...] = ()      # words in front of broker and load where times are measured
    core: int | None = None             # of a broker with one worker

    @property
    def prefix(self) -> tuple[str, ...]:
        """Words in front of the broker's command. Several workers take all cores."""
        return (*(("taskset", "-c", str(self.core)) if self.core is not None and self.workers == 1 else ()), *self.pin)


def read_kind(key: str, table: dict) -> Kind:
    where = f"bench/brokers/{key}.toml"
    cluster = toml_files.take(where, table, "cluster", dict, {})
    is_cluster = bool(cluster)
    kind = Kind(
        key, toml_files.take(where, table, "name", str), toml_files.take(where, table, "program", str),
        toml_files.words(where, table, "version", []), toml_files.words(where, table, "command"),
        toml_files.words(where, table, "helper", []), toml_files.words(where, table, "login", []),
        frozenset(toml_files.words(where, table, "lacks", [])) | (frozenset() if is_cluster else {"cluster"}),
        toml_files.texts(where, table, "files"), toml_files.texts(where, table, "environment"),
        toml_files.texts(where, cluster, "files"), toml_files.texts(where, cluster, "others"),
        toml_files.words(where, cluster, "join", []))
    toml_files.nothing_left(where, table)
    toml_files.nothing_left(where, cluster)
    return kind


def known() -> dict[str, Kind]:
    return {key: read_kind(key, table) for key, table in toml_files.read_all(os.path.join(HERE, "brokers")).items()}


def fill(kind: Kind, text: str, names: dict[str, str]) -> str:
    try:
        return string.Template(text).substitute(names)
    except (KeyError, ValueError) as error:
        raise Problem(f"bench/brokers/{kind.key}.toml: `${error.args[0]}` is no name; $$ stands for a dollar") from None


def program(kind: Kind, build: str) -> str | None:
    """Its path, or None when it is not installed. A pattern means the last that fits."""
    wanted = fill(kind, kind.program, {"build": build})
    if "/" not in wanted:
        return shutil.which(wanted, path=os.environ.get("PATH", os.defpath) + ":/usr/sbin:/usr/local/sbin")
    found = sorted(path for path in glob.glob(wanted) if os.access(path, os.X_OK))
    return found[-1] if found else None


def version(kind: Kind, build: str) -> str:
    if not kind.version:
        return ""
    command = [fill(kind, word, {"program": program(kind, build) or "", "build": build}) for word in kind.version]
    try:
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, env=environment())
    except (OSError, subprocess.TimeoutExpired):
        return "?"
    match = re.search(r"\d+(\.\d+)+", done.stdout + done.stderr)
    return match.group() if match else "?"


@dataclass
class Node:
    """One process of a broker, with what it started."""
    kind: Kind
    number: int
    folder: str
    names: dict[str, str]
    process: subprocess.Popen[bytes] | None = None
    env: dict[str, str] = field(default_factory=dict)

    @property
    def port(self) -> int:
        return int(self.names["port"])

    def command(self, words: list[str]) -> list[str]:
        return [fill(self.kind, word, self.names) for word in words]

    def write(self, is_cluster: bool) -> None:
        parts = [self.kind.files]
        if is_cluster:
            parts += [self.kind.more_files] + ([self.kind.others_files] if self.number else [])
        for name in {name for part in parts for name in part}:
            text = "".join(fill(self.kind, part.get(name, ""), self.names) for part in parts)
            with open(os.path.join(self.folder, name), "w", encoding="utf-8", opener=lambda p, f: os.open(p, f, 0o600)) as file:
                file.write(text.lstrip("\n"))
        self.env = {**environment(), **{k: fill(self.kind, v, self.names) for k, v in self.kind.environment.items()}}

    def start(self, pin: tuple[str, ...]) -> None:
        with open(os.path.join(self.folder, "output"), "ab") as log:
            self.process = subprocess.Popen([*pin, *self.command(self.kind.command)], env=self.env, cwd=self.folder, stdout=log,
                                            stderr=log, stdin=subprocess.DEVNULL, start_new_session=True)

    def tail(self) -> str:
        with open(os.path.join(self.folder, "output"), encoding="utf-8", errors="replace") as log:
            return log.read()[-LOG_TAIL:]

    def client(self) -> Client:
        """Connected; the caller closes it."""
        client = Client(port=self.port, version=wire.V311, timeout=5)
        try:
            login = dict(zip(self.kind.login[::2], self.kind.login[1::2]))
            name, password = login.get("--username"), login.get("--password")
            client.connect(username=name, password=password.encode() if password else None)
        except BaseException:
            client.close()
            raise
        return client

    def wait(self) -> None:
        """Until it takes clients."""
        deadline = time.monotonic() + START_SECONDS_MAX
        while True:
            assert self.process
            if self.process.poll() is not None or time.monotonic() > deadline:
                raise Problem(f"{self.kind.name} does not start:\n{self.tail()}")
            with contextlib.suppress(OSError, AssertionError):
                self.client().close()
                return
            time.sleep(0.02)

    @property
    def pid(self) -> int:
        """Of the process that has the port: a script may have started it."""
        assert self.process
        with open("/proc/net/tcp", encoding="ascii") as file:
            rows = [line.split() for line in file][1:]
        sockets = {f"socket:[{row[9]}]" for row in rows if row[3] == "0A" and int(row[1].split(":")[1], 16) == self.port}
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.getsid(int(pid)) == self.process.pid and any(
                        os.readlink(f"/proc/{pid}/fd/{fd}") in sockets for fd in os.listdir(f"/proc/{pid}/fd")):
                    return int(pid)
        return self.process.pid

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        """Its whole process group. What it has stored is thrown away, so it need not end in order."""
        if self.process:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, how)
            self.process.wait(60)
        self.process = None


def hears(publisher: Node, subscriber: Node) -> bool:
    """Whether a message gets from one node to the other."""
    topic, deadline = f"bench/probe/{publisher.number}/{subscriber.number}", time.monotonic() + START_SECONDS_MAX
    with contextlib.suppress(OSError, AssertionError), subscriber.client() as listening, publisher.client() as speaking:
        listening.subscribe(topic)
        while time.monotonic() < deadline:
            speaking.publish(topic, b"?")
            with contextlib.suppress(AssertionError):
                listening.recv_publish(topic, timeout=0.2)
                return True
    return False


def connect_nodes(kind: Kind, nodes: list[Node]) -> None:
    for node in nodes[1:] if kind.join else []:
        done = subprocess.run(node.command(kind.join), env=node.env, capture_output=True, text=True, timeout=60, check=False)
        if done.returncode:
            raise Problem(f"{kind.name}: node {node.number} does not join: {done.stdout}{done.stderr}")
        node.wait()
    for publisher in nodes:
        for subscriber in nodes:
            if publisher is not subscriber and not hears(publisher, subscriber):
                raise Problem(f"{kind.name}: no message comes from node {publisher.number} to node {subscriber.number}")


@contextlib.contextmanager
def started(kind: Kind, setting: Setting, count: int = 1) -> Iterator[list[Node]]:
    """Nodes that take clients; several are one broker."""
    folder = tempfile.mkdtemp(prefix="covey-bench-")
    ports = {name: Port(is_unused=True) for name in ["common"] + [f"{what}{i}" for what in PORTS for i in range(NODES_MAX)]}
    names = {name: str(port.number) for name, port in ports.items()}
    names |= {"build": setting.build, "program": program(kind, setting.build) or kind.program, "cert": setting.cert,
              "key": setting.key, "workers": str(setting.workers), "user": getpass.getuser()}
    nodes, helper = [], None
    try:
        for number in range(count):
            own = os.path.join(folder, str(number))
            os.makedirs(os.path.join(own, "data"))
            of_node = {what: names[f"{what}{number}"] for what in PORTS}
            nodes.append(Node(kind, number, own, {**names, **of_node, "folder": own, "number": str(number)}))
            nodes[-1].write(count > 1)
        if kind.helper:
            helper = subprocess.Popen(nodes[0].command(kind.helper), env=nodes[0].env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        for node in nodes:
            node.start(setting.prefix)
        for node in nodes:
            node.wait()
        if count > 1:
            connect_nodes(kind, nodes)
        yield nodes
    finally:
        for node in nodes:
            node.stop()
        if helper:
            helper.kill()
            helper.wait()
        for port in ports.values():
            port.free()
        shutil.rmtree(folder, ignore_errors=True)


def make_certificate(folder: str) -> tuple[str, str]:
    """(certificate, key) of ECDSA P-256 for localhost."""
    cert, key = os.path.join(folder, "cert.pem"), os.path.join(folder, "key.pem")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", key,
                    "-out", cert, "-days", "2", "-subj", "/CN=localhost"], check=True, capture_output=True)
    return cert, key
