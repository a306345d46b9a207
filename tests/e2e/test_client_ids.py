# SPDX-License-Identifier: Apache-2.0
"""Listeners that take the client id from the user name or the certificate."""
import pathlib
from typing import Any

from harness import Node, Raw, tls_context, wire
from partitions import STORED
from programs import RELEASE_0_3_0, released
from test_identity import IdentityCase
from test_import_closed import Written
from test_import_logins import ADVICE, PORTS, SECRET, token, who
from test_partitions_verdicts import IDS, VerdictCase, acl_file

BAD_ID, DENIED, BANNED, TAKEN_OVER = 0x85, 0x87, 0x8A, 0x8E
KEY = "mqtt.use_username_as_clientid"
OWN_TOPICS = "allow all all dev/${clientid}/#\ndeny all all\n"


def may(client: Raw, topic: str) -> bool:
    return bool(client.publish(topic, qos=1, expect=(0, 0x10, DENIED)).reason != DENIED)


class OneNode(IdentityCase):
    def login(self, node: Node, client_id: str, username: str | None, version: int = wire.V5, **connect: Any) -> Raw:
        client: Raw = self.connected(node, client_id, clean=connect.pop("clean", True), connect={"username": username, **connect}, version=version)
        return client

    def test_the_user_name_is_the_client_id(self) -> None:
        settings = {KEY: True, "listeners.ws.default.use_username_as_clientid": False, "authorization.file": str(acl_file(OWN_TOPICS)), "node.workers": 4}
        node = self.node(settings)
        anna = self.login(node, "", "anna", will=wire.Will("dev/anna/will", b"x"))
        self.assertEqual(anna.connack.prop(wire.ASSIGNED_ID), "anna")
        eve = self.login(node, "anna", "eve")
        self.assertIsNone(eve.connack.prop(wire.ASSIGNED_ID))
        self.assertEqual([may(eve, "dev/anna/x"), may(eve, "dev/eve/x"), may(anna, "dev/anna/x")], [False, True, True])
        for n, version in enumerate((wire.V31, wire.V311, wire.V5) * 3):       # the ids have their homes at several workers
            before = self.login(node, f"before{n}", "bob")
            self.login(node, f"after{n}", "bob", version)
            self.assertEqual(before.expect_closed()[0].reason, TAKEN_OVER)
        self.login(node, "anna", None, expect=DENIED)
        self.login(node, "anna", "", expect=BAD_ID)
        self.login(node, "x", "$bridge/x", expect=BAD_ID)
        self.login(node, "", "carl", wire.V311, clean=False, expect=2)
        node.ask("ban", "add", "clientid", "dora")
        self.login(node, "x", "dora", expect=BANNED)
        self.login(node, "dora", "emil")
        self.assertTrue(may(self.connected(node, "own", connect={"username": "anna"}, ws=True), "dev/own/x"))
        anna.barrier()

    def test_a_token_that_names_its_user_admits_no_other_id(self) -> None:
        node = self.node({KEY: True, "authentication.jwt.secret": SECRET, "authentication.jwt.username_claim": "sub"})
        eves = token(sub="eve")
        self.login(node, "x", "anna", password=eves.encode(), expect=BAD_ID)
        self.login(node, "anna", None, password=eves.encode(), expect=DENIED)
        self.login(node, "x", eves, expect=BAD_ID)
        self.assertEqual(self.login(node, "", "eve", password=eves.encode()).id, "eve")
        self.assertNotIn(eves, node.log() + node.ask("clients", "refused"))

    def test_the_certificate_gives_the_client_id(self) -> None:
        for options, client_id in (({"peer_cert_as_username": "cn"}, "alice"), ({"peer_cert_as_clientid": "cn"}, "alice"),
                                   ({"peer_cert_as_clientid": "dn", "peer_cert_as_username": "cn"}, "CN=alice")):
            with self.subTest(options):
                node = self.tls_node(options, {KEY: True, "node.workers": 4})
                before = self.hold(node, "alice", client_id="", username="bob")
                self.assertIn(client_id, before.id)
                for n in range(6):
                    after = self.hold(node, "alice", client_id=f"bob{n}", username=f"bob{n}")
                    self.assertEqual(before.expect_closed()[0].reason, TAKEN_OVER)
                    before = after
                self.connected(node, "alice", connect={"username": "alice", "expect": None}, tls=True, context=tls_context(ca=f"{self.certs}/ca.pem")
                               ).expect_closed()
                before.barrier()


class ThreeNodes(VerdictCase):
    def test_a_persistent_client_over_a_failover_and_a_reload(self) -> None:
        nodes = self.spread({KEY: True, "authorization.file": str(acl_file(OWN_TOPICS))})
        names = IDS[:12]

        def stored(node: Node, client_id: str, name: str) -> Raw:
            client: Raw = self.connected(node, client_id, STORED, False, {"username": name}, timeout=40)
            return client

        def echoes(client: Raw, name: str) -> None:
            client.send(wire.publish(f"dev/{name}/x", b"", qos=1, pid=client.pid()))
            client.accept(client.wait(wire.PUBLISH))
            client.wait(wire.PUBACK)

        firsts = [stored(nodes[0], "", name) for name in names]
        self.assertEqual([client.id for client in firsts], names)
        for client, name in zip(firsts, names):
            client.subscribe(f"dev/{name}/#", qos=1)
        seconds = [stored(nodes[1], "same", name) for name in names]
        for first, second in zip(firsts, seconds):
            self.assertEqual((first.expect_closed()[0].reason, second.connack.session_present), (TAKEN_OVER, True))
        nodes[1].configure({**nodes[1].settings, KEY: False})
        self.assertEqual(nodes[1].cli("ctl", "reload").returncode, 0)
        nodes[2].kill()
        for client, name in zip(seconds, names):
            echoes(client, name)
            self.assertFalse(may(client, "dev/same/x"))
        self.assertTrue(may(stored(nodes[1], "same", names[0]), "dev/same/x"))
        echoes(seconds[0], names[0])

    def test_a_leader_of_0_3_0_sees_only_the_new_id(self) -> None:
        self.needs_covey()
        nodes = self.cluster(3, each={0: {KEY: True}}, start=False)
        for n in (1, 2):
            nodes[n].program = released(RELEASE_0_3_0)
        self.await_spread(nodes.start())
        for name in IDS[:12]:
            for props in (STORED, ()):
                first = self.connected(nodes[0], "", props, connect={"username": name})
                self.assertEqual(first.id, name)
                second = self.connected(nodes[1], name, props, connect={"username": name})
                self.connected(nodes[0], "other", props, connect={"username": name})
                self.assertEqual([client.expect_closed()[0].reason for client in (first, second)], [TAKEN_OVER] * 2)


class Imported(Written):
    def test_the_acl_of_a_token_has_the_id_that_emqx_gave(self) -> None:
        self.run_import("emqx", {"cluster.hocon": f'''{PORTS}mqtt.use_username_as_clientid = true
            authentication = [{{mechanism = jwt, algorithm = hmac-based, secret = "{SECRET}", from = password}}]
            authorization {{no_match = deny, sources = []}}'''})
        self.assertIn(ADVICE, self.said)
        self.start_covey()
        acl: Any = {"all": ["dev/${clientid}/#"]}
        eve = self.client(who("eve", token(acl=acl)), "anna")
        self.assertEqual([may(eve, "dev/anna/cmd"), may(eve, "dev/eve/x")], [False, True])

    def test_a_database_acl_is_taken(self) -> None:
        self.run_import("emqx", {"cluster.hocon": PORTS + '''mqtt.use_username_as_clientid = true
            authorization.sources = [{type = postgresql, server = "127.0.0.1:1", database = d, username = u,
                                      query = "SELECT permission, action, topic FROM acl WHERE clientid = ${clientid}"}]'''})
        self.assertIn("clientid = ${clientid}", pathlib.Path(self.new, "covey.yaml").read_text(encoding="utf-8"))
        self.run_import("mosquitto", {"m.conf": (
            "listener {port} 127.0.0.1\nuse_username_as_clientid true\nauth_plugin /go-auth.so\nauth_opt_backends postgres\nauth_opt_pg_host 127.0.0.1\n"
            "auth_opt_pg_dbname d\nauth_opt_pg_user u\nauth_opt_pg_password x\nauth_opt_pg_sslmode require\n"
            "auth_opt_pg_userquery SELECT hash FROM account WHERE name = $1\nauth_opt_pg_aclquery SELECT topic FROM acls WHERE name = $1 AND rw = $2\n")})
        written = pathlib.Path(self.new, "covey.yaml").read_text(encoding="utf-8")
        self.assertRegex(written, "(?s)use_username_as_clientid: true.*FROM acls|FROM acls.*use_username_as_clientid: true")
