#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The data directories of a single node and of three nodes, and a backup of the three, as 0.4.0 wrote them, and what they hold.
test_store_format_3.py opens them with today's program.

    COVEY_BIN=$(tests/e2e/build-released 42e3c245) tests/e2e/store_format_3.py NODE.tar.xz CLUSTER.tar.xz      # as root

They hold all that store_format_2.py stores, and also two tenants and two histories. The last messages are only in the files
store-journal, and the backup has blobs. No history keeps messages for more than ten years, so before December 2033 the
archives must be written again, with a later FAKETIME in store_format_1.py.
"""
import os
import sys

import store_format_2
from cluster import Cluster
from harness import HERE, Node, Raw, wire
from replicated_format_1 import ENDLESS

NODE_ARCHIVE, CLUSTER_ARCHIVE = (os.path.join(HERE, "files", f"0.4.0-{kind}.tar.xz") for kind in ("node", "cluster"))
SETTINGS: dict[str, object] = {"listeners.ws.default.authentication": ["password_file"],
                               "listeners.ws.default.password_file": os.path.join(HERE, "files", "0.4.0-tenants.users"),
                               "listeners.ws.default.client_attrs": {"tenant": "${username_domain}", "site": "berlin"},
                               "listeners.ws.default.publisher_properties": {"from": "${username}"}}
TENANTS = ("acme", "beta")
GATES = "tenants/+/gate"
COMMANDS = [("history", "create", "gates", GATES, "--max-age", "3650d"),
            ("history", "create", "load", "load/#", "--max-age", "3650d")]
IN_NODE = {"single/store": {"journal file", "blobs", "delayed"}}
IN_CLUSTER = {"n1/store": {"journal file"}, **{f"n{n}/replicated/store": {"journal file", *store_format_2.ROWS} for n in (1, 2, 3)}}


def tenant_client(node: Node, tenant: str, client_id: str) -> Raw:
    client: Raw = node.client(ws=True, timeout=30)
    client.connect(client_id, ENDLESS, clean=False, username=f"anna@{tenant}", password=store_format_2.USER_PASSWORD)
    return client


def recorded(node: Node, start: str, topic_filter: str, count: int) -> list[dict[str, str]]:
    """Reads a history. Each message has its payload and its user properties, which include its position and time."""
    with node.client(timeout=30) as reader:
        reader.connect()
        reader.subscribe(f"$history/{start}/{topic_filter}", qos=1)
        packets = [reader.recv_publish(timeout=30) for _ in range(count)]
    return [{"payload": p.payload.decode(), **dict(value for kind, value in p.props if kind == wire.USER_PROPERTY)} for p in packets]


def fill(nodes: Cluster | list[Node], http_port: int, tenant_port: int) -> tuple[list[Raw], dict[str, object]]:
    """Both tenants use the same client ids and topic."""
    for words in COMMANDS:
        done = nodes[0].cli("ctl", *words)
        assert done.returncode == 0, done
    for tenant in TENANTS:
        device, sender = tenant_client(nodes[1], tenant, "dev1"), tenant_client(nodes[2], tenant, "sender")
        device.subscribe("#", qos=1)
        device.disconnect()
        sender.publish("gate", tenant.encode(), 1, retain=True)
        sender.disconnect()
    gates = recorded(nodes[0], "all", GATES, len(TENANTS))
    clients, facts = store_format_2.fill(nodes, http_port, tenant_port)
    return clients, {**facts, "gates": gates}


if __name__ == "__main__":
    store_format_2.main(store_format_2.Recipe(3, fill, lambda nodes: nodes.await_state("safe"), IN_NODE, IN_CLUSTER, SETTINGS), *sys.argv[1:])
