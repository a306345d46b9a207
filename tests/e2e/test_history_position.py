# SPDX-License-Identifier: Apache-2.0
"""Persistent sessions that read a history. tests/unit/core/test_history_position.c has the cases of one node."""
import os
import pathlib
import subprocess

import test_history_readers
import wire
from cluster import Cluster
from harness import HERE, Node, Raw, scratch, until
from observers import Output
from partitions import STORED, admitted, local_sessions
from programs import released
from test_history_readers import ALL, DEFINED, payloads, take
from test_howto_cluster import blocks

RELEASE_0_4_0 = "42e3c245"
# The example says when it has a SUBACK, and leaves at the end of its input.
OBSERVED = """
client.on("packetreceive", (packet) => packet.cmd === "suback" && console.log("granted", ...packet.granted));
process.stdin.on("end", () => client.end()).resume();
"""


def numbers(lines: list[str]) -> list[int]:
    return [int(line.split()[1]) for line in lines if line.startswith("$history/0s/t/a ")]


class TestPosition(test_history_readers.ReaderCase):
    def resumed(self, node: Node, client_id: str, ws: bool = False) -> Raw:
        def attempt() -> Raw | None:
            client: Raw = node.client(ws=ws, timeout=60)
            self.addCleanup(client.close)
            return None if client.connect(client_id, STORED, expect=None, clean=False).reason else client
        return admitted(attempt, node, after_fault=True)

    def example(self, node: Node) -> Output:
        program, = blocks("docs/guide/history.md", "Go on where a reader stopped")
        program = program.replace("localhost", f"127.0.0.1:{node.port}").replace("plant/#", "t/#")
        output = Output(["node", "--input-type=module", "-e", program + OBSERVED], subprocess.PIPE, cwd=os.path.join(HERE, "mqttjs"))
        self.addCleanup(output.end)
        self.assertEqual(output.wait_for(lambda lines: [line for line in lines if line.startswith("granted")], 60)[0], "granted 1")
        return output

    def assert_reads(self, example: Output, wanted: range, may_repeat: bool = False) -> None:
        example.wait_for(lambda lines: set(wanted) <= set(numbers(lines)), 90)
        assert example.process.stdin
        example.process.stdin.close()
        example.process.wait(60)
        got = numbers(example.lines)
        self.assertEqual(list(dict.fromkeys(got)) if may_repeat else got, list(wanted))

    def record(self, node: Node, wanted: range) -> None:
        publisher = self.resumed(node, "publisher")
        for number in wanted:
            publisher.publish("t/a", str(number).encode(), 2)
        publisher.disconnect()

    def resumes_at(self, node: Node, number: int) -> bool:
        """A CONNACK follows the commit of the position. A message that a change of leader has repeated is acknowledged."""
        reader = self.resumed(node, "billing")
        first = reader.recv_publish(ack=False)
        if int(first.payload) < number:
            reader.accept(first)
        return int(first.payload) == number

    def test_mqttjs_goes_on_after_a_crash_a_join_a_failover_and_a_restore(self) -> None:
        nodes: Cluster = self.cluster(3, {**DEFINED, "node.workers": 4, "cluster.without_majority": "refuse"}, start=False, disk=self.quiet_disk())
        clustered = nodes[0].settings
        nodes[0].configure({**DEFINED, "node.name": nodes.name(0)})
        self.publisher(nodes[0].start()).publish("t/a", b"-1", 1)
        self.assert_reads(self.example(nodes[0]), range(0))
        self.record(nodes[0], range(40))
        nodes[0].kill()
        self.assert_reads(self.example(nodes[0].start()), range(40))
        self.record(nodes[0], range(40, 45))
        nodes[0].stop()

        nodes[0].configure(clustered)
        nodes.start()
        until(lambda: local_sessions(nodes[0]) == 0, 90, nodes.log)
        lost = until(lambda: [i for i in range(3) if nodes.sessions(i, "billing")], 60, nodes.told)[0]
        edge = nodes[lost - 1]
        example = self.example(edge)
        example.wait_for(lambda lines: 44 in numbers(lines), 60)
        nodes[lost].kill()
        nodes.await_state("degraded")
        self.record(edge, range(45, 50))
        self.assert_reads(example, range(40, 50), may_repeat=True)

        self.record(edge, range(50, 55))
        until(lambda: self.resumes_at(edge, 50), 60, nodes.log)
        nodes.start([lost])
        backup, restored = os.path.join(scratch(), "backup"), self.node(DEFINED, start=False)
        self.ok(edge, "ctl", "backup", backup)
        self.ok(restored, "restore", backup)
        self.assert_reads(self.example(restored.start()), range(50, 55))

    def test_a_position_of_a_local_session_replaces_the_replicated_reader(self) -> None:
        nodes: Cluster = self.cluster(3, {**DEFINED, "node.workers": 4, "cluster.without_majority": "serve"}, disk=self.quiet_disk())
        self.publisher(nodes[0])
        self.record(nodes[0], range(2))
        first, second = (f"$history/@{position}/t/#" for position, _, _ in take(self.reader(nodes[0]), 2))
        other = first.replace("#", "a")
        # The client id, and its readers: before the outage, in the local session, and after the import.
        cases = [("all", [ALL], [first], [first]), ("earlier", [first], [second], [second]), ("later", [second], [first], [second]),
                 ("other", [other], [second], [other, second]), ("both", [first], [second, ALL], [second, ALL])]

        def subscribe(wanted: dict[str, list[str]]) -> None:
            """All at once, because a SUBACK takes seconds without a quorum."""
            clients = [self.resumed(nodes[0], client_id) for client_id in wanted]
            for client, filters in zip(clients, wanted.values()):
                self.assertFalse(client.connack.session_present)
                client.send(wire.subscribe(1, [(subscribed, 1) for subscribed in filters]))
            for client in clients:
                self.assertEqual(set(client.wait(wire.SUBACK).reasons), {1})
                client.disconnect()
        subscribe({client_id: before for client_id, before, _, _ in cases})
        for i in (1, 2):
            nodes[i].kill()
        until(lambda: "local sessions begin" in nodes[0].log(), 90, nodes.log)
        subscribe({client_id: local for client_id, _, local, _ in cases})
        nodes.start([1, 2])
        until(lambda: local_sessions(nodes[0]) == 0, 90, nodes.log)
        for client_id, _, _, after in cases:
            client = self.resumed(nodes[1], client_id)
            had = [f for f in (other, first, second, ALL) if client.unsubscribe(f).reasons == [0]]
            self.assertEqual(had, after, client_id)

    def test_an_upgraded_cluster_keeps_ordinary_subscriptions_and_judges_readers_by_their_topics(self) -> None:
        acl = pathlib.Path(scratch(), "acl")
        acl.write_text("deny all subscribe secret\nallow all all #\nallow all all $history/all/t/#\n", encoding="utf-8")
        nodes = self.cluster(2, {"authorization.file": str(acl), "authorization.no_match": "deny", "cluster.without_majority": "refuse",
                                 "listeners.ws.default.mountpoint": "t/mounted/"}, start=False, disk=self.quiet_disk())
        nodes[0].program = released(RELEASE_0_4_0)
        nodes.start().await_state("degraded")
        self.resumed(nodes[0], "earlier").subscribe(ALL, qos=1)
        self.ok(nodes[1], "ctl", "history", "create", "h", "t/#")
        for node in nodes:
            self.refused(self.resumed(node, "refused"), ALL, 0x83, "clean session")
        nodes[0].stop()
        nodes[0].program = None
        nodes.start([0])
        publisher, large = self.publisher(nodes[0]), bytes(300000)
        for topic, payload in (("t/a", b"outside"), ("t/mounted/secret", b"denied"), ("t/mounted/a", large)):
            publisher.publish(topic, payload, 1)
        earlier = self.resumed(nodes[1], "earlier")
        earlier.subscribe(ALL, qos=1)
        publisher.publish("$history/all/t/a", b"ordinary", 1)
        self.assertEqual(payloads(earlier, 1), [b"ordinary"])
        until(lambda: "older than the history" in nodes[0].ask("why", "client", "earlier"), 60, nodes.log)
        earlier.unsubscribe(ALL)
        earlier.subscribe(ALL, qos=1)
        self.assertEqual(payloads(earlier, 1), [b"outside"])
        self.resumed(nodes[0], "mounted", ws=True).subscribe("$history/all/#", qos=1)
        for node in nodes:
            self.assertEqual(self.resumed(node, "mounted", ws=True).recv_publish("$history/all/a", ack=False).payload, large)

    def test_a_reader_keeps_its_position_while_its_node_denies_the_filter(self) -> None:
        """Each node has its own ACL. One of the two leads the session, and the other is only its edge."""
        nodes = self.cluster(2, {"cluster.without_majority": "refuse"}, start=False, disk=self.quiet_disk())
        acls = [pathlib.Path(scratch(), f"acl{i}") for i in range(2)]
        for node, acl in zip(nodes, acls):
            acl.write_text("allow all all\n", encoding="utf-8")
            node.configure({**node.settings, "authorization.file": str(acl)})
        nodes.start().await_state("degraded")
        self.ok(nodes[0], "ctl", "history", "create", "h", "t/#")
        for node in nodes:
            self.publisher(node)
        self.resumed(nodes[0], "billing").subscribe(ALL, qos=1)
        for node, acl, wanted in zip(nodes, acls, (range(5), range(5, 10))):
            acl.write_text("deny all subscribe $history/+/t/#\nallow all all\n", encoding="utf-8")
            self.assertEqual(node.ask("acl", "reload"), "ok\n")
            reader = self.resumed(node, "billing")
            self.resumed(node, "publisher").publish("t/secret", b"skipped", 1)
            self.record(node, wanted)
            until(lambda: "gets nothing from the history h: Denied" in node.ask("why", "client", "billing"), 60, nodes.log)
            acl.write_text(f"deny all subscribe t/secret\ndeny all all {acl.name}\nallow all all\n", encoding="utf-8")
            self.assertEqual(node.ask("acl", "reload"), "ok\n")
            missing = set(wanted)
            while missing:
                missing.discard(int(reader.recv_publish(timeout=60).payload))
            reader.disconnect()
        until(lambda: "has read the history h up to 2" in nodes[0].ask("why", "client", "billing"), 60, nodes.log)
        until(lambda: "not on the new list: 1" in nodes[0].ask("history", "set", "h", "--readers", "ann", "--dry-run"), 60, nodes.log)
