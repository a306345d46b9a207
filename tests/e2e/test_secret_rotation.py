# SPDX-License-Identifier: Apache-2.0
"""A change of the cluster secret revokes join tokens, and shuts out a machine that has only the old secret."""
import pathlib

from api import set_password
from harness import Node, scratch, until
from test_cluster_token import KEPT, TokenCase

WAIT = 60
OLD, NEW = "the secret that is being withdrawn\n", "the secret that replaces the first one\n"


def write(file: pathlib.Path, text: str) -> None:
    fresh = file.with_name("fresh")
    fresh.touch(0o600)
    fresh.write_text(text, encoding="ascii")
    fresh.rename(file)


def rotate(file: pathlib.Path, text: str, nodes: list[Node]) -> None:
    loads = [node.log().count("secret_loaded") for node in nodes]
    write(file, text)
    until(lambda: all(node.log().count("secret_loaded") > n for node, n in zip(nodes, loads)), WAIT, nodes[0].log)


class Rotation(TokenCase):
    def test_a_token_fetches_only_its_own_secret(self) -> None:
        machines = self.machines(3)
        member = machines[0]
        set_password(member)
        old_command = machines.init()
        files = [pathlib.Path(node.data, "cluster_secret") for node in machines]
        old = files[0].read_text(encoding="ascii")
        rotate(files[0], f"# two secrets\n  {old}{NEW}", [member])
        machines.join(1, old_command)
        self.assertEqual(files[1].read_text(encoding="ascii"), old)
        api = machines.api(0)
        [use] = until(lambda: api.get("/events", node=machines.name(0), search="join_token_used").data["data"], WAIT, member.log)
        self.assertRegex(use["address"], r"^127\.0\.0\.1:\d+$")

        for i in (1, 0):
            rotate(files[i], NEW + old, [machines[i]])
        self.refused(machines, 2, old_command + machines.address_option(2), "does not know this token")
        machines.join(2, self.ctl(member, "cluster", "token").strip())
        self.assertEqual(files[2].read_text(encoding="ascii"), NEW)

    def test_members_go_on_and_a_lost_machine_is_shut_out(self) -> None:
        ours, lost = pathlib.Path(scratch(), "ours"), pathlib.Path(scratch(), "lost")
        for file in (ours, lost):
            write(file, OLD)
        nodes = self.cluster(3, {"cluster.secret_file": str(ours)}, each={2: {"cluster.secret_file": str(lost)}})
        nodes.await_state("safe")
        reader, writer = self.connected(nodes[0], "reader", KEPT, timeout=WAIT), self.connected(nodes[1], timeout=WAIT)
        reader.subscribe("t", qos=1)
        for text in (OLD + NEW, NEW + OLD, NEW):
            rotate(ours, text, [nodes[0], nodes[1]])
        for i in (0, 1):
            until(lambda: "its secret has been removed" in nodes[i].log(), WAIT, nodes.log)
            until(lambda: nodes.links(i)[nodes.name(2)]["state"] == "dead", WAIT, nodes.log)
        nodes.await_linked([0, 1])
        writer.publish("t", b"after", qos=1, expect=(0,))
        self.assertEqual(reader.recv_publish().payload, b"after")
