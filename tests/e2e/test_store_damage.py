# SPDX-License-Identifier: Apache-2.0
"""Flipped bits in a node's own store: access stays closed, each loss has an alarm, and whole copies come back."""
import os
import random
import shutil
import struct
import time
from typing import NamedTuple

import harness
import store_pages
import wire
from api import ApiCase, cheap_hash
from cluster import ClusterCase
from harness import Node, series_size, until

WAIT = 30
SETTINGS: dict[str, object] = {"authorization.built_in_database": True, "storage.scrub_rate": "100MB"}
KEEP = [(wire.SESSION_EXPIRY, 3600)]
UNAVAILABLE, NOT_AUTHORIZED, BANNED = 0x88, 0x87, 0x8a
DENY = b"devices/1/guest"
OTHER_ENTRY = "acl add allow user guest subscribe news/#".split()
DROP = "covey ctl storage drop-damaged"


class Record(NamedTuple):
    """The places are those in the file."""
    key: bytes
    value: bytes
    key_at: int
    value_at: int


def store_of(node: Node) -> str:
    return os.path.join(node.data, "store")


def records(node: Node, table: str) -> list[Record]:
    """The records of a table, in order. All are small enough to be in their leaves."""
    found = []
    with open(store_of(node), "rb") as file:
        for start in store_pages.tables(store_of(node)).get(table, []):
            page = os.pread(file.fileno(), store_pages.PAGE, start)
            flags, lower = struct.unpack_from("=HH", page, 10)
            for (at,) in struct.iter_unpack("=H", b"" if flags & 1 else page[16:lower]):
                value_n, _, key_n = struct.unpack_from("=IHH", page, at)
                key, value = at + 8, at + 8 + key_n
                found.append(Record(page[key:value], page[value:value + value_n], start + key, start + value))
    return found


def record(node: Node, table: str, key: bytes = b"", value: bytes = b"") -> Record:
    return next(each for each in records(node, table) if each.key.startswith(key) and value in each.value)


def flip(node: Node, at: int, bit: int = 0) -> None:
    with open(store_of(node), "r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, at)[0] ^ 1 << bit]), at)


def flip_value(node: Node, table: str, key: bytes = b"", value: bytes = b"") -> None:
    found = record(node, table, key, value)
    flip(node, found.value_at + len(found.value) - 5)       # the last byte before the checksum


def flip_key(node: Node, table: str, key: bytes = b"") -> None:
    found = record(node, table, key)
    flip(node, found.key_at + len(found.key) - 1)


def has_alarm(node: Node) -> bool:
    return "store_damaged" in node.ask("health")


class DamageCase(ApiCase, ClusterCase):
    def ctl(self, node: Node, *words: str, status: int = 0) -> str:
        done = node.cli("ctl", *words, timeout=120)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return str(done.stdout + done.stderr)

    def restrict(self, node: Node, first: int = 0) -> None:
        for line in ("acl add allow all all #", "acl add deny user guest all payroll/#", "ban add clientid x")[first:]:
            self.assertEqual(node.ask(*line.split()), "ok\n")

    def access(self, node: Node) -> tuple[int, int]:
        """What guest's subscription of payroll/# and x's CONNECT get. A refused CONNECT of guest counts as the former."""
        with node.client(timeout=WAIT) as guest, node.client(timeout=WAIT) as banned:
            code = guest.connect(username="guest", expect=None).reason
            return code or guest.subscribe("payroll/#", 1, expect=False).reasons[0], banned.connect("x", expect=None).reason

    def await_pass(self, node: Node) -> None:
        until(lambda: node.counted("storage.scrub.passes"), WAIT, node.log)

    def away(self, node: Node, client_id: str, topic_filter: str) -> None:
        client = self.connected(node, client_id, KEEP, clean=False)
        client.subscribe(topic_filter, 1)
        client.disconnect()

    def retained(self, node: Node) -> dict[str, bytes]:
        with node.client(timeout=WAIT) as client:
            client.connect()
            client.subscribe("keep/#")
            return {packet.topic: packet.payload for packet in client.drain_from(client)}

    def copy_of(self, node: Node) -> str:
        return str(shutil.copy(store_of(node), harness.scratch()))


class OneNode(DamageCase):
    def test_a_damaged_acl_entry_and_ban_close_the_node_until_they_are_dropped(self) -> None:
        node = self.node(SETTINGS)
        self.restrict(node)
        self.assertEqual(self.access(node), (NOT_AUTHORIZED, BANNED))
        node.stop()
        flip_value(node, "meta", DENY)
        flip_value(node, "bans")
        node.start()
        self.assertEqual(self.access(node), (UNAVAILABLE, UNAVAILABLE))
        self.assertRegex(self.ctl(node, "health", status=1), f"store_damaged.*refuses all clients.*{DROP}")
        self.assertRegex(node.ask("storage", "damage"), r'(?s)kind=acl_of_user subject="guest" .*may restrict access.*kind=ban ')
        for command in ("backup", "export"):
            self.assertIn("may restrict access", self.ctl(node, command, os.path.join(node.dir, command), status=1))
            self.assertFalse(os.path.exists(os.path.join(node.dir, command)))

        self.restrict(node, 1)      # overwrites both records, but only the operator knows whether that was all
        node.stop()
        node.start()
        self.assertEqual(self.access(node), (UNAVAILABLE, BANNED))
        self.assertEqual(self.ctl(node, "storage", "drop-damaged"), "Dropped 2 damaged records.\n")
        self.assertEqual(self.access(node), (NOT_AUTHORIZED, BANNED))
        self.assertFalse(has_alarm(node))

    def test_each_record_that_restricts_access_closes_what_it_guards(self) -> None:
        node = self.api_node({"authorization.built_in_database": True})
        self.restrict(node)
        for words in (("devices", "add", "press", cheap_hash().decode()), ("devices", "switch", "authentication", "on"),
                      ("config", "set", "limits.user.max_connections", "5"), ("admins", "add", "anna", cheap_hash().decode()),
                      ("admins", "del", "anna")):
            self.assertRegex(node.ask(*words), "^ok|limits.user")
        node.stop()
        whole = self.copy_of(node)
        for name, damage, closes_clients, closes_api in (
                ("user", lambda: flip_value(node, "meta", b"devices/3/press"), True, False),
                ("switch", lambda: flip_key(node, "meta", b"switches/"), True, False),
                ("setting", lambda: flip_value(node, "meta", b"settings/"), True, True),
                ("unknown", lambda: flip(node, record(node, "meta", b"devices/3/").key_at + 6, 2), True, True),
                ("deleted_account", lambda: flip_value(node, "meta", b"http/gone/user/anna"), False, True),
                ("dashboard_user", lambda: flip_value(node, "meta", b"http/user/admin"), False, True)):
            with self.subTest(name):
                node.kill()
                shutil.copy(whole, store_of(node))
                damage()
                node.start()
                self.assertEqual(node.client().connect(expect=None).reason, UNAVAILABLE if closes_clients else NOT_AUTHORIZED)
                self.assertEqual(node.open.get("/nodes").code, "STORE_DAMAGED" if closes_api else "UNAUTHORIZED")
                self.assertEqual(node.open.raw("GET", "/readyz").status, 503 if closes_clients else 200)
                self.assertIn(f"kind={name} ", node.ask("storage", "damage"))
                self.assertEqual(node.ask("storage", "drop-damaged"), "Dropped 1 damaged records.\n")
                self.assertEqual(node.open.get("/nodes").code, "UNAUTHORIZED")

    def test_what_is_damaged_while_the_node_runs_is_stored_again_from_memory(self) -> None:
        node = self.node({**SETTINGS, "storage.scrub_rate": 0})
        self.restrict(node)
        self.away(node, "reader", "jobs/#")
        node.stop()
        node.start()
        node.freeze()
        flip_key(node, "meta", DENY)
        for table in ("bans", "sessions", "subs"):
            flip_value(node, table)
        node.thaw()
        node.configure(SETTINGS)
        self.ctl(node, "reload")
        until(lambda: node.log().count("store damage repaired") == 4 and not has_alarm(node), WAIT, node.log)
        self.assertIn("store_damaged", node.log())
        self.assertEqual(node.counted("storage.damage.found"), 4)
        node.kill()
        node.start()
        self.assertEqual(self.access(node), (NOT_AUTHORIZED, BANNED))
        self.assertTrue(self.connected(node, "reader", KEEP, clean=False).connack.session_present)
        self.assertFalse(has_alarm(node))

    def test_lost_messages_are_listed_and_left_out_of_a_backup(self) -> None:
        node = self.api_node(SETTINGS)
        self.restrict(node)
        self.away(node, "reader", "jobs/#")
        client = self.connected(node)
        for name in ("a", "b", "c"):
            client.publish(f"jobs/{name}", f"job {name}".encode(), 1)
            client.publish(f"keep/{name}", f"value {name}".encode(), 1, retain=True)
        node.stop()
        flip_value(node, "retained", b"keep/b")
        flip_value(node, "queue", value=b"job b")
        node.start()
        until(lambda: has_alarm(node), WAIT, "the scrub finds the damage")
        self.await_pass(node)
        rows = node.api.get("/storage/damage").data
        self.assertEqual({(row["table"], row["subject"], row["in_store"]) for row in rows}, {("queue", "reader", True), ("retained", "keep/b", True)})

        path = os.path.join(node.dir, "backup")
        self.assertIn("Left out: 2 damaged records", self.ctl(node, "backup", path))
        restored = self.node(SETTINGS, start=False)
        self.assertEqual(restored.cli("restore", path).returncode, 0)
        for each in (restored.start(), node):
            reader = self.connected(each, "reader", KEEP, clean=False)
            self.assertEqual([reader.recv_publish().payload for _ in range(2)], [b"job a", b"job c"])
            self.assertEqual(sorted(self.retained(each)), ["keep/a", "keep/c"])
            self.assertEqual(self.access(each), (NOT_AUTHORIZED, BANNED))
        self.assertIn(DROP, self.ctl(node, "storage", "compact", status=1))

        self.connected(node, "reader", clean=True)      # deletes the queue
        node.stop()
        node.start()
        self.assertRegex(node.ask("storage", "damage"), 'subject="reader" .*no longer in the store')
        self.assertEqual(node.api.delete(f"/nodes/{rows[0]['node']}/storage/damage").data, {"dropped": 2, "left": 0})
        self.ctl(node, "storage", "compact")
        self.assertFalse(has_alarm(node))

    def test_subscribers_lists_and_backups_go_on_behind_a_damaged_page(self) -> None:
        node = self.node()
        client = self.connected(node)
        for n in range(40):
            client.publish(f"keep/{n:02}", b"%500d" % n, 1, retain=True)
        node.stop()
        page = store_pages.tables(store_of(node))["retained"][2]
        others = {each.key.decode() for each in records(node, "retained") if not 0 <= each.key_at - page < store_pages.PAGE}
        flip(node, page + 12, 1)
        node.start()
        self.assertIn("table=retained kind=pages", node.ask("storage", "damage"))
        self.assertEqual(set(self.retained(node)), others)
        self.assertEqual(set(node.ask("retainer", "topics").split()), others)
        self.assertIn("Some damage is left", self.ctl(node, "storage", "drop-damaged", status=1))
        path = os.path.join(node.dir, "backup")
        self.assertIn("Left out: 1 damaged records or pages", self.ctl(node, "backup", path))
        restored = self.node(start=False)
        self.assertEqual(restored.cli("restore", path).returncode, 0)
        self.assertEqual(set(self.retained(restored.start())), others)

    def test_a_commit_that_meets_a_damaged_page_raises_the_alarm(self) -> None:
        node = self.node({"storage.scrub_rate": "0"})
        client = self.connected(node)
        client.publish("keep/a", b"first", 1, retain=True)
        node.stop()
        node.start()
        flip(node, store_pages.tables(store_of(node))["retained"][0] + 12, 1)
        self.connected(node).send(wire.publish("keep/a", b"second", 1, 1, retain=True))
        until(lambda: has_alarm(node), WAIT, node.log)
        self.assertIn("table=retained kind=pages", node.ask("storage", "damage"))


class ThreeNodes(DamageCase):
    def test_a_node_is_closed_until_a_peer_has_given_it_the_record(self) -> None:
        nodes = self.cluster(3, SETTINGS)
        self.restrict(nodes[0])
        values = {f"keep/{name}": name.encode() * 9 for name in ("first", "other")}
        for topic, value in values.items():
            self.connected(nodes[0]).publish(topic, value, 1, retain=True)
        until(lambda: all(self.access(node) == (NOT_AUTHORIZED, BANNED) and self.retained(node) == values for node in nodes), WAIT, nodes.log)
        for node in nodes:
            node.stop()
        for node in nodes[:2]:
            flip_value(node, "meta", DENY)
        flip_key(nodes[0], "bans")
        flip_value(nodes[0], "retained", b"keep/first")
        flip_key(nodes[0], "retained", b"keep/other")

        nodes.start([0, 1])     # both lack the ACL entry
        until(lambda: nodes[0].log().count("store damage repaired") == 3, WAIT, nodes.log)
        for node in nodes[:2]:
            until(lambda: "cluster tables current" in node.log().split("node stopped")[-1], WAIT, nodes.log)
            self.assertEqual(self.access(node), (UNAVAILABLE, BANNED))

        self.assertIn("Start that node", self.ctl(nodes[0], *OTHER_ENTRY, status=1))

        os.rename(nodes[2].data, f"{nodes[2].data}.away")       # an empty node must not take their tables for whole
        nodes[2].start()
        self.logged(nodes[2], "cluster records missing")
        self.assertEqual(self.access(nodes[2])[0], UNAVAILABLE)
        nodes[2].kill()
        shutil.rmtree(nodes[2].data)
        os.rename(f"{nodes[2].data}.away", nodes[2].data)

        nodes[2].start()
        for node in nodes[:2]:
            until(lambda: not has_alarm(node), WAIT, nodes.log)
            self.assertEqual(self.access(node), (NOT_AUTHORIZED, BANNED))
            self.assertEqual(self.retained(node), values)

    def test_an_empty_node_admits_nobody_while_its_peers_have_lost_a_ban(self) -> None:
        nodes = self.cluster(3, {key: value for key, value in SETTINGS.items() if not key.startswith("authorization")})
        self.restrict(nodes[0], 2)
        until(lambda: all(self.access(node)[1] == BANNED for node in nodes), WAIT, nodes.log)
        for node in nodes:
            node.stop()
        for node in nodes[:2]:
            flip_value(node, "bans")
        shutil.rmtree(nodes[2].data)
        nodes.start([0, 1])
        for _ in ("empty", "restarted"):
            nodes[2].start()
            self.assertEqual(self.access(nodes[2]), (UNAVAILABLE, UNAVAILABLE))
            nodes[2].stop()
        nodes[2].start()
        self.ctl(nodes[0], "storage", "drop-damaged")
        until(lambda: self.access(nodes[2]) == (1, 0), WAIT, nodes.log)

    def test_a_retained_message_whose_stamp_is_damaged_still_repairs_a_peer(self) -> None:
        nodes = self.cluster(3, SETTINGS)
        self.restrict(nodes[0])
        values = {f"keep/{name}": name.encode() * 9 for name in ("first", "other")}
        for topic, value in values.items():
            self.connected(nodes[0]).publish(topic, value, 1, retain=True)
        until(lambda: all(self.retained(node) == values for node in nodes), WAIT, nodes.log)
        for node in nodes:
            node.stop()
        for topic, flip_stamp in zip(values, (flip_value, flip_key)):
            flip_value(nodes[0], "retained", topic.encode())
            flip_stamp(nodes[1], "retained_meta", next(r.key for r in records(nodes[1], "retained_meta") if r.key.endswith(topic.encode())))
        shutil.rmtree(nodes[2].data)
        nodes.start()
        until(lambda: all(self.retained(node) == values and not has_alarm(node) for node in nodes), WAIT, nodes.log)

    def test_each_kind_of_shared_record_is_recognized_when_a_peer_sends_it(self) -> None:
        """The first node has made the records, and the second one has received them."""
        nodes = self.cluster(3, SETTINGS)
        self.restrict(nodes[0])
        for line in ("devices add anna secret", "admins add boss a-long-Secret-1", "admins add gone a-long-Secret-1", "admins del gone",
                     "api_keys add script viewer", "config set mqtt.max_inflight 7"):
            self.ctl(nodes[0], *line.split())
        for node in nodes:
            node.stop()
        for node in nodes[:2]:
            for prefix in (b"devices/3/", b"http/user/", b"http/gone/", b"http/key/", b"settings/"):
                flip(node, record(node, "meta", prefix).value_at)       # JSON is no JSON any more
        nodes.start()
        until(lambda: all(node.log().count("store damage repaired") == 5 for node in nodes[:2]), WAIT, nodes.log)

    def test_the_older_version_of_a_node_that_was_down_is_no_repair(self) -> None:
        nodes = self.cluster(3, SETTINGS)
        for words in ("acl add allow all all #".split(), OTHER_ENTRY, "ban add clientid x".split(), "ban del clientid x".split()):
            self.ctl(nodes[0], *words)
        older, newer = ({"keep/a": value, "keep/key": value} for value in (b"older", b"newer"))
        for topic, value in older.items():
            self.connected(nodes[0]).publish(topic, value, 1, retain=True)
        until(lambda: self.retained(nodes[2]) == older, WAIT, nodes.log)
        nodes[2].stop()
        self.restrict(nodes[0], first=1)
        for topic, value in newer.items():
            self.connected(nodes[0]).publish(topic, value, 1, retain=True)
        until(lambda: self.access(nodes[1]) == (NOT_AUTHORIZED, BANNED) and self.retained(nodes[1]) == newer, WAIT, nodes.log)
        for node in nodes[:2]:
            node.stop()
        for table, key in (("meta", DENY), ("bans", b""), ("retained", b"keep/a")):
            flip_value(nodes[0], table, key)
        flip_key(nodes[0], "retained", b"keep/key")

        nodes.start([0, 2])
        until(lambda: "news/#" in nodes[0].ask("acl", "list") and "keep/a" in nodes[0].ask("retainer", "topics"), WAIT, nodes.log)
        time.sleep(2.5)     # two rounds of repairs
        self.assertNotIn("store damage repaired", nodes[0].log())
        self.assertEqual(self.access(nodes[0])[0], UNAVAILABLE)
        nodes[1].start()
        until(lambda: not has_alarm(nodes[0]), WAIT, nodes.log)
        self.assertEqual((self.access(nodes[0]), self.retained(nodes[0])), ((NOT_AUTHORIZED, BANNED), newer))

    def test_another_entry_of_the_same_name_is_no_repair(self) -> None:
        nodes = self.cluster(3, SETTINGS)
        self.restrict(nodes[0])
        for node in nodes:
            node.stop()
        for node in nodes:
            (flip_key if node is nodes[1] else flip_value)(node, "meta", DENY)
        nodes.start()
        until(lambda: nodes[0].cli("ctl", *OTHER_ENTRY).returncode == 0, WAIT, nodes.log)
        until(lambda: all("news/#" in node.ask("acl", "list") for node in nodes), WAIT, nodes.log)
        time.sleep(2.5)     # two rounds of repairs
        self.assertEqual([self.access(node)[0] for node in nodes], [UNAVAILABLE] * 3)
        self.ctl(nodes[0], *"acl add deny user guest all payroll/#".split())
        for node in nodes:
            self.ctl(node, "storage", "drop-damaged")
            self.assertEqual(self.access(node), (NOT_AUTHORIZED, BANNED))


class RandomBits(DamageCase):
    def check_messages(self, node: Node, wanted: dict[str, bytes]) -> None:
        """Takes the stored messages until all have come or the node has the alarm, and checks their payloads."""
        found: set[str] = set()
        clients = [node.client(timeout=WAIT) for _ in range(4)]
        for n, client in enumerate(clients):
            self.addCleanup(client.close)
            client.connect(f"reader{n}", KEEP if n else (), clean=not n, expect=None)
        if not clients[0].connack.reason:
            clients[0].subscribe("keep/#", expect=False)

        def take() -> bool:
            for packet in (packet for client in clients for packet in client.poll(0.02) if packet.type == wire.PUBLISH):
                self.assertEqual(packet.payload, wanted.get(packet.topic), packet)
                found.add(packet.topic)
            return found == set(wanted) or has_alarm(node)

        until(take, WAIT, lambda: f"lost without an alarm: {set(wanted) - found}")

    def test_no_crash_no_wrong_payload_no_open_access_and_no_silent_loss(self) -> None:
        node = self.node(SETTINGS)
        self.restrict(node)
        for n in (1, 2, 3):
            self.away(node, f"reader{n}", f"jobs/{n}/#")
        rng = random.Random(102)
        wanted = {f"{kind}/{n}": rng.randbytes(60) for kind in ("keep", "jobs/1", "jobs/2", "jobs/3") for n in range(10)}
        client = self.connected(node)
        for topic, payload in wanted.items():
            client.publish(topic, payload, 1, retain=topic.startswith("keep"))
        node.stop()
        whole = self.copy_of(node)
        tables = {table: records(node, table) for table in ("meta", "bans", "sessions", "subs", "state", "queue", "retained")}
        outcomes = {"no start": 0, "alarm": 0, "harmless": 0}
        for turn in range(series_size(7, 140)):
            table = list(tables)[turn % len(tables)]
            each = rng.choice(tables[table])
            at, bit = rng.randrange(each.key_at - 8, each.value_at + len(each.value)), rng.randrange(8)     # with LMDB's head
            with self.subTest(table=table, key=each.key, byte=at - each.key_at, bit=bit):
                node.kill()
                shutil.copy(whole, store_of(node))
                flip(node, at, bit)
                try:
                    node.start()
                except RuntimeError:
                    self.assertGreater(node.process.returncode or 0, 0, node.log()[-2000:])
                    outcomes["no start"] += 1
                    continue
                self.assertIn(self.access(node), ((NOT_AUTHORIZED, BANNED), (UNAVAILABLE, BANNED), (UNAVAILABLE, UNAVAILABLE)))
                self.await_pass(node)
                self.check_messages(node, wanted)
                self.assertTrue(has_alarm(node) or at < each.key_at, "a wrong checksum has raised no alarm")
                outcomes["alarm" if has_alarm(node) else "harmless"] += 1
                self.assertTrue(node.is_alive())
        print(f"    {outcomes}")
        self.assertGreater(outcomes["alarm"], 0)
