# SPDX-License-Identifier: Apache-2.0
"""The API answers a new subscription when a SUBACK would: it is stored, and all nodes know it."""
from api import ApiClusterCase
from wire import SESSION_EXPIRY


class Subscribe(ApiClusterCase):
    def test_the_next_message_at_any_node_arrives(self) -> None:
        nodes, api = self.api_cluster(settings={"cluster.subscribe_barrier_timeout": "5s"})
        publishers = [self.connected(node) for node in nodes]
        for name, expiry in (("clean", 0), ("persistent", 600)):
            client = self.connected(nodes[0], name, props=[(SESSION_EXPIRY, expiry)])
            for i, publisher in enumerate(publishers * 6):
                topic = f"{name}/{i}"
                route, body = ("subscribe", {"topic": topic, "qos": 1}) if i % 2 else ("subscribe/bulk", [{"topic": topic, "qos": 1}])
                self.assertEqual(api.post(f"/clients/{name}/{route}", body).status, 200)
                self.assertEqual(publisher.publish(topic, b"first", 1).reason, 0, topic)
                self.assertEqual(client.recv_publish().topic, topic)
