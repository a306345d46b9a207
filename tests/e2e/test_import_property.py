# SPDX-License-Identifier: Apache-2.0
"""covey import mosquitto: Covey never allows more than Mosquitto without having said so.

A seed makes a configuration. Mosquitto runs it, Covey runs what the importer makes of it, and the same clients log
in, subscribe and publish at both. COVEY_SEEDS (`run --seeds N`) is the number of seeds, COVEY_SEED the first one.
"""
import base64
import contextlib
import dataclasses
import hashlib
import json
import os
import random
import shutil
import socket
import ssl
import subprocess
import unittest
from typing import Any, Iterator, Optional

import wire
from broker import Port
from harness import Case, Raw, accepts, certs, covey, die_with_parent, environment, program, scratch, series_size, tls_context, until

DYNSEC = next(path for arch in sorted(os.listdir("/usr/lib"))
              if os.path.exists(path := f"/usr/lib/{arch}/mosquitto_dynamic_security.so"))
USERS = ("anna", "bob", "alice", "a+b")     # alice is the name in the certificate
TOPICS = ("a", "a/b", "a/b/c", "a/x", "b/b", "dev/anna", "dev/bob", "dev/g-0", "dev/%u", "$x/b")
FILTERS = ("#", "+/#", "a/#", "a/+", "+/b", "a/b/#", "dev/#", "dev/+", "$x/#", *TOPICS)
PATTERNS = ("dev/%u", "dev/%c", "%u/#", "+/%c", "a/#", "+/b", "#")
Fact = tuple[Any, ...]


def password_hash(password: str) -> tuple[str, str]:
    salt = hashlib.sha256(password.encode()).digest()[:12]
    return base64.b64encode(salt).decode(), base64.b64encode(hashlib.pbkdf2_hmac("sha512", password.encode(), salt, 101)).decode()


class Configuration:
    """The files of one seed. The user "warden" may do everything wherever it comes in, so that there are messages."""

    def __init__(self, seed: int, ports: list[int]) -> None:
        self.random = random.Random(seed)
        self.files: dict[str, str] = {}
        self.ports = ports[:self.random.randint(1, len(ports))]
        self.tls_ports: set[int] = set()
        self.has_dynsec = self.has_name_as_id = False
        self.is_per_listener = self.chance(0.5)
        lines = ["user root"] if os.geteuid() == 0 else []
        lines += ["per_listener_settings true"] if self.is_per_listener else self.access()
        if self.chance(0.1):
            lines.append("clientid_prefixes g-")
        blocks = [self.listener(port) for port in self.ports]
        if len(blocks) > 1 and self.chance(0.3):
            self.files["conf.d/more.conf"] = "\n".join(blocks.pop()) + "\n"
            blocks.append(["include_dir conf.d"])
        self.files["mosquitto.conf"] = "\n".join(lines + sum(blocks, [])) + "\n"

    def chance(self, probability: float) -> bool:
        return self.random.random() < probability

    def some(self, choices: Any, most: int) -> list[Any]:
        return self.random.sample(list(choices), self.random.randint(0, min(most, len(choices))))

    def switch(self, option: str, value: bool) -> str:
        return f"{option} {self.random.choice(('true', '1', 'true # why') if value else ('false', '0', 'false # true'))}"

    def file(self, kind: str, text: str) -> str:
        name = f"{kind}{len(self.files)}"
        self.files[name] = text
        return name

    def listener(self, port: int) -> list[str]:
        is_default = port == self.ports[0] and not self.is_per_listener and self.chance(0.2)
        lines = [f"port {port}", "bind_address 127.0.0.1"] if is_default else \
            [f"listener {port} 127.0.0.1{self.random.choice(('', ' # here'))}"]
        if self.chance(0.25):
            self.tls_ports.add(port)
            lines += [f"certfile {certs()}/server.pem", f"keyfile {certs()}/server.key", f"cafile {certs()}/ca.pem",
                      self.switch("require_certificate", self.chance(0.7)), self.switch("use_identity_as_username", self.chance(0.5))]
        elif not self.has_name_as_id and self.chance(0.2):      # on one listener: a user has one session there
            self.has_name_as_id = True
            lines.append(self.switch("use_username_as_clientid", True))
        if not is_default and self.chance(0.1):
            lines.append("mount_point a/")
        return lines + (self.access() if self.is_per_listener else [])

    def access(self) -> list[str]:
        lines = [self.switch("allow_anonymous", self.chance(0.7))] if self.chance(0.8) else []
        is_dynsec = not self.has_dynsec and self.chance(0.4)    # Mosquitto can load the plugin once
        if is_dynsec:
            self.has_dynsec = True
            lines += [f"plugin {DYNSEC}", f"plugin_opt_config_file {self.file('dynsec', self.dynsec())}"]
        if self.chance(0.25 if is_dynsec else 0.7):
            lines.append(f"password_file {self.file('passwords', self.passwords())}")
        if self.chance(0.25 if is_dynsec else 0.75):
            lines.append(f"acl_file {self.file('acl', self.acl())}")
        return lines

    def passwords(self) -> str:
        lines = []
        for name in ("warden", *self.random.choices(USERS, k=4)):
            password = "one" if name == "warden" else self.random.choice(("one", "one", "two"))
            stored = "$7$101$%s$%s" % password_hash(password)
            forms = (f"{name}:{stored}",) * 5 + (f" {name} : {stored}", f"#{name}:{stored}", f"{name}:{password}", name)
            lines.append(forms[0] if name == "warden" else self.random.choice(forms))
        return "\n".join(lines) + "\n"

    def acl(self) -> str:
        def entry(word: str, filters: tuple[str, ...]) -> str:
            return f"{word} {self.random.choice(('read ', 'write ', 'readwrite ', '', 'deny '))}{self.random.choice(filters)}"

        lines = []
        for user in (None, *self.random.choices(USERS, k=3)):
            lines += [f"user {user}"] if user else []
            lines += [entry("topic", FILTERS) for _ in range(self.random.randint(0, 4))]
            lines += [entry("pattern", PATTERNS)] if self.chance(0.4) else []
        return "\n".join(lines + ["user warden", "topic #", "topic $x/#"]) + "\n"

    def dynsec(self) -> str:
        def ranked(key: str, names: Any, most: int) -> list[dict[str, Any]]:
            return [{key: name, **({"priority": self.random.randint(0, 1)} if self.chance(0.5) else {})} for name in self.some(names, most)]

        def client(name: str, password: str, **more: Any) -> dict[str, Any]:
            return {"username": name, "iterations": 101, **dict(zip(("salt", "password"), password_hash(password))), **more}

        types = ("publishClientSend", "publishClientReceive", "subscribeLiteral", "subscribePattern", "subscribePattern")
        names = ("r2", "r1", "r3")
        roles = [{"rolename": name, "acls": [{"acltype": self.random.choice(types), "topic": self.random.choice(FILTERS[:9] * 2 + TOPICS),
                                              "priority": self.random.randint(0, 2), "allow": self.chance(0.6)} for _ in range(7)]}
                 for name in names]
        roles.append({"rolename": "all", "acls": [{"acltype": kind, "topic": topic, "allow": True}
                                                  for kind in ("publishClientSend", "publishClientReceive", "subscribePattern")
                                                  for topic in ("#", "$x/#")]})
        users = self.random.sample(USERS, 3)
        clients = [client(name, self.random.choice(("one", "one", "two")), roles=ranked("rolename", names, 3),
                          **self.random.choice(({}, {}, {}, {}, {"disabled": True}, {"clientid": "g-1"}))) for name in users]
        return json.dumps({
            "defaultACLAccess": {"unsubscribe": True, **{kind: self.chance(likely) for kind, likely in (
                ("publishClientSend", 0.3), ("publishClientReceive", 0.6), ("subscribe", 0.3)) if self.chance(0.85)}},
            "clients": clients + [client("warden", "one", roles=[{"rolename": "all"}])], "roles": roles,
            "groups": [{"groupname": name, "roles": ranked("rolename", names, 2), "clients": ranked("username", users, 2)} for name in ("g2", "g1")],
            **({"anonymousGroup": "g1"} if self.chance(0.6) else {})}, indent=1)

    def write(self, folder: str) -> str:
        os.makedirs(os.path.join(folder, "conf.d"))
        for name, text in self.files.items():
            with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
                file.write(text)
        return os.path.join(folder, "mosquitto.conf")


@dataclasses.dataclass(frozen=True)
class Who:
    listener: int
    client_id: str
    username: Optional[str]
    password: Optional[str]
    has_certificate: bool


def people(seed: int, conf: Configuration) -> Iterator[Who]:
    chooser, number = random.Random(seed), 0
    for listener, port in enumerate(conf.ports):
        logins = [(None, None), ("warden", "one"), ("stranger", "one"), ("anna", None)] + [(n, p) for n in USERS for p in ("one", "two")]
        for username, password in logins:
            prefix = "g-" if number == 0 or username == "warden" else chooser.choice(("g-", "g-", "g-", "g-+", "h-"))
            yield Who(listener, f"{prefix}{number}", username, password, port in conf.tls_ports and (username == "warden" or chooser.random() < 0.7))
            number += 1


class Broker:
    """Asks one running broker."""
    contexts: dict[bool, ssl.SSLContext] = {}

    def __init__(self, conf: Configuration) -> None:
        self.conf = conf

    def log_in(self, who: Who) -> Optional[Raw]:
        port = self.conf.ports[who.listener]
        with contextlib.ExitStack() as stack, contextlib.suppress(OSError, AssertionError):     # refused by TLS, or no listener
            sock = stack.enter_context(socket.create_connection(("127.0.0.1", port), 20))
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if port in self.conf.tls_ports:
                if who.has_certificate not in self.contexts:
                    files = {"certfile": f"{certs()}/alice.pem", "keyfile": f"{certs()}/alice.key"} if who.has_certificate else {}
                    self.contexts[who.has_certificate] = tls_context(**files)
                sock = stack.enter_context(self.contexts[who.has_certificate].wrap_socket(sock, server_hostname="localhost"))
            client = Raw(sock=sock, version=wire.V5, timeout=20)
            if client.connect(who.client_id, expect=None, username=who.username, password=who.password and who.password.encode()).reason == 0:
                stack.pop_all()
                return client
        return None

    def admits(self, who: Who) -> bool:
        client = self.log_in(who)
        if client:
            client.close()
        return client is not None

    def traffic(self, seed: int, actors: list[Who]) -> set[Fact]:
        """What was allowed when each actor subscribed to some filters and published to all topics."""
        chooser, facts = random.Random(seed), set()
        with contextlib.ExitStack() as stack:
            clients = {}
            for who in actors:
                client = self.log_in(who)
                assert client, f"{who} came in only once"
                clients[who] = stack.enter_context(client)
                filters = chooser.sample(FILTERS[:9], 2) + chooser.sample(TOPICS, 2)
                reasons = client.subscribe(filters, expect=False).reasons
                facts |= {("subscribes", who, f) for f, reason in zip(filters, reasons) if reason < 0x80}
            for number, (who, client) in enumerate(clients.items()):
                client.send(*(wire.publish(topic, bytes([number, pid]), 1, pid, False, False, (), wire.V5) for pid, topic in enumerate(TOPICS, 1)))
                acks = [client.wait(wire.PUBACK) for _ in TOPICS]
                facts |= {("publishes", who, TOPICS[ack.pid - 1]) for ack in acks if ack.reason < 0x80}
            for who, client in clients.items():
                # The payload says which message it is: Mosquitto 2.0.11 leaves the mount point in the topic.
                facts |= {("receives", who, actors[p.payload[0]], TOPICS[p.payload[1] - 1]) for p in client.barrier() if p.type == wire.PUBLISH}
        return facts


def is_announced(who: Who, said: str) -> bool:
    """Does a widening note cover this login? No note covers anything else."""
    notes = [line for line in said.splitlines() if "MORE MAY COME IN" in line]
    return any(("clientid_prefixes" in note and not who.client_id.startswith("g-")) or
               f'"{who.username}" may use any client id' in note for note in notes)


class Property(Case):
    def setUp(self) -> None:
        self.needs_covey()
        locks = [Port() for _ in range(6)]
        for lock in locks:
            self.addCleanup(lock.free)
        self.ports = [lock.number for lock in locks]
        self.folder = scratch()

    @contextlib.contextmanager
    def running(self, command: list[str], folder: str, is_ready: Any) -> Iterator[None]:
        env = environment({"COVEY_NODE__DATA_DIR": f"{folder}/data", "COVEY_NODE__WORKERS": "1", "COVEY_STORAGE__SYNC": "off",
                           "COVEY_AUTHENTICATION__ARGON2__MEMORY": "64KB", "COVEY_DASHBOARD__LISTENERS__HTTP__ENABLE": "false"})
        with open(f"{folder}/log", "w+", encoding="utf-8") as log, \
                subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=folder, env=env, preexec_fn=die_with_parent) as process:
            try:
                until(lambda: process.poll() is not None or is_ready(), 30, f"a broker by {command}")
                log.seek(0)
                self.assertIsNone(process.poll(), log.read())
                yield
            finally:
                process.kill()

    def compare(self, seed: int) -> tuple[set[Fact], set[Fact]]:
        """What Mosquitto allowed, and what Covey allowed."""
        folder = os.path.join(self.folder, str(seed))
        before, after = Configuration(seed, self.ports[:3]), Configuration(seed, self.ports[3:])
        done = covey("import", "mosquitto", after.write(f"{folder}/after"), "--to", f"{folder}/new")
        story = "\n".join([f"seed {seed}", *(f"--- {name}\n{text}" for name, text in after.files.items()), done.stdout, done.stderr])
        self.assertEqual(done.returncode, 0, story)
        old, new = Broker(before), Broker(after)
        with self.running(["mosquitto", "-c", before.write(f"{folder}/before")], f"{folder}/before", lambda: all(map(accepts, before.ports))), \
                self.running([program(), "foreground", "--config", f"{folder}/new/covey.yaml"], f"{folder}/after",
                             lambda: os.path.exists(f"{folder}/after/data/ctl.sock")):
            everybody = list(people(seed, after))
            was_in, is_in = ({who for who in everybody if broker.admits(who)} for broker in (old, new))
            self.assertEqual([who for who in is_in - was_in if not is_announced(who, done.stdout)], [], story)
            if done.stdout.count(".conf:") == int("user is left out" in done.stdout):   # the importer had nothing to say
                self.assertEqual(was_in - is_in, set(), story)
            actors = list({(who.listener, who.username): who for who in everybody if who in was_in & is_in}.values())
            allowed, allows = old.traffic(seed, actors), new.traffic(seed, actors)
        self.assertEqual(sorted(allows - allowed, key=str)[:5], [], story)
        shutil.rmtree(folder)
        return allowed | {("logs in", who) for who in was_in}, allows | {("logs in", who) for who in is_in & was_in}

    def test_covey_allows_no_more_than_mosquitto(self) -> None:
        first, n = int(os.environ.get("COVEY_SEED", "0")), int(os.environ.get("COVEY_SEEDS", series_size(20, 100)))
        counts = {kind: [0, 0] for kind in ("logs in", "subscribes", "publishes", "receives")}
        for seed in range(first, first + n):
            with self.subTest(seed=seed):
                for side, facts in enumerate(self.compare(seed)):
                    for fact in facts:
                        counts[fact[0]][side] += 1
        print(f"{n} seeds; allowed by Mosquitto, and by Covey too: {counts}")
        if n >= 20:     # an importer that closed everything would have passed so far
            for kind, (before, after) in counts.items():
                # Covey refuses many a subscription that the plugin grants and then serves nothing.
                self.assertGreater(after, (0.5 if kind == "subscribes" else 0.75) * before, kind)


if __name__ == "__main__":
    unittest.main()
