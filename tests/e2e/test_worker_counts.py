# SPDX-License-Identifier: Apache-2.0
"""What a node shares among its workers does not depend on how many of them have clients."""
from api import ApiClusterCase
from harness import until

WAIT = 30
USE_ANOTHER_SERVER = 0x9C


class Rates(ApiClusterCase):
    def test_a_slow_drain_comes_to_every_worker(self) -> None:
        """At this rate every second step moves a client, and there are two workers."""
        nodes = self.cluster(2, {"node.workers": 2})
        clients = [self.connected(nodes[0], f"c{n}", timeout=WAIT) for n in range(16)]
        self.assertEqual(nodes[0].cli("ctl", "cluster", "drain", "--rate", "5").returncode, 0)
        for client in clients:
            client.expect_disconnect(USE_ANOTHER_SERVER, timeout=WAIT)

    def test_each_step_of_a_rebalance_disconnects_a_tenth_of_the_rate(self) -> None:
        """In a cluster only 16 of the workers have clients."""
        nodes, api = self.api_cluster((0,), {"node.workers": 32})
        for _ in range(200):
            self.connected(nodes[0], timeout=WAIT)
        self.assertEqual(api.put("/rebalance", {"rate": 400, "nodes": [{"node": nodes.name(0), "disconnect": 200}]}).status, 204)

        def is_done() -> bool:
            left = api.get("/rebalance").data["nodes"][0]["left"]
            self.assertEqual(left % 40, 0, left)
            return not left
        until(is_done, WAIT, nodes.log)
        self.assertEqual(nodes[0].counted("client.moved"), 200)
