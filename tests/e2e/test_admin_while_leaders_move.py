# SPDX-License-Identifier: Apache-2.0
"""Commands and routes for one client find it while its partition changes its leader."""
import time

from api import PASSWORD, ApiClusterCase
from harness import broker, until, variant
from wire import SESSION_EXPIRY

CLIENTS, SECONDS = 8, 3     # the leaders change every second
SUBSCRIPTIONS_MAX = 300


class OneClient(ApiClusterCase):
    def test_a_connected_client_is_always_found(self) -> None:
        nodes, api = self.api_cluster()
        for i in range(3):
            nodes[i].stop()
            nodes[i].program, nodes[i].env = variant("covey-edge"), {**nodes[i].env, **broker.edge_leads(i, True)}
        for i in range(3):
            nodes[i].start()
        edge, names = nodes[0], [f"device-{i}" for i in range(CLIENTS)]
        until(broker.each_led_once(lambda: edge.ask("cluster", "status", "--json"), {nodes.name(1), nodes.name(2)}), 60, edge.log)
        api = api.logged_in("admin", PASSWORD)
        clients = [self.connected(edge, name, props=[(SESSION_EXPIRY, 600)]) for name in names]

        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            for name in names:
                self.assertEqual(api.call("GET", f"/clients/{name}").status, 200)
        end = time.monotonic() + SECONDS
        while time.monotonic() < end:
            for i, name in enumerate(names):
                self.assertEqual(edge.ask("subscriptions", "add", name, "a", "1"), "ok\n")
                self.assertEqual(edge.ask("clients", "kick", name), "ok\n")
                clients[i].close()
                clients[i] = self.connected(edge, name)

        clients[0] = self.connected(edge, names[0], props=[(SESSION_EXPIRY, 600)])
        added, end = set(), time.monotonic() + SECONDS
        while time.monotonic() < end and len(added) < SUBSCRIPTIONS_MAX:
            added.add(topic := f"t/{len(added)}")
            self.assertEqual(api.post(f"/clients/{names[0]}/subscribe", {"topic": topic}).status, 200)
        self.assertEqual({row["topic"] for row in api.get(f"/clients/{names[0]}/subscriptions").data}, added)

        answer = api.call("GET", "/clients/nobody")
        self.assertEqual((answer.status, sorted(answer.data)), (404, ["code", "message"]))
        self.assertEqual(edge.cli("ctl", "clients", "kick", "nobody").stdout, "Not Found.\n")
