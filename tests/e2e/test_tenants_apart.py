# SPDX-License-Identifier: Apache-2.0
"""Two tenants have the same client ids, user names and topics. Neither can see, take over, ban or slow down the other."""
import json
from typing import Any

import wire
from api import ApiCase
from harness import Node, Port, Raw, until
from partitions import PartitionCase, admitted, local_sessions
from test_jwt import SECRET, JwtCase

WAIT = 30
TENANTS = ("acme", "acme2")     # one name begins with the other
KICKED, BANNED, QUOTA = 0x98, 0x8A, 0x97
TRY_AGAIN = (0x88, 0x89)
ANY = range(256)
ATTRS = {"tenant": "${jwt.org}"}


def republishing(source: str, topic: str = "${payload}", **more: Any) -> dict[str, Any]:
    return {"sql": f'SELECT * FROM "{source}"', "actions": [{"function": "republish", "args": {"topic": topic, "payload": "${payload}", "qos": 1, **more}}]}


RULES = {"direct": republishing("tenants/+/in"), "chain": republishing("tenants/+/first", "tenants/acme/in"),
         "late": republishing("tenants/+/later", "$delayed/1/tenants/acme/in"), "event": republishing("$events/message_dropped"),
         "free": republishing("tenants/+/free", cross_tenant=True)}
RULES["event"]["sql"] += " WHERE topic = 'tenants/acme/unheard'"


class TenantsCase(JwtCase, PartitionCase):
    nodes: list[Node]
    turn = 0
    after_fault = False

    def settings(self, more: dict[str, Any]) -> dict[str, Any]:
        return {"authentication.jwt.secret_file": self.write("secret", SECRET), "authentication.jwt.username_claim": "sub",
                "mqtt.client_attrs": ATTRS, **more}

    def attempt(self, tenant: str, client_id: str, user: str = "anna", stays: bool = True, **connect: Any) -> Raw:
        """Each connection goes to the next node."""
        self.turn += 1
        node = self.nodes[self.turn % len(self.nodes)]
        login = {"username": user, "password": self.token({"sub": user, "org": tenant, "exp": 2**32}), "expect": None, **connect}

        def once() -> Raw | None:
            client: Raw = self.connected(node, client_id, [(wire.SESSION_EXPIRY, 3600 * stays)], not stays, login, timeout=WAIT)
            return None if client.connack.reason in TRY_AGAIN else client
        return admitted(once, node, self.after_fault)

    def client(self, tenant: str, client_id: str, **options: Any) -> Raw:
        client = self.attempt(tenant, client_id, **options)
        self.assertEqual(client.connack.reason, 0, client.connack)
        return client

    def both(self, client_id: str, **options: Any) -> dict[str, Raw]:
        return {tenant: self.client(tenant, client_id, **options) for tenant in TENANTS}

    def ctl(self, *words: str, status: int = 0) -> str:
        done = self.nodes[0].cli("ctl", *words)
        self.assertEqual(done.returncode, status, done)
        return str(done.stdout + done.stderr)

    def rows(self, *words: str) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.nodes[0].cli("ctl", *words, "--json").stdout.splitlines()]

    def await_usage(self, key: str, text: str) -> None:
        until(lambda: f"limits.tenant.{key}: {text}" in self.nodes[0].ask("tenants", "show", "acme"), WAIT, lambda: self.ctl("tenants", "show", "acme"))


class Apart(TenantsCase):
    SETTINGS = {"rule_engine.rules": RULES, "mqtt.exclusive_subscription": True, "cluster.subscribe_barrier_timeout": "20s",
                "flapping_detect": {"enable": True, "max_count": 6}, "limits.tenant.max_subscriptions": 100, "limits.user.max_subscriptions": 20}

    def hears(self, client: Raw, tenant: str, *topics: str) -> dict[str, wire.Packet]:
        """Reads until each of the topics has come. Every payload is the name of the publisher's tenant."""
        heard: dict[str, wire.Packet] = {}
        while len(heard) < len(topics):
            packet = client.recv_publish()
            self.assertEqual((packet.payload.decode(), packet.topic in topics), (tenant, True), packet)
            heard[packet.topic] = packet
        return heard

    def leave_data(self) -> None:
        for sleeper in self.both("sleeper").values():
            sleeper.subscribe("kept", 1)
            sleeper.disconnect()
        for tenant, writer in self.both("writer", stays=False).items():
            writer.publish("kept", tenant, 1, retain=True)
            writer.disconnect()

    def check_data(self) -> None:
        for tenant, sleeper in self.both("sleeper").items():
            self.assertTrue(sleeper.connack.session_present)
            self.hears(sleeper, tenant, "kept")

    def check_messages(self, run: str) -> None:
        readers, workers = self.both(f"reader-{run}"), self.both(f"worker-{run}", stays=False)
        for tenant in TENANTS:
            readers[tenant].subscribe("#", 1)
            self.assertEqual(readers[tenant].subscribe("$SYS/#", expect=False).reasons, [0x87])
            workers[tenant].subscribe([f"$share/{run}/job", f"$exclusive/lock-{run}"], 1)
        for tenant in TENANTS:
            sender = self.client(tenant, f"sender-{run}", will=wire.Will("will", tenant.encode(), 1))
            for topic in ("$delayed/1/delayed", "job", f"lock-{run}"):
                sender.publish(topic, tenant, 1, props=[(wire.RESPONSE_TOPIC, "tenants/acme/reply")])
            sender.close()
        for tenant, worker in workers.items():
            worker.publish(self.hears(worker, tenant, "job", f"lock-{run}")["job"].prop(wire.RESPONSE_TOPIC), tenant, 1)
            worker.disconnect()
        for tenant, reader in readers.items():
            self.hears(reader, tenant, "kept", "will", "delayed", "job", f"lock-{run}", "tenants/acme/reply")
        for tenant, reader in readers.items():
            self.assertLessEqual({p.payload.decode() for p in reader.barrier()}, {tenant})
            reader.disconnect(0, [(wire.SESSION_EXPIRY, 0)])

    def check_rules(self, run: str) -> None:
        """Each way into a rule is tried with the other tenant's topic, and then with an own one."""
        own, other = self.both(f"ruled-{run}").values()
        for client in (own, other):
            client.subscribe("out/#", 1)
        ways = ["in", "first", "later", "$delayed/1/in"] + ["unheard"] * (len(self.nodes) == 1)
        for tenant in reversed(TENANTS):
            for number, way in enumerate(ways):
                own.publish(way, f"tenants/{tenant}/out/{number}", 1)
            self.client("acme", f"dying-{run}", will=wire.Will("in", f"tenants/{tenant}/out/will".encode(), 1)).close()
        self.assertEqual({own.recv_publish().topic for _ in range(len(ways) + 1)}, {f"out/{n}" for n in (*range(len(ways)), "will")})
        own.publish("free", "tenants/acme2/out/free", 1)
        other.recv_publish("out/free")
        for client in (own, other):
            client.disconnect(0, [(wire.SESSION_EXPIRY, 0)])

    def check_flapping(self, run: str) -> None:
        victim = self.client("acme2", f"gateway-{run}")
        for _ in range(6 * len(self.nodes)):
            self.attempt("acme", f"gateway-{run}").close()
        until(lambda: all(f"$tenant/acme/gateway-{run}" in node.ask("ban", "list") for node in self.nodes), WAIT, "the ban")
        self.assertEqual(self.attempt("acme", f"gateway-{run}").connack.reason, BANNED)
        victim.expect_nothing()
        self.client("acme2", f"gateway-{run}").disconnect()

    def check_limits(self, run: str) -> None:
        """A user of acme uses up its subscriptions, and the user of that name in acme2 keeps its own."""
        greedy, modest = self.both(f"limited-{run}", user=run).values()
        self.assertIn(QUOTA, greedy.subscribe([f"f/{n}" for n in range(21)], expect=False).reasons)
        modest.subscribe([f"f/{n}" for n in range(10)])
        for client in (greedy, modest):
            client.disconnect(0, [(wire.SESSION_EXPIRY, 0)])

    def check(self, run: str) -> None:
        self.check_messages(run)
        self.check_rules(run)
        self.check_flapping(run)
        self.check_limits(run)

    def test_on_one_node_and_after_a_restore_on_three(self) -> None:
        self.nodes = [self.node(self.settings(self.SETTINGS))]
        self.leave_data()
        self.check("alone")
        self.ctl("backup", self.path("backup"))
        cluster = self.cluster(3, self.settings(self.SETTINGS), start=False, disk=self.quiet_disk())
        self.assertEqual(cluster[0].cli("restore", self.path("backup")).returncode, 0)
        cluster.start()
        until(lambda: local_sessions(cluster[0]) == 0, 90, cluster.log)
        self.nodes = list(cluster)
        self.await_spread(cluster)
        self.check_data()
        self.await_usage("max_subscriptions", "1 of")
        self.check("restored")

    def test_on_three_nodes_and_after_a_failover(self) -> None:
        cluster = self.replicated(self.settings(self.SETTINGS), disk=self.quiet_disk())
        self.nodes = list(cluster)
        self.leave_data()
        self.check_messages("three")
        leader = self.rows("sessions", "show", "$tenant/acme/sleeper")[0]["node"]
        self.nodes.pop([cluster.name(i) for i in range(3)].index(leader)).kill()
        cluster.await_state("degraded")
        self.after_fault = True
        self.check_data()
        self.check("failover")


class Limits(TenantsCase, ApiCase):
    def test_connections_count_in_the_cluster_and_operators_see_them(self) -> None:
        self.nodes = list(self.replicated(self.settings({"limits.tenant": {"max_connections": 3, "except": ["big"]}}), disk=self.quiet_disk()))
        clients = [self.client("acme", f"c{n}", user=f"u{n}", stays=n == 0) for n in range(3)]
        others = [self.client("acme2", "c0"), *(self.client("big", f"c{n}") for n in range(4))]
        for client in (clients[0], others[0]):
            client.subscribe("t")
        self.await_usage("max_connections", "3 of 3")
        self.assertEqual([(r["tenant"], r["connections"], r["subscriptions"]) for r in self.rows("tenants", "list")],
                         [("acme", 3, 1), ("acme2", 1, 1), ("big", 4, 0)])
        self.assertEqual(sorted(r["clientid"] for r in self.rows("clients", "list", "--tenant", "acme")), [f"$tenant/acme/c{n}" for n in range(3)])
        self.assertEqual([r["topic"] for r in self.rows("subscriptions", "list", "--tenant", "acme")], ["tenants/acme/t"])
        self.assertEqual([(r["scope"], r["name"]) for r in self.rows("limits", "usage", "--tenant", "acme2")], [("tenant", "acme2")])
        for name in ("acm", "acme/c0", ""):
            self.ctl("tenants", "kick", name, status=1)
            self.ctl("tenants", "show", name, status=1)
        self.assertEqual(self.ctl("tenants", "kick", "acme"), "disconnected: 3\n")
        for client in clients:
            client.expect_disconnect(KICKED)
        for client in others:
            client.expect_nothing()
        self.assertEqual(self.rows("tenants", "show", "acme")[0]["sessions"], 1)

    def test_connections_and_rates(self) -> None:
        self.nodes = [self.api_node(self.settings({"limits.tenant": {"max_connections": 2, "bytes_rate": "1KB/s"},
                                                   "limits.user.max_connections": 1}))]
        flooder, other = self.both("c1").values()
        self.client("acme", "c2", user="bob")
        self.assertIn("limits.tenant.max_connections", str(self.attempt("acme", "c3", user="carl").connack))
        self.client("acme", "c2", user="bob").disconnect()      # a takeover needs no room
        self.client("acme", "c3", user="carl")
        flooder.publish("t", b"x" * 200_000)
        until(lambda: self.nodes[0].counted("limits.tenant.bytes_rate"), WAIT, "the pause")
        for _ in range(3):
            other.publish("t", b"x" * 100, 1)
        api = self.nodes[0].api
        self.assertEqual([row["tenant"] for row in api.get("/tenants", sort="sessions").data["data"]], ["acme2", "acme"])
        self.assertEqual([(row["name"], row["percent"]) for row in api.get("/tenants/acme2").data["limits"] if row["limit"] == "max_connections"],
                         [("$tenant/acme2/anna", 100), ("acme2", 50)])
        self.assertEqual(api.post("/tenants/acme2/disconnect").data, {"disconnected": 1})

    def test_stored_bytes_count_after_a_restart(self) -> None:
        keys = {"retained": "max_retained_bytes", "queued": "max_queued_bytes", "job": "max_backlog_bytes"}
        node = self.node(self.settings({"limits.tenant": dict.fromkeys(keys.values(), 1900), "shared_groups": {"g": {"prefetch": 1}}}))
        self.nodes = [node]
        for client in self.both("away").values():
            client.subscribe(["queued/#", "$share/g/job/#"], 1)
            client.disconnect()

        def publish(tenant: str, user: str) -> list[bool]:
            client = self.client(tenant, user, user=user)
            return [client.publish(f"{kind}/{user}", b"x" * 1000, 1, kind == "retained", expect=ANY).reason < 0x80 for kind in keys]
        self.assertEqual(publish("acme", "anna"), [True] * 3)
        node.stop()
        node.start()
        for key in keys.values():
            self.await_usage(key, "1")
        self.assertEqual((publish("acme", "bob"), publish("acme2", "bob")), ([False] * 3, [True] * 3))
        self.assertEqual([node.counted(f"limits.tenant.{key}") > 0 for key in keys.values()], [True] * 3)


class Bans(TenantsCase):
    def test_whom_a_ban_hits(self) -> None:
        self.nodes = [self.node(self.settings({}))]
        everybody = [(tenant, name) for tenant in TENANTS for name in ("a", "b")]
        for kind, who, hit in (("clientid", "a", (0, 2)), ("clientid", "$tenant/acme/a", (0,)), ("tenant", "acme", (0, 1)),
                               ("username", "b", (1, 3)), ("username", "$tenant/acme2/b", (3,)), ("clientid_re", "^a|ten", (0, 2))):
            clients = [self.client(tenant, name, user=name) for tenant, name in everybody]
            self.ctl("ban", "add", kind, who)
            for number in hit:
                clients[number].expect_disconnect(KICKED)
            self.assertEqual([self.attempt(tenant, name, name).connack.reason for tenant, name in everybody], [BANNED * (n in hit) for n in range(4)], who)
            self.ctl("ban", "del", kind, who)

    def test_strangers_ban_no_device_of_a_tenant(self) -> None:
        port = Port()
        self.addCleanup(port.free)
        self.nodes = [self.node(self.settings({"flapping_detect": {"enable": True, "max_count": 3},
                                               "listeners.tcp.plain": {"bind": f"127.0.0.1:{port.number}", "client_attrs": "{}", "allow_anonymous": True}}))]
        self.assertEqual([self.attempt("acme2", "gateway", "eve", password=b"wrong").connack.reason == BANNED for _ in range(4)], [False] * 3 + [True])
        for _ in range(3):
            with Raw(port=port.number, timeout=WAIT) as plain:
                plain.connect("gateway")
        until(lambda: "who=gateway" in self.nodes[0].ask("ban", "list"), WAIT, "the ban")
        self.client("acme", "gateway")


class TurningOn(TenantsCase):
    def test_the_cost_has_the_old_sessions(self) -> None:
        self.nodes = [self.node({key: value for key, value in self.settings({}).items() if key != "mqtt.client_attrs"})]
        self.client("acme", "offline").disconnect()
        self.client("acme", "online")
        self.client("acme", "clean", stays=False)
        self.assertNotIn("old sessions", self.ctl("config", "set", "mqtt.client_attrs", "{site: a}", "--dry-run"))
        self.assertRegex(self.ctl("config", "set", "mqtt.client_attrs", json.dumps(ATTRS), "--dry-run"), "old sessions .*: 2\n")
        self.ctl("config", "set", "mqtt.client_attrs", json.dumps(ATTRS))
        self.assertFalse(self.client("acme", "offline").connack.session_present)
        self.assertRegex(self.ctl("config", "unset", "mqtt.client_attrs", "--dry-run"), "old sessions .*: 1\n")

    def test_an_old_session_collects_nothing_and_tenants_end_only_on_purpose(self) -> None:
        self.nodes = [self.node({**self.settings({}), "mqtt.client_attrs": None})]
        self.client("acme", "old").subscribe("#", 1)
        self.client("acme", "writer").publish("before", qos=1)
        self.ctl("config", "set", "mqtt.client_attrs", json.dumps(ATTRS))
        until(lambda: not any(row["connected"] for row in self.rows("clients", "list")), WAIT, self.nodes[0].log)
        self.client("acme2", "writer").publish("secret", qos=1, expect=ANY)
        self.nodes[0].stop()
        self.nodes[0].start()
        self.client("acme2", "writer").publish("secret", qos=1, expect=ANY)
        for key in ("mqtt.client_attrs", "listeners.tcp.default.client_attrs"):
            self.assertIn("would lose its tenants", self.ctl("config", "set", key, "{site: a}", status=1))
        self.assertIn("no longer isolated", self.ctl("config", "set", "mqtt.client_attrs", "{}", "--dry-run"))
        self.ctl("config", "set", "mqtt.client_attrs", "{}")
        old = self.client("acme", "old")
        old.recv_publish("before")
        old.expect_nothing()

    def test_a_file_cannot_lose_the_key(self) -> None:
        node = self.node(self.settings({"listeners.ws.default.client_attrs": "{}"}))
        self.nodes = [node]
        until(lambda: "tenants_bypassed/ws:default" in node.ask("alarms"), WAIT, node.log)
        self.assertIn("Users of the listener tcp:default can log in at ws:default", node.ask("alarms"))
        node.configure({**node.settings, "mqtt.client_attrs": None})
        self.assertIn("would lose its tenants", self.ctl("reload", status=1))
        node.stop()
        done = node.cli("foreground")
        self.assertEqual(done.returncode, 1)
        self.assertIn("would lose its tenants", done.stdout + done.stderr + node.log())
        node.configure({**node.settings, "mqtt.client_attrs": "{}"})
        node.start()


class Imports(TenantsCase):
    def without_tenants(self) -> dict[str, Any]:
        return {key: value for key, value in self.settings({}).items() if key != "mqtt.client_attrs"}

    def export(self, key: str, value: object) -> str:
        """The file has another setting too, which the import has to take."""
        self.turn += 1
        path = self.path(f"export{self.turn}")
        self.ctl("config", "set", key, json.dumps(value))
        self.ctl("config", "set", "mqtt.max_inflight", "7")
        self.ctl("export", path)
        self.ctl("config", "unset", key)
        return path

    def check_left_out(self, path: str, key: str, *ports: int) -> None:
        self.ctl("config", "unset", "mqtt.max_inflight")
        self.assertRegex(self.ctl("import", path), f"1 cluster settings\nLeft out: the cluster setting {key}, .*tenants.*\n$")
        until(lambda: all("7" in node.ask("config", "get", "mqtt.max_inflight") for node in self.nodes), WAIT, self.nodes[0].log)
        for port in ports:
            with Raw(port=port, timeout=WAIT) as client:
                client.connect("dev", username="anna", password=self.token({"sub": "anna", "org": "acme", "exp": 2**32}))
                self.ctl("clients", "show", "$tenant/acme/dev")

    def test_a_listener_keeps_its_tenants(self) -> None:
        self.nodes, port, key = [self.node(self.without_tenants())], Port(), "listeners.tcp.dev"
        self.addCleanup(port.free)
        listener = {"bind": f"127.0.0.1:{port.number}"}
        paths = [self.export(key, {**listener, **more}) for more in ({}, {"client_attrs": {}}, {"client_attrs": {"site": "x"}}, {"enable": False})]
        same = self.export(key, {**listener, "client_attrs": ATTRS})
        self.assertNotIn("Left out", self.ctl("import", same) + self.ctl("import", same))
        for path in paths:
            self.check_left_out(path, key, port.number)
        self.ctl("config", "set", "mqtt.client_attrs", json.dumps(ATTRS))
        self.assertNotIn("Left out", self.ctl("import", paths[0]), "the listener inherits the tenants")

    def test_the_tenants_of_a_file_stay(self) -> None:
        node, key = self.node(self.without_tenants()), "listeners.tcp.default.client_attrs"
        self.nodes = [node]
        paths = [self.export(key, value) for value in ({}, {"site": "x"})]
        node.configure(self.settings({}))
        self.ctl("reload")
        for path in paths:
            self.check_left_out(path, key, node.port)

    def test_three_nodes_keep_their_tenants_though_the_importing_one_has_none(self) -> None:
        back_end = {f"listeners.{kind}.default.client_attrs": "{}" for kind in ("tcp", "ssl", "ws", "wss", "unix")}
        self.nodes = list(self.cluster(3, self.without_tenants(), each={0: back_end}))
        files = [(self.export(key, value), key) for key in ("mqtt.client_attrs", "listeners.tcp.default.client_attrs") for value in ({"site": "x"}, {})]
        self.ctl("config", "set", "mqtt.client_attrs", json.dumps(ATTRS))
        for path, key in files:
            self.check_left_out(path, key, *(node.port for node in self.nodes[1:]))


class Operators(TenantsCase):
    DEV = "$tenant/acme/dev"

    def test_subscriptions_stay_inside_the_mountpoint(self) -> None:
        self.nodes = [self.node(self.settings({}))]
        own, other = self.both("dev").values()
        for added, deleted in (("#", "tenants/acme/#"), ("tenants/acme/#", "#"), ("$share/g/#", "$share/g/#")):
            self.ctl("subscriptions", "add", self.DEV, added, "1")
            other.publish("secret", qos=1, expect=ANY)
            own.publish("door")
            own.recv_publish("door")
            self.ctl("subscriptions", "del", self.DEV, deleted)
            self.assertEqual(self.rows("subscriptions", "list"), [])
        self.assertIn("outside the tenant", self.nodes[0].ask("subscriptions", "add", self.DEV, "$SYS/#", "1"))

    def test_why_and_a_new_mountpoint(self) -> None:
        self.nodes = [self.node(self.settings({}))]
        device = self.client("acme", "dev")
        device.subscribe("door", 1)
        self.assertIn("$tenant/TENANT/dev", self.nodes[0].ask("why", "client", "dev"))
        self.assertIn("has a mountpoint", self.nodes[0].ask("why", "client", self.DEV, "topic", "door"))
        change = ("config", "set", "listeners.tcp.default.mountpoint", "t/${client_attrs.tenant}/")
        self.assertRegex(self.ctl(*change, "--dry-run"), "disconnected: 1\n.*old sessions .*: 1\n")
        self.ctl(*change)
        device.expect_disconnect(KICKED)
        self.assertFalse(self.client("acme", "dev").connack.session_present)

    def test_the_acl_knows_a_full_id_and_rules_the_tenant_of_a_delayed_message(self) -> None:
        acl = self.write("acl", f"deny client {self.DEV} all door\nallow all all\n".encode())
        rule = republishing("tenants/+/in", "tenants/${client_attrs.tenant}/out")
        self.nodes = [self.node(self.settings({"authorization.file": acl, "rule_engine.rules": {"r": rule}}))]
        own, other = self.both("dev").values()
        self.assertEqual([client.subscribe("door", expect=False).reasons for client in (own, other)], [[0x87], [0]])
        own.subscribe("out")
        own.publish("$delayed/1/in", "x", 1)
        own.recv_publish("out")
