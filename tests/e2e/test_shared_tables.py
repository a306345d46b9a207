# SPDX-License-Identifier: Apache-2.0
"""Every node has the shared tables, with or without HTTP, and shares them with nodes of the releases."""
import glob
import os

from cluster import Cluster
from harness import LAST_RELEASE, RELEASE_0_2_0, RELEASE_0_3_0, Node, released, until
from test_devices import CHEAP, DENIED, DevicesCase
from wire import SESSION_EXPIRY

WAIT = 30


class TablesCase(DevicesCase):
    def setUp(self) -> None:
        self.needs_covey()

    def http(self) -> dict[str, object]:
        return {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{self.http_port()}"}

    def run_all(self, node: Node, *commands: str) -> None:
        for command in commands:
            done = node.cli("ctl", *command.split())
            self.assertEqual(done.returncode, 0, done)

    def code(self, node: Node) -> int:
        with node.client() as client:
            code: int = client.connect(expect=None).reason
            return code


class WithoutHttp(TablesCase):
    def test_persistent_clients_obey_the_acl_and_the_rules_on_every_leader(self) -> None:
        nodes = self.cluster(3, each={2: self.http()})
        self.ctl(nodes[2], "rules", "create", "copy", 'SELECT * FROM "in/#"', '[{"function": "republish", "args": {"topic": "out"}}]')
        self.run_all(nodes[0], "acl add allow all publish in/#", "acl add allow all subscribe out")
        self.assertEqual(self.ctl(nodes[2], "devices", "switch", "authorization", "on"), "ok\n")
        listener = self.connected(nodes[2])
        listener.subscribe("out")
        for i in range(32):
            client = self.connected(nodes[2], f"device{i}", [(SESSION_EXPIRY, 600)])
            client.subscribe("secret", expect=[DENIED])
            client.publish("in/1", b"{}", qos=1, expect=(0, 0x10))
            self.assertEqual(listener.recv(timeout=WAIT).topic, "out")


class Joining(TablesCase):
    def test_a_node_in_use_keeps_all_when_it_meets_an_older_empty_one(self) -> None:
        nodes = self.cluster(2, CHEAP, each={i: self.http() for i in range(2)}, start=False)
        used, empty = nodes
        clustered = used.settings
        used.configure({key: value for key, value in clustered.items() if not key.startswith("cluster.")})
        used.start()
        self.run_all(used, "devices add anna a-password", "acl add allow user anna publish a/#", "ban add clientid thief",
                     "devices switch authentication on", "devices switch authorization on")
        used.stop()
        empty.start()
        used.configure(clustered)
        nodes.start([0])
        for node in nodes:
            until(lambda n=node: "anna" in n.ask("devices", "list") and "thief" in n.ask("ban", "list"), WAIT, nodes.log)
            self.assertEqual(self.code(node), DENIED)
            self.comes_in(node, "anna", "a-password").publish("b", qos=1, expect=(DENIED,))
            self.assertEqual(glob.glob(os.path.join(node.data, "left-out-*")), [])


class Release(TablesCase):
    """COVEY_RELEASED may name the program of 0.1.0."""

    def users(self, node: Node) -> list[str]:
        return node.ask("devices", "list").split()

    def all_have(self, nodes: Cluster, users: list[str], entries: list[str]) -> None:
        def tables(node: Node) -> tuple[list[str], list[str]]:
            return self.users(node), sorted(line.split()[-1] for line in node.ask("acl", "list").splitlines() if " user " in line)
        for node in nodes:
            until(lambda n=node: tables(n) == (users, entries), WAIT, lambda n=node: f"{tables(n)}\n{nodes.log()}")

    def test_a_cluster_of_0_2_0_upgrades_node_by_node_and_keeps_its_revocations(self) -> None:
        self.upgrade_with_revocations(RELEASE_0_2_0)

    def test_a_cluster_of_0_3_0_upgrades_node_by_node_and_keeps_its_revocations(self) -> None:
        self.upgrade_with_revocations(RELEASE_0_3_0)

    def test_a_cluster_of_the_last_release_upgrades_node_by_node_and_keeps_its_revocations(self) -> None:
        self.upgrade_with_revocations(LAST_RELEASE)

    def upgrade_with_revocations(self, release: str) -> None:
        nodes = self.cluster(2, {**CHEAP, "authorization.built_in_database": True}, each={i: self.http() for i in range(2)}, start=False)
        new, old = nodes
        new.program = old.program = released(release)
        nodes.start()
        until(lambda: self.code(old) == self.code(new) == 0, WAIT, nodes.log)
        self.run_all(old, "devices add anna a-password", "devices add gone a-password", "acl add allow user anna publish secret")
        self.all_have(nodes, ["anna", "gone"], ["secret"])
        new.stop()
        new.program = None
        nodes.start([0])
        self.run_all(new, "devices add bert a-password")
        self.run_all(old, "acl add allow user bert publish own")
        self.all_have(nodes, ["anna", "bert", "gone"], ["own", "secret"])
        old.stop()
        self.run_all(new, "devices del gone", "acl del allow user anna publish secret")
        new.stop()
        old.start()
        self.run_all(old, "devices del bert")
        keeps_lineages = not os.environ.get("COVEY_RELEASED")      # in 0.1.0 the later change wins as a whole
        if keeps_lineages:
            self.run_all(old, "devices passwd gone another-password", "acl add allow user anna publish later")
        nodes.start([0])
        self.all_have(nodes, ["anna"], ["later"] * keeps_lineages + ["own"])
        old.stop()
        old.program = None
        nodes.start([1])
        self.all_have(nodes, ["anna"], ["later"] * keeps_lineages + ["own"])
        self.assertNotIn("left out", new.log() + old.log())

    def test_a_node_without_http_keeps_obeying_the_acl_over_its_upgrade(self) -> None:
        if os.environ.get("COVEY_RELEASED"):
            self.skipTest("only 0.2.0 keeps a copy of the ACL")
        nodes = self.cluster(2, {"authorization.built_in_database": True, "authorization.no_match": "allow"}, start=False)
        new, plain = nodes
        plain.program = released(RELEASE_0_2_0)
        nodes.start()
        self.run_all(new, "acl add deny all publish secret")
        client = self.connected(plain)
        until(lambda: client.publish("secret", qos=1, expect=range(256)).reason == DENIED, WAIT, nodes.log)
        for node in nodes:
            node.stop()
        plain.program = None
        plain.start()
        until(lambda: "cluster records missing" in plain.log(), 2 * WAIT, plain.log)
        self.assertEqual(self.code(plain), 0x88)
        nodes.start([0])
        self.connected(plain).publish("secret", qos=1, expect=(DENIED,))
