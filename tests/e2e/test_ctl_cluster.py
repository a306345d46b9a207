# SPDX-License-Identifier: Apache-2.0
"""`covey ctl` of one node about the clients of all of them."""
import re
import unittest

import wire
from api import ApiClusterCase
from harness import until
from mqttlib import unique

LONG = [(wire.SESSION_EXPIRY, 3600)]


class Everywhere(ApiClusterCase):
    def setUp(self):
        super().setUp()
        self.nodes, _ = self.api_cluster(with_http=(0, 1))
        self.ids = [unique(f"on{i}") for i in range(3)]
        self.clients = [self.connected(self.nodes[i], self.ids[i]) for i in range(3)]
        self.clients[1].subscribe("a/b", 1)

    def ctl(self, i, *words, code=0):
        done = self.nodes[i].cli("ctl", *words)
        self.assertEqual(done.returncode, code, done)
        return done.stdout

    def test_from_any_node(self):
        """The third node has no HTTP."""
        for kind, sign in (("clients", "Client"), ("sessions", "Session")):
            lines = self.ctl(0, kind, "list").splitlines()
            self.assertEqual([re.match(rf"{sign}\((\w+),", line)[1] for line in lines], self.ids)
        self.assertEqual(self.ctl(0, "subscriptions", "list").splitlines(), [f"{self.ids[1]} -> topic:a/b qos:1 nl:0 rh:0 rap:0"])
        others = f"Not asked, or no answer: {self.nodes.name(0)}, {self.nodes.name(1)}."
        alone = self.ctl(2, "clients", "list").splitlines()
        self.assertEqual((alone[0].split(",")[0], alone[1:]), (f"Client({self.ids[2]}", [others]))
        self.assertEqual(self.ctl(2, "subscriptions", "list").splitlines(), [others])
        self.assertEqual(len(self.ctl(2, "clients", "list", "--json").splitlines()), 3)
        for i in (0, 2):
            for client_id in self.ids:
                self.assertIn(f"Client({client_id},", self.ctl(i, "clients", "show", client_id))
        self.nodes[2].kill()
        without = f"Not asked, or no answer: {self.nodes.name(2)}."
        self.assertEqual(self.ctl(0, "clients", "list").splitlines()[2:], [without])
        self.assertEqual(self.ctl(0, "subscriptions", "add", self.ids[1], "new", "2"), "ok\n")
        self.assertIn("topic:new", self.ctl(0, "subscriptions", "show", self.ids[1]))
        self.assertEqual(self.ctl(0, "clients", "kick", self.ids[1]), "ok\n")
        self.clients[1].expect_disconnect(0x98)
        self.assertEqual(self.ctl(0, "clients", "kick", self.ids[1], code=1), f"Not Found.\n{without}\n")


class Stored(ApiClusterCase):
    def test_sessions_are_ended_from_any_node(self):
        nodes, _ = self.api_cluster()
        for i, node in enumerate(nodes):
            client_id, ctl = unique("c"), lambda *words, n=node: n.cli("ctl", *words).stdout
            client = self.connected(nodes[1], client_id, LONG)
            self.assertEqual(ctl("clients", "kick", client_id), "ok\n", i)
            client.expect_disconnect(0x98)
            self.assertIn("connected=false", ctl("clients", "show", client_id))
            self.assertEqual(ctl("sessions", "discard", client_id), "ok\n")
            self.assertEqual(ctl("sessions", "discard", client_id), "Not Found.\n")
        self.connected(nodes[1], client_id, LONG).close()
        until(lambda: f"Session({client_id}," in ctl("sessions", "discard", "--away", "1s"), 20, "away for a second")
        self.assertNotIn(client_id, ctl("sessions", "list"))


if __name__ == "__main__":
    unittest.main()
