# SPDX-License-Identifier: Apache-2.0
"""A client that closes its socket with unread messages resets the connection. Its last packets still count."""
import unittest

from harness import Case, wire


class LastPackets(Case):
    def test_a_disconnect_before_a_reset_cancels_the_will(self) -> None:
        self.needs_covey()
        node = self.node(tls=True)
        watcher = self.connected(node)
        watcher.subscribe("wills/#", qos=1)
        for name, transport in (("tcp", {}), ("tls", {"tls": True}), ("ws", {"ws": True})):
            with self.subTest(name), node.client(**transport) as client:
                client.connect(name, will=wire.Will(f"wills/{name}", b"lost", qos=1))
                client.subscribe(f"large/{name}", qos=1)
                for _ in range(16):     # more than the socket takes, so the node writes before it reads
                    watcher.publish(f"large/{name}", bytes(900_000), qos=1)
                node.freeze()
                client.send(wire.publish("wills/last", name.encode()), wire.disconnect())
                client.close()
                node.thaw()
                self.assertEqual(watcher.recv_publish(timeout=30).topic, "wills/last")
                self.connected(node, name).publish("wills/end", b"", qos=1)
                self.assertEqual(watcher.recv_publish(timeout=30).topic, "wills/end")


if __name__ == "__main__":
    unittest.main()
