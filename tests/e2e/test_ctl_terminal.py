# SPDX-License-Identifier: Apache-2.0
"""The output of `covey ctl` on a pseudo-terminal, and the plain output that a pipe gets."""
import json
import re
import unittest

from cluster import ClusterCase
from harness import until
from test_ctl_listings import at_terminal

WAIT = 30


def width(text: str) -> int:
    return max(len(line) for line in text.splitlines())


class Terminal(ClusterCase):
    def test_cluster_status_begins_with_a_verdict(self) -> None:
        nodes = self.cluster(3, each={i: {"cluster.zone": zone} for i, zone in enumerate(("east", "west", "north"))})
        nodes.await_state("safe")
        first, names = nodes[0], [nodes.name(i) for i in range(3)]
        self.connected(nodes[1], "pump")

        def status(*patterns: str) -> str:
            seen = ""

            def is_so() -> bool:
                nonlocal seen
                seen = at_terminal(first, "cluster status")[1]
                return all(re.search(pattern, seen) for pattern in patterns)
            until(is_so, WAIT, lambda: seen)
            self.assertLessEqual(width(seen), 100, seen)
            return seen

        seen = status(r"^Healthy: 3 of 3 nodes are running\.\nSessions: the loss of any one node would be survived\.\n",
                      rf"\n{names[1]} +running +(\S+ +){{3}}1 ")
        heading, *rows = [line.split() for line in seen.split("\n\n")[1].splitlines()]
        table = [dict(zip(heading, row)) for row in rows]
        self.assertEqual([(r["node"], r["state"], r["clients"]) for r in table], [(name, "running", n) for name, n in zip(names, "010")])
        self.assertEqual([r["zone"] for r in table], ["east", "west", "north"])
        self.assertRegex(at_terminal(first, "nodes")[1], r"^(Healthy|Not healthy|Health unknown): .*\d of 3 nodes")
        self.assertRegex(first.cli("ctl", "cluster", "status").stdout, r"^Cluster status: #\{running_nodes => \[")
        self.assertRegex(at_terminal(first, "cluster status --verbose")[1], r"^Cluster status: #\{running_nodes => \[")
        self.assertEqual([line.split()[0] for line in first.cli("ctl", "nodes", "--sort", "node").stdout.splitlines()], ["node", *names])
        until(lambda: at_terminal(first, "health") == (0, "Healthy: 3 of 3 nodes are running.\nSessions: the loss of any one node would be survived.\n"),
              WAIT, lambda: at_terminal(first, "health")[1])
        row = json.loads(first.ask("api", f"/nodes/{names[0]}"))
        self.assertEqual((row["zone"], row["replicas"], row["takes_devices"]), ("east", 16, False))
        self.assertTrue(0 < row["disk_free_bytes"] < row["disk_total_bytes"] and 0 < row["memory_used_bytes"] < row["memory_total_bytes"], row)
        until(lambda: 0 < json.loads(first.ask("api", f"/nodes/{names[0]}"))["cpu_use"] <= 100, WAIT, "the processor share")

        nodes[2].kill()
        seen = status(r"^Not healthy: \d problems?\. 2 of 3 nodes are running\.\n", rf"\n{names[2]} +down ",
                      rf"\nnode_down/{names[2]}, on {names[0]}, {names[1]}\n")
        self.assertEqual(seen.count("node_down/"), 1, seen)
        self.assertIn("    What to do: ", seen)
        code, seen = at_terminal(first, "health")
        self.assertEqual((code, seen.count("node_down/"), seen.count("session_copies")), (1, 1, 1), seen)
        self.assertIn(f"\n{names[2]} is dead.\n\nnode_down/{names[2]}, on {names[0]}, {names[1]}\n", seen)
        self.assertTrue(first.cli("ctl", "health").stdout.endswith(f"Not asked, or no answer: {names[2]}.\n"))
        alarm = next(row for row in json.loads(first.ask("api", "/alarms").splitlines()[0])["data"] if row["kind"] == "node_down")
        self.assertEqual((alarm["subject"], alarm["severity"], alarm["level"]), (names[2], "warning", "critical"))
        self.assertIn("cluster forget", alarm["advice"])
        self.assertRegex(at_terminal(first, "clients show pump")[1], rf"^clientid +pump\n(.*\n)*node +{names[1]}\n")

    def test_one_node(self) -> None:
        node = self.node()
        client_id = "pump\u202e\u6cf5"
        self.connected(node, client_id)
        self.assertRegex(at_terminal(node, "nodes")[1], r"^Healthy: 1 of 1 node is running\.\n\nnode +state +version +uptime +clients +memory\n")

        status, seen = at_terminal(node, f"clients show {client_id}")
        fields = dict(line.split() for line in seen.splitlines())
        self.assertEqual((status, fields["clientid"], fields["connected"], fields["ip_address"]), (0, "pump\\u{202e}\u6cf5", "true", "127.0.0.1"))
        self.assertIn("\nmqueue_len ", at_terminal(node, f"sessions show {client_id}")[1])
        self.assertEqual(at_terminal(node, "clients show nobody"), (1, "Not Found.\n"))
        self.assertRegex(node.cli("ctl", "clients", "show", client_id).stdout, r"^Client\(.*\)\n$")

        for words in ("clients list --json", "api /clients fields=clientid"):
            seen = at_terminal(node, words)[1]
            self.assertIn('"clientid":"pump\\u202e\u6cf5"', seen)
            self.assertIn(client_id, json.dumps(json.loads(seen), ensure_ascii=False))
            self.assertIn(client_id, node.cli("ctl", *words.split()).stdout)

        piped = node.cli("ctl", "help").stdout
        usages = [line.partition(" # ")[0].strip() for line in piped.splitlines()]
        subjects, everything = at_terminal(node, "help")[1], at_terminal(node, "help all")[1]
        self.assertLessEqual(len(subjects.splitlines()), 24)
        self.assertLessEqual(width(subjects), 80)
        self.assertEqual({usage.split()[0] for usage in usages} - set(re.findall(r"\w+", subjects)), set())
        self.assertEqual([usage for usage in usages if f"\n  {usage}\n" not in everything], [])
        self.assertEqual(node.cli("ctl", "help", "all").stdout, piped)
        self.assertEqual(at_terminal(node, "clients --help"), at_terminal(node, "help clients"))
        self.assertRegex(at_terminal(node, "help clients")[1], r"^  clients list\n      List all clients")
        self.assertIn('did you mean "clients"', at_terminal(node, "help clinets")[1])


if __name__ == "__main__":
    unittest.main()
