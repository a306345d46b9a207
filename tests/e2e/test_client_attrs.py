# SPDX-License-Identifier: Apache-2.0
"""Client attributes: where their values come from, where they work, and what a change does to clients."""
import json
import pathlib
from typing import Any

import wire
from broker import Port
from harness import Case, Node, Raw, scratch, until
from hook_server import Server
from partitions import STORED
from programs import RELEASE_0_3_0, released
from test_identity import IdentityCase
from test_jwt import SECRET, JwtCase, openssl
from test_partitions_verdicts import VerdictCase, acl_file
from user_sources import DENIED, Directory, Keys, Postgres, SourceCase

ATTRS, UNAVAILABLE, ADMINISTRATIVE = "mqtt.client_attrs", 0x88, 0x98
BY_SITE = "allow all subscribe_only plants/#\nallow all all plants/${client_attrs.site}/#\nallow user boss all\ndeny all all\n"


def login_server(case: Case) -> dict[str, Any]:
    """Returns the settings for a server that admits all names. It takes the password for the JSON of client_attrs."""
    server = Server(lambda _path, _headers, body: (200, b'{"result": "allow", "client_attrs": %s}' % json.loads(body)["password"].encode()))
    case.addCleanup(server.stop)
    return {"authentication.http.url": f"http://127.0.0.1:{server.port}/"}


def user(name: str, **values: object) -> dict[str, Any]:
    return {"username": name, "password": json.dumps(values).encode()}


def attrs_of(node: Node, client_id: str) -> Any:
    return json.loads(node.cli("ctl", "clients", "show", client_id, "--json").stdout).get("client_attrs", {})


def may(client: Raw, topic: str) -> bool:
    return bool(client.publish(topic, qos=1, expect=(0, 0x10, DENIED)).reason != DENIED)


class Uses(Case):
    def with_site(self, settings: dict[str, Any]) -> Node:
        self.needs_covey()
        node: Node = self.node({**login_server(self), ATTRS: {"site": "${login.site}"}, **settings})
        return node

    def test_the_acl_and_its_explanations(self) -> None:
        node = self.with_site({"authorization.file": str(acl_file("deny all publish locked/${client_attrs.site}\nallow all all locked/#\n" + BY_SITE))})
        topics = ("plants/berlin/x", "plants/rome/x", "locked/berlin", "locked/rome")
        for site, verdicts in (("berlin", [True, False, False, True]), ("rome", [False, True, True, False])):
            client = self.connected(node, "dev", connect=user("u", site=site, unlisted="x"))
            self.assertEqual([may(client, topic) for topic in topics], verdicts)
            self.assertEqual(attrs_of(node, "dev"), {"site": site})
        self.assertIn(", client_attrs.site=rome)", node.ask("clients", "show", "dev"))
        self.assertIn("site=rome", node.ask("why", "client", "dev", "topic", "plants/berlin/x"))
        for value in ("+", "#", "berlin/x", "$berlin", "x" * 129, "x\nsite\tberlin", "", ["berlin"], None):
            client = self.connected(node, "dev", connect=user("u", site=value))
            self.assertEqual([may(client, topic) for topic in (*topics, "plants/$berlin/x")], [False] * 5, value)
        self.assertIn("no value for site", node.ask("why", "client", "dev", "topic", "plants/berlin/x"))
        self.assertRegex(node.ask("acl", "check", "--attr", "a=b", "--attr", "site=rome", "publish", "plants/rome/x"), "^allow by line 4")
        self.assertRegex(node.ask("acl", "check", "publish", "plants/rome/x"), "^deny")
        self.assertIn("NAME=VALUE", node.ask("acl", "check", "--attr", "site", "publish", "t"))

    def test_mountpoint_automatic_subscription_and_rule(self) -> None:
        action = {"function": "republish", "args": {"topic": "${site}/to/${site}", "payload": "${site}"}}
        node = self.with_site({"listeners.tcp.default.mountpoint": "${client_attrs.site}/", "auto_subscribe.topics": "to/${client_attrs.site}",
                               "rule_engine.rules": {"r": {"sql": 'SELECT client_attrs.site AS site FROM "+/up"', "actions": [action]}}})
        self.connected(node, connect={**user("u"), "expect": DENIED})
        client = self.connected(node, connect=user("u", site=7))
        client.publish("up")
        self.assertEqual(client.recv_publish("to/7").payload, b"7")
        self.connected(node, connect={**user("u", site=7), "will": wire.Will("up")}).reset()
        self.assertEqual(client.recv_publish("to/7").payload, b"7")

    def test_cached_answers_of_servers_do_not_mix_clients(self) -> None:
        server = Server(lambda path, _headers, _body: (200, b'{"result": "%s"}' % (b"allow" if path == "/?site=a%26b" else b"deny")))
        self.addCleanup(server.stop)
        node = self.with_site({"authorization.http.url": f"http://127.0.0.1:{server.port}/?site=${{client_attrs.site}}",
                               "authentication.http.cache_ttl": "1m", "authorization.http.cache_ttl": "1m"})
        verdicts = [may(self.connected(node, "dev", STORED, clean=False, connect=user("u", site=site)), "t") for site in ("a&b", "c", "a&b")]
        self.assertEqual(verdicts, [True, False, True])

    def test_a_change_ends_connections_and_keeps_messages_for_the_new_attributes(self) -> None:
        node = self.node({**login_server(self), "authorization.file": str(acl_file(BY_SITE)), "listeners.ws.default.client_attrs": "{}"})
        boss = self.connected(node, "boss", connect=user("boss"), ws=True)
        login = user("u", site="berlin", plant="rome")
        client = self.connected(node, "dev", STORED, clean=False, connect=login)
        client.subscribe("plants/#", qos=1)
        for name, site in (("site", "berlin"), ("plant", "rome")):
            change = ("config", "set", ATTRS, f'{{site: "${{login.{name}}}"}}')
            self.assertRegex(node.ask(*change, "--dry-run"), "tcp:default that are disconnected: 1\n$")
            node.ask(*change)
            client.expect_disconnect(ADMINISTRATIVE)
            for topic in ("plants/berlin/1", "plants/rome/1", f"plants/{site}/2"):
                boss.publish(topic, qos=1)
            client = self.connected(node, "dev", STORED, clean=False, connect=login)
            client.recv_publish(f"plants/{site}/1")
            client.recv_publish(f"plants/{site}/2")
            client.expect_nothing()

    def test_a_listener_of_the_cluster_has_its_own_map(self) -> None:
        node, port = self.node(), Port()
        self.addCleanup(port.free)
        node.ask("config", "set", "listeners.tcp.plant", f'{{bind: "127.0.0.1:{port.number}", client_attrs: {{tenant: acme, line: 4}}}}')
        with Raw(port=port.number) as client:
            client.connect("dev")
            self.assertEqual(attrs_of(node, "$tenant/acme/dev"), {"line": "4", "tenant": "acme"})

    def test_wrong_settings_name_their_line_and_cause(self) -> None:
        tenants = 'mqtt.client_attrs: {tenant: "${username_domain}"}\nlisteners.tcp.default.mountpoint: '
        node, path = self.node(start=False), pathlib.Path(scratch(), "covey.yaml")
        node.conf = str(path)
        for text, cause in (('mqtt.client_attrs: {a: "${clientid}"}', "only what was authenticated"),
                            ('mqtt.client_attrs: {tenant: $username_domain}', "looks like a placeholder"),
                            ('mqtt.client_attrs: {tenant: username_domain}', "looks like a placeholder"),
                            ('mqtt.client_attrs: {Tenant: "${username_domain}"}', "only the name tenant"),
                            ('mqtt.client_attrs: {a: "${jwt.a}${jwt.b}"}', "only one placeholder"),
                            ('listeners.tcp.new.client_attrs: [a]', "must be a map"),
                            ('mqtt.publisher_properties: {a: "${password}"}', "the placeholders are"),
                            ('listeners.tcp.default.mountpoint: "${client_attrs.a}/"', "does not name"),
                            (tenants + '"%c/${client_attrs.tenant}/"', "whole level"),
                            (tenants + '"${client_attrs.tenant}/"', "inside a tenant")):
            path.write_text(text + "\n", encoding="utf-8")
            self.assertRegex(node.cli("check-config").stderr, rf"covey.yaml:{len(text.splitlines())}: .*{cause}")


class Tokens(JwtCase):
    def test_a_name_counts_only_if_the_token_proves_it(self) -> None:
        token = self.token({"sub": "anna@acme", "org": {"id": 5}})
        settings = {ATTRS: {"org": "org-${jwt.org.id}", "domain": "${username_domain}", "kind": "device"}}
        for keys, name, domain in (({}, "anna@beta", {}), ({"username_claim": "sub"}, "anna@beta", {"domain": "acme"}),
                                   ({"verify_claims": ["sub=${username}"]}, "anna@acme", {"domain": "acme"})):
            node = self.jwt_node(secret=SECRET.decode(), settings=settings, **keys)
            self.connected(node, "dev", connect={"username": name, "password": token})
            self.assertEqual(attrs_of(node, "dev"), {"org": "org-5", "kind": "device", **domain})


class Certificates(IdentityCase):
    def test_the_subject_counts_and_an_unchecked_name_does_not(self) -> None:
        openssl("req", "-x509", "-new", "-key", f"{self.certs}/bob.key", "-subj", "/O=Acme Ltd/OU=north/CN=bob", "-out", f"{self.certs}/bob.pem")
        node = self.tls_node({"cacertfile": f"{self.certs}/bob.pem"})
        node.ask("config", "set", ATTRS, json.dumps({"o": "${cert_organization}", "ou": "${cert_unit}", "cn": "${cert_common_name}", "u": "${username}"}))
        self.hold(node, "bob", client_id="dev", username="boss")
        self.assertEqual(attrs_of(node, "dev"), {"o": "Acme Ltd", "ou": "north", "cn": "bob"})


class Redis(SourceCase):
    kind = Keys

    def test_a_field_selects_the_acl_and_its_change_ends_only_that_connection(self) -> None:
        for name in ("anna", "bert"):
            self.store.add(name)
            self.store.ask("HSET", f"mqtt_user:{name}", "site", "berlin")
        self.store.allow("berlin", "old/${client_attrs.site}")
        self.store.allow("rome", "new")
        node = self.node_with(settings={ATTRS: {"site": "${login.site}", "name": "${username}"}}, cache_ttl="1m",
                              user_query="HMGET mqtt_user:${username} password_hash salt site", acl_query="HGETALL mqtt_acl:${client_attrs.site}")
        anna, bert = self.login(node, "anna"), self.login(node, "bert")
        self.assertTrue(may(anna, "old/berlin"))
        self.store.ask("HSET", "mqtt_user:anna", "site", "rome")
        self.store.allow("berlin", "refreshed")
        node.ask("auth", "refresh")
        anna.expect_disconnect(ADMINISTRATIVE)
        until(lambda: may(bert, "refreshed"), 30, node.log)
        verdicts = [[may(client, "old/berlin"), may(client, "new")] for client in (self.login(node, "anna"), bert)]
        self.assertEqual(verdicts, [[False, True], [True, False]])

    def test_a_session_keeps_the_messages_for_its_changed_field(self) -> None:
        for name in ("carl", "boss"):
            self.store.add(name)
        self.store.ask("HSET", "mqtt_user:carl", "site", "berlin")
        node = self.node_with(settings={ATTRS: {"site": "${login.site}"}, "authorization.file": str(acl_file(BY_SITE))},
                              user_query="HMGET mqtt_user:${username} password_hash salt site")
        login = {"username": "carl", "password": b"secret"}
        carl, boss = self.connected(node, "dev", STORED, clean=False, connect=login), self.login(node, "boss")
        carl.subscribe("plants/#", qos=1)
        self.store.ask("HSET", "mqtt_user:carl", "site", "rome")
        node.ask("auth", "refresh")
        carl.expect_disconnect(ADMINISTRATIVE)
        boss.publish("plants/berlin/x", qos=1)
        boss.publish("plants/rome/x", qos=1)
        self.connected(node, "dev", STORED, clean=False, connect=login).recv_publish("plants/rome/x")

    def test_a_query_by_client_id_checks_no_name(self) -> None:
        self.store.add("dev")
        node = self.node_with(settings={ATTRS: {"tenant": "${username_domain}"}}, user_query="HMGET mqtt_user:${clientid} password_hash salt")
        self.login(node, "anna@beta", client_id="dev", expect=DENIED)


class Sql(SourceCase):
    kind = Postgres

    def test_a_missing_tenant_column_is_a_fault_of_the_source(self) -> None:
        for name in ("anna", "bert"):
            self.store.add(name)
        self.store.allow("acme", "of-acme")
        self.store.ask("ALTER TABLE mqtt_user ADD org TEXT; UPDATE mqtt_user SET org = 'acme' WHERE username = 'anna'")
        node = self.node_with(settings={ATTRS: {"tenant": "${login.org}"}}, user_query="SELECT * FROM mqtt_user WHERE username = ${username}",
                              acl_query="SELECT permission, action, topic FROM mqtt_acl WHERE username = ${client_attrs.tenant}")
        self.assertRegex(node.ask("auth", "test", "anna", "--password", "secret"), "(?s)tenant=acme.*of-acme.*Accepted")
        self.assertRegex(node.ask("auth", "test", "bert", "--password", "secret"), "needs a tenant.*\nRefused")
        anna = self.login(node, "anna")
        self.store.ask("ALTER TABLE mqtt_user RENAME org TO company")
        node.ask("auth", "refresh")
        until(lambda: "no column org" in node.ask("alarms"), 30, node.log)
        self.login(node, "anna", expect=UNAVAILABLE)
        self.assertTrue(may(anna, "of-acme"))

    def test_a_missing_column_takes_no_attribute_from_a_client(self) -> None:
        self.store.add("anna")
        self.store.allow("rome", "of-rome")
        node = self.node_with(settings={ATTRS: {"site": "${login.site}"}}, user_query="SELECT * FROM mqtt_user WHERE username = ${username}",
                              acl_query="SELECT permission, action, topic FROM mqtt_acl WHERE username = ${client_attrs.site}")
        self.store.ask("ALTER TABLE mqtt_user ADD site TEXT DEFAULT 'rome'")
        anna = self.login(node, "anna")
        self.store.ask("ALTER TABLE mqtt_user RENAME site TO plant")
        node.ask("auth", "refresh")
        until(lambda: "no column site" in node.ask("alarms"), 30, node.log)
        self.assertTrue(may(anna, "of-rome"))
        self.assertFalse(may(self.login(node, "anna"), "of-rome"))


class Ldap(SourceCase):
    kind = Directory

    def test_an_attribute_with_one_value(self) -> None:
        self.store.add("anna", l="berlin", ou=["a", "b"])
        node = self.node_with(settings={ATTRS: {"site": "${login.l}", "unit": "${login.ou}"}})
        self.login(node, "anna", client_id="dev")
        self.assertEqual(attrs_of(node, "dev"), {"site": "berlin"})


class ThreeNodes(VerdictCase):
    def test_new_leaders_filter_offline_queues_by_tenant_and_attribute(self) -> None:
        nodes = self.spread({**login_server(self), ATTRS: {"site": "${login.site}", "tenant": "${username_domain}"},
                             "listeners.ws.default.client_attrs": "{}", "authorization.file": str(acl_file(BY_SITE))})
        devices = [(f"dev{n}", tenant, site) for n in range(8) for tenant, site in (("acme", "berlin"), ("beta", "rome"))]
        for name, tenant, site in devices:
            client = self.stored(nodes[0], name, **user(f"u@{tenant}", site=site))
            client.subscribe("plants/#", qos=1)
            client.disconnect()
        assigned = self.stored(nodes[0], "", **user("u@acme")).connack.prop(wire.ASSIGNED_ID)
        self.assertRegex(assigned, "^covey-")
        nodes[1].kill()
        nodes.await_state("degraded")
        boss = self.connected(nodes[2], "dev0", connect=user("boss"), ws=True)
        for tenant in ("acme", "beta"):
            for site in ("berlin", "rome"):
                boss.publish(f"tenants/{tenant}/plants/{site}/x", tenant.encode(), qos=1)
        until(lambda: sum(nodes[i].counted("authorization.deny.delivery") for i in (0, 2)) >= len(devices), 30, nodes.log)
        for name, tenant, site in devices:
            client = self.stored(nodes[2], name, **user(f"u@{tenant}", site=site))
            self.assertEqual(client.recv_publish(f"plants/{site}/x").payload, tenant.encode())
            client.expect_nothing()
        self.assertTrue(self.stored(nodes[2], assigned, **user("u@acme")).connack.session_present)


class Upgrades(VerdictCase):
    def test_clients_wait_until_the_last_node_is_upgraded(self) -> None:
        nodes = self.cluster(2, start=False)
        nodes[1].program = released(RELEASE_0_3_0)
        nodes.start()
        until(lambda: "upgrade it first" in nodes[0].ask("config", "set", ATTRS, "{tenant: acme}", "--dry-run"), 30, nodes.log)
        self.assertIn("upgrade it first", nodes[0].ask("acl", "add", "allow", "all", "all", "${client_attrs.site}/#"))
        nodes[0].configure({**nodes[0].settings, "listeners.tcp.default.client_attrs": {"tenant": "acme"}})
        nodes[0].ask("reload")
        self.connected(nodes[0], connect={"expect": UNAVAILABLE})
        self.connected(nodes[0], ws=True)
        until(lambda: "attributes_need_upgrade" in nodes[0].ask("alarms"), 30, nodes.log)
        self.assertIn("upgrade it first", nodes[0].ask("config", "set", ATTRS, "{tenant: acme}"))
        nodes[1].stop()
        nodes[1].program = None
        nodes.start([1])
        until(lambda: "attributes_need_upgrade" not in nodes[0].ask("alarms"), 30, nodes.log)
        self.connected(nodes[0])

    def test_a_node_that_goes_back_admits_nobody_and_the_others_serve(self) -> None:
        nodes = self.spread({})
        nodes[2].ask("config", "set", ATTRS, "{tenant: acme}")
        until(lambda: all("acme" in node.ask("config", "get", ATTRS) for node in nodes), 30, nodes.log)
        device = self.stored(nodes[0], "dev")
        device.subscribe("t", qos=1)
        device.disconnect()
        self.run_as(nodes[2], released(RELEASE_0_3_0))
        until(lambda: "release without histories and client attributes" in nodes.log(), 30, nodes.log)
        self.assertNotEqual(self.connected(nodes[2], connect={"expect": None}).connack.reason, 0)
        self.connected(nodes[0], timeout=30).publish("t", qos=1)
        self.stored(nodes[1], "dev").recv_publish("t")

    def run_as(self, node: Node, program: str | None) -> Node:
        node.stop()
        node.program = program
        node.start()
        return node

    def test_a_single_node_goes_back_only_without_tenants(self) -> None:
        node = self.node()
        node.ask("config", "set", ATTRS, "{tenant: acme}")
        device = self.stored(node, "dev")
        device.subscribe("t", qos=1)
        device.disconnect()
        self.connected(node).publish("t", qos=1)
        self.run_as(node, released(RELEASE_0_3_0)).ask("reload")
        self.assertNotEqual(self.connected(node, connect={"expect": None}).connack.reason, 0)
        self.stored(self.run_as(node, None), "dev").recv_publish("t")
        node.ask("config", "unset", ATTRS)
        self.connected(self.run_as(node, released(RELEASE_0_3_0)))

    def test_a_tenant_does_not_inherit_a_released_session_with_its_prefix(self) -> None:
        node = self.node(start=False)
        node.program = released(RELEASE_0_3_0)
        self.stored(node.start(), "$tenant/acme/dev").subscribe("#", qos=1)
        node.stop()
        node.program = None
        node.configure({ATTRS: {"tenant": "acme"}})
        self.logged(node.start(), "reserved for tenants")
        self.assertFalse(self.stored(node, "dev").connack.session_present)
