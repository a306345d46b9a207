# SPDX-License-Identifier: Apache-2.0
"""A reload or a stop takes away what connections, questions or threads of the node are using."""
from harness import Case

WAIT = 30
SHUTTING_DOWN = 0x8B


class Stop(Case):
    def test_a_stop_without_time_still_disconnects_every_client(self) -> None:
        """The time is over before some workers have seen that the node stops."""
        node = self.node({"node.workers": 20, "node.shutdown_timeout": "0s"}, start=False)
        for _ in range(5):
            node.start()
            clients = [self.connected(node, timeout=WAIT) for _ in range(60)]
            self.assertEqual(node.stop(), 0)
            for client in clients:
                client.expect_disconnect(SHUTTING_DOWN, timeout=WAIT)
