# SPDX-License-Identifier: Apache-2.0
"""Rules hear of the end of every connection, also of those that a crash has ended."""
import json
from typing import Any

from harness import Node, Raw, until
from partitions import STORED, PartitionCase, local_sessions

EVENTS = '"$events/client_connected", "$events/client_disconnected"'
PRESENCE = {"rule_engine.rules": {"presence": {
    "sql": f"SELECT clientid, event, reason FROM {EVENTS} WHERE regex_match(clientid, '^dev')",
    "actions": [{"function": "republish", "args": {"topic": "presence/${clientid}", "payload": "${.}", "qos": 1, "retain": True}}]}}}
ONLINE, LOST = "connected", "disconnected node_down"


class Presence(PartitionCase):
    def watcher(self, node: Node) -> Raw:
        client: Raw = self.connected(node)
        client.subscribe("presence/#")
        self.heard: list[tuple[str, str]] = []
        return client

    def await_presence(self, watcher: Raw, wanted: dict[str, str]) -> None:
        def presence() -> dict[str, str]:
            for packet in watcher.poll(0.01):
                event: dict[str, Any] = json.loads(packet.payload)
                self.heard.append((event["clientid"], f"{event['event'].removeprefix('client.')} {event.get('reason') or ''}".strip()))
            return dict(self.heard)
        until(lambda: presence() == wanted, 60, lambda: f"{self.heard}")

    def await_stored(self, node: Node) -> None:
        """The CONNACK of a clean session does not wait for the store, but this PUBACK does."""
        self.connected(node, "dev0").publish("flush", b"x", qos=1, retain=True)

    def test_a_single_node_reports_each_lost_connection_once(self) -> None:
        node = self.node({**PRESENCE, "node.workers": 1})
        self.connected(node, "dev-stored", STORED, clean=False)
        self.connected(node, "dev-left", STORED, clean=False).disconnect()
        self.await_presence(self.watcher(node), {"dev-stored": ONLINE, "dev-left": "disconnected normal"})
        self.await_stored(node)
        node.kill()
        node.start()
        self.await_presence(self.watcher(node), {"dev0": LOST, "dev-stored": LOST, "dev-left": "disconnected normal"})
        self.assertEqual(node.cli("ctl", "clients", "show", "dev0").stdout, "Not Found.\n")
        self.assertIn("The node that it was connected to went down", node.ask("why", "client", "dev-stored"))
        self.connected(node).publish("presence/dev-stored", b"", qos=1, retain=True)
        node.kill()
        node.start()
        self.connected(node, "dev0")
        self.await_presence(self.watcher(node), {"dev0": ONLINE, "dev-left": "disconnected normal"})

    def test_without_such_a_rule_no_connection_is_stored(self) -> None:
        node = self.node({"node.workers": 1})
        self.await_stored(node)
        self.assertEqual(local_sessions(node), 0)

    def test_a_client_that_is_at_another_node_by_now_stays_online(self) -> None:
        nodes = self.replicated({**PRESENCE, "node.workers": 1})
        watcher = self.watcher(nodes[0])
        self.connected(nodes[2], "dev-moved")
        self.stored(nodes[2], "dev-stored")
        self.stored(nodes[2], "dev-stored-moved")
        self.await_stored(nodes[2])
        nodes[2].kill()
        nodes.await_state("degraded")
        self.connected(nodes[1], "dev-moved")
        self.stored(nodes[1], "dev-stored-moved")
        nodes.start([2])
        wanted = {"dev0": LOST, "dev-stored": LOST, "dev-moved": ONLINE, "dev-stored-moved": ONLINE}
        self.await_presence(watcher, wanted)
        until(lambda: not local_sessions(nodes[2]), 20, nodes.log)
        self.await_presence(self.watcher(nodes[2]), wanted)
