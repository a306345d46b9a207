# SPDX-License-Identifier: Apache-2.0
"""An operator reads a job or a dead letter whole, and sees where the workers are connected."""
import base64
import datetime
import json
import random
import time
from typing import Any

from api import Api, ApiClusterCase, part
from harness import until, wire
from partitions import PartitionCase
from test_ctl_listings import at_terminal
from workers import GROUP, Workers, connect, jobs_have, never

WAIT = 40
PATH = f"/shared_groups/{part(GROUP)}"
USER = [("step", "1"), ("step", "2"), ("dead_letter_worker", "forged")]
PROPS = [(wire.CONTENT_TYPE, "image/png"), (wire.RESPONSE_TOPIC, "replies/1"), (wire.CORRELATION, b"\xff\0"),
         *((wire.USER_PROPERTY, pair) for pair in USER)]
SHOWN = {"content_type": "image/png", "response_topic": "replies/1", "correlation_data": "/wA=",
         "user_properties": [{"key": key, "value": value} for key, value in USER]}


class Details(Workers, PartitionCase, ApiClusterCase):
    def whole(self, api: Api, path: str) -> tuple[dict[str, Any], bytes]:
        first = api.get(path).data
        rest = api.get(path, offset=256 << 10).data
        self.assertEqual(api.get(path, offset=1 << 30).data["payload"], "")
        return first, base64.b64decode(first["payload"]) + base64.b64decode(rest["payload"])

    def test_a_job_and_its_dead_letter_are_shown_whole_on_any_node(self) -> None:
        nodes, api = self.api_cluster(settings={"cluster.without_majority": "refuse", **jobs_have(max_attempts=3)})
        payload = random.Random(1).randbytes(300_000)
        worker = connect(nodes[1], "wörker", [(wire.SESSION_EXPIRY, 600)], clean=False)
        self.addCleanup(worker.close)
        worker.subscribe(GROUP, qos=1)
        self.publisher(nodes[2]).publish("orders/1", payload, qos=1, props=[*PROPS, (wire.MESSAGE_EXPIRY, 3600)])
        delivery = worker.recv(timeout=WAIT)
        row, = until(lambda: api.get(f"{PATH}/backlog").data, WAIT, nodes.log)
        job, got = self.whole(api, f"{PATH}/backlog/{row['id']}")
        self.assertGreater(job["properties"].pop("message_expiry_interval"), 3000)
        self.assertEqual((job["topic"], job["inflight"], job["properties"], got == payload, "worker" in job), ("orders/1", True, SHOWN, True, False))

        rejected_at = time.time()
        worker.send(wire.ack(wire.PUBACK, delivery.pid, 0x80))
        row, = until(lambda: api.get(f"{PATH}/dead_letters").data, WAIT, nodes.log)
        letter, got = self.whole(api, f"{PATH}/dead_letters/{row['id']}")
        self.assertEqual((letter["reason"], letter["worker"], letter["properties"], got == payload), ("rejected", "wörker", SHOWN, True))
        self.assertEqual(row["worker"], "wörker")
        self.assertAlmostEqual(datetime.datetime.fromisoformat(letter["failed_at"]).timestamp(), rejected_at, delta=WAIT)
        for node in nodes:
            shown = json.loads(node.cli("ctl", "dead_letters", "show", GROUP, str(row["id"])).stdout)
            self.assertEqual((shown["worker"], base64.b64decode(shown["payload"]) == payload), ("wörker", True))
        self.assertEqual(json.loads(at_terminal(nodes[0], f"dead_letters show {GROUP} {row['id']} --json")[1])["payload"], shown["payload"])
        fields, dump = at_terminal(nodes[0], f"dead_letters show {GROUP} {row['id']}")[1].split("\n\n")
        self.assertRegex(fields, r"(?s)reason +rejected\n.*content_type +image/png\n")
        self.assertTrue(b"".join(bytes.fromhex(line[8:]) for line in dump.splitlines()) == payload)
        self.assertEqual(at_terminal(nodes[0], f"dead_letters show {GROUP} 999"), (1, "None of the oldest 1000 has this id.\n"))
        self.refused(api.get(f"{PATH}/dead_letters/{row['id'] + 1}"), 404, "NOT_FOUND")
        viewer = Api(api.port, key=tuple(nodes[0].ask("api_keys", "add", "looker", "viewer").strip().split(":")))
        self.assertEqual(viewer.get(f"{PATH}/dead_letters/{row['id']}").status, 403)

        def notices() -> list[str]:
            return [alarm["severity"] for alarm in api.get("/alarms", activated=True).data["data"] if alarm["name"] == f"dead_letters/{GROUP}"]
        until(lambda: notices() == ["notice"], WAIT, nodes.log)
        self.assertEqual([problem["kind"] for node in api.get("/health").data for problem in node["notices"]], ["dead_letters"])
        self.assertEqual(api.post(f"{PATH}/dead_letters/retry").data, {"retried": 1})
        self.assertEqual(worker.recv(timeout=WAIT).prop_all(wire.USER_PROPERTY), USER)
        until(lambda: not notices(), WAIT, nodes.log)

        self.publisher(nodes[2]).publish("orders/2", '{"für":\n1}\x1b'.encode(), qos=1)
        worker.send(wire.ack(wire.PUBACK, worker.recv(timeout=WAIT).pid, 0x80))
        row, = until(lambda: api.get(f"{PATH}/dead_letters").data, WAIT, nodes.log)
        self.assertIn('\n\n{"für":\n1}\\x1b\n', at_terminal(nodes[0], f"dead_letters show {GROUP} {row['id']}")[1])

    def test_workers_are_shown_at_the_nodes_of_their_connections(self) -> None:
        nodes, api = self.api_cluster(settings={"cluster.without_majority": "refuse", "slow_subs.enable": True, "slow_subs.threshold": "1ms"})
        self.await_spread(nodes)
        here, names = nodes.name(1), [f"worker{i}" for i in range(12)]
        workers = [self.worker(nodes[1], name, is_persistent=True, takes=never) for name in names]
        for query in ({}, {"node": here}):
            groups = api.get("/shared_groups", **query).data["data"]
            self.assertEqual([group["nodes"] for group in groups], [[{"node": here, "members": 12, "connected": 12}]])
        self.assertFalse([group for group in api.get("/shared_groups", node=nodes.name(2)).data["data"] if group["members"]])
        publisher = self.publisher(nodes[0])
        for name, worker in zip(names, workers):
            worker.client.subscribe(name, qos=1)
            events = api.get("/why", clientid=name).data["events"]
            self.assertEqual({(e["event"], e["node"]) for e in events if e["event"] in ("connected", "subscribed")},
                             {("connected", here), ("subscribed", here)})

        def are_slow() -> bool:
            for name, worker in zip(names, workers):
                publisher.publish(name, b"1", qos=1)
            for worker in workers:
                worker.client.send(wire.ack(wire.PUBACK, worker.client.recv(timeout=WAIT).pid))
            return len(api.get("/slow_subscriptions").data["data"]) >= 10
        until(are_slow, WAIT, nodes.log)
        self.assertEqual({row["node"] for row in api.get("/slow_subscriptions").data["data"]}, {here})
