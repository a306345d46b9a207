# SPDX-License-Identifier: Apache-2.0
"""A session never passes to a client with another value of an attribute that its mountpoints have contained."""
from collections.abc import Callable
from typing import Any

import wire
from harness import Node, Raw, until
from partitions import QUICK_DEATHS, STORED, PartitionCase, local_sessions
from programs import LAST_RELEASE, released
from test_jwt import SECRET, JwtCase
from user_sources import Keys, SourceCase

WAIT, ADMINISTRATIVE = 30, 0x98
MOUNTPOINT = "listeners.tcp.default.mountpoint"
IDS = [f"dev{n}" for n in range(6)]


class Sites(SourceCase, JwtCase, PartitionCase):
    """Clients log in with tokens, or as users of a database. The WebSocket listener has no attribute in its mountpoint."""
    kind = Keys

    def setUp(self) -> None:
        JwtCase.setUp(self)

    def settings(self) -> dict[str, Any]:
        return {"authentication.jwt.secret_file": self.write("secret", SECRET), "authentication.jwt.username_claim": "sub",
                "mqtt.client_attrs": {"site": "${jwt.org}", "firmware": "${jwt.firmware}"}, MOUNTPOINT: "c/${client_attrs.site}/",
                "listeners.ws.default.mountpoint": "u/${username}/"}

    def by_token(self, site: str | None, firmware: int = 1) -> dict[str, Any]:
        return {"username": "anna", "password": self.token({"sub": "anna", "org": site, "firmware": firmware, "exp": 2**32})}

    def device(self, node: Node, client_id: str, login: dict[str, Any], resumes: bool, **options: Any) -> Raw:
        client: Raw = self.connected(node, client_id, STORED, False, login, timeout=WAIT, **options)
        self.assertEqual(bool(client.connack.session_present), resumes, client_id)
        return client

    def send(self, node: Node, login: dict[str, Any], topic: str) -> None:
        self.connected(node, connect=login, timeout=WAIT).publish(topic, qos=1)

    def fill(self, node: Node, login: dict[str, Any], of_acme: dict[str, Any]) -> list[Raw]:
        """Each session gets a subscription, a delayed will and a message in flight. Returns the half that stays connected."""
        will = wire.Will("will", b"", 1, props=[(wire.WILL_DELAY, 3000)])
        clients = [self.device(node, name, {**login, "will": will}, False) for name in IDS]
        for client in clients:
            client.subscribe("cmd/#", qos=1)
        self.send(node, of_acme, "cmd/in-flight")
        for client in clients:
            client.recv_publish("cmd/in-flight", ack=False)
        for client in clients[::2]:
            client.close()
        return clients[1::2]

    def check_moved(self, node: Node, login: dict[str, Any], of_acme: dict[str, Any]) -> None:
        acme = self.connected(node, connect=of_acme, timeout=WAIT)
        acme.subscribe("will", qos=1)
        acme.publish("cmd/queued", qos=1)
        clients = [self.device(node, name, login, False) for name in IDS]
        for client in clients:
            client.subscribe("cmd/#", qos=1)
        acme.publish("cmd/of-acme", qos=1)
        self.send(node, login, "cmd/of-beta")
        for client in clients:
            client.recv_publish("cmd/of-beta")
            client.disconnect(0, [(wire.SESSION_EXPIRY, 0)])
        acme.expect_nothing()

    def check_both_logins(self, start: Callable[[dict[str, Any]], list[Node]]) -> None:
        nodes = start(self.settings())
        self.fill(nodes[0], self.by_token("acme"), self.by_token("acme"))
        self.check_moved(nodes[-1], self.by_token("beta"), self.by_token("acme"))
        source = {**self.store.at, "request_timeout": "30s", "user_query": "HMGET mqtt_user:${username} password_hash salt org"}
        for node in nodes:
            node.configure({**node.settings, "user_sources": {"db": source}, "mqtt.client_attrs": {"site": "${login.org}"}})
            node.ask("reload")
        for name in ("box", "staff"):
            self.store.add(name)
            self.store.ask("HSET", f"mqtt_user:{name}", "org", "acme")
        box, staff = ({"username": name, "password": b"secret"} for name in ("box", "staff"))
        connected = self.fill(nodes[-1], box, staff)
        self.store.ask("HSET", "mqtt_user:box", "org", "beta")
        nodes[0].ask("auth", "refresh")
        for client in connected:
            client.expect_disconnect(ADMINISTRATIVE)
        self.check_moved(nodes[0], box, staff)

    def test_on_one_node(self) -> None:
        self.check_both_logins(lambda settings: [self.node(settings)])

    def test_on_three_nodes(self) -> None:
        self.check_both_logins(lambda settings: list(self.replicated(settings, disk=self.quiet_disk())))

    def test_sessions_that_the_last_release_has_stored(self) -> None:
        node, acme = self.node(self.settings(), start=False), self.by_token("acme")
        node.program = released(LAST_RELEASE)
        self.fill(node.start(), acme, acme)
        for name in ("stays", "moves"):
            self.device(node, name, acme, False)
        node.stop()
        node.program = None
        self.check_moved(node.start(), self.by_token("beta"), acme)
        self.device(node, "stays", acme, True, ws=True)
        self.device(node, "moves", self.by_token("beta"), False, ws=True)

    def test_another_listener_or_mountpoint_keeps_the_session_for_the_same_value_only(self) -> None:
        node, acme, beta = self.node(self.settings()), self.by_token("acme"), self.by_token("beta")
        for name in ("stays", "moves", "loses", "returns"):
            self.device(node, name, acme, False).subscribe("cmd/#", qos=1)
            self.device(node, name, self.by_token("acme", firmware=2), True, ws=True).disconnect()
        self.device(node, "unmounted", acme, False, ws=True)
        self.device(node, "unmounted", beta, True, ws=True)
        self.device(node, "moves", beta, False, ws=True)
        self.device(node, "loses", self.by_token(None), False, ws=True)
        node.configure({**node.settings, "listeners.ws.default.client_attrs": "{}", MOUNTPOINT: "d/${client_attrs.site}/"})
        self.send(node, acme, "cmd/x")
        node.ask("reload")
        self.device(node, "returns", acme, True, ws=True).recv_publish("c/acme/cmd/x")
        node.stop()
        node.start()
        self.device(node, "returns", beta, False)
        self.device(node, "stays", acme, True).recv_publish("c/acme/cmd/x")

    def test_a_session_that_began_without_a_quorum_is_merged_for_the_same_value_only(self) -> None:
        nodes = self.replicated({**self.settings(), "listeners.ws.default.client_attrs": "{}", "cluster.without_majority": "serve", **QUICK_DEATHS}, count=2)
        acme, beta = self.by_token("acme"), self.by_token("beta")
        logins = {"stays": acme, "moves": beta, "gains": acme}
        for name in logins:
            client = self.device(nodes[0], name, acme, False, ws=name == "gains")
            client.subscribe("before", qos=1)
            client.disconnect()
        nodes[1].kill()
        until(lambda: "partitions local sessions begin" in nodes[0].log(), 60, nodes.log)
        for name, login in logins.items():
            client = self.device(nodes[0], name, login, False)
            client.subscribe("during", qos=1)
            client.disconnect()
        nodes.start([1])
        nodes.await_state("degraded")
        until(lambda: not local_sessions(nodes[0]), 60, nodes.log)
        self.send(nodes[0], acme, "before")
        self.send(nodes[0], beta, "during")
        self.device(nodes[0], "stays", acme, True).recv_publish("before")
        self.device(nodes[0], "moves", beta, True).recv_publish("during")
        self.device(nodes[0], "gains", beta, False)
