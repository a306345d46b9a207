#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""The data directories of a single node and of three nodes, and a backup of the three, as 0.3.0 wrote them, and what they hold.
test_store_format_2.py opens them with today's program.

    COVEY_BIN=$(tests/e2e/build-released a666f9dc) tests/e2e/store_format_2.py NODE.tar.xz CLUSTER.tar.xz      # as root

They hold all that store_format_1.py and replicated_format_1.py store, and also the shared tables, blobs and pieces. The nodes are
killed under load, so their journals are not flushed. Nothing goes stale, for the reasons that store_format_1.py gives.
"""
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass, field

import backups
import replicated_format_1
import store_format_1
from api import cluster_password
from cluster import Cluster
from harness import HERE, Node, Port, Raw, scratch, wire
from replicated_format_1 import connected

NODE_ARCHIVE, CLUSTER_ARCHIVE = (os.path.join(HERE, "files", f"0.3.0-{kind}.tar.xz") for kind in ("node", "cluster"))
USER, USER_PASSWORD = "sensor", "a-password"
PACKET_BYTES_MAX = 2_000_000
COMMANDS = [("config", "set", "mqtt.max_packet_size", str(PACKET_BYTES_MAX)),
            ("config", "set", "authorization.no_match", "allow"),
            ("devices", "add", USER, USER_PASSWORD),
            ("acl", "add", "deny", "all", "publish", "secret"),
            ("devices", "switch", "authorization", "on"),
            ("rules", "create", "copy", 'SELECT payload FROM "in"', '[{"function": "republish", "args": {"topic": "out"}}]')]
LARGE = bytes(range(251)) * 800     # for one session, so it is no blob, and a partition stores it in pieces
LOAD = [(f"load/{n}", b"under load %d." % n) for n in range(320)]
BURST = 16
CRAMPED = 2     # the node whose replicated store has reached its reserve, and so splits its values into pages; its stores are too small for a journal
ROWS = {"rows of blobs", "rows of pieces"}
IN_NODE = {"single/store": {"journal", "blobs", "delayed"}}     # a node's own store never has pieces
IN_CLUSTER = {"n1/store": {"journal"}, "n2/store": {"journal", "delayed"},
              "n1/replicated/store": {"journal", *ROWS}, "n2/replicated/store": {"journal", *ROWS}, "n3/replicated/store": {"pieces", *ROWS}}


@dataclass
class Recipe:
    """How a release's archives are made, and the contents() that each of their stores must have."""
    format: int
    fill: Callable[[Cluster | list[Node], int, int], tuple[list[Raw], dict[str, object]]]
    prepare_cluster: Callable[[Cluster], object]
    in_node: dict[str, set[str]]
    in_cluster: dict[str, set[str]]
    settings: dict[str, object] = field(default_factory=dict)


def fill(nodes: Cluster | list[Node], http_port: int, tenant_port: int) -> tuple[list[Raw], dict[str, object]]:
    """Returns the clients that stay connected, and what the tests cannot know beforehand. The ports are those of nodes[0]."""
    for words in COMMANDS:
        done = nodes[0].cli("ctl", *words)
        assert done.returncode == 0, done
    facts = store_format_1.accounts(nodes[0], http_port)
    store_format_1.sessions(nodes[0], tenant_port)
    store_format_1.messages(nodes[1])
    busy = connected(nodes[2], "busy")
    busy.subscribe(["large", "load/#"], qos=1)
    busy.disconnect()
    with nodes[1].client() as client:
        client.connect()
        client.publish("large", LARGE, 1)
    replicated_format_1.fill(nodes, delayed_topic="due")     # store_format_1 subscribes to later/#
    clients, pids = store_format_1.online(nodes[2])
    return clients, {**facts, **pids}


def kill_under_load(nodes: list[Node]) -> None:
    """The messages are retained too, so that the nodes' own stores are under load."""
    with nodes[0].client() as client:
        client.connect()
        for at in range(0, len(LOAD), BURST):
            client.send(*(wire.publish(topic, payload, 1, client.pid(), retain=True) for topic, payload in LOAD[at:at + BURST]))
            assert [client.recv(wire.PUBACK).reason for _ in range(BURST)] == [0] * BURST
        for node in nodes:
            node.freeze()
        for node in nodes:
            node.kill()


def cramp(nodes: Cluster) -> None:
    """Grows the files of the replicated stores, frees their pages again, and gives one node a map that its file has filled."""
    ballast = connected(nodes[0], "ballast")
    ballast.subscribe("ballast", qos=1)
    ballast.disconnect()
    with nodes[0].client() as client:
        client.connect()
        for _ in range(250):
            client.publish("ballast", bytes(100_000), 1)
    with nodes[0].client() as client:
        client.connect("ballast", clean=True)
    node = nodes[CRAMPED]
    node.stop()
    node.configure({**node.settings, "storage.map_size": "32MB"})
    nodes.start([CRAMPED])


def contents(path: str) -> set[str]:
    """Which parts of its format a store has. "journal" and "journal file": the last message of the load is only there."""
    raw, tables = backups.raw_records(path), backups.records(path)
    has_last = {name for name, table in raw.items() if any(LOAD[-1][1] in value for value in table.values())}
    found = {name for name in ("blobs", "pieces", "delayed") if tables.get(name)} | ({"journal"} if has_last == {"journal"} else set())
    if not has_last and any(LOAD[-1][1] in value for table in tables.values() for value in table.values()):
        found.add("journal file")
    if os.path.basename(os.path.dirname(path)) == "replicated":
        found |= {f"rows of {backups.TABLES[key[4]]}" for key in tables["state"]}
    return found | {f"format {int.from_bytes(raw['meta'][b'format'], 'big')}"}


def pack(path: str, folder: str, directories: dict[str, Node], facts: dict[str, object], wanted: dict[str, set[str]], store_format: int) -> None:
    """Archives the data directories with what the folder has already. wanted: the contents() that each store must have."""
    for name, node in directories.items():
        shutil.copytree(node.data, os.path.join(folder, name), ignore=shutil.ignore_patterns("ctl.sock"))
    with open(os.path.join(folder, "facts.json"), "w", encoding="utf-8") as file:
        json.dump(facts, file)
    for store, parts in wanted.items():
        lacking = {f"format {store_format}", *parts} - contents(os.path.join(folder, store))
        assert not lacking, f"{store} lacks {lacking}"
    subprocess.run(["tar", "--sparse", "--hole-detection=raw", "-cJf", path, "-C", folder, *sorted(os.listdir(folder))], check=True)
    print(f"{path}: {os.path.getsize(path)} bytes")


def write_node(recipe: Recipe, path: str, http_port: int, tenant_port: int) -> None:
    node = Node({**store_format_1.settings(http_port, tenant_port), **recipe.settings}, env=store_format_1.FAKETIME)
    try:
        _connected, facts = recipe.fill([node] * 3, http_port, tenant_port)
        kill_under_load([node])
        pack(path, scratch(), {"single": node}, facts, recipe.in_node, recipe.format)
    finally:
        node.remove()


def write_cluster(recipe: Recipe, path: str, http_port: int, tenant_port: int) -> None:
    settings = {**replicated_format_1.SETTINGS, "mqtt.exclusive_subscription": True, "mqtt.max_mqueue_bytes": 0, **recipe.settings}
    nodes, folder = Cluster(3, settings, {0: store_format_1.settings(http_port, tenant_port)}, start=False), scratch()
    try:
        for node in nodes:
            node.env = store_format_1.FAKETIME
        recipe.prepare_cluster(nodes.start())
        cluster_password([nodes[0]])
        _connected, facts = recipe.fill(nodes, http_port, tenant_port)
        nodes[0].cli("ctl", "backup", os.path.join(folder, "backup")).check_returncode()
        kill_under_load(list(nodes))
        pack(path, folder, {f"n{n + 1}": node for n, node in enumerate(nodes)}, facts, recipe.in_cluster, recipe.format)
    finally:
        nodes.remove()


def main(recipe: Recipe, node_path: str, cluster_path: str) -> None:
    store_format_1.boot_id_hide()
    http, tenant = Port(), Port()
    write_node(recipe, node_path, http.number, tenant.number)
    write_cluster(recipe, cluster_path, http.number, tenant.number)


if __name__ == "__main__":
    main(Recipe(2, fill, cramp, IN_NODE, IN_CLUSTER), *sys.argv[1:])
