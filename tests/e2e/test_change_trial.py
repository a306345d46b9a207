# SPDX-License-Identifier: Apache-2.0
"""A dry run tries a change on the known clients and on strangers."""
import json
import os
import socket
import unittest
from typing import Any

from api import PASSWORD, Answer, cheap_hash
from harness import Node, Raw, released, until
from test_change_cost import WAIT, CostCase, bridge
from test_cluster_sections import pem, tls
from test_kept_defaults import RELEASE_0_4_0
from wire import SESSION_EXPIRY, Will

DENIED = 0x87
HASH = cheap_hash().decode()
STORED = [(SESSION_EXPIRY, 600)]


def found(answer: Answer, field: str = "cost") -> dict[str, Any]:
    """The clients of each row, or else its count, by its kind, name and detail."""
    return {" ".join(row[key] for key in ("kind", "name", "action", "stranger", "topic") if key in row): sorted(row.get("clients", [])) or row["count"]
            for row in answer.data[field]}


class Trials(CostCase):
    def login(self, node: Node, client_id: str, name: str, **more: Any) -> Raw:
        client: Raw = self.connected(node, client_id, STORED, connect={"username": name, "password": PASSWORD.encode(), **more}, timeout=WAIT)
        return client

    def test_each_guard_that_goes_lets_a_stranger_in(self) -> None:
        node = self.api_node({"authentication.built_in_database": True, "authorization.built_in_database": True})
        bare = {"bind": f"127.0.0.1:{self.free_port()}", "ssl_options": tls()}
        guarded = {**bare, "access_rules": ["allow 10.0.0.0/16", "deny all"],
                   "ssl_options": tls(cacert=pem("ca.pem"), verify="verify_peer", fail_if_no_peer_cert=True)}
        self.put(node, "listeners.ssl.lab", guarded)
        for key, value, strangers in (
                ("listeners.ssl.lab", bare, ["ssl:lab no_certificate", "ssl:lab denied_address"]),
                ("listeners.ssl.lab", guarded, []),
                ("listeners.ssl.lab", {**guarded, "access_rules": ["allow 10.0.0.0/17", "deny all"]}, []),
                ("listeners.ssl.lab", {**guarded, "access_rules": ["allow 10.0.0.0/15", "deny all"]}, ["ssl:lab denied_address"]),
                ("listeners.tcp.new", {"bind": f"127.0.0.1:{self.free_port()}", "allow_anonymous": True}, ["tcp:new anonymous"]),
                ("mqtt.allow_anonymous", "true", ["tcp:default anonymous", "ws:default anonymous", "ssl:lab anonymous"]),
                ("authorization.no_match", "allow", ["tcp:default unnamed_topic", "ws:default unnamed_topic", "ssl:lab unnamed_topic"])):
            self.assertEqual(found(self.dry_run(node.api, "PUT", key, value)), {f"strangers_admitted {who}": 1 for who in strangers}, key)
        self.assertRegex(node.ask("broker", "metrics"), r"authentication.failure +: 0\n")

    def test_tenants_refuse_clients_and_move_their_topics(self) -> None:
        node = self.api_node({"authentication.built_in_database": True, "listeners.ws.default.client_attrs": "{}",
                              "bridges": {"up": bridge(1, out=["plant/#"])}, "shared_groups": {"jobs": {"keep_filters": ["plant/#"]}}})
        for name in ("plain", "anna@acme"):
            self.ctl(node, "devices", "add", name, PASSWORD)
        for name, topic in (("hot", "plant/+"), ("all", "#"), ("ready", "tenants/+/plant/#")):
            self.assertEqual(node.api.post("/rules", {"id": name, "sql": f'SELECT * FROM "{topic}"', "actions": []}).status, 201)
        self.ctl(node, "history", "create", "past", "plant/#")
        worker = self.login(node, "here", "plain")
        worker.subscribe("$share/jobs/plant/#", 1)
        until(lambda: "plant/#" in node.ask("shared_groups", "list"), WAIT, node.log)
        self.login(node, "away", "plain").disconnect()
        self.login(node, "anna", "anna@acme").publish("plant/1", b"on", qos=1, retain=True)
        self.connected(node, "backend", connect={"username": "plain", "password": PASSWORD.encode()}, ws=True, timeout=WAIT).subscribe("plant/+/x")
        until(lambda: "$bridge/up" in node.ask("subscriptions", "list"), WAIT, node.log)
        tokens = self.dry_run(node.api, "PUT", "authentication.jwt", {"secret": "a secret that is long enough for this"}).data
        self.assertEqual((tokens["cost"], tokens.get("unknown")), ([], None))
        tenants = '{tenant: "${username_domain}"}'
        self.assertEqual(found(self.dry_run(node.api, "PUT", "mqtt.client_attrs", tenants)), {
            "clients_disconnected tcp:default": ["anna", "here"], "clients_refused tcp:default": ["away", "here"],
            "sessions_left_behind client_attrs": ["anna"], "clients_remounted tcp:default": ["anna"],
            "subscription_traffic_lost plant/+/x": ["backend"], "rule_traffic_lost hot plant/+": 1, "group_traffic_lost jobs plant/#": 1,
            "bridge_traffic_lost up plant/#": ["$bridge/up"], "history_traffic_lost past plant/#": 1, "retained_hidden tcp:default": 1})
        self.ctl(node, "config", "set", "mqtt.client_attrs", tenants)
        self.assertEqual([self.code(node, username=name, password=PASSWORD.encode()) for name in ("plain", "anna@acme")], [DENIED, 0])
        self.assertEqual(found(self.dry_run(node.api, "PUT", "listeners.ws.default.all_tenants", "false")), {
            "clients_disconnected ws:default": ["backend"], "rights_lost tenants/+/# publish": ["backend"],
            "rights_lost tenants/+/# subscribe": ["backend"]})
        self.assertEqual([row for row in found(self.dry_run(node.api, "DELETE", "mqtt.client_attrs")) if "tenant" in row and "tcp:default" in row],
                         ["tenants_ended tcp:default", "strangers_admitted tcp:default no_tenant"])
        gone = node.api.delete("/authentication/password_based:built_in_database/users/plain", dry_run=True)
        self.assertEqual(found(gone), {"clients_disconnected ws:default": ["backend"], "clients_refused ws:default": ["backend"]})
        self.put(node, "listeners.ws.default.all_tenants", "false")
        self.assertIn("strangers_admitted ws:default other_tenant", found(self.dry_run(node.api, "PUT", "listeners.ws.default.all_tenants", "true")))

    def test_an_import_on_three_nodes_counts_each_client_once(self) -> None:
        nodes, api = self.api_cluster(with_http=(0,), settings={"node.workers": 4, "authorization.built_in_database": True})
        first, export = nodes[0], os.path.join(nodes[0].dir, "export")

        def entries(*rules: str) -> None:
            body = {"username": "fleet", "rules": [dict(zip(("permission", "action", "topic"), rule.split())) for rule in rules]}
            self.assertEqual(api.put("/authorization/sources/built_in_database/rules/users/fleet", body).status, 204)
        entries("deny subscribe commands/+/reset", "allow subscribe commands/#", "allow publish debug/#")
        self.ctl(first, "config", "set", "mqtt.max_topic_levels", "9")
        self.assertEqual(api.post("/banned", {"as": "clientid", "who": "thief"}).status // 100, 2)
        self.ctl(first, "export", export)
        api.delete("/banned/clientid/thief")
        self.ctl(first, "config", "unset", "mqtt.max_topic_levels")
        entries("allow subscribe commands/#", "allow publish sensors/#")
        self.login(first, "thief", "fleet")
        devices = [self.login(nodes[i % 3], f"d{i}", "fleet") for i in range(6)]
        for i, device in enumerate(devices):
            device.subscribe(f"commands/d{i}/#", 1)
        devices[1].publish("sensors/d1", qos=1, expect=(0, 0x10))
        self.login(nodes[2], "mortal", "fleet", will=Will("sensors/gone", b""))
        expected = {
            "clients of the listener tcp:default that are disconnected: 1",
            "clients of the listener tcp:default that may be refused at their next login: 2",
            "clients that get a stricter mqtt.max_topic_levels at their next login: 7",
            "clients that subscribe to commands/${clientid}/reset and lose it: 6", "clients that publish to sensors/${clientid} and lose it: at least 1",
            "ACLs that are replaced by the file's: 1 (user fleet); to undo it: devices undo",
            "settings that are added or come back: 1 (mqtt.max_topic_levels); to undo it: config undo KEY",
            "clients that lose their will on sensors/gone: 1", "clients that lose the right to subscribe to commands/+/reset: 7",
            "clients that lose the right to publish to sensors/#: 7", "clients that gain the right to publish to debug/#: 7"}
        self.assertEqual({line.removeprefix("Cost: ") for line in first.ask("import", export, "--dry-run").splitlines()[1:]}, expected)
        self.assertEqual(len(found(api.call("POST", "/listeners/tcp:default/stop", dry_run=True))["clients_refused tcp:default"]), 8)
        self.assertEqual([self.code(node) for node in nodes], [0, 0, 0])
        asked = self.dry_run(api, "PUT", "authorization.http", {"url": f"http://127.0.0.1:{self.free_port()}/"})
        self.assertEqual(len(found(asked, "unknown")["rights_unknown tcp:default"]), 8)
        devices[0].publish("debug/a", qos=1, expect=(DENIED,))
        self.ctl(first, "import", export)
        devices[0].publish("debug/a", qos=1, expect=(0, 0x10))
        devices[0].publish("sensors/d0", qos=1, expect=(DENIED,))

    def test_each_session_counts_once_while_leaders_change(self) -> None:
        nodes, api = self.api_cluster(with_http=(0,), settings={"node.workers": 4, "authorization.built_in_database": True})
        rules = "/authorization/sources/built_in_database/rules/all"
        self.assertEqual(api.post(rules, {"rules": [{"permission": "allow", "action": "all", "topic": "a/#"}]}).status, 204)
        names = sorted(f"d{i}" for i in range(40))
        for name in names:
            device = self.login(nodes[0], name, "fleet")
            device.subscribe("a/in", 1)
            if name < "d3":
                device.disconnect()

        def is_whole() -> None:
            asked = api.call("DELETE", rules, dry_run=True)
            self.assertEqual((found(asked).get("topics_lost a/in subscribe"), asked.data.get("unknown")), (names, None))
        nodes.await_state("safe")
        nodes[1].freeze()
        is_whole()
        nodes[1].thaw()
        is_whole()
        nodes.await_state("safe")
        nodes[2].kill()
        is_whole()
        nodes[1].kill()
        asked = api.call("DELETE", rules, dry_run=True)
        self.assertEqual((list(found(asked, "unknown")), asked.data["not_counted"]), (["sessions_unknown partitions"], ["covey@n2", "covey@n3"]))
        with socket.socket(socket.AF_UNIX) as waiting:       # the node stops while this dry run waits for leaders
            waiting.connect(nodes[0].ctl_socket())
            waiting.sendall(b"config\0set\0mqtt.max_inflight\0" + b"7\0--dry-run\0\0")
            self.assertEqual(waiting.recv(3, socket.MSG_WAITALL), b"00\n")       # the command has begun
            nodes[0].ask("status")
            self.assertRaises(BlockingIOError, waiting.recv, 1, socket.MSG_DONTWAIT)
            self.assertEqual(nodes[0].stop(), 0)

    def test_an_import_names_what_it_brings_back(self) -> None:
        node = self.api_node()
        export, client = os.path.join(node.dir, "export"), self.connected(node, timeout=WAIT)

        def change(retained: dict[str, bytes], *lines: str) -> list[tuple[Any, ...]]:
            for topic, payload in retained.items():
                client.publish(topic, payload, qos=1, retain=True, expect=(0, 0x10))
            for line in lines:
                node.ask(*line.split())
            rows = json.loads(node.ask("import", export, "--dry-run", "--json"))["cost"]
            self.assertEqual(node.ask("import", export, "--dry-run").splitlines()[1:], [f"Cost: {row['text']}" for row in rows])
            return [(row["kind"].removeprefix("records_"), row["name"], *row["names"], row["undo"]) for row in rows]
        node.ask("rules", "create", "r", 'SELECT * FROM "a"')
        hook = {"type": "http", "name": "hook", "url": f"http://127.0.0.1:{self.free_port()}", "headers": {"authorization": "secret"}, "enable": False}
        self.assertEqual(node.api.post("/connectors", hook).status, 201)
        self.assertEqual(change({"same": b"1", "newer": b"1", "gone": b"1"}, f"admins add eve {HASH}", "api_keys add k viewer",
                                f"devices add anna {HASH}", f"devices add bob {HASH}", "acl add allow client c all a",
                                "config set mqtt.max_inflight 9", f"export {export}"), [])
        self.assertEqual(node.api.delete("/connectors/http:hook").status, 204)
        self.assertEqual(change({"same": b"1", "newer": b"2", "gone": b""}, "admins del eve", "api_keys del k", "rules disable r", "devices del bob",
                                f"devices passwd anna {HASH[:-8]}AAAAAAAA", "acl add allow client c all b", "config set mqtt.max_inflight 8"), [
            ("added", "admins", "eve", None), ("added", "api_keys", "k", None), ("replaced", "rules", "r", None), ("added", "connectors", "http:hook", None),
            ("added", "device_users", "bob", "devices undo"), ("replaced", "device_users", "anna", "devices undo"),
            ("replaced", "acls", "client c", "devices undo"), ("replaced", "settings", "mqtt.max_inflight", "config undo KEY"),
            ("added", "retained", "gone", None), ("replaced", "retained", "newer", None)])
        self.assertIn("Cost: API keys that are added or come back: 1 (k); no undo\n", node.ask("import", export, "--dry-run"))
        self.assertEqual(change({}, f"import {export}"), [])

    def test_nodes_that_are_too_old_or_down_are_named(self) -> None:
        nodes = self.cluster(2, start=False)
        nodes[1].program = released(RELEASE_0_4_0)
        nodes.start()
        for node in nodes:
            self.connected(node, timeout=WAIT)
        change = ("config", "set", "mqtt.allow_anonymous", "false", "--dry-run")
        self.assertRegex(nodes[0].ask(*change), "next login: 2\nToo old to try its clients: covey@n2\n$")
        self.assertRegex(nodes[1].ask(*change), "next login: 2\n$")
        nodes[1].stop()
        self.assertRegex(nodes[0].ask(*change), "next login: 1\nNot counted: covey@n2\n$")


if __name__ == "__main__":
    unittest.main()
