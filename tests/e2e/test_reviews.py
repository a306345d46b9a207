# SPDX-License-Identifier: Apache-2.0
"""After a change of users or rights, connections, stored sessions and wills have the rights of a new login. On one node and on three."""
import json
import pathlib
import re
from collections.abc import Callable
from typing import Any

from harness import RELEASE_0_3_0, Node, Raw, released, scratch, until, wire
from partitions import STORED, PartitionCase, admitted
from test_passwords import passwd
from user_sources import DENIED, Postgres, SourceCase, sha256

NOT_YOURS, BY_ADMINISTRATOR = 0x85, 0x98
CHEAP = {"authentication.argon2.memory": "64KB", "authentication.argon2.passes": 1}


class Reviews(SourceCase, PartitionCase):
    """`root` is a superuser who hears all wills. The other clients are persistent, and connect to the last node."""
    kind = Postgres
    nodes: list[Node]

    def settings(self) -> dict[str, Any]:
        self.store.ask("DELETE FROM mqtt_user; DELETE FROM mqtt_acl;"
                       f"INSERT INTO mqtt_user VALUES ('root', '{sha256('peppersecret')}', 'pepper', true)")
        self.users = str(pathlib.Path(scratch(), "users"))
        self.passwd("create", "fred")
        return {"user_sources": {"db": {**self.store.record, "request_timeout": "30s", "refresh_interval": "1d",
                                        "password_hash_algorithm": {"name": "sha256"}}},
                "authentication.password_file": self.users, **CHEAP}

    def passwd(self, verb: str, name: str, password: str = "secret") -> None:
        passwd(verb, "--file", self.users, "--scram", "--iterations", "4096", "--batch", given=f"{name}:{password}\n")

    def begin(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.root = self.login(nodes[0], "root")
        self.root.subscribe("will/#", qos=1)

    def ctl(self, *words: str) -> str:
        done = self.nodes[0].cli("ctl", *words)
        self.assertEqual(done.returncode, 0, done)
        return str(done.stdout)

    def await_(self, condition: Callable[[], object]) -> None:
        until(condition, 40, self.nodes[-1].log)

    def device(self, name: str, client_id: str = "", password: bytes = b"secret", will_delay: int | None = None, expect: int | None = 0) -> Raw:
        will = None if will_delay is None else wire.Will(f"will/{name}", b"", 1, props=[(wire.WILL_DELAY, will_delay)])
        login = {"username": name, "password": password, "will": will, "expect": expect}
        client: Raw = self.connected(self.nodes[-1], client_id or name, STORED, False, login, timeout=40)
        return client

    def user(self, name: str, *topics: str) -> None:
        self.store.add(name)
        for topic in topics:
            self.store.allow(name, topic)

    def leave(self, client: Raw, with_will: bool = False) -> None:
        client.close() if with_will else client.disconnect()
        self.await_(lambda: "connected=false" in self.nodes[0].ask("sessions", "show", client.id))

    def await_delivery(self, client_id: str, topic: str, is_allowed: bool) -> None:
        """Waits until the node with the session says whether a message would reach it."""
        self.await_(lambda: (said := self.nodes[0].ask("why", "client", client_id, "topic", topic)) and ("Denied" not in said) == is_allowed)

    def expect_no_will(self, client: Raw) -> None:
        """Discarding the session publishes a will that it still has. The mark comes behind that."""
        self.nodes[0].ask("sessions", "discard", client.id)
        marker = self.device("root", client.id, will_delay=0)
        marker.close()
        self.assertEqual(self.root.recv_publish(timeout=40).topic, "will/root")

    def check_new_row(self) -> None:
        """It holds at its first use, and nobody is disconnected. The session stores it."""
        self.user("anna", "will/anna")
        anna = self.device("anna", will_delay=0)
        for n in range(3):
            self.store.allow("anna", f"out/{n}")
            self.assertTrue(self.may(anna, f"out/{n}"))
            self.store.allow("anna", f"in/{n}")
            anna.subscribe(f"in/{n}", qos=1)
        self.root.publish("in/2", b"live", qos=1)
        self.assertEqual(anna.recv_publish().payload, b"live")
        self.leave(anna)
        self.root.publish("in/2", b"queued", qos=1)
        self.assertEqual(self.device("anna").recv_publish().payload, b"queued")

    def check_sold_device(self) -> None:
        self.user("box", "first/#", "will/box")
        box = self.device("box", will_delay=0)
        self.store.ask(f"UPDATE mqtt_user SET password_hash = '{sha256('peppernext')}' WHERE username = 'box'")
        self.store.allow("box", "second/#")
        self.assertEqual(self.ctl("auth", "refresh", "box"), "ok: reading the rows of 1 client again\n")
        box.expect_disconnect(DENIED, timeout=40)
        again = self.device("box", password=b"next")
        self.assertTrue(again.connack.session_present, "another password alone makes no other user")
        self.leave(again)
        self.expect_no_will(box)

    def check_offline_session(self) -> None:
        self.store.ask("INSERT INTO mqtt_acl (username, permission, action, topic) VALUES ('carl', 'deny', 'all', 'c/late')")
        self.user("carl", "c/#", "will/carl")
        carl = self.device("carl", will_delay=3000)
        carl.subscribe("c/#", qos=1)
        self.leave(carl, with_will=True)
        self.await_delivery("carl", "c/late", False)
        self.store.ask("DELETE FROM mqtt_acl WHERE topic IN ('c/late', 'will/carl')")
        self.ctl("auth", "refresh")
        self.await_delivery("carl", "c/late", True)
        self.root.publish("c/late", qos=1)
        self.assertIn("enqueued_msgs=1,", self.ctl("sessions", "show", "carl"))
        self.expect_no_will(carl)

    def check_deleted_row(self) -> None:
        """The sessions stay, and queue in their grace period. Only the same row gets them back."""
        self.user("dora", "d/#", "will/dora")
        self.user("emil")
        ids = ("restored", "made-anew", "of-another", "purged")
        clients = [self.device("dora", name, will_delay=3000) for name in ids]
        for client in clients:
            client.subscribe("d/#", qos=1)
        for client in clients[1:]:
            self.leave(client, with_will=True)
        self.device("emil", "of-another", expect=NOT_YOURS)
        self.root.publish("d/before", qos=1)
        clients[0].recv_publish("d/before")
        self.store.delete("dora")
        self.ctl("auth", "refresh", "dora")
        clients[0].expect_disconnect(DENIED, timeout=40)
        for name in ids:
            self.await_delivery(name, "d/after", False)
        self.root.publish("d/after", qos=1)
        self.assertIn("enqueued_msgs=2,", self.ctl("sessions", "show", "purged"))
        self.assertFalse(self.device("emil", "of-another").connack.session_present)
        self.store.ask(f"INSERT INTO mqtt_user VALUES ('dora', '{sha256('saltnext')}', 'salt', false)")
        self.assertFalse(self.device("dora", "made-anew", b"next").connack.session_present)
        self.store.delete("dora")
        self.store.add("dora")
        self.assertTrue(self.device("dora", "restored").connack.session_present)
        self.assertEqual(self.ctl("sessions", "purge", "emil"), "")
        self.assertRegex(self.ctl("sessions", "purge"), r"^Session\(purged, username=dora,[^\n]*\n$")
        self.expect_no_will(clients[3])

    def check_new_owner(self) -> None:
        """It needs no reading."""
        self.user("otto", "o", "will/otto")
        connected, away = self.device("otto", will_delay=0), self.device("otto", "otto-away", will_delay=3600)
        self.leave(away, with_will=True)
        self.assertEqual(self.ctl("sessions", "discard-user", "otto").count("username=otto"), 2)
        connected.expect_disconnect(BY_ADMINISTRATOR, timeout=40)
        for client in (connected, away):
            self.assertFalse(self.device("otto", client.id).connack.session_present)
            self.expect_no_will(client)

    def check_wrong_settings(self) -> None:
        """No row has changed, so nobody is disconnected. A flag that is gone does not wait for the ACL."""
        self.user("pia", "p/own")
        self.store.ask("UPDATE mqtt_user SET is_superuser = true WHERE username = 'pia'")
        pia = self.device("pia")
        self.store.ask("ALTER TABLE mqtt_acl RENAME TO away; UPDATE mqtt_user SET is_superuser = false WHERE username = 'pia'")
        self.ctl("auth", "refresh", "pia")
        self.await_(lambda: not self.may(pia, "p/other"))
        self.store.ask("ALTER TABLE away RENAME TO mqtt_acl")
        self.await_(lambda: self.may(pia, "p/own"))
        self.store.allow("pia", "p/lost")
        self.assertTrue(self.may(pia, "p/lost"))
        self.store.ask("DELETE FROM mqtt_acl WHERE topic = 'p/lost'")
        files = {pathlib.Path(node.conf): pathlib.Path(node.conf).read_text() for node in self.nodes}
        for path, text in files.items():
            path.write_text(text.replace("sha256", "sha512"))
        self.ctl("reload", "--all-nodes")
        self.await_(lambda: not self.may(pia, "p/lost"))
        self.await_(lambda: "is not of the kind that is configured" in self.nodes[0].ask("health"))
        for path, text in files.items():
            path.write_text(text)
        self.ctl("reload", "--all-nodes")
        self.assertTrue(self.may(pia, "p/own"))

    def check_many_deleted(self) -> None:
        self.user("fleet")
        fleet = [self.login(self.nodes[-1], "fleet") for _ in range(20)]
        self.store.delete("fleet")
        self.ctl("auth", "refresh", "fleet")
        for client in fleet:
            client.expect_disconnect(DENIED, timeout=40)
        self.await_(lambda: "A user source no longer has the users of" in self.nodes[0].ask("health"))

    def check_new_source(self) -> None:
        fred = self.device("fred")
        fred.subscribe("f/#", qos=1)
        self.store.allow("fred", "f/open")
        self.ctl("config", "set", "user_sources.acl", json.dumps({**self.store.at, "acl_query": self.store.QUERIES["acl_query"]}))
        self.await_(lambda: not self.may(fred, "other"))
        for topic in ("f/closed", "f/open"):
            self.root.publish(topic, qos=1)
        self.assertEqual(fred.recv_publish().topic, "f/open")
        self.ctl("config", "unset", "user_sources.acl")
        self.await_(lambda: self.may(fred, "other"))
        self.leave(fred)

    def check_built_in_user(self) -> None:
        self.ctl("devices", "add", "gina", "secret")
        self.await_(lambda: self.code(self.nodes[-1], "gina") == 0)
        gina, away = self.device("gina", will_delay=0), self.device("gina", "gina-away", will_delay=3000)
        away.subscribe("g", qos=1)
        self.leave(away, with_will=True)
        self.root.publish("g", qos=1)
        self.ctl("devices", "passwd", "gina", "next")
        self.await_(lambda: self.code(self.nodes[-1], "gina", b"next") == 0)
        self.assertTrue(self.may(gina, "x"), "a new password ends no connection by default")
        self.ctl("devices", "del", "gina")
        self.ctl("devices", "add", "gina", "third")
        gina.expect_disconnect(BY_ADMINISTRATOR, timeout=40)
        self.await_(lambda: self.code(self.nodes[-1], "gina", b"third") == 0)
        self.assertFalse(self.device("gina", "gina-away", b"third").connack.session_present)
        self.expect_no_will(gina)

    def check_password_changes_that_end_connections(self) -> None:
        self.ctl("devices", "add", "hans", "secret")
        self.await_(lambda: self.code(self.nodes[-1], "hans") == 0)
        self.ctl("config", "set", "authentication.disconnect_on_password_change", "true")
        hans, fred = self.device("hans"), self.device("fred")
        self.ctl("devices", "passwd", "hans", "next")
        self.passwd("add", "fred", "next")
        self.ctl("reload", "--all-nodes")
        for client in (hans, fred):
            client.expect_disconnect(DENIED, timeout=40)
        self.assertTrue(self.device("hans", password=b"next").connack.session_present)
        self.ctl("config", "set", "authentication.disconnect_on_password_change", "false")
        self.await_(lambda: "false" in self.nodes[-1].ask("config", "get", "authentication.disconnect_on_password_change"))
        self.user("ida", "i/old", "i/kept")
        ida = self.device("ida")
        self.store.ask(f"UPDATE mqtt_user SET password_hash = '{sha256('peppernext')}' WHERE username = 'ida'; DELETE FROM mqtt_acl WHERE topic = 'i/old'")
        self.ctl("auth", "refresh", "ida")
        self.await_(lambda: not self.may(ida, "i/old"))
        self.assertTrue(self.may(ida, "i/kept"))

    def check_user_of_the_file(self) -> None:
        self.passwd("add", "jan")
        self.ctl("reload", "--all-nodes")
        jan, away = self.device("jan", will_delay=0), [self.device("jan", f"jan{n}", will_delay=3000) for n in range(4)]
        for client in away:
            client.subscribe("j", qos=1)
            self.leave(client, with_will=True)
        passwd("delete", "--file", self.users, "jan")
        self.ctl("reload", "--all-nodes")
        jan.expect_disconnect(DENIED, timeout=40)
        for client in away:
            self.await_delivery(client.id, "j", False)
        for client in (jan, away[0]):
            self.expect_no_will(client)

    def check_ban(self) -> None:
        self.user("kai", "will/kai")
        kai, away = self.device("kai", will_delay=0), self.device("kai", "kai-away", will_delay=3000)
        self.leave(away, with_will=True)
        self.ctl("ban", "add", "username", "kai")
        kai.expect_disconnect(BY_ADMINISTRATOR, timeout=40)
        self.await_(lambda: all("kai" in node.ask("ban", "list") for node in self.nodes))
        for client in (kai, away):
            self.expect_no_will(client)

    def check_all(self, nodes: list[Node]) -> None:
        self.begin(nodes)
        for check in (self.check_new_row, self.check_sold_device, self.check_offline_session, self.check_deleted_row, self.check_new_source,
                      self.check_built_in_user, self.check_user_of_the_file, self.check_ban, self.check_new_owner, self.check_wrong_settings,
                      self.check_many_deleted, self.check_password_changes_that_end_connections):
            with self.subTest(check.__name__):
                check()

    def test_on_one_node(self) -> None:
        self.check_all([self.node(self.settings())])

    def test_on_three_nodes(self) -> None:
        self.check_all(list(self.replicated(self.settings())))

    def test_a_cached_row_does_not_refuse_a_new_password(self) -> None:
        self.user("lea")
        node = self.node_with(cache_ttl="1h")
        self.assertEqual(self.code(node, "lea"), 0)
        self.store.ask(f"UPDATE mqtt_user SET password_hash = '{sha256('peppernext')}' WHERE username = 'lea'")
        self.assertEqual([self.code(node, "lea", password) for password in (b"next", b"secret")], [0, 0x86])

    def test_denied_packets_starve_no_refresh(self) -> None:
        """Each reading takes 20 ms and finds another entry, so every denied packet causes one: enough for eight minutes."""
        query = ("SELECT permission, action, topic FROM mqtt_acl WHERE username = ${username} "
                 "UNION ALL SELECT 'allow', 'all', random()::text FROM pg_sleep(0.02)")
        self.user("noisy")
        for name, interval in (("requested", "1d"), ("periodic", "1s")):
            with self.subTest(name):
                node = self.node_with(acl_query=query, refresh_interval=interval)
                self.user(name)
                client = self.login(node, name)
                for noisy in [self.login(node, "noisy") for _ in range(48)]:
                    noisy.send(wire.publish("x", b"") * 500)
                until(lambda: node.counted("authorization.deny.publish") > 48, 40, node.log)
                self.store.delete(name)
                if name == "requested":
                    node.ask("auth", "refresh", name)
                client.expect_disconnect(DENIED, timeout=40)
                node.stop()

    def test_new_rights_and_a_deletion_outlast_a_failover(self) -> None:
        nodes = self.replicated(self.settings())
        self.await_spread(nodes)
        self.begin(list(nodes))
        self.user("max", "m/old")
        self.user("nina", "n")
        ids = [name for name in (f"device{n}" for n in range(40)) if self.is_led_by_the_middle_node(nodes, name)][:2]
        stays, deleted = self.device("max", ids[0]), self.device("nina", ids[1])
        deleted.subscribe("n", qos=1)
        self.store.allow("max", "m/new")
        stays.subscribe("m/new", qos=1)
        self.store.delete("nina")
        self.ctl("auth", "refresh")
        self.await_delivery(ids[1], "n", False)
        self.root.publish("m/new", b"first", qos=1)       # its commit is behind that of the deletion
        self.assertEqual(stays.recv_publish().payload, b"first")
        stays.expect_nothing()
        nodes[1].kill()
        self.root.publish("m/new", b"second", qos=1)
        self.await_(lambda: stays.recv_publish(timeout=40).payload == b"second")
        nodes.await_state("degraded")
        self.ctl("sessions", "show", ids[1])      # waits until this session's partition has been loaded, too
        self.assertRegex(self.ctl("why", "client", ids[1], "topic", "n"), "the user of this session has been deleted")

    def test_a_deletion_reaches_the_sessions_of_a_node_that_has_just_died(self) -> None:
        nodes = self.replicated(self.settings())
        self.await_spread(nodes)
        self.begin(list(nodes))
        self.user("quin", "q")
        clients = [self.device("quin", f"quin{n}") for n in range(8)]
        for client in clients:
            client.subscribe("q", qos=1)
        nodes[2].kill()
        self.store.delete("quin")
        self.ctl("auth", "refresh")
        for client in clients:
            self.await_(lambda: "the user of this session has been deleted" in self.nodes[0].ask("why", "client", client.id, "topic", "q"))
        self.assertEqual(nodes[0].cli("ctl", "sessions", "discard-user", "quin").returncode, 1, "a node does not answer")

    def test_a_leader_that_cannot_ask_the_source_hears_of_a_deletion(self) -> None:
        settings = self.settings()
        nodes = self.cluster(3, {"cluster.without_majority": "refuse", **settings}, start=False)
        for node in (nodes[0], nodes[1]):
            conf = pathlib.Path(node.conf)
            conf.write_text(conf.read_text().replace("FROM mqtt_user", "FROM missing"))
        self.nodes = list(nodes.start())
        self.user("rita", "r")

        def attempt(client_id: str) -> Raw | None:
            client = self.device("rita", client_id, expect=None)
            return None if client.connack.reason else client
        clients = [admitted(lambda: attempt(f"rita{n}"), nodes[2], after_fault=True) for n in range(8)]
        self.store.delete("rita")
        self.ctl("auth", "refresh", "rita")
        for client in clients:
            client.expect_disconnect(DENIED, timeout=40)
        self.store.ask(f"INSERT INTO mqtt_user VALUES ('rita', '{sha256('saltnext')}', 'salt', false)")
        self.assertEqual([self.device("rita", client.id, b"next").connack.session_present for client in clients], [False] * 8)

    def is_led_by_the_middle_node(self, nodes: Any, client_id: str) -> bool:
        self.device("root", client_id).disconnect()
        is_there = bool(nodes.sessions(1, client_id))
        self.nodes[0].ask("sessions", "discard", client_id)
        return is_there

    def test_a_leader_of_0_3_0_gets_new_rights(self) -> None:
        nodes = self.cluster(3, {"cluster.without_majority": "refuse", **self.settings()}, start=False)
        nodes[0].program = nodes[1].program = released(RELEASE_0_3_0)
        self.nodes = list(nodes.start())
        self.user("olga")

        def attempt(client_id: str) -> Raw | None:
            client = self.device("olga", client_id, expect=None)
            return None if client.connack.reason else client
        clients = [admitted(lambda: attempt(f"olga{n}"), nodes[2], after_fault=True) for n in range(8)]
        self.store.allow("olga", "o")
        for client in clients:
            client.subscribe("o", qos=1)
        self.login(nodes[2], "root").publish("o", qos=1)
        for client in clients:
            client.recv_publish("o", timeout=40)

    def test_a_leader_of_0_3_0_knows_that_the_acl_is_the_same(self) -> None:
        """Else it would leave the verdict on an offline session to the client's node."""
        acl = pathlib.Path(scratch(), "acl.conf")
        acl.write_text("allow all all p\nallow all all mark\n")
        nodes = self.cluster(3, {"cluster.without_majority": "refuse", "authorization.file": str(acl), **self.settings()}, start=False)
        nodes[0].program = nodes[1].program = released(RELEASE_0_3_0)
        self.nodes = list(nodes.start())
        self.user("paul")

        def attempt(client_id: str) -> Raw | None:
            client = self.device("paul", client_id, expect=None)
            return None if client.connack.reason else client
        clients = [admitted(lambda: attempt(f"paul{n}"), nodes[2], after_fault=True) for n in range(8)]
        for client in clients:
            client.subscribe("p", qos=1)
            self.leave(client)
        acl.write_text("allow all all mark\n")
        self.ctl("reload", "--all-nodes")
        root = self.login(nodes[2], "root")

        def queued() -> int:
            return sum(int(n) for n in re.findall(r"enqueued_msgs=(\d+)", "".join(self.ctl("sessions", "show", client.id) for client in clients)))

        def queues_nothing() -> bool:
            """The nodes need a moment to tell each other of their new ACL."""
            before = queued()
            root.publish("p", qos=1)
            return queued() == before
        self.await_(queues_nothing)
