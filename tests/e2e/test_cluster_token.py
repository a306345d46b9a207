# SPDX-License-Identifier: Apache-2.0
"""`covey cluster init` and `covey cluster join TOKEN`: one command a machine."""
import base64
import glob
import hashlib
import json
import os
import re
import socket
import subprocess
import time
import urllib.request
from datetime import datetime
from typing import Any

import harness
import netns
import wire
from api import PASSWORD, Api, first_password, set_password
from cluster import ClusterCase, secret
from harness import Node, until
from machines import Machines
from test_howto_cluster import blocks

PREFIX = "covey1_"
LOGIN = {"username": "greta", "password": b"her own word"}
KEPT = [(wire.SESSION_EXPIRY, 3600)]
ORDERS = [b"first", b"second", b"third"]
SERVER_UNAVAILABLE, SERVER_BUSY = 0x88, 0x89


def token_of(command: str) -> str:
    return command.split()[-1]


def altered(token: str, at: int, new: bytes) -> str:
    """The token with other bytes at an offset, and a checksum that is right."""
    raw = base64.urlsafe_b64decode(token.removeprefix(PREFIX))[:-3]
    raw = raw[:at] + new + raw[at + len(new):]
    return PREFIX + base64.urlsafe_b64encode(raw + hashlib.blake2b(raw, digest_size=16).digest()[:3]).decode()


def read(path: str) -> bytes:
    try:
        with open(path, "rb") as file:
            return file.read()
    except FileNotFoundError:       # a temporary file of a node
        return b""


class TokenCase(ClusterCase):
    def machines(self, count: int, **options: Any) -> Machines:
        self.needs_covey()
        machines = Machines(count, **options)
        self.addCleanup(machines.remove)
        self.addCleanup(self._show_logs, machines)
        return machines

    def ctl(self, node: Node, *words: str) -> str:
        done = node.cli("ctl", *words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return str(done.stdout)

    def refused(self, machines: Machines, i: int, line: str, cause: str) -> str:
        """The command fails with this cause, and the node neither restarts nor stores anything."""
        def state() -> tuple[int, list[bytes]]:
            return machines[i].log().count("node stopping"), [read(path) for path in sorted(glob.glob(f"{machines[i].data}/cluster_[ms]e[mc]*"))]
        before = state()
        done = machines.typed(i, line)
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        self.assertIn(cause, done.stderr)
        self.assertEqual(state(), before)
        return done.stderr

    def admitted(self, node: Node, client_id: str, **options: Any) -> Any:
        """A client that tries again during a failover."""
        def attempt() -> Any:
            client = self.connected(node, client_id, connect={"expect": None, **options.get("login", {})}, timeout=30,
                                    props=KEPT if options.get("is_kept") else (), clean=not options.get("is_kept"))
            self.assertIn(client.connack.reason, (0, SERVER_UNAVAILABLE, SERVER_BUSY))
            return client.connack.reason == 0 and client
        return until(attempt, 60, node.log)

    def data_make(self, node: Node, login: dict[str, Any]) -> None:
        robot = self.admitted(node, "robot", is_kept=True, login=login)
        robot.subscribe("orders/#", qos=1)
        robot.disconnect()
        sender = self.admitted(node, "sender", login=login)
        for order in ORDERS:
            sender.publish("orders/1", order, qos=1)
        sender.publish("state/door", b"shut", qos=1, retain=True)
        sender.disconnect()

    def data_check(self, node: Node, login: dict[str, Any]) -> None:
        robot = self.admitted(node, "robot", is_kept=True, login=login)
        self.assertTrue(robot.connack.session_present)
        self.assertEqual([robot.recv_publish("orders/1").payload for _ in ORDERS], ORDERS)
        until(lambda: "state/door" in node.ask("retainer", "topics"), 30, node.log)
        robot.subscribe("state/#", qos=1)
        self.assertEqual(robot.recv_publish("state/door").payload, b"shut")

    def without_majority(self, machines: Machines, count: int) -> set[str]:
        return {machines.status(i)["replication"]["without_majority"] for i in range(count)}


class Story(TokenCase):
    def test_a_node_with_data_becomes_three_and_dies(self) -> None:
        machines = self.machines(3)
        first, password = machines[0], first_password(machines[0])
        self.ctl(first, "devices", "add", LOGIN["username"], LOGIN["password"].decode())
        self.ctl(first, "devices", "switch", "authentication", "on")
        self.ctl(first, "config", "set", "mqtt.max_inflight", "7")
        self.ctl(first, "rules", "create", "hot", 'SELECT * FROM "hot/#"')
        self.data_make(first, LOGIN)
        files = [read(node.conf) for node in machines]

        command = machines.init()
        self.assertRegex(command, r"^covey cluster join covey1_[\w-]{44}$")
        self.assertTrue(first.is_alive())
        self.connected(first, "lamp", connect={**LOGIN, "will": wire.Will("lamp/gone", b"")}, timeout=30)     # stored, but never replicated
        self.assertIn("Add a third one", machines.join(1, command))
        self.assertEqual(self.without_majority(machines, 2), {"serve"})
        self.assertIn("3 running nodes. Any one of them may fail.", machines.join(2, command))
        self.assertEqual(len(machines.steps), 3)
        machines.await_healthy()
        self.assertEqual(self.without_majority(machines, 3), {"refuse"})
        self.assertEqual([read(node.conf) for node in machines], files)
        self.assertEqual(sorted(machines.links(2)), sorted(map(machines.name, range(3))))
        self.assertEqual(first_password(first), password)
        self.assertIn("0 need a restart", self.ctl(machines[1], "reload"))
        self.secrets_check(machines, token_of(command))

        first.kill()
        self.data_check(machines[2], LOGIN)
        self.assertEqual(self.connected(machines[1], "stranger", connect={"expect": None}).connack.reason, 0x87)
        self.assertRegex(self.ctl(machines[1], "config", "get", "mqtt.max_inflight"), r"\b7\b")
        self.assertIn("hot", self.ctl(machines[1], "rules", "list"))
        machines.api(1, password)

        machines[1].kill()
        machines[2].kill()
        machines[2].start()     # alone, and without its seed: it still knows that the cluster has three nodes
        until(lambda: "refuses persistent clients" in machines[2].ask("alarms"), 60, machines.log)
        machines[1].start()
        self.assertTrue(self.admitted(machines[1], "robot", is_kept=True, login=LOGIN).connack.session_present)
        first.start()
        machines.await_state("safe")

    def secrets_check(self, machines: Machines, token: str) -> None:
        """Neither the token nor the secret is in anything that the nodes write or show."""
        cluster_secret = read(f"{machines[0].data}/cluster_secret").strip()
        until(lambda: machines[0].cli("ctl", "backup", f"{machines[0].dir}/backup").returncode == 0, 60, machines.log)
        machines[1].ask("cluster", "join", token)       # as covey console sends it
        for node in machines:
            self.assertEqual(os.stat(f"{node.data}/cluster_secret").st_mode & 0o777, 0o600)
            paths = [p for p in glob.glob(f"{node.dir}/**", recursive=True) if os.path.isfile(p) and not p.endswith("cluster_secret")]
            shown = [self.ctl(node, "events", "list"), self.ctl(node, "api", "/configs"), node.cli("config", "show").stdout]
            self.assertIn("cluster_secret", shown[2])
            for text in [*map(read, paths), *map(str.encode, shown)]:
                self.assertFalse(token[len(PREFIX):][10:30].encode() in text or cluster_secret in text)

    def test_the_manual_on_three_machines(self) -> None:
        bridge = netns.Bridge("10.88.0")
        self.addCleanup(bridge.remove)
        machines = self.machines(3, bridge=bridge)
        self.data_make(machines[0], {})
        init, join, check = (line for block in blocks("docs/operations/cluster.md", "Set up a cluster", "console") for line in block.splitlines())
        command = machines.typed(0, init).stdout
        joins = [subprocess.Popen([harness.program(), "--config", node.conf, *join.replace("TOKEN", token_of(command)).split("#")[0].split()[1:]],
                                  env=harness.environment(), stderr=subprocess.PIPE, text=True) for node in machines.nodes[1:]]
        for process in joins:       # pasted on both at once
            said = process.communicate(timeout=180)[1]
            self.assertEqual(process.returncode, 0, said)
        machines.await_healthy()
        until(lambda: machines.typed(1, check).returncode == 0, 60, machines.log)
        self.assertEqual(sorted(machines.links(0)), ["covey@10.88.0.10", "covey@10.88.0.11", "covey@10.88.0.12"])
        with netns.inside(bridge.hub, lambda: urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{machines.url(1)}/status")) as page:
            self.assertEqual(page.status, 200)
        machines[0].kill()
        self.data_check(machines[1], {})

    def test_a_repeated_init_keeps_the_node_running_and_its_token_valid(self) -> None:
        machines = self.machines(2)
        command = machines.init("--name covey@a")
        stops = machines[0].log().count("node stopping")
        self.assertNotEqual(machines.init("--name covey@a"), command)
        self.assertEqual(machines[0].log().count("node stopping"), stops)
        machines.join(1, command)
        self.assertEqual(sorted(machines.links(1)), sorted(["covey@a", machines.name(1)]))

    def test_a_cluster_that_was_set_up_by_files_admits_a_token(self) -> None:
        for settings in ({"cluster.secret_file": secret(), "cluster.without_majority": "refuse"}, {}):      # loopback needs no secret
            with self.subTest(settings):
                nodes, new = self.cluster(2, settings), self.machines(1)
                self.assertIn("3 running nodes", new.join(0, nodes[1].cli("cluster", "init").stdout.strip()))
                new.await_healthy()
                self.assertEqual(self.without_majority(new, 1), {settings.get("cluster.without_majority", "serve")})
                self.assertNotIn("node stopping", nodes[1].log())


class Errors(TokenCase):
    def test_tokens_that_do_not_work(self) -> None:
        machines = self.machines(2)
        brief = machines.init("--ttl 1s")
        again = machines.typed(0, "covey cluster init")
        self.assertIn("a member of a cluster already", again.stderr)
        token, where = token_of(again.stdout), machines.address_option(1)
        self.assertNotEqual(token, token_of(brief))
        self.assertEqual(machines[0].log().count("node stopping"), 1)

        def refused(text: str, cause: str) -> str:
            return self.refused(machines, 1, f"covey cluster join {text}{where}", cause)
        refused(token[:-9], "mistyped or truncated")
        refused(token[:20] + ("B" if token[20] == "A" else "A") + token[21:], "mistyped or truncated")
        refused(token[5:], "not a join token")
        refused("", "not a join token")
        refused(f"{token} --force", "Usage: covey cluster join TOKEN")
        self.assertIn("Would join", machines.typed(1, f"covey cluster join {token} --dry-run").stdout)
        self.refused(machines, 1, f"covey ctl cluster join {token[5:]}", "not a join token")
        self.refused(machines, 0, f"covey cluster join {token}", "This node has made the token")
        self.refused(machines, 0, "covey cluster init --ttl 8d", "from 1s to 7d")
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            port = closed.getsockname()[1]
            refused(altered(token, 28, port.to_bytes(2, "big")), f"Cannot reach 127.0.0.1:{port}: Connection refused")
        until(lambda: time.time() > int.from_bytes(base64.urlsafe_b64decode(token_of(brief)[len(PREFIX):])[:4], "big"), 20, "the expiry")
        refused(token_of(brief), "The token has expired at 20")
        prolonged = refused(altered(token_of(brief), 0, b"\xff"), "does not know this token")
        self.assertEqual(refused(altered(token, 8, bytes(16)), "does not know this token"), prolonged)
        self.assertNotIn("token accepted", machines[0].log())

        pasted = f"\ufeff {token[:18]}\r\n  {token[18:30]}\u00a0", token[30:] + "\n"
        done = machines[1].cli("cluster", "join", *pasted, *where.split(), timeout=180)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("a member of that cluster already", machines.join(1, f"covey ctl cluster join {token}"))
        self.refused(machines, 1, "covey cluster init --name other", "keeps its name and address")
        self.assertNotIn(token[20:40], machines[1].log())

    def test_other_clusters_names_and_files(self) -> None:
        machines = self.machines(3, each={0: {"cluster.name": "plant", "mqtt.max_inflight": 7}})
        command = machines.init("--name covey@a")
        other = machines.typed(2, f"covey cluster init{machines.address_option(2)}").stdout.strip()
        join = command + machines.address_option(1)
        self.refused(machines, 1, f"{join} --name covey@a", "has a node named covey@a already")
        self.refused(machines, 1, f"{command} --address {machines.addresses[0]}", "Address already in use")
        for settings, options, cause in (({"node.name": "covey@b"}, "--name covey@c", "--name has no effect"),
                                         ({"cluster.name": "office"}, "", "the cluster has another name"),
                                         ({"cluster.secret_file": secret()}, "", "the cluster has another secret"),
                                         ({"cluster.enable": False}, "", "cluster.enable: is false")):
            self.restart(machines[1], settings)
            self.assertIn(machines[1].conf, self.refused(machines, 1, f"{join} {options}", cause))
        self.restart(machines[1], {"node.name": "covey@b"})
        said = machines.join(1, command)
        self.assertRegex(said, r"(?s)It is now covey@b,.*Warning: .*mqtt.max_inflight")
        self.refused(machines, 1, other, "The token is of another cluster")

        # The third node has founded a cluster by mistake, and is still alone in it. It asks the second one.
        machines.join(2, self.ctl(machines[1], "cluster", "token").strip())
        self.assertEqual(sorted(machines.links(2)), sorted(["covey@a", "covey@b", machines.name(2)]))

        machines[2].stop()
        self.refused(machines, 2, command, "Start the node first")
        with open(f"{machines[2].data}/cluster_membership", "w", encoding="ascii") as file:
            file.write('{"node.name": ')
        self.assertIn("cluster_membership: is damaged", machines[2].cli("foreground").stderr)

    def restart(self, node: Node, settings: dict[str, Any]) -> None:
        node.kill()
        node.configure({**{key: value for key, value in node.settings.items() if key.startswith("dashboard.")}, **settings})
        node.start()

    def test_a_node_with_data_of_its_own(self) -> None:
        machines = self.machines(2)
        self.ctl(machines[0], "devices", "add", "kept", "a password")
        command = machines.init()
        self.data_make(machines[1], {})
        self.ctl(machines[1], "devices", "add", "own", "a password")
        self.ctl(machines[1], "rules", "create", "hot", 'SELECT * FROM "hot/#"')
        said = self.refused(machines, 1, command + machines.address_option(1), "This node has data of its own")
        for line in ("persistent sessions (1)", "retained messages (1)", "rules and connectors (1)", "users of devices (1): own", "--merge"):
            self.assertIn(line, said)
        machines.join(1, f"{command} --merge")
        self.data_check(machines[0], {})
        until(lambda: "kept" in machines[1].ask("devices", "list"), 30, machines.log)

    def test_presence_is_no_data_of_its_own(self) -> None:
        machines = self.machines(2)
        self.ctl(machines[0], "devices", "add", "kept", "a password")
        self.ctl(machines[1], "config", "set", "presence.enable", "true")       # as the quickstart does
        self.connected(machines[1], "seen").close()
        until(lambda: "$presence/seen" in machines[1].ask("retainer", "topics"), 30, machines.log)
        machines.join(1, machines.init())
        until(lambda: "kept" in machines[1].ask("devices", "list"), 30, machines.log)
        self.assertNotIn("left out", machines.log())

    def test_a_node_that_cannot_start_as_a_member_goes_on_alone(self) -> None:
        machines = self.machines(1)
        self.data_make(machines[0], {})
        os.symlink("/nonexistent/disk", f"{machines[0].data}/replicated")       # only a member needs this folder
        done = machines.typed(0, f"covey cluster init{machines.address_option(0)}")
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        self.assertIn("runs as a single node", done.stderr)
        self.data_check(machines[0], {})

    def test_machines_without_one_address(self) -> None:
        bridge = netns.Bridge("10.88.1")
        self.addCleanup(bridge.remove)
        machines = self.machines(2, bridge=bridge)
        netns.ip("-n", machines[0].space, "addr", "add", "10.88.2.10/24", "dev", "eth0")
        netns.ip("-n", machines[1].space, "link", "set", "eth0", "down")
        self.refused(machines, 1, "covey cluster init", "only loopback addresses")
        said = self.refused(machines, 0, "covey cluster init", "several addresses")
        self.assertEqual(re.findall(r"--address (\S+) +# eth0", said), ["10.88.1.10", "10.88.2.10"])
        self.refused(machines, 0, "covey cluster init --address 10.88.1.99", "not an address of this machine")
        self.refused(machines, 0, "covey cluster init --address first", "--address is an IP address")
        local = machines.typed(0, "covey cluster init --address 127.0.0.1")
        self.assertIn("on this machine only", local.stderr)
        self.refused(machines, 1, f"{local.stdout.strip()} --address 127.0.0.1:7947", "works only on the machine that made it")
        command = machines.init("--address 10.88.1.10")
        self.assertEqual(list(machines.links(0)), ["covey@10.88.1.10"])
        self.refused(machines, 1, command, "this machine has no route to it")
        self.refused(machines, 1, f"{command} --address 127.0.0.1", "Other machines cannot reach 127.0.0.1:7946")


class Http(TokenCase):
    def test_only_an_administrator_makes_a_token(self) -> None:
        machines = self.machines(2)
        set_password(machines[0])
        self.assertEqual(machines.api(0).post("/cluster/tokens", {}).code, "NOT_CLUSTERED")
        machines.init()
        admin = machines.api(0)
        self.assertEqual(admin.post("/users", {"username": "guest", "password": PASSWORD, "role": "viewer"}).status, 200)
        viewer = admin.logged_in("guest", PASSWORD)
        self.assertEqual(viewer.get("/cluster").status, 200)
        self.assertEqual([api.post("/cluster/tokens", {}).status for api in (viewer, Api(admin.port))], [403, 401])
        self.assertEqual([admin.post("/cluster/tokens", {"ttl": ttl}).status for ttl in (0, 7 * 86400 + 1)], [400, 400])
        before = time.time()
        made = admin.post("/cluster/tokens", {"ttl": 600}).data
        self.assertTrue(before + 600 <= datetime.fromisoformat(made["expires_at"]).timestamp() <= time.time() + 601, made)
        self.assertEqual((made["address"], made["is_loopback"]), (machines.addresses[0], True))
        machines.join(1, made["command"])
        events = json.dumps(admin.get("/events").data)
        self.assertIn("/cluster/tokens", events)
        self.assertNotIn(made["token"], events + machines[0].log())
