# SPDX-License-Identifier: Apache-2.0
"""What leaves a history, and what stays: erasures, the shares of a tight store, restores, and the gaps that readers are told of."""
import os

from harness import release_build, until, wire
from programs import released
from test_backup import UNBOUNDED, figures
from test_clock_set import Clock
from test_history_admin import HistoryCase, payloads, recorded, shown
from test_history_readers import properties
from test_history_times import RELEASE_0_4_0


class OneNode(HistoryCase):
    @release_build      # without a sanitizer, the store fills within a second
    def test_a_busy_history_leaves_a_small_one_alone(self) -> None:
        node = self.node({**UNBOUNDED, "storage.map_size": "32MB", "node.workers": 4})
        before = self.recording(node, 20)
        self.done(node, "history", "create", "busy", "b")
        self.away(node, "robot", "q", 1)
        self.flood(node, "b", range(100))
        self.flood(node, "q", range(420))
        until(lambda: int(recorded(node, "b", "--limit", "1")[0]["payload"]) > 15, 60, node.log)
        self.assertEqual(recorded(node), before)

    def test_init_warns_of_a_history_that_would_not_fit_into_a_cluster(self) -> None:
        """The address is refused after the warning, which saves a restart."""
        node = self.node({"storage.map_size": "16MB"})
        self.recording(node)
        self.flood(node, "t/x", range(90))
        self.assertIn("histories will delete their oldest messages", node.cli("cluster", "init", "--address", "127.0.0.1:99999").stderr)

    def test_a_flood_of_one_tenant_leaves_the_past_of_another(self) -> None:
        node = self.node({"mqtt.client_attrs": {"tenant": "${username_domain}"}})
        self.done(node, "history", "create", "plant", "tenants/+/m/#", "--max-bytes", "1MB")
        users = ("dev@acme", "dev@beta")
        for user in users:
            self.ok(node, "ctl", "devices", "add", user, "secret-word")
        self.ok(node, "ctl", "devices", "switch", "authentication", "on")
        acme, beta = (self.connected(node, connect={"username": user, "password": b"secret-word"}, timeout=30) for user in users)
        beta.publish("m/x", b"kept", 1)
        start = f"@{recorded(node, 'tenants/beta/m/x')[0]['position']}"
        for _ in range(20):
            acme.publish("m/x", b"x" * 100_000, 1)
        until(lambda: recorded(node, "tenants/acme/m/#", "--from", start, "--limit", "1")[0].get("gap") and shown(node)["bytes"] <= 1 << 20, 30, node.log)
        self.assertEqual(payloads(recorded(node, "tenants/beta/m/#")), ["kept"])

    def test_a_restore_tells_of_what_it_lacks(self) -> None:
        node = self.node()
        first, last = self.recording(node, 2)
        self.ok(node, "ctl", "backup", self.path, "--no-history")
        copy = self.restored().start()
        self.goes_on(copy, [])
        self.assertEqual([recorded(copy, "t/#", "--from", f"@{row['position']}")[0].get("gap") for row in (first, last)], [True, None])

    def test_a_history_does_not_age_in_a_backup_whose_expiry_is_paused(self) -> None:
        node, copy = self.node(env=Clock(self.folder, -24 * 3600).env), self.node(start=False)
        before = self.recording(node, 3, "--max-age", "1h")
        self.ok(node, "ctl", "backup", self.path)
        self.ok(copy, "restore", "--pause-expiry", self.path)
        self.assertEqual(recorded(copy.start()), before)
        self.assertLess(shown(copy)["oldest_age"], 3600)
        self.assertIn("3 other queued messages", copy.cli("verify-backup", self.path).stderr)

    def test_a_position_of_a_deleted_history_is_not_exact_in_another(self) -> None:
        node = self.node()
        self.recording(node)
        self.done(node, "history", "create", "door", "t/door")
        self.flood(node, "t/door", range(2), 1)
        position = recorded(node, "t/door")[0]["position"]
        self.done(node, "history", "delete", "door")
        self.flood(node, "t/door", range(2, 3), 1)      # the other history may have recorded both messages before that position
        self.assertTrue(recorded(node, "t/door", "--from", f"@{position}")[0].get("gap"))


class ThreeNodes(HistoryCase):
    def test_an_erasure_holds_for_readers_backups_and_the_next_leader(self) -> None:
        nodes = self.replicated({"node.workers": 4})
        self.await_spread(nodes)
        self.recording(nodes[0])
        self.done(nodes[0], "history", "create", "wide", "+/old")
        publisher = self.connected(nodes[0], timeout=30)
        for topic, payload in (("t/x", b"first"), ("t/old", b"private"), ("t/old", b"private" * 9000), ("t/x", b"last")):
            publisher.publish(topic, payload, 2)
        until(lambda: (len(recorded(nodes[0])), len(recorded(nodes[0], "+/old"))) == (4, 2), 30, nodes.log)
        reader = self.connected(nodes[2], "slow", [(wire.RECEIVE_MAX, 1)], timeout=30)
        reader.subscribe("$history/all/t/#", 1)
        held = reader.recv(wire.PUBLISH)
        self.assertEqual(self.ok(nodes[1], "ctl", "history", "erase", "t/old", "--dry-run"),
                         "".join(f"Cost: messages that are erased from the history {name}: 2\n" for name in ("plant", "wide")))
        self.assertEqual(len(recorded(nodes[1])), 4)
        self.ok(nodes[1], "ctl", "history", "erase", "t/old")
        reader.send(wire.ack(wire.PUBACK, held.pid))
        following = reader.recv_publish(timeout=30)
        self.assertEqual((following.payload, properties(following).get("history-gap")), (b"last", "true"))
        self.assertIn("2 histories with 2 messages", self.ok(nodes[2], "ctl", "backup", self.path))
        before = recorded(nodes[0])
        self.assertEqual(payloads(before), ["first", "last"])
        leader = [nodes.name(i) for i in range(3)].index(until(lambda: shown(nodes[0]).get("node"), 30, nodes.log))
        one, other = (nodes[i] for i in range(3) if i != leader)
        nodes[leader].kill()
        self.goes_on(one, before)
        other.kill()
        until(lambda: shown(one).get("status") == "unavailable", 30, one.log)
        self.assertIn("has no leader", one.cli("ctl", "history", "erase", "t/x", timeout=90).stdout)

    def test_an_erasure_is_refused_beside_an_earlier_release(self) -> None:
        nodes = self.cluster(2, {"histories.plant.topic": "t/#"}, start=False)
        nodes[0].program = released(RELEASE_0_4_0)
        nodes.start()
        until(lambda: "only when all nodes run release 0.5.0" in nodes[1].ask("history", "erase", "t/#"), 60, nodes.log)

    def test_a_leader_whose_disk_fills_up_hands_over_and_deletes_nothing(self) -> None:
        nodes = self.cluster(3, {"cluster.without_majority": "refuse"}, start=False)
        disks = [self.mounted("128m") for _ in nodes]
        for node, disk in zip(nodes, disks):
            node.data = os.path.join(disk, "data")
            node.configure(node.settings)
        nodes.start()
        self.await_spread(nodes)
        self.recording(nodes[0])
        self.flood(nodes[0], "t/x", range(200))
        name = until(lambda: shown(nodes[0]).get("node"), 30, nodes.log)
        leader = [nodes.name(i) for i in range(3)].index(name)
        free = os.statvfs(disks[leader])
        # A quarter of a small store is its reserve. With five eighths in use it is nearly full, whatever size its file has.
        left = 200 * 50_000 * 8 // 5 - figures(nodes[leader])["replicated.bytes.file"]
        with open(os.path.join(disks[leader], "other"), "wb") as other:
            os.posix_fallocate(other.fileno(), 0, free.f_bavail * free.f_frsize - left)
        until(lambda: shown(nodes[0]).get("node", name) != name or nodes[leader].counted("history.trimmed"), 60, nodes.log)
        self.assertEqual([node.counted("history.trimmed") for node in nodes], [0] * 3)
