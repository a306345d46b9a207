# SPDX-License-Identifier: Apache-2.0
"""The messages of one topic, the number of topics in a branch, and the use of limits, over the HTTP API of a cluster."""
import base64
import json
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from api import Api, ApiClusterCase
from harness import until
from wire import SESSION_EXPIRY

WAIT = 30
Row = dict[str, Any]


def payloads(answer: Row) -> list[bytes]:
    return [base64.b64decode(m["payload"]) for m in answer["data"]]


class Topic(ApiClusterCase):
    def look(self, api: Api, topic: str, **query: str) -> Row:
        """Repeats the call until every node has answered."""
        def whole() -> Any:
            answer = api.get("/topic_messages", topic=topic, **query)
            return answer.status == 200 and answer.data["cursor"].count(",") == 2 and answer.data
        return dict(until(whole, WAIT, "all nodes answer"))

    def check_messages(self, nodes: Any, api: Api) -> None:
        clients = [self.connected(nodes[0], "c0"), self.connected(nodes[1], "c1", connect={"username": "anna"}),
                   self.connected(nodes[2], "c2", [(SESSION_EXPIRY, 60)])]
        clients[0].publish("t/1", b"before the look", 1)
        first = self.look(api, "t/1")
        self.assertEqual((first["data"], first["messages"]), ([], 0))
        sent = [b"21.5", bytes(range(256)), b"x" * 300_000]
        for client, payload in zip(clients, sent):
            client.publish("t/1", payload, 1)
            client.publish("t/10", b"another topic", 1)
        second = self.look(api, "t/1", after=first["cursor"])
        self.assertEqual(sorted((m["clientid"], m.get("username"), m["payload_size"], base64.b64decode(m["payload"])) for m in second["data"]),
                         [("c0", None, 4, sent[0]), ("c1", "anna", 256, sent[1]), ("c2", None, 300_000, sent[2][:256 << 10])])
        self.assertEqual(self.look(api, "t/1", after=second["cursor"])["data"], [])
        self.assertEqual(len(self.look(api, "t/1", after="no cursor")["data"]), 3)

        for i in range(150):
            clients[1].publish("t/1", b"%d" % i, 0 if i < 149 else 1)
        third = self.look(api, "t/1", after=second["cursor"])
        self.assertEqual((payloads(third), third["messages"]), ([b"%d" % i for i in range(50, 150)], 153))
        for _ in range(6):
            clients[1].publish("t/1", b"y" * 250_000, 1)
        self.assertEqual(len(self.look(api, "t/1", after=third["cursor"])["data"]), 4, "so many fit into 1 MiB")

        for i in range(16):
            self.look(api, f"other/{i}")
        self.assertEqual(self.look(api, "t/1")["messages"], 0, "16 later topics have ended its recording")
        self.refused(api.get("/topic_messages", topic="t/#"), 400, "BAD_REQUEST", "topic")
        self.refused(api.get("/topic_messages"), 400, "BAD_REQUEST", "topic")

    def check_tree(self, nodes: Any, api: Api) -> None:
        def branch() -> list[tuple[int, int, bool]]:
            rows = api.get("/topic_tree", sort="topic").data["data"]
            return [(row["messages"], row["topics_below"], row["topics_below_exact"]) for row in rows if row["topic"] == "hall"]

        until(lambda: api.get("/topic_tree").data["nodes"] == 3, WAIT, "all nodes count")
        for i, node in enumerate(nodes):
            client = self.connected(node)
            for topic in [f"hall/{i}/{k}" for k in range(5)] + ["hall/shared"]:
                client.publish(topic, b"of node %d" % i, 1)
        until(lambda: branch() == [(18, 16, True)], WAIT, branch)
        self.assertEqual(payloads(self.look(api, "hall/2/0")), [b"of node 2"], "a topic opens with its value in the tree")

    def check_limits(self, nodes: Any, api: Api) -> None:
        def usage(**query: str) -> list[tuple[str, str, int, float]]:
            return [(r.get("name"), r["limit"], r["used"], r["percent"]) for r in api.get("/limits/usage", **query).data["data"]]

        clients = [self.connected(node, connect={"username": "plant"}) for node in nodes]
        self.connected(nodes[2], connect={"username": "Planter"})
        until(lambda: usage(search="PLANT") == [("plant", "max_connections", 3, 75), ("Planter", "max_connections", 1, 25)], WAIT, usage)
        self.assertEqual([row[:2] for row in usage(search="127.")], [("127.0.0.1", "max_connections")])
        row = json.loads(nodes[1].cli("ctl", "limits", "usage", "--json", "--limit", "1").stdout)
        self.assertEqual(row, {"scope": "user", "name": "plant", "limit": "max_connections", "used": 3, "max": 4, "percent": 75})

        self.assertEqual(nodes[0].cli("ctl", "config", "set", "limits.user.messages_rate", "100/s").returncode, 0)
        is_over = threading.Event()

        def publish() -> None:
            while not is_over.wait(0.02):
                clients[2].publish("rate", b"", 1)

        with ThreadPoolExecutor(1) as pool:
            publishing = pool.submit(publish)
            try:
                until(lambda: [row for row in usage() if row[:2] == ("plant", "messages_rate")], WAIT, usage)
            finally:
                is_over.set()
            publishing.result()

    def check_token_as_name(self, nodes: Any, api: Api) -> None:
        def users() -> set[str]:
            return {row.get("name") for row in api.get("/limits/usage").data["data"] if row["scope"] == "user"}

        part = base64.urlsafe_b64encode(b'{"sub":"%s"}' % (b"x" * 200)).decode().rstrip("=")
        self.look(api, "signed")
        self.connected(nodes[1], connect={"username": ".".join([part] * 3)}).publish("signed", b"1", 1)
        self.assertEqual([m["username"] for m in self.look(api, "signed")["data"]], ["(token)"])
        until(lambda: "(token)" in users(), WAIT, users)

    def test_three_nodes(self) -> None:
        nodes, api = self.api_cluster(with_http=(0,), settings={"limits.user.max_connections": 4, "limits.address.max_connections": 1000})
        nodes.await_state("safe")
        self.check_messages(nodes, api)
        self.check_tree(nodes, api)
        key = api.post("/api_key", {"name": "wall", "role": "viewer"}).data
        viewer = Api(api.port, key=(key["api_key"], key["api_secret"]))
        self.assertEqual((viewer.get("/topic_messages", topic="t/1").status, viewer.get("/limits/usage").status), (403, 200))
        self.check_limits(nodes, api)
        self.check_token_as_name(nodes, api)


if __name__ == "__main__":
    unittest.main()
