# SPDX-License-Identifier: Apache-2.0
"""What the end-to-end tests share: whole broker processes with folders, ports and certificates of their own, and
command lines. The raw MQTT client is tests/conformance/mqttlib.py.

    node = Node({"mqtt.max_mqueue_len": 0})      # configured and started; tls=True adds 8883's and 8084's kind
    node.cli("ping")                             # `covey --config ... ping`, a CompletedProcess with text
    node.kill(); node.start()                    # kill -9, and the same data again

COVEY_BIN=mosquitto takes Debian's Mosquitto where a test allows for it: that shows whether the test is right.
"""
import atexit
import contextlib
import ctypes
import fcntl
import functools
import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable

os.environ.setdefault("COVEY_TEST_PORTS", "19500-19999")
HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
sys.path.insert(0, os.path.join(ROOT, "tests", "conformance"))

import broker  # noqa: E402
import netns  # noqa: E402
import mqttlib  # noqa: E402
import wire  # noqa: E402
from broker import Port, is_mosquitto, to_yaml  # noqa: E402,F401
from observers import Output, Stopwatch  # noqa: E402,F401
from programs import LAST_RELEASE, RELEASE, RELEASE_0_2_0, RELEASE_0_3_0, program, released, variant  # noqa: E402,F401
from programs import release_build, release_program, using_release_build  # noqa: E402,F401
from sanitizers import is_sanitized  # noqa: E402

START_SECONDS_MAX = 20      # generous: a sanitizer build on a busy machine
STOP_SECONDS_MAX = 60
WORKERS = int(os.environ.get("COVEY_WORKERS", 2))
FULL_HASH_COST = {"LD_PRELOAD": ""}     # the environment of a broker without cheap_hashes.c


def scratch(prefix="covey-e2e-"):
    """A folder for this process, removed at its end."""
    path = tempfile.mkdtemp(prefix=prefix)
    if not os.environ.get("COVEY_KEEP"):
        atexit.register(shutil.rmtree, path, ignore_errors=True)
    return path


def series_size(usual: int, full: int) -> int:
    """A number of rounds, or a size: `usual` in `tests/run`, `full` in `tests/run long`."""
    return full if os.environ.get("COVEY_TEST_LONG") else usual


@functools.lru_cache(None)
def _own_folder() -> str:
    return str(scratch())


def made_once(name: str, make: Callable[[str], object]) -> str:
    """The path of a file or folder that make(path) creates once for all modules of a run. Nobody may change it."""
    path = os.path.join(os.environ.get("COVEY_RUN_FOLDER") or _own_folder(), name)
    with open(f"{path}.lock", "a+", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.fstat(lock.fileno()).st_size:
            make(path)
            lock.write("made\n")
    return path


@functools.lru_cache(None)
def preloadable(source: str) -> str:
    """The path of a library for LD_PRELOAD, made from a C file of the tree."""
    return made_once(os.path.basename(source)[:-2] + ".so", functools.partial(broker.preloadable, source))


def environment(more=None):
    """The environment of a broker: names that steer the tests would be taken for misspelt configuration keys."""
    plain = {k: v for k, v in os.environ.items() if not k.startswith("COVEY_")}
    if os.environ.get("COVEY_CHEAP_HASHES"):
        plain["LD_PRELOAD"] = preloadable("tests/e2e/cheap_hashes.c")
    return {**plain, **(more or {})}


_libc = ctypes.CDLL(None)


def process_freeze(process: subprocess.Popen) -> None:
    """SIGSTOP. Returns when all threads stand still: on a busy machine they go on for a while after the signal."""
    process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def die_with_parent():
    """In the child: no broker outlives a test run, however that ends."""
    _libc.prctl(1, signal.SIGKILL)      # PR_SET_PDEATHSIG


_certs = None


def certs():
    """Folder with ca.pem, server.pem/key and alice.pem/key, made once."""
    global _certs
    if _certs is None:
        _certs = scratch("covey-certs-")
        made = made_once("certs", lambda path: subprocess.run([os.path.join(ROOT, "deploy", "make-certs"), "--client", "alice", path], check=True))
        shutil.copytree(made, _certs, dirs_exist_ok=True)
    return _certs


def accepts(port):
    try:
        socket.create_connection(("127.0.0.1", port), 1).close()
        return True
    except OSError:
        return False


def until(condition, seconds, what):
    """Waits for a condition of another process that can only be asked for, not waited for; its value."""
    started = time.monotonic()
    while not (value := condition()):
        waited = time.monotonic() - started
        if waited > seconds:
            raise AssertionError(f"not within {seconds} s: {what() if callable(what) else what}")
        time.sleep(min(0.01 + waited / 10, 0.2))    # most conditions start a process: a long wait asks less often
    return value


class Node:
    """A broker process. settings: dotted configuration keys on top of what every test needs."""

    def __init__(self, settings=None, tls=False, data=None, env=None, start=True, space=None):
        self.dir = tempfile.mkdtemp(prefix="covey-e2e-")
        self.data = data or os.path.join(self.dir, "data")
        self.conf = os.path.join(self.dir, "covey.yaml")
        self.log_path = os.path.join(self.dir, "broker.log")
        self.locks = [Port() for _ in range(4)]
        self.port, self.ws_port, self.tls_port, self.wss_port = (p.number for p in self.locks)
        self.tls, self.env, self.process, self.starts = tls, dict(env or {}), None, 0
        self.space = space      # network namespace to run in, see netns.py
        self.program = None     # another one than program()
        self.is_ending = False
        self.configure(settings or {})
        try:
            if start:
                self.start()
        except BaseException:
            self.remove()
            raise

    # ------------------------------------------------------------ configuration

    def configure(self, settings):
        """Writes the configuration file; what is running does not notice."""
        self.settings = dict(settings)
        with open(self.conf, "w", encoding="utf-8") as file:
            file.write(self._mosquitto_conf() if is_mosquitto() else to_yaml(self._covey_conf()))

    def _covey_conf(self):
        conf = {"node.data_dir": self.data, "node.workers": WORKERS, "dashboard.listeners.http.enable": False}
        for kind, port in (("tcp", self.port), ("ws", self.ws_port), ("ssl", self.tls_port), ("wss", self.wss_port)):
            conf[f"listeners.{kind}.default.bind"] = f"127.0.0.1:{port}"
            if kind in ("ssl", "wss") and not self.tls:
                conf[f"listeners.{kind}.default.enable"] = False
            elif kind in ("ssl", "wss"):
                conf[f"listeners.{kind}.default.ssl_options.certfile"] = os.path.join(certs(), "server.pem")
                conf[f"listeners.{kind}.default.ssl_options.keyfile"] = os.path.join(certs(), "server.key")
        if os.geteuid() != 0:       # some tests look into the process, which is root's to do
            conf["node.core_dumps"] = True
        conf.update(self.settings)
        return {key: value for key, value in conf.items() if value is not None}

    def _mosquitto_conf(self):
        lines = ["user root", "allow_anonymous true", "persistence true", f"persistence_location {self.dir}/",
                 "max_queued_messages 0", "max_inflight_messages 100", f"listener {self.port} 127.0.0.1",
                 f"listener {self.ws_port} 127.0.0.1", "protocol websockets"]
        for port, protocol in ((self.tls_port, "mqtt"), (self.wss_port, "websockets")) if self.tls else ():
            lines += [f"listener {port} 127.0.0.1", f"protocol {protocol}", f"certfile {certs()}/server.pem",
                      f"keyfile {certs()}/server.key"]
        return "\n".join(lines) + "\n"

    # ------------------------------------------------------------ process

    def spawn(self):
        """Starts the process in the foreground and does not wait for anything."""
        command = [program(), "-c", self.conf] if is_mosquitto() else \
            [self.program or program(), "foreground", "--config", self.conf]
        self.starts += 1
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL, cwd=self.dir,
                                            env=environment(self.env), preexec_fn=self._prepare)
        return self

    def _prepare(self):
        die_with_parent()
        if self.space:
            netns.enter(self.space)

    def connect(self, port, seconds=10):
        """A TCP connection to one of its ports."""
        if self.space:
            return netns.connect(self.space, port, seconds)
        return socket.create_connection(("127.0.0.1", port), seconds)

    def accepts(self, port):
        try:
            self.connect(port, 1).close()
            return True
        except OSError:
            return False

    def ctl_socket(self):
        return self.settings.get("node.ctl_socket") or os.path.join(self.data, "ctl.sock")

    def has_ctl(self):
        """Does it listen on its control socket, which is the last that it opens?"""
        with socket.socket(socket.AF_UNIX) as sock:
            try:
                sock.connect(self.ctl_socket())
                return True
            except OSError:
                return False

    def wait_ready(self, seconds=START_SECONDS_MAX):
        """Every listener is open, that of HTTP and the control socket too."""
        deadline = time.monotonic() + seconds
        places = [self.port, self.ws_port] + ([self.tls_port, self.wss_port] if self.tls else [])
        for place in places + ([] if is_mosquitto() else ["ctl"]):
            while not (self.has_ctl() if place == "ctl" else self.accepts(place)):
                if self.process.poll() is not None:
                    raise RuntimeError(f"the broker ended with {self.process.returncode}:\n{self.log()[-4000:]}")
                if time.monotonic() > deadline:
                    raise RuntimeError(f"the broker does not listen on {place}:\n{self.log()[-4000:]}")
                time.sleep(0.002)
        return self

    def start(self):
        return self.spawn().wait_ready()

    def wait_ctl(self):
        """As wait_ready(), of a node whose other listeners cannot be tried from here."""
        until(self.has_ctl, START_SECONDS_MAX, self.log)
        return self

    def is_alive(self):
        return self.process is not None and self.process.poll() is None

    def kill(self):
        """kill -9"""
        if self.is_alive():
            self.process.kill()
        if self.process:
            self.process.wait(30)

    def freeze(self):
        process_freeze(self.process)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def stop(self, seconds=30):
        """SIGTERM; the exit status."""
        if self.is_alive():
            self.process.send_signal(signal.SIGTERM)
        return self.process.wait(seconds) if self.process else None

    def log(self):
        """What the process wrote, of all its starts."""
        if not os.path.exists(self.log_path):
            return ""
        with open(self.log_path, errors="replace", encoding="utf-8") as file:
            return file.read()

    def begin_removal(self) -> None:
        """A sanitizer looks for leaks only at a clean stop. Any other build is killed, which is quicker."""
        if self.is_alive() and not self.is_ending:
            self.is_ending = True
            self.process.send_signal(signal.SIGTERM if is_sanitized(self.process.args[0]) else signal.SIGKILL)
            self.thaw()

    def remove(self):
        self.begin_removal()
        try:
            if self.process:
                self.process.wait(STOP_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            raise AssertionError(f"the broker does not stop:\n{self.log()[-3000:]}") from None
        finally:
            self.kill()
            for lock in self.locks:
                lock.free()
            if not os.environ.get("COVEY_KEEP"):
                shutil.rmtree(self.dir, ignore_errors=True)

    # ------------------------------------------------------------ talking to it

    def cli(self, *words, timeout=30, env=None):
        """`covey --config FILE WORDS`"""
        return covey("--config", self.conf, *words, timeout=timeout, env={**self.env, **(env or {})}, other=self.program)

    def ask(self, *words: str) -> str:
        """What `covey ctl WORDS` prints, read from the control socket; "" when the node does not answer. For conditions
        that are polled: starting the program takes far more processor time than the answer."""
        try:
            with socket.socket(socket.AF_UNIX) as sock:
                sock.settimeout(30)
                sock.connect(self.ctl_socket())
                sock.sendall("".join(f"{word}\0" for word in (*words, "")).encode())
                with sock.makefile("rb") as file:
                    answer = file.read()
        except OSError:
            return ""
        return answer.partition(b"\n")[2].partition(b"\0")[0].decode(errors="replace")     # a status stands on both sides

    def all_nodes(self):
        """Those that serve this node's clients."""
        return [self]

    def counted(self, name: str) -> int:
        """A number of `covey ctl broker metrics`, of all_nodes() together."""
        lines = [line.split(":") for node in self.all_nodes() for line in node.ask("broker", "metrics").splitlines()]
        found = [int(words[1]) for words in lines if words[0].strip() == name]
        assert found, f"no metric {name}"
        return sum(found)

    def client(self, version=wire.V5, **options):
        """A raw connection: tls=True, ws=True, or both."""
        tls, ws = options.pop("tls", False), options.get("ws", False)
        if tls:
            options["sock"] = self.tls_socket(**{k: options.pop(k) for k in ("context",) if k in options})
            return Raw(version=version, **options)
        if self.space:
            options["sock"] = self.connect(self.port)
        return Raw(port=self.ws_port if ws else self.port, version=version, **options)

    def tls_socket(self, context=None):
        raw = self.connect(self.tls_port)
        raw.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return (context or tls_context()).wrap_socket(raw, server_hostname="localhost")


def await_tables(nodes: list[Node], what: Callable[[], str]) -> None:
    """A node of a cluster listens before it has fetched the shared tables from the others, and may refuse clients until then."""
    def is_waiting(node: Node) -> bool:
        log = node.log()
        return (log.rfind("cluster tables awaited") > log.rfind("cluster tables current") or
                log.rfind("cluster acl awaited") > log.rfind("cluster acl no longer awaited"))      # as 0.2.0 words it

    until(lambda: not any(map(is_waiting, nodes)), START_SECONDS_MAX, what)


class EdgeNode(Node):
    """With COVEY_EDGE, a test's node is one of three. It leads no partition, and all its clients have replicated sessions, also the
    clean ones. The two others have its settings, and no clients; with COVEY_EDGE=moving they take turns at leading."""

    def __init__(self, settings=None, **options):
        self.cluster_locks, self.leaders = [Port() for _ in range(3)], []
        self.seeds = [f"127.0.0.1:{lock.number}" for lock in self.cluster_locks]
        super().__init__(settings, **{**options, "start": False})
        self.program, self.env = variant("covey-edge"), {**self.env, **broker.edge_leads(0, False)}
        for number in (1, 2):
            own = {key: value for key, value in self.settings.items() if not key.startswith(("listeners.", "dashboard.", "node."))}
            self.leaders.append(Node({**own, **self._cluster_conf(number)}, env=broker.edge_leads(number, broker.EDGE == "moving"), start=False))
            self.leaders[-1].program = self.program
        try:
            if options.get("start", True):
                self.start()
        except BaseException:
            self.remove()
            raise

    def _cluster_conf(self, number):
        return {**({"node.name": f"leader@n{number}"} if number else {}), "cluster.bind": self.seeds[number], "cluster.static.seeds": self.seeds,
                "cluster.without_majority": "refuse"}

    def _covey_conf(self):
        return {**self._cluster_conf(0), **super()._covey_conf()}

    def all_nodes(self):
        return [self, *self.leaders]

    def start(self):
        for leader in self.leaders:
            if not leader.is_alive():
                leader.spawn()
        super().start()
        leads_nothing = broker.stepped_aside(lambda: self.ask("cluster", "status", "--json"), {"leader@n1", "leader@n2"})
        until(leads_nothing, 3 * START_SECONDS_MAX, self.log)
        await_tables(self.all_nodes(), self.log)
        return self

    def remove(self):
        for node in self.all_nodes():
            node.begin_removal()
        for leader in self.leaders:
            leader.remove()
        super().remove()
        for lock in self.cluster_locks:
            lock.free()


def one_node(reason: str) -> Callable:
    """For a test that cannot run through an edge."""
    return unittest.skipIf(broker.EDGE, reason)


def tls_context(version=None, ca=None, **load):
    """A client context that trusts the trial authority; version pins TLS to one version."""
    context = ssl.create_default_context(cafile=ca or os.path.join(certs(), "ca.pem"))
    if version:
        context.minimum_version = context.maximum_version = version
    if load:
        context.load_cert_chain(**load)
    return context


def covey(*words, timeout=30, env=None, cwd=None, other=None):
    """Runs the program, or the other build of it; output and errors are kept apart."""
    return subprocess.run([other or program(), *words], capture_output=True, text=True, timeout=timeout, stdin=subprocess.DEVNULL,
                          env=environment(env), cwd=cwd, check=False)


class Raw(mqttlib.Client):
    """The raw client with a way to look at what has come, for tests in which connections break at any byte."""

    def poll(self, seconds):
        """Packets that are there or come within this time (it returns with the first ones). self.eof tells that the
        connection is over; a packet that was cut by that is not one."""
        try:
            if not self.inbox and not self.eof:
                self._pull(time.monotonic() + seconds)
        except wire.WireError:
            if not self.eof:
                raise
        except (OSError, ValueError):
            self.eof = True
        found = [self._resolve(p) if p.type == wire.PUBLISH else p for p in self.inbox]
        self.inbox.clear()
        return found


class Case(unittest.TestCase):
    """Each test has brokers of its own; their logs are shown when it fails."""
    longMessage = True

    def run(self, result=None):
        is_marked = any(hasattr(each, "needs_release_build") for each in (self, getattr(self, self._testMethodName)))
        with using_release_build() if is_marked else contextlib.nullcontext():
            return super().run(result)

    def node(self, settings=None, **options):
        node = (EdgeNode if broker.EDGE else Node)(settings, **options)
        self.addCleanup(node.remove)
        self.addCleanup(self._show_log, node)
        return node

    def has_failed(self):
        """For what is to be done at the end of a test."""
        outcome = self._outcome.result
        return any(test is self for test, _ in outcome.failures + outcome.errors)

    def _show_log(self, node):
        if self.has_failed():
            print(f"--- end of the broker's log ({self.id()})\n{node.log()[-3000:]}---", flush=True)

    def logged(self, node, text):
        """The log has it, or gets it now: a client may see what happens before the line is written."""
        until(lambda: any(text in each.log() for each in node.all_nodes()), 20, lambda: f"{text!r} is not in the log:\n{node.log()}")

    def mounted(self, size):
        """A folder that is a small disk of its own."""
        folder = scratch("covey-tmpfs-")
        done = subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "covey-test", folder], capture_output=True,
                              text=True, check=False)
        if done.returncode:
            self.skipTest(f"needs to mount a tmpfs: {done.stderr.strip()}")
        self.addCleanup(subprocess.run, ["umount", "-l", folder], check=True)
        return folder

    def needs_covey(self):
        if is_mosquitto():
            self.skipTest("about Covey only")

    def connected(self, node, client_id=None, props=(), clean=True, connect=None, **options):
        client = node.client(**options)
        self.addCleanup(client.close)
        client.connack = client.connect(client_id, props, clean=clean, **(connect or {}))
        return client
