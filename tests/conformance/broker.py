# SPDX-License-Identifier: Apache-2.0
"""Starts a broker for a test run and ends it again.

COVEY_BIN names the program: by default build/dev/covey, then build/release/covey of this tree; the word
"mosquitto" takes /usr/sbin/mosquitto, which shows whether a test itself is right. Settings have names of their
own here (the keys of SETTINGS), so that tests do not depend on one broker's configuration words.

With COVEY_EDGE each broker is one node of three that replicate sessions, even the clean ones, so that every client goes
through a tunnel to another node. With COVEY_EDGE=moving the leaders change every second. COVEY_TRANSPORT is "tcp", "tls" or "ws", for all clients
that do not ask for WebSocket themselves.
"""
import atexit
import fcntl
import functools
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import unittest

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# Where the report of a dying broker begins: of a sanitizer, or of a broken assumption.
FAULT = re.compile(r"(ERROR|WARNING): \w+Sanitizer|runtime error:|CHECK failed|[Aa]ssertion")
PORTS = os.environ.get("COVEY_TEST_PORTS", "19300-19399")
MOSQUITTO = "/usr/sbin/mosquitto"
EDGE = os.environ.get("COVEY_EDGE")
TRANSPORT = os.environ.get("COVEY_TRANSPORT", "tcp")

# setting -> (Covey's key, Mosquitto's directive), None where it has none: tests that need it are skipped
SETTINGS = {
    "packet_size_max": ("mqtt.max_packet_size", "max_packet_size"),
    "topic_alias_max": ("mqtt.max_topic_alias", "max_topic_alias"),
    "qos_max": ("mqtt.max_qos_allowed", "max_qos"),
    "retain_available": ("mqtt.retain_available", "retain_available"),
    "wildcard_available": ("mqtt.wildcard_subscription", None),
    "shared_available": ("mqtt.shared_subscription", None),
    "receive_max": ("mqtt.receive_maximum", "max_inflight_messages"),
    "inflight_max": ("mqtt.max_inflight", "max_inflight_messages"),
    "server_keep_alive": ("mqtt.server_keepalive", None),
    "client_id_max": ("mqtt.max_clientid_len", None),
    "response_information": ("mqtt.response_information", None),
    "idle_timeout": ("mqtt.idle_timeout", None),
    "anonymous": ("mqtt.allow_anonymous", "allow_anonymous"),
    "alias_max_outbound": ("mqtt.max_topic_alias_outbound", None),
    "workers": ("node.workers", None),
    "share_strategy": ("mqtt.shared_subscription_strategy", None),
    # NAME:PASSWORD of a user of enhanced authentication with SCRAM-SHA-256; clients without one come in too
    "scram_user": ("authentication.password_file", None),
}


def program():
    """The broker to test, or None when nothing is built yet."""
    name = os.environ.get("COVEY_BIN")
    if name:
        return MOSQUITTO if name == "mosquitto" else os.path.abspath(name)
    for preset in ("dev", "release"):
        path = os.path.join(ROOT, "build", preset, "covey")
        if os.access(path, os.X_OK):
            return path
    return None


def is_mosquitto():
    return os.path.basename(program() or "") == "mosquitto"


def environment():
    """COVEY_* variables of the caller are configuration to the broker: it gets none of them."""
    return {key: value for key, value in os.environ.items() if not key.startswith("COVEY_")}


def preloadable(source, path):
    """Compiles a C file of the tree to a library for LD_PRELOAD; its path."""
    subprocess.run(["gcc", "-O1", "-shared", "-fPIC", "-D_GNU_SOURCE", f"-I{ROOT}", "-o", path, os.path.join(ROOT, source), "-ldl"], check=True)
    os.chmod(path, 0o755)       # some brokers run as another user
    return path


def variant(binary, target):
    """Builds another executable of the build folder of a broker, such as covey-minimal; its path."""
    folder = os.path.dirname(binary)
    if not os.path.exists(os.path.join(folder, "CMakeCache.txt")):
        if os.path.exists(os.path.join(folder, target)):
            return os.path.join(folder, target)
        raise unittest.SkipTest(f"not in a build folder: {binary}")
    # One at a time: tests of the package build in this folder too, and another test would link the program anew
    # while this one starts it.
    done = subprocess.run(["flock", os.path.join(folder, "build.lock"), "cmake", "--build", folder, "--target", target],
                          capture_output=True, text=True, check=False)
    if done.returncode:
        raise AssertionError(done.stdout + done.stderr)
    return os.path.join(folder, target)


def edge_leads(number, is_moving):
    """The environment of a covey-edge (edge_node.c): the first node never leads, and the two others may take turns."""
    return {"EDGE_LEADS": "never"} if not number else {"EDGE_LEADS": str(number % 2)} if is_moving else {}


def open_lock(path):
    """Opens a file for flock(). The file may belong to another user who has run the tests."""
    try:
        return open(path, "rb")
    except FileNotFoundError:
        return open(path, "ab")


class Port:
    """A free port that no other test process takes before it is given back (brokers use SO_REUSEPORT, so
    binding it twice would not fail). With is_unused it has no connections in TIME_WAIT either, which a server
    without SO_REUSEADDR needs."""

    def __init__(self, is_unused=False):
        low, high = (int(p) for p in PORTS.split("-"))
        candidates = list(range(low, high + 1))
        random.shuffle(candidates)
        for number in candidates:
            try:
                self.lock = open_lock(os.path.join(tempfile.gettempdir(), f"covey-test-port-{number}"))
            except OSError:
                continue
            try:
                fcntl.flock(self.lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                with socket.socket() as probe:
                    probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, not is_unused)
                    probe.bind(("127.0.0.1", number))
            except OSError:
                self.lock.close()
                continue
            self.number = number
            return
        raise RuntimeError(f"no free port in {PORTS}")

    def free(self):
        self.lock.close()


def to_yaml(flat):
    """Dotted keys to nested YAML; every scalar in JSON notation, which YAML reads."""
    tree = {}
    for key, value in flat.items():
        *path, last = key.split(".")
        node = tree
        for part in path:
            node = node.setdefault(part, {})
        node[last] = value

    def lines(node, depth):
        for key, value in node.items():
            if isinstance(value, dict):
                yield "  " * depth + key + ":"
                yield from lines(value, depth + 1)
            else:
                yield "  " * depth + f"{key}: {json.dumps(value)}"

    return "\n".join(lines(tree, 0)) + "\n"


class Broker:
    """A running broker with the given settings. Keys with a dot go into Covey's configuration as they are."""

    def __init__(self, settings=None):
        self.settings = dict(settings or {})
        self.binary = program()
        if self.binary is None or not os.access(self.binary, os.X_OK):
            raise RuntimeError(f"no broker to test: {self.binary or 'build/dev/covey'} (see COVEY_BIN)")
        self.dir = tempfile.mkdtemp(prefix="covey-conformance-")
        self.ports = [Port() for _ in range(6 if EDGE else 3)]
        self.port, self.ws_port, self.tls_port = (p.number for p in self.ports[:3])
        self.peers = []
        self.log_path = os.path.join(self.dir, "broker.log")
        self.process, self.starts = None, 0
        try:
            for number in (1, 2) if EDGE else ():
                self.peers.append(self._spawn(self._command(number), number))
            self.start()
        except BaseException:
            self.remove()
            raise

    def _command(self, number=0):
        if is_mosquitto():
            path, content = os.path.join(self.dir, "mosquitto.conf"), self._mosquitto_conf()
            command = [self.binary, "-c", path, "-v"]
        else:
            path, content = os.path.join(self.dir, f"covey{number}.yaml"), to_yaml(self._covey_conf(number))
            command = [self.binary, "foreground", "--config", path]
        with open(path, "w") as file:
            file.write(content)
        return command

    def _covey_conf(self, number):
        data = os.path.join(self.dir, f"data{number}")
        os.makedirs(data, exist_ok=True)
        conf = {
            "node.name": "covey@127.0.0.1", "node.data_dir": data, "node.workers": 2,
            "listeners.tcp.default.bind": f"127.0.0.1:{self.port}",
            "listeners.ws.default.bind": f"127.0.0.1:{self.ws_port}",
            "listeners.ssl.default.enable": False, "listeners.wss.default.enable": False,
            "dashboard.listeners.http.enable": False,
        }
        for key, value in self.settings.items():
            name = SETTINGS[key][0] if key in SETTINGS else key
            if name is None:
                raise unittest.SkipTest(f"Covey cannot be set so: {key}")
            conf[name] = self._users_file(value) if key == "scram_user" else value
            if key == "scram_user":
                conf["mqtt.allow_anonymous"] = True
        if TRANSPORT == "tls" and "listeners.ssl.default.bind" not in conf:
            conf |= self._tls_conf()
        return conf | self._cluster_conf(number) if EDGE else conf

    def _tls_conf(self):
        key, certificate = os.path.join(self.dir, "key.pem"), os.path.join(self.dir, "certificate.pem")
        if not os.path.exists(key):
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes",
                            "-subj", "/CN=localhost", "-keyout", key, "-out", certificate], check=True, capture_output=True)
        return {"listeners.ssl.default.enable": True, "listeners.ssl.default.bind": f"127.0.0.1:{self.tls_port}",
                "listeners.ssl.default.ssl_options.keyfile": key, "listeners.ssl.default.ssl_options.certfile": certificate}

    def _cluster_conf(self, number):
        """Only node 0 has clients."""
        seeds = [f"127.0.0.1:{port.number}" for port in self.ports[3:]]
        conf = {"node.name": f"covey{number}@127.0.0.1", "cluster.enable": True, "cluster.bind": seeds[number],
                "cluster.static.seeds": seeds, "cluster.without_majority": "refuse"}
        return conf | {f"listeners.{kind}.default.enable": False for kind in ("tcp", "ws", "ssl") if number}

    def _spawn(self, command, number=0):
        env = environment() | (edge_leads(number, EDGE == "moving") if EDGE else {})
        with open(self.log_path, "ab") as log:
            return subprocess.Popen(command, stdout=log, stderr=log, stdin=subprocess.DEVNULL, cwd=self.dir, env=env)

    def _users_file(self, user):
        path = os.path.join(self.dir, "users")
        if not os.path.exists(path):
            subprocess.run([self.binary, "passwd", "create", "--file", path, "--scram", "--iterations", "4096", "--batch"],
                           input=user + "\n", text=True, check=True, env=environment())
        return path

    def _mosquitto_conf(self):
        user_lines = ["user root", f"persistence_location {self.dir}/", "persistence true",
                      f"persistence_file store-{self.port}.db"]
        special = {"allow_anonymous": "true"}
        for key, value in self.settings.items():
            name = SETTINGS[key][1] if key in SETTINGS else None
            if name is None:
                raise unittest.SkipTest(f"Mosquitto cannot be set so: {key}")
            special[name] = json.dumps(value)
        local = {k: special.pop(k) for k in ("max_qos", "max_topic_alias") if k in special}
        listener = [f"{k} {v}" for k, v in local.items()]
        return "\n".join(user_lines + [f"{k} {v}" for k, v in special.items()] + [
            f"listener {self.port} 127.0.0.1", *listener,
            f"listener {self.ws_port} 127.0.0.1", "protocol websockets", *listener, ""])

    def start(self, timeout=30):
        command = self._command()
        self.process = self._spawn(command)
        self.starts += 1
        deadline = time.monotonic() + timeout
        awaited = {f"listen on {port}": functools.partial(self._accepts, port) for port in (self.port, self.ws_port)}
        if EDGE:
            awaited["know all partitions"] = functools.partial(self._have_all_logged, "partitions all known")
            awaited["step aside"] = stepped_aside(self._status, {"covey1@127.0.0.1", "covey2@127.0.0.1"})
            awaited["get the shared tables"] = functools.partial(self._have_all_logged, "cluster tables current")
        for what, condition in awaited.items():
            while not condition():
                if self.process.poll() is not None:
                    raise RuntimeError(f"{command} ended with {self.process.returncode}:\n{self.log()}")
                if time.monotonic() > deadline:
                    self.stop()
                    raise RuntimeError(f"{command} does not {what}:\n{self.log()}")
                time.sleep(0.02)

    def _have_all_logged(self, text):
        """Each node has logged the text at each of its starts. They share one log."""
        return self.log().count(text) >= len(self.peers) + self.starts

    def _status(self):
        return subprocess.run([self.binary, "--config", os.path.join(self.dir, "covey0.yaml"), "ctl", "cluster", "status", "--json"],
                              capture_output=True, text=True, env=environment(), check=False).stdout

    @staticmethod
    def _accepts(port):
        try:
            socket.create_connection(("127.0.0.1", port), 1).close()
            return True
        except OSError:
            return False

    def is_alive(self):
        return self.process is not None and self.process.poll() is None

    def stop(self, hard=False):
        """End this process, softly first; hard is kill -9. Returns the exit status."""
        if self.is_alive():
            self.process.send_signal(signal.SIGKILL if hard else signal.SIGTERM)
            try:
                self.process.wait(30)
            except subprocess.TimeoutExpired:
                self.process.kill()
                self.process.wait(30)
        return self.process.returncode if self.process else None

    def restart(self, hard=False):
        """End it and start it again on the same data and ports."""
        self.stop(hard)
        self.start()

    def log(self, since=0):
        with open(self.log_path, "rb") as file:
            file.seek(since)
            return file.read().decode(errors="replace")

    def log_size(self):
        return os.path.getsize(self.log_path)

    def complaint(self):
        """Stops it softly; what was wrong with its life and its end, as text, or None. A sanitizer's report, a broken
        assumption or an exit status other than 0 are wrong even when every test has passed."""
        lived = self.is_alive()
        status = self.stop()
        lines = self.log().splitlines()
        fault = next((n for n, line in enumerate(lines) if FAULT.search(line)), None)
        if fault is not None:
            return "\n".join(["the broker reported a fault:"] + lines[max(0, fault - 5):fault + 40])
        if lived and status != 0 and not is_mosquitto():
            return "\n".join([f"the broker ended with status {status}:"] + lines[-10:])
        return None

    def remove(self):
        """Stop it and delete its files."""
        self.stop()
        for peer in self.peers:
            peer.kill()
            peer.wait(30)
        for port in self.ports:
            port.free()
        if not os.environ.get("COVEY_KEEP"):
            shutil.rmtree(self.dir, ignore_errors=True)


_shared = {}


def complaints():
    """Stops the brokers of this process that tests have shared; what was wrong with them."""
    return [text for text in (each.complaint() for each in _shared.values()) if text]


def shared(settings):
    """One broker per set of settings and test process, started at first use and removed at exit."""
    key = json.dumps(settings, sort_keys=True)
    if key not in _shared:
        _shared[key] = Broker(settings)
        atexit.register(_shared[key].remove)
    return _shared[key]


def _replication(status):
    return json.loads(status() or "{}").get("replication", {})


def leaders_at_rest(status, others):
    """Returns a condition to poll: all partitions have their copies, and their leaders have come to rest among these other nodes.
    status() returns what `covey ctl cluster status --json` prints."""
    def leaders():
        found = _replication(status)
        return [p["leader"] for p in found["partitions"]] if found.get("state") == "safe" else [""]

    def condition():
        before = leaders()
        if not set(before) <= others:
            return False
        time.sleep(0.2)
        return leaders() == before

    return condition


def each_led_once(status, others):
    """Like leaders_at_rest(), for leaders that move: each partition counts once it was seen with its copies under one of the
    other nodes. A slow disk leaves no moment without a handover."""
    seen = set()

    def condition():
        partitions = _replication(status).get("partitions", [])
        seen.update(number for number, p in enumerate(partitions) if p["state"] == "safe" and p["leader"] in others)
        return len(seen) == len(partitions) > 0

    return condition


stepped_aside = each_led_once if EDGE == "moving" else leaders_at_rest


def leaders_still(reason):
    """For a test that cannot run while leaders change."""
    return unittest.skipIf(EDGE == "moving", reason)
