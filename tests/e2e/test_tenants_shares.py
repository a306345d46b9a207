# SPDX-License-Identifier: Apache-2.0
"""One tenant takes all that it can of what tenants share, and another one goes on."""
import json
import threading
import time
from typing import Any

import wire
from harness import Raw, until
from hook_server import Server, says
from test_tenants_apart import ANY, QUOTA, WAIT, TenantsCase, republishing
from user_sources import DENIED, Postgres, SourceCase


class Queues(TenantsCase):
    def test_delayed_messages_wait_only_for_their_own_tenant(self) -> None:
        self.nodes = [self.node(self.settings({"mqtt.max_mqueue_len": 2000}))]
        stuck, flooder, other = (self.client(tenant, name, stays=False) for tenant, name in (("acme", "s"), ("acme", "f"), ("beta", "o")))
        for client in (stuck, other):
            client.subscribe("t", 1)
        for _ in range(25):
            flooder.send(b"".join(wire.publish("$delayed/1/t", b"x", 1, pid) for pid in range(1, 101)))
            for _ in range(100):
                flooder.recv(wire.PUBACK)
        other.publish("$delayed/1/t", b"on time", 1)
        self.assertEqual(other.recv_publish("t").payload, b"on time")

    def authorizing(self, answer: Any, timeout: str) -> tuple[Server, list[Raw], Raw]:
        """One request at a time. Returns the server, 20 clients of acme and one of beta."""
        server = Server(answer)
        self.addCleanup(server.stop)
        self.nodes = [self.node(self.settings({"node.workers": 1, "authorization.http": {
            "url": f"http://127.0.0.1:{server.port}/", "pool_size": 1, "request_timeout": timeout}}))]
        return server, [self.client("acme", f"c{n}", stays=False) for n in range(20)], self.client("beta", "c", stays=False)

    def test_tenants_take_turns_at_the_authorization_server(self) -> None:
        go = threading.Event()
        self.addCleanup(go.set)
        server, flooders, other = self.authorizing(lambda *_: go.wait(60) and says("allow")(), "60s")
        for client in (*flooders, other):       # the PINGRESP shows that the node has read the PUBLISH too
            client.send(wire.pingreq() + wire.publish("other" if client is other else "flood", b"", 1, 1))
            client.recv(wire.PINGRESP)
        go.set()
        other.recv(wire.PUBACK)
        self.assertIn("other", [json.loads(body)["topic"] for *_, body in server.asked[:5]])

    def test_requests_that_expire_in_the_queue_do_not_count_against_the_server(self) -> None:
        """The first request takes most of the others' time, and the server answers none of those."""
        def answer(_path: str, _headers: Any, body: bytes) -> Any:
            topic = json.loads(body)["topic"]
            go.wait(60)
            return None if topic == "flood" else says("allow")()
        go = threading.Event()
        server, flooders, other = self.authorizing(answer, "14s")
        other.send(wire.publish("slow", b"", 1, 99))
        until(lambda: server.asked, WAIT, "the first request")
        for client in flooders:
            client.send(wire.pingreq() + wire.publish("flood", b"", 1, 1))
            client.recv(wire.PINGRESP)
            time.sleep(0.02)        # so each has some time left when the one before expires
        time.sleep(7.1)
        go.set()
        for client in (other, *flooders):
            client.recv(wire.PUBACK)
        other.publish("other", qos=1)


class Usage(TenantsCase):
    def refusal(self, tenant: str, client_id: str, **options: Any) -> str:
        connack = self.attempt(tenant, client_id, **options).connack
        self.assertEqual(connack.reason, QUOTA)
        return str(connack.prop(wire.REASON_STRING))

    def test_sessions_wills_and_the_limits_of_one_tenant(self) -> None:
        self.nodes = [self.node(self.settings({"limits.tenant": {"max_sessions": 2, "max_will_bytes": 1500}}))]
        will = wire.Will("w", b"x" * 1000, props=[(wire.WILL_DELAY, 3600)])
        self.client("acme", "a", will=will).disconnect(0x04)
        self.assertIn("max_will_bytes", self.refusal("acme", "b", will=will))
        self.client("acme", "b").disconnect()
        self.nodes[0].stop()
        self.nodes[0].start()
        self.assertIn("max_sessions", self.refusal("acme", "c", stays=False))
        self.await_usage("max_will_bytes", "1078 of 1500")
        self.client("beta.org", "a", will=will)
        self.ctl("config", "set", "tenant_limits.small", "{tenants: [acme, beta.org], max_sessions: 1, bytes_rate: 1MB/s}")
        self.assertIn("max_sessions", self.refusal("beta.org", "b"))
        self.assertTrue(self.client("acme", "a", will=will).connack.session_present)
        self.assertIn("has already", self.ctl("config", "set", "tenant_limits.acme", "{max_sessions: 5}", status=1))
        self.assertEqual([(r["name"], r["used"], r["max"], r["refused"]) for r in self.rows("limits", "usage") if r["limit"] == "max_sessions"],
                         [("acme", 2, 1, 1), ("beta.org", 1, 1, 1)])
        self.ctl("config", "unset", "tenant_limits.small")
        self.ctl("config", "set", "tenant_limits.acme", "{max_sessions: infinity}")
        self.client("acme", "c")
        self.assertIn("max_will_bytes", self.refusal("acme", "d", will=will))

    def test_sent_and_queued_copies_pause_their_publisher(self) -> None:
        """With one worker, the copies count before the node reads on. One copy would be within the rate."""
        self.nodes = [self.node(self.settings({"node.workers": 1, "limits.tenant.deliveries_rate": "1/s"}))]
        for tenant, qos in (("sent", 0), ("queued", 1)):
            for name in "ab":
                subscriber = self.client(tenant, name)
                subscriber.subscribe("t", qos)
                if qos:
                    subscriber.disconnect()
        for tenant in ("sent", "queued", "unheard"):
            self.client(tenant, "p").publish("t", b"x", 1, expect=ANY)
        self.assertEqual(self.client("queued", "a").recv_publish("t").payload, b"x")
        self.assertEqual({r["name"]: r["refused"] for r in self.rows("limits", "usage")}, {"sent": 1, "queued": 1})

    def test_stored_bytes_count_without_their_node_and_after_a_restore(self) -> None:
        settings = self.settings({"limits.tenant": {"max_retained_bytes": 2000, "max_queued_bytes": 2000}})
        cluster = self.replicated(settings, disk=self.quiet_disk())

        def accepts(*messages: tuple[str, int]) -> list[bool]:
            client = self.client("acme", "", stays=False)
            return [client.publish(topic, b"x" * n, 1, topic[0] != "$", expect=ANY).reason < 0x80 for topic, n in messages]

        def await_usage() -> None:
            for key in ("max_retained_bytes", "max_queued_bytes"):
                self.await_usage(key, "1078 of")
        self.nodes = [cluster[2]]
        self.assertEqual(accepts(("a", 1000), ("$delayed/3600/a", 1000)), [True, True])
        self.ctl("backup", self.path("backup"))
        cluster[2].kill()
        cluster.await_state("degraded")
        self.nodes = [cluster[0]]
        self.await_usage("max_retained_bytes", "1078 of")
        until(lambda: cluster[0].cli("ctl", "cluster", "forget", cluster.name(2)).returncode == 0, WAIT, cluster.log)
        await_usage()
        self.nodes = [self.node(settings, start=False)]
        self.assertEqual(self.nodes[0].cli("restore", self.path("backup")).returncode, 0)
        self.nodes[0].start()
        await_usage()
        self.assertEqual(accepts(("b", 1000), ("$delayed/3600/b", 1000), ("a", 3000), ("b", 1000), ("a", 1500)), [False] * 4 + [True])
        self.await_usage("max_retained_bytes", "1578 of")

    def test_messages_from_before_the_limit_stay_free(self) -> None:
        node, = self.nodes = [self.node(self.settings({}))]
        for topic in ("old", "$delayed/3600/old"):
            self.client("acme", "", stays=False).publish(topic, b"x" * 3000, 1, topic[0] != "$", expect=ANY)
        self.ctl("config", "set", "tenant_limits.acme", "{max_retained_bytes: 2000, max_queued_bytes: 2000}")
        node.stop()
        node.start()
        device = self.client("acme", "", stays=False)
        self.assertEqual([device.publish(topic, b"x" * 1500, 1, topic[0] != "$", expect=ANY).reason < 0x80
                          for topic in ("a", "$delayed/3600/a", "b", "$delayed/3600/b")], [True, True, False, False])

    def test_only_the_messages_of_its_clients_count(self) -> None:
        """A start counts the whole store before the first client comes."""
        rules = {"retain": republishing("tenants/+/own", "tenants/acme/rule", retain=True),
                 "delay": republishing("tenants/+/own", "$delayed/3600/tenants/acme/rule")}
        settings = self.settings({"limits.tenant": {"max_retained_bytes": 2000, "max_queued_bytes": 2000}, "rule_engine.rules": rules,
                                  "listeners.ws.default.client_attrs": "{}"})
        node, = self.nodes = [self.node(settings)]
        login = {"username": "anna", "password": self.token({"sub": "anna", "exp": 2**32})}
        self.connected(node, connect=login, ws=True, timeout=WAIT).publish("tenants/acme/config", b"x" * 3000, 1, True)
        device = self.client("acme", "", stays=False)
        device.subscribe("own", 0x04)       # No Local
        device.publish("own", b"x" * 1000, 1, True)
        device.expect_nothing()
        self.ctl("data", "export", self.path("export"))
        self.ctl("data", "import", self.path("export"))      # the imported messages have no owner records
        node.stop()
        node.start()
        device = self.client("acme", "", stays=False)
        self.assertEqual([device.publish(topic, b"x" * n, 1, topic[0] != "$", expect=ANY).reason < 0x80
                          for topic, n in (("$delayed/3600/a", 1500), ("a", 500), ("b", 1000), ("config", 1000))], [True, True, False, False])


class Revocations(SourceCase):
    kind = Postgres

    def test_a_late_one_raises_an_alarm(self) -> None:
        self.store.add("anna")
        self.store.ask("CREATE TABLE brake (n INT); CREATE FUNCTION stall() RETURNS INT AS $$ BEGIN WHILE EXISTS (SELECT FROM brake) LOOP"
                       " PERFORM pg_sleep(0.2); END LOOP; RETURN 1; END $$ LANGUAGE plpgsql")
        node = self.node_with(request_timeout="60s", user_query=self.store.record["user_query"].replace("mqtt_user", "mqtt_user, stall()"))
        client = self.login(node, "anna")
        self.store.ask("INSERT INTO brake VALUES (1)")
        node.ask("auth", "refresh")     # the question about all users is not late before the refresh interval ends
        node.ask("auth", "refresh", "anna")
        until(lambda: "revocations_late" in node.ask("alarms"), 50, node.log)
        self.assertRegex(node.ask("auth", "sources"), r"revocations are \d+ s late")
        self.assertRegex(node.cli("ctl", "health").stdout, r"(?s)Revocations are \d+ s late.*auth test")
        self.store.ask("DELETE FROM brake; DELETE FROM mqtt_user")
        node.ask("auth", "refresh", "anna")
        client.expect_disconnect(DENIED)
        until(lambda: "late" not in node.ask("auth", "sources"), WAIT, node.log)
