# SPDX-License-Identifier: Apache-2.0
"""What 0.4.0 stored opens whole, with the files of its journals, its histories and its tenants."""
import pathlib

import backups
import store_format_3 as old
import test_store_format_2 as format_2
from harness import Node, wire
from store_format_2 import LOAD


class StoreFormat3(format_2.StoreFormat2):
    node_archive, cluster_archive = old.NODE_ARCHIVE, old.CLUSTER_ARCHIVE

    def target_set(self, node: Node) -> None:
        node.configure({**node.settings, **old.SETTINGS})
        super().target_set(node)

    def assert_tenants(self, node: Node) -> None:
        for tenant in old.TENANTS:
            self.connected(node, timeout=30).publish(f"tenants/{tenant}/gate", f"new for {tenant}".encode(), 1)
        for tenant in old.TENANTS:
            with old.tenant_client(node, tenant, "dev1") as device:
                self.assertTrue(device.connack.session_present)
                queued, new = device.recv_publish("gate"), device.recv_publish("gate")
                device.subscribe("gate")
                retained = device.recv_publish("gate")
            self.assertEqual([p.payload.decode() for p in (queued, new, retained)], [tenant, f"new for {tenant}", tenant])
            self.assertEqual(queued.prop(wire.USER_PROPERTY), ("from", f"anna@{tenant}"))

    def assert_histories(self, node: Node, load: list[tuple[str, bytes]]) -> None:
        """Positions are those that 0.4.0 gave its readers, and recording has gone on. Times go by the leader's clock, and the
        faked clocks of the three nodes were seconds apart."""
        def to_the_minute(messages: list[dict[str, str]]) -> list[dict[str, str]]:
            return [{**m, "history-time": m["history-time"].rpartition(":")[0]} for m in messages]
        gates = self.facts["gates"]
        self.assertEqual(to_the_minute(old.recorded(node, "all", old.GATES, len(gates))), to_the_minute(gates))
        resumed = old.recorded(node, "@" + gates[0]["history-position"], old.GATES, 3)
        self.assertEqual([m["payload"] for m in resumed], ["beta", "new for acme", "new for beta"])
        self.assertEqual([m["payload"].encode() for m in old.recorded(node, "all", "load/#", len(load))], [payload for _, payload in load])

    def assert_all(self, nodes: list[Node], load: list[tuple[str, bytes]]) -> None:
        self.assert_tenants(nodes[0])
        self.assert_histories(nodes[-1], load)
        super().assert_all(nodes, load)

    def test_the_data_directories_of_three_nodes(self) -> None:
        """All three stores have the same form, so any node may lead."""
        nodes = self.cluster_from(self.unpack(self.cluster_archive))
        for node in nodes:
            node.configure({**node.settings, **old.SETTINGS})
        self.target_set(nodes[1])
        nodes.start().await_state("safe")
        self.assert_all(list(nodes), LOAD)

    def test_a_backup(self) -> None:
        self.assertIn(backups.BLOB, dict(backups.entries(pathlib.Path(self.unpack(self.cluster_archive), "backup").read_bytes())))
        super().test_a_backup()
