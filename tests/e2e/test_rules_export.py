# SPDX-License-Identifier: Apache-2.0
"""Passwords of connectors in `covey ctl export`: sealed, or not there; after an import the connectors work."""
import os

import harness
from api import ApiCase
from harness import until
from test_rules import Receiver


class Passwords(ApiCase):
    def setUp(self):
        super().setUp()
        self.folder = harness.scratch()
        self.path, self.passphrase = self.folder + "/node.dump", self.file("passphrase", "correct horse battery\r\n")

    def file(self, name, text):
        path = os.path.join(self.folder, name)
        with open(path, "w", encoding="utf-8", newline="") as file:
            file.write(text)
        os.chmod(path, 0o600)
        return path

    def ctl(self, node, *words, status=0):
        done = node.cli("ctl", *words)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def filled(self, receiver):
        node = self.api_node()
        node.api.post("/connectors", {"type": "http", "name": "srv", "url": f"http://127.0.0.1:{receiver.port}",
                                      "headers": {"Authorization": "Bearer hush-hush"}})
        node.api.post("/actions", {"type": "http", "name": "hook", "connector": "srv", "parameters": {"headers": {"X-Api-Key": "also-hush"}}})
        node.api.post("/rules", {"id": "all", "sql": "SELECT payload FROM \"t\"", "actions": ["http:hook"]})
        return node

    def test_sealed_with_a_passphrase(self):
        receiver = Receiver(self)
        first, second = self.filled(receiver), self.api_node()
        self.assertNotIn("Left out", self.ctl(first, "export", self.path, self.passphrase))
        with open(self.path, "rb") as file:
            self.assertNotIn(b"hush", file.read())
        self.assertIn("sealed: import <file> <passphrase file>", self.ctl(second, "import", self.path, status=1))
        other = self.file("other", "another passphrase\n")
        self.assertIn("sealed with another passphrase", self.ctl(second, "import", self.path, other, status=1))
        self.assertEqual(second.api.get("/connectors").data, [])
        self.assertNotIn("Lacking", self.ctl(second, "import", self.path, self.passphrase))
        self.connected(second, "a").publish("t", b"1", qos=1, expect=(0,))
        until(lambda: receiver.taken, 20, second.log)
        headers = receiver.server.asked[-1][2]
        self.assertEqual((headers["Authorization"], headers["X-Api-Key"]), ("Bearer hush-hush", "also-hush"))

    def test_left_out_without_one(self):
        receiver = Receiver(self)
        first, second = self.filled(receiver), self.api_node()
        self.assertIn("Left out: 2 passwords", self.ctl(first, "export", self.path))
        with open(self.path, "rb") as file:
            self.assertNotIn(b"hush", file.read())
        said = self.ctl(second, "import", self.path)
        self.assertIn("Lacking: 2 passwords", said)
        self.assertEqual(said.splitlines()[-2:], ["  connector http:srv", "  action http:hook"])
        self.connected(second, "a").publish("t", b"1", qos=1, expect=(0,))
        until(lambda: receiver.taken, 20, second.log)
        self.assertNotIn("Authorization", receiver.server.asked[-1][2])
        # a node that has them keeps them
        self.assertNotIn("Lacking", self.ctl(first, "import", self.path))
        self.connected(first, "a").publish("t", b"1", qos=1, expect=(0,))
        until(lambda: len(receiver.taken) == 2, 20, first.log)
        self.assertEqual(receiver.server.asked[-1][2]["Authorization"], "Bearer hush-hush")

    def test_a_file_that_others_can_read(self):
        os.chmod(self.passphrase, 0o644)
        said = self.ctl(self.api_node(), "export", self.path, self.passphrase, status=1)
        self.assertIn("only its owner may read", said)
        self.assertFalse(os.path.exists(self.path))
