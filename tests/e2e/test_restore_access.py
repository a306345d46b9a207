# SPDX-License-Identifier: Apache-2.0
"""A backup names the access control of configuration files, and a node that is restored without it admits nobody."""
import json
import os

from api import cheap_hash
from harness import Node, scratch
from test_backup_schedule import ANY_SPACE
from test_cluster_members import ACL, DENIED, LOGIN, health
from test_cluster_settings import write
from test_cluster_token import SERVER_UNAVAILABLE, TokenCase
from test_ctl_listings import at_terminal

KEYS = "authentication.password_file, authorization.file"


class RestoredAccess(TokenCase):
    def setUp(self) -> None:
        super().setUp()
        folder = scratch()
        self.path = f"{folder}/covey.backup"
        self.access = {"authentication.password_file": write(f"{folder}/users", f"anna:{cheap_hash().decode()}\n"),
                       "authorization.file": write(f"{folder}/acl", ACL)}

    def restore(self, node: Node) -> Node:
        done = node.cli("restore", self.path)
        self.assertEqual(done.returncode, 0, done.stderr)
        node.start()
        return node

    def assert_closed(self, node: Node, message: str) -> None:
        self.assertEqual(self.connected(node, connect={"expect": None, **LOGIN}).connack.reason, SERVER_UNAVAILABLE)
        self.assertIn("access_not_restored", health(node, "problems"))
        self.assertIn(message, node.ask("health"))

    def test_a_backup_names_the_keys(self) -> None:
        node = self.node({**ANY_SPACE, **self.access, "mqtt.allow_anonymous": True})
        self.ctl(node, "config", "set", "authorization.deny_action", "disconnect")
        for said in (at_terminal(node, "backups create")[1], node.cli("ctl", "backup", self.path).stderr,
                     node.cli("verify-backup", self.path).stderr, self.node(start=False).cli("restore", self.path).stderr,
                     at_terminal(node, "backups list")[1]):
            self.assertIn(f"Not in the backup: the access control of {KEYS}. ", said)
        self.assertEqual(json.loads(node.ask("api", "/backups"))[0]["missing_access"], KEYS.split(", "))

    def test_a_node_of_a_restored_cluster_waits_for_each_key(self) -> None:
        machines = self.machines(3, each={0: self.access}).form()
        self.admitted(machines[0], "kept", is_kept=True, login=LOGIN).disconnect()
        self.ctl(machines[1], "backup", self.path)
        for node in machines:
            node.kill()
        node = machines[2]
        os.rename(node.data, node.data + ".old")
        self.assert_closed(self.restore(node), f"sets {KEYS}")
        self.assertIn(KEYS, node.cli("ctl", "backup", self.path + "2").stderr)
        self.assertIn("The node has made no token", machines.typed(2, "covey cluster init" + machines.address_option(2)).stderr)
        self.assertIn("lacks the access control", node.cli("ctl", "cluster", "token").stdout)
        node.kill()
        node.configure({**node.settings, **self.access, "authorization.file": None})
        node.start()
        self.assert_closed(node, "sets authorization.file")
        node.configure({**node.settings, **self.access})
        self.ctl(node, "reload")
        device = self.admitted(node, "kept", is_kept=True, login=LOGIN)
        self.assertTrue(device.connack.session_present)
        device.publish("secret/x", b"", 1, expect=(DENIED,))
        self.assertIn("covey cluster join", self.ctl(node, "cluster", "token"))

    def test_a_waiting_node_joins_no_cluster(self) -> None:
        self.ctl(self.node(self.access), "backup", self.path)
        machines = self.machines(2)
        founder, node = machines
        self.assertEqual(machines.typed(0, "covey cluster init" + machines.address_option(0)).returncode, 0)
        node.kill()
        os.rename(node.data, node.data + ".old")
        self.restore(node)
        token = self.ctl(founder, "cluster", "token").split()[-1]
        for words in (("cluster", "join", token, "--merge", *machines.address_option(1).split()), ("ctl", "cluster", "join", "127.0.0.1:1")):
            done = node.cli(*words)
            self.assertIn("This restored node cannot join", done.stdout + done.stderr)
            self.assertEqual(done.returncode, 1)

    def test_a_node_opens_with_the_keys_or_without_the_mark(self) -> None:
        self.ctl(self.node(self.access), "backup", self.path)
        node = self.restore(self.node(self.access, start=False))
        self.connected(node, connect=LOGIN)
        self.assertNotIn("restored_access_awaited", os.listdir(node.data))

        node = self.restore(self.node(start=False))
        node.kill()
        mark = write(f"{node.data}/restored_access_awaited", '["author')
        node.start()
        self.assert_closed(node, "cannot read restored_access_awaited")
        os.unlink(mark)
        self.admitted(node, "device")
