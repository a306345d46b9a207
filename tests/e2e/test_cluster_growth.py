# SPDX-License-Identifier: Apache-2.0
"""A single node gets its first peer while clients publish."""
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait

import wire
from api import set_password
from harness import Node, until
from mqttlib import Closed
from test_cluster_token import TokenCase
from test_history_admin import payloads, recorded
from workers import GROUP, Workers, jobs_have, never, submit, work

MESSAGES_MAX, INTERVAL_S = 300, 0.02        # of each publisher


class Growth(TokenCase):
    def persistent_publisher(self, node: Node) -> Callable[[str], None]:
        """Publishes with QoS 2, and repeats the unanswered packet when the import has closed its connection."""
        client = self.admitted(node, "persistent", is_kept=True)

        def exchange(packet: bytes, repeat: bytes, answer: int) -> int:
            nonlocal client
            try:
                client.send(packet)
                return int(client.wait(answer).reason)
            except (Closed, ConnectionError):
                client = self.admitted(node, "persistent", is_kept=True)
                client.send(repeat)
                return int(client.wait(answer).reason)

        def publish(payload: str) -> None:
            packet, repeat = (wire.publish("t/persistent", payload.encode(), 2, 1, False, dup) for dup in (False, True))
            self.assertEqual(exchange(packet, repeat, wire.PUBREC), 0)
            exchange(wire.ack(wire.PUBREL, 1), wire.ack(wire.PUBREL, 1), wire.PUBCOMP)
        return publish

    def test_the_first_join_delivers_each_message_once_and_in_order(self) -> None:
        machines = self.machines(2)
        first = machines[0]
        set_password(first)
        self.ctl(first, "history", "create", "plant", "t/#")
        filters = {"plain": "t/#", "worker": "$share/g/t/#"}
        for name, topic_filter in filters.items():
            subscriber = self.admitted(first, name, is_kept=True)
            subscriber.subscribe(topic_filter, qos=2)
            subscriber.disconnect()
        command = machines.init()
        clean, api = self.admitted(first, "clean"), machines.api(0)
        publishers: dict[str, Callable[[str], object]] = {
            "t/persistent": self.persistent_publisher(first),
            "t/clean": lambda payload: clean.publish("t/clean", payload.encode(), qos=2),
            "t/api": lambda payload: self.assertEqual(api.post("/publish", {"topic": "t/api", "payload": payload, "qos": 2}).status, 200)}

        def publish_during_join(publish: Callable[[str], object]) -> list[str]:
            numbers: list[str] = []
            while len(numbers) < MESSAGES_MAX and not wait([join], INTERVAL_S).done:
                numbers.append(str(len(numbers)))
                publish(numbers[-1])
            join.result()
            publish("last")
            return [*numbers, "last"]

        with ThreadPoolExecutor(1 + len(publishers)) as pool:
            join = pool.submit(machines.join, 1, command)
            sent = dict(zip(publishers, pool.map(publish_during_join, publishers.values())))
        for name in filters:
            subscriber = self.admitted(machines[1], name, is_kept=True)
            received: dict[str, list[str]] = {topic: [] for topic in sent}
            for _ in range(sum(map(len, sent.values()))):
                message = subscriber.recv_publish()
                received[message.topic].append(message.payload.decode())
            self.assertEqual(received, sent, name)
        self.assertEqual({topic: payloads(recorded(first, topic, "--limit", "1000")) for topic in sent}, sent)


class WorkQueues(TokenCase, Workers):
    def test_a_backlog_is_served_before_the_first_join_and_keeps_its_order(self) -> None:
        machines = self.machines(2, settings={"node.workers": 3, "mqtt.max_mqueue_len": 10, "mqtt.shared_subscription_strategy": "hash_topic"})
        first = machines[0]
        self.worker(first, "away", is_persistent=True, qos=2).client.disconnect()
        jobs = submit(self.publisher(first), range(20), qos=2)
        command = machines.init()
        jobs += submit(self.publisher(first), range(20, 60), qos=2)
        first.kill()
        first.start()
        self.assertEqual([row["backlog"] for row in self.rows(first, "list")], [60])
        worker = self.worker(first, "new", qos=2, window=2)
        work([worker], lambda: len(worker.done) >= 10)
        machines.join(1, command)
        jobs += submit(self.publisher(machines[1]), range(60, 80), qos=2)
        work([worker], lambda: len(worker.done) >= 80)
        self.assertEqual((jobs, worker.done), (list(range(80)), list(range(80))))

    def test_dead_letters_from_before_the_first_join_are_retried_after_it(self) -> None:
        machines = self.machines(2, settings=jobs_have(ack_timeout="1s", max_attempts=1))
        first, command = machines[0], machines.init()
        self.worker(first, "gone").client.disconnect()
        until(lambda: [row["members"] for row in self.rows(first, "list")] == [0], 20, "the kept backlog")
        publisher = self.publisher(first)
        submit(publisher, range(3))
        self.assertEqual(len(self.rows(first, "peek", GROUP)), 3)
        hung = self.worker(first, "hung", window=1, takes=never)
        work([hung], lambda: hung.got)
        hung.client.close()
        until(lambda: [row["dead_letters"] for row in self.rows(first, "list")] == [1], 20, "the dead letter")
        machines.join(1, command)
        self.ctl(machines[1], "dead_letters", "retry", GROUP)
        good = self.worker(machines[1], "good")
        work([good], lambda: len(good.done) >= 3)
        self.assertEqual(good.done, [1, 2, 0])
