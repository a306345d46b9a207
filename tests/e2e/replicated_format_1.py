#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The data directories of three nodes, a backup and an export, as 0.2.0 wrote them, and what they hold.
test_replicated_format.py opens them with today's program.

    COVEY_BIN=$(tests/e2e/build-released 67ffc49d) tests/e2e/replicated_format_1.py NAME.tar.xz

Nothing in them goes stale: the sessions never end, and the delayed message is due.
"""
import os
import sys
import tarfile

from cluster import Cluster
from harness import HERE, Node, Raw, scratch, wire

ARCHIVE = os.path.join(HERE, "files", "0.2.0-cluster.tar.xz")
SETTINGS = {"cluster.without_majority": "refuse"}
ENDLESS = [(wire.SESSION_EXPIRY, 0xFFFFFFFF)]
READERS = [f"reader{n}" for n in range(24)]     # so many that most partitions have one
QUEUED = [(b"first", 1), (b"second", 2), (bytes(range(256)) * 400, 1)]
JOBS = [b"job %d" % n for n in range(3)]
OPEN, OPEN_PID = b"not released", 7
DELAY_SECONDS = 20


def connected(node: Node, client_id: str) -> Raw:
    client: Raw = node.client()
    client.connect(client_id, ENDLESS, clean=False)
    return client


def fill(nodes: Cluster | list[Node], delayed_topic: str = "later") -> None:
    for n, (name, topic_filter) in enumerate([*((name, "t/#") for name in READERS), ("worker", "$share/g/jobs"), ("patient", delayed_topic)]):
        client = connected(nodes[n % 3], name)
        client.subscribe(topic_filter, qos=2)
        client.disconnect()
    writer = connected(nodes[1], "writer")
    for payload, qos in QUEUED:
        writer.publish("t/x", payload, qos)
    for payload in JOBS:
        writer.publish("jobs", payload, 1)
    writer.publish("state", b"retained", 1, retain=True)
    writer.publish(f"$delayed/{DELAY_SECONDS}/{delayed_topic}", b"delayed", 1)
    writer.send(wire.publish("t/x", OPEN, 2, OPEN_PID))
    writer.expect_ack(wire.PUBREC, OPEN_PID, 0)
    writer.disconnect()


def main(path: str) -> None:
    nodes, folder = Cluster(3, SETTINGS), scratch()
    try:
        nodes.await_state("safe")
        fill(nodes)
        for kind in ("backup", "export"):
            nodes[0].cli("ctl", kind, os.path.join(folder, kind)).check_returncode()
        for node in nodes:
            node.kill()
        with tarfile.open(path, "w:xz") as archive:
            for kind in ("backup", "export"):
                archive.add(os.path.join(folder, kind), kind)
            for n, node in enumerate(nodes):
                archive.add(node.data, f"n{n + 1}")
    finally:
        nodes.remove()
    print(f"{path}: {os.path.getsize(path)} bytes")


if __name__ == "__main__":
    main(sys.argv[1])
