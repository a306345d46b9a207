# SPDX-License-Identifier: Apache-2.0
"""Restores after changes since the backup, and the files that a backup lacks."""
import pathlib

import backups
import harness
from harness import Node, until, wire
from test_backup import BackupCase
from test_clock_set import Clock
from test_metrics import with_rule
from test_rules import Receiver


class PacketIds(BackupCase):
    def back_up_unreleased_ids(self, node: Node) -> None:
        """The session `publisher` waits for the PUBREL of the ids 1 to 4."""
        self.away(node, "reader", "t/#")
        publisher = self.stored(node, "publisher")
        for pid in range(1, 5):
            publisher.send(wire.publish("t/x", b"old %d" % pid, 2, pid))
            publisher.recv(wire.PUBREC, timeout=30)
        publisher.disconnect()
        self.ok(node, "ctl", "backup", self.path)

    def after_reuse_of_ids(self, node: Node) -> list[bytes]:
        """The messages that the reader gets beyond the four old ones. Id 1 is repeated, and 2 to 4 have new messages."""
        publisher = self.stored(node, "publisher")
        for pid, payload, dup in ((1, b"old 1", True), (2, b"new", False), (2, b"new", False), (3, b"old 3", False), (4, b"resent", True)):
            publisher.send(wire.publish("t/x", payload, 2, pid, False, dup))
            self.assertEqual(publisher.recv(wire.PUBREC, timeout=30).reason, 0)
        publisher.publish("t/x", b"last", 2, pid=5)
        found = [packet.payload for packet in self.backlog(node, "reader", b"last")]
        self.assertEqual(found[:4], [b"old %d" % pid for pid in range(1, 5)])
        return found[4:-1]

    def test_a_restored_id_stops_only_a_repeat_of_its_message(self) -> None:
        self.back_up_unreleased_ids(self.node())
        self.assertEqual(self.after_reuse_of_ids(self.restored().start()), [b"new", b"old 3", b"resent"])
        self.write(backups.backup_of([(kind, entry[:backups.tags_start(entry)] if kind == backups.QUEUE_STATE else entry)
                                      for kind, entry in backups.entries(self.read())]))      # as 0.2.0 writes it
        self.assertEqual(self.after_reuse_of_ids(self.restored().start()), [b"new", b"old 3"])

    def test_it_does_so_on_three_nodes_after_a_failover(self) -> None:
        self.back_up_unreleased_ids(self.node())
        nodes = self.restored_cluster(3)
        nodes[2].stop()
        until(lambda: nodes.state(0) == "degraded", 60, nodes.told)
        self.assertEqual(self.after_reuse_of_ids(nodes[0]), [b"new", b"old 3", b"resent"])


class Expiry(BackupCase):
    def test_a_restore_says_what_has_expired_and_can_leave_out_the_time_since(self) -> None:
        """The node's clock is set back by a day, so its backup is that old."""
        node = self.node({"mqtt.session_expiry_interval": "1h"}, env=Clock(self.folder, -24 * 3600).env)
        old = self.connected(node, "old", clean=False, version=wire.V311)
        old.subscribe("t/#", 1)
        old.disconnect()
        lasting = self.connected(node, "lasting", [(wire.SESSION_EXPIRY, 10**6)], clean=False)
        lasting.subscribe("t/#", 1)
        lasting.disconnect()
        until(lambda: "connected=true" not in node.ask("clients", "list"), 30, node.log)
        publisher = self.connected(node)
        publisher.publish("t/x", b"for an hour", 1, retain=True, props=[(wire.MESSAGE_EXPIRY, 3600)])
        publisher.publish("t/x", b"for good", 1)
        self.ok(node, "ctl", "backup", self.path)

        late, paused = self.node(start=False), self.node(start=False)
        said = late.cli("restore", self.path)
        self.assertIn("Expired: 1 sessions with 2 messages, 1 other queued messages, 1 retained messages.", said.stderr)
        self.assertIn("--pause-expiry", said.stderr)
        self.assertIn("2 sessions, 2 subscriptions, 4 queued messages", said.stdout)
        self.assertEqual(late.cli("verify-backup", self.path).stderr, said.stderr)
        self.assertFalse(self.connected(late.start(), "old", clean=False, version=wire.V311).connack.session_present)
        self.assertEqual([p.payload for p in self.backlog(late, "lasting")], [b"for good"])

        said = paused.cli("restore", "--pause-expiry", self.path)
        self.assertEqual((said.returncode, said.stderr), (0, ""))
        old = self.connected(paused.start(), "old", clean=False, version=wire.V311)
        self.assertEqual([old.recv_publish(timeout=30).payload for _ in range(2)], [b"for an hour", b"for good"])
        newcomer = self.connected(paused)
        newcomer.subscribe("t/x")
        self.assertIn(newcomer.recv_publish(timeout=30).prop(wire.MESSAGE_EXPIRY), range(3000, 3601))


class Lacking(BackupCase):
    def test_a_backup_names_the_files_that_it_lacks(self) -> None:
        node = self.api_node({"storage.sync": "interval", "listeners.ws.default.client_attrs": {"tenant": "${username_domain}"}})
        for name in ("dynsec.json", "plugins/auth/users.db", "plugins/auth/.events", "monday.backup", "store.aside-1/store"):
            pathlib.Path(node.data, name).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path(node.data, name).touch()
        lacking = "Not in the backup: dynsec.json, plugins/auth/users.db. Copy these files of the data directory yourself.\n"
        self.assertEqual(node.cli("ctl", "backup", self.path).stderr, lacking)
        self.assertEqual(self.node(start=False).cli("restore", self.path).stderr, lacking)
        self.assertEqual(harness.covey("verify-backup", self.path, other=harness.released(harness.RELEASE_0_2_0)).returncode, 0)

    def test_a_backup_without_a_node_has_its_sessions_and_its_mirror(self) -> None:
        receiver = Receiver(self)
        receiver.leave()
        nodes = self.replicated({**with_rule(receiver.port), "cluster.takeover_delay": "1h",
                                 "rule_engine.rules": {"all": {"sql": "SELECT payload FROM out", "actions": ["http:out"]}}})
        self.fill_sessions(list(nodes))
        for node in nodes:
            self.connected(node, timeout=30).publish("out", b"1", 1, expect=(0, 0x10))
        whole = self.ok(nodes[0], "ctl", "backup", self.path + "-whole")
        self.assertIn("3 delayed messages", whole)
        self.assertIn("3 waiting requests", whole)
        nodes[2].kill()
        done = nodes[1].cli("ctl", "backup", "--skip-down-nodes", self.path, timeout=120)
        self.assertEqual(done.stdout.partition(":")[2], whole.partition(":")[2], done.stderr)
        self.assertIn("Made without covey@n3. The backup has all replicated sessions.", done.stderr)
        self.assertIn("by covey ctl backup --skip-down-nodes", self.denied(nodes[1], "ctl", "backup", self.path + "2"))
        self.assertIn("Made without covey@n3", nodes[1].cli("verify-backup", self.path).stderr)

        due = [sorted(int.from_bytes(entry[:8], "big") for kind, entry in backups.entries(pathlib.Path(path).read_bytes()) if kind == backups.DELAYED)
               for path in (self.path, self.path + "-whole")]
        self.assertLess(max(abs(a - b) for a, b in zip(*due)), 60_000)
        for node in nodes:
            node.kill()
        self.check_sessions(self.restored().start())
