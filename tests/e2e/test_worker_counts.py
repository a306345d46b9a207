# SPDX-License-Identifier: Apache-2.0
"""What a node shares among its workers does not depend on how many of them have clients."""
from api import ApiClusterCase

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
