# SPDX-License-Identifier: Apache-2.0
"""Client ids that begin with $tenant/ or $history/: ordinary while those features are off, and never a way into them."""
import json
from collections.abc import Iterable

from harness import Node, until
from partitions import STORED, TRY_AGAIN, admitted, local_sessions
from programs import LAST_RELEASE, RELEASE_0_3_0, released
from test_backup import BackupCase
from test_partitions_verdicts import acl_file

DEVICE, HISTORY = "$tenant/acme/dev", "$history/h"
IDS = (DEVICE, HISTORY, "$tenant/acme/", "$tenant/", *(f"$tenant/beta/{n}" for n in range(4)))
ATTRS, ID_NOT_VALID, DENIED, BANNED, ADMINISTRATIVE = "mqtt.client_attrs", 0x85, 0x87, 0x8A, 0x98


def restart(node: Node, release: str | None) -> Node:
    if node.is_alive():
        node.stop()
    node.program = released(release) if release else None
    node.start()
    return node


class ReservedCase(BackupCase):
    def queue_for(self, node: Node, ids: Iterable[str]) -> None:
        for client_id in ids:
            client = self.stored(node, client_id)
            client.subscribe("t", qos=1)
            client.disconnect()
        self.connected(node, timeout=30).publish("t", b"kept", qos=1)

    def resumes(self, node: Node, ids: Iterable[str], after_fault: bool = False) -> None:
        """The message is not acknowledged, so it stays in the queue."""
        def attempt() -> bool:
            client = self.connected(node, client_id, STORED, clean=False, connect={"expect": None}, timeout=30)
            if client.connack.reason in TRY_AGAIN:
                return False
            self.assertEqual((client.connack.reason, client.connack.session_present), (0, True), client_id)
            self.assertEqual(client.recv().payload, b"kept")
            client.disconnect()
            return True
        for client_id in ids:
            admitted(attempt, node, after_fault)

    def refuses(self, node: Node, *ids: str) -> None:
        for client_id in ids:
            for props in ((), STORED):
                for clean in (True, False):
                    self.connected(node, client_id, props, clean, {"expect": ID_NOT_VALID}, timeout=30)


class FeaturesOff(ReservedCase):
    def test_the_whole_id_counts_for_acls_events_lists_and_bans(self) -> None:
        acl = "deny client dev all #\nallow all all own/${clientid:path}\nallow all all bare/${clientid}\nallow client watcher subscribe $SYS/#\ndeny all all\n"
        rule = {"sql": 'SELECT clientid FROM "$events/client_connected"',
                "actions": [{"function": "republish", "args": {"topic": "own/watcher", "payload": "${clientid}"}}]}
        node = self.node({"authorization.file": str(acl_file(acl)), "rule_engine.rules": {"r": rule}})
        watcher = self.connected(node, "watcher")
        watcher.subscribe("own/watcher")
        node.ask("ban", "add", "clientid", "dev")
        for client_id in (DEVICE, HISTORY):
            client = self.connected(node, client_id)
            self.assertEqual(watcher.recv_publish("own/watcher").payload, client_id.encode())
            client.subscribe([f"own/{client_id}", "own/dev", "bare/dev"], expect=[0, DENIED, DENIED])
            self.assertRegex(node.ask("acl", "check", "--client", client_id, "publish", f"own/{client_id}"), "^allow")
            self.assertIn(client_id, node.ask("clients", "list"))
            node.ask("ban", "add", "clientid", client_id)
            self.assertEqual(client.recv().reason, ADMINISTRATIVE)
            self.connected(node, client_id, connect={"expect": BANNED})

    def test_a_backup_has_the_queues(self) -> None:
        node = self.node()
        self.queue_for(node, IDS)
        self.assertIn(f"{len(IDS)} queued messages", self.ok(node, "ctl", "backup", self.path))
        self.resumes(self.restored().start(), IDS)

    def test_sessions_resume_during_and_after_a_rolling_upgrade(self) -> None:
        nodes = self.cluster(3, {"cluster.without_majority": "refuse", "node.workers": 4}, start=False)
        for node in nodes:
            node.program = released(RELEASE_0_3_0)
        nodes.start().await_state("safe")
        self.queue_for(nodes[0], IDS)
        for i, node in enumerate(nodes):
            node.stop()
            node.program = None
            nodes.start([i]).await_state("safe")
            self.resumes(node, IDS, after_fault=True)
            self.queue_for(node, [f"$tenant/new/{i}"])
            self.resumes(nodes[(i + 1) % 3], [f"$tenant/new/{i}"])
        nodes[2].kill()
        self.resumes(nodes[0], [*IDS, *(f"$tenant/new/{i}" for i in range(3))], after_fault=True)
        for client_id in IDS:
            self.assertIn(client_id, nodes[1].cli("ctl", "sessions", "show", client_id, "--json").stdout)
            client = self.connected(nodes[0], client_id, STORED, timeout=30)
            nodes[1].cli("ctl", "clients", "kick", client_id)
            self.assertEqual(client.recv().reason, ADMINISTRATIVE)


class FeaturesOn(ReservedCase):
    def test_old_sessions_resume_until_a_feature_takes_their_ids(self) -> None:
        node = self.node({"listeners.ws.default.client_attrs": {"site": "office"}}, start=False)
        settings = node.settings
        node.configure({})
        node.program = released(RELEASE_0_3_0)
        self.queue_for(node.start(), IDS)
        restart(node, LAST_RELEASE).configure(settings)
        self.resumes(restart(node, None), IDS)
        self.assertNotIn("acme", node.ask("tenants", "list") + node.ask("subscriptions", "list", "--tenant", "acme"))
        self.assertIn(f"{len(IDS)} queued messages", self.ok(node, "ctl", "backup", self.path, "--no-history"))
        bystander = self.connected(node, "$history/other", ws=True)
        for client_id, change in ((HISTORY, ("history", "create", "h", "u/#")), (DEVICE, ("config", "set", ATTRS, "{tenant: acme}"))):
            client = self.connected(node, client_id, STORED, clean=False, ws=True)
            self.assertEqual(client.recv().payload, b"kept")
            cost = node.ask(*change, "--dry-run")
            self.assertIn(f"the id {client_id} becomes reserved: 1", cost)
            self.assertNotIn("$history/other", cost)
            node.ask(*change)
            self.assertEqual(client.recv().reason, ADMINISTRATIVE)
            self.connected(node, client_id, connect={"expect": ID_NOT_VALID}, ws=True)
        bystander.subscribe("u")
        self.logged(node, f'session cannot be resumed client_id="{IDS[-1]}"')
        self.assertEqual(json.loads(self.ok(node, "ctl", "history", "show", "h", "--json"))["messages"], 0)
        self.assertFalse(self.stored(node, "dev").connack.session_present)
        self.queue_for(node, ["dev"])
        node.ask("config", "unset", ATTRS)
        node.ask("config", "unset", "histories.h")
        self.refuses(restart(node, None), DEVICE, HISTORY)
        self.resumes(node, IDS[2:])
        node.ask("config", "set", ATTRS, "{tenant: acme}")
        self.resumes(node, ["dev"])

    def test_a_node_without_tenants_is_no_way_to_their_sessions(self) -> None:
        nodes = self.cluster(2, {"cluster.without_majority": "refuse", "cluster.claim_timeout": "10s"}, each={0: {ATTRS: {"tenant": "acme"}}}, start=False)
        tenants, plain = nodes
        tenants.program = released(LAST_RELEASE)
        nodes.start().await_state("degraded")
        self.queue_for(tenants, ["dev"])
        tenants.ask("history", "create", "h", "u/#")
        self.refuses(plain, DEVICE, HISTORY, "$tenant/acme/unused")
        tenants.stop()
        tenants.program = None
        nodes.start([0])
        self.resumes(tenants, ["dev"], after_fault=True)
        plain.ask("config", "unset", "histories.h")
        self.refuses(plain, DEVICE, HISTORY)
        self.resumes(tenants, ["dev"])
        for name, props in (("clean", ()), ("stored", STORED)):
            first = self.connected(plain, f"$tenant/acme/{name}", props, timeout=30)
            device = self.connected(tenants, name, props, clean=False, timeout=30)
            self.assertFalse(device.connack.session_present)
            self.assertEqual(first.recv().reason, 0x8E)
            self.refuses(plain, f"$tenant/acme/{name}")
            device.subscribe("t")

    def test_a_tenant_keeps_its_sessions_in_an_import_and_a_restore(self) -> None:
        """The sessions of 0.3.0 are in other partitions than the tenant's, and the later ones in the same."""
        names, with_tenant = [str(n) for n in range(8)], {ATTRS: {"tenant": "acme"}}
        ids = [f"$tenant/acme/{name}" for name in names]
        nodes = self.cluster(3, {"cluster.without_majority": "refuse"}, each={2: with_tenant}, start=False)
        alone = self.node(with_tenant, data=nodes[2].data)
        self.queue_for(alone, names)
        alone.stop()
        for release, new_ids in ((RELEASE_0_3_0, ids[:6]), (None, ids[6:])):
            for node in nodes[:2]:
                if node.is_alive():
                    node.stop()
                node.program = released(release) if release else None
            nodes.start([0, 1])
            until(lambda: nodes.state(0) == "degraded", 60, nodes.log)
            self.queue_for(nodes[0], new_ids)
        nodes.start([2])
        until(lambda: local_sessions(nodes[2]) == 0, 60, nodes.log)
        self.resumes(nodes[2], names)
        self.refuses(nodes[0], *ids[6:])
        self.ok(nodes[0], "ctl", "backup", self.path)
        restored = self.restored()
        restored.configure(with_tenant)
        self.resumes(restored.start(), names)
