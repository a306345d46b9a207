# SPDX-License-Identifier: Apache-2.0
"""Several nodes of one cluster on this machine, and what the tests do with them.

    nodes = Cluster(3)                      # started together, each with the others as seeds, and ready
    nodes[0].client(); nodes[2].kill()      # harness.Node
    nodes.status(1)                         # `covey ctl cluster status --json` of the second one
"""
import collections
import functools
import json
import os

from harness import START_SECONDS_MAX, Case, Node, Port, await_tables, scratch, until


@functools.lru_cache(None)
def secret():
    """A file with a cluster's secret, for this process."""
    path = os.path.join(scratch(), "secret")
    with open(path, "w", encoding="utf-8", opener=lambda p, f: os.open(p, f, 0o600)) as file:
        file.write(f"a secret for the tests of process {os.getpid()}, not for use\n")
    return path


class Cluster:
    """settings: for all nodes; each: for each by index. With a bridge (netns.py) every node has a network namespace. The nodes keep
    their data below `disk`, if that folder is given."""

    def __init__(self, count=3, settings=None, each=None, start=True, bridge=None, disk=None):
        self.locks = [Port() for _ in range(count)]
        self.bridge = bridge
        self.addresses = [f"{bridge.subnet}.{10 + i}:7946" if bridge else f"127.0.0.1:{lock.number}"
                          for i, lock in enumerate(self.locks)]
        self.nodes = []
        try:
            for i in range(count):
                own = {"node.name": f"covey@n{i + 1}", "cluster.bind": self.addresses[i],
                       "cluster.static.seeds": ",".join(self.addresses)}
                if bridge:
                    own["cluster.secret_file"] = secret()
                space = bridge.space(self.addresses[i].rpartition(":")[0]) if bridge else None
                self.nodes.append(Node({**own, **(settings or {}), **((each or {}).get(i, {}))}, start=False,
                                       space=space, data=disk and os.path.join(disk, f"n{i + 1}")))
            if start:
                self.start()
        except BaseException:
            self.remove()
            raise

    def __getitem__(self, i):
        return self.nodes[i]

    def __len__(self):
        return len(self.nodes)

    def __iter__(self):
        return iter(self.nodes)

    def start(self, some=None):
        """All of them, or those with the indices, at once; then all that run know each other. If all run, each partition has all
        its copies, so a fault may follow at once."""
        some = [self.nodes[i] for i in (range(len(self)) if some is None else some)]
        for node in some:
            node.spawn()
        for node in some:
            node.wait_ready()
        self.await_linked([i for i in range(len(self)) if self.nodes[i].is_alive()])
        if all(node.is_alive() for node in self.nodes):
            await_tables(self.nodes, self.log)
            if len(self) > 1 and not any(node.program for node in self.nodes):
                self.await_state("safe" if len(self) > 2 else "degraded")
        return self

    def metric(self, i, name):
        """A number of `covey ctl cluster metrics`."""
        lines = self.nodes[i].ask("cluster", "metrics").splitlines()
        return next(int(line.split(":")[1]) for line in lines if line.split(":")[0].strip() == name)

    def status(self, i):
        try:
            return json.loads(self.nodes[i].ask("cluster", "status", "--json"))
        except ValueError:      # no answer, or a refusal
            return None

    def state(self, i):
        """What node i says of the copies of sessions."""
        status = self.status(i)
        return status["replication"]["state"] if status else ""

    def await_state(self, state: str) -> None:
        """All nodes that run say so of the copies of sessions, and none takes a node that has ended for a leader. The state alone
        does not show that a failover is over: a slow disk makes it `degraded` too."""
        running = [i for i, node in enumerate(self.nodes) if node.is_alive()]
        ended = {self.name(i) for i in range(len(self))} - {self.name(i) for i in running}

        def says_so(i: int) -> bool:
            replication = (self.status(i) or {}).get("replication", {})
            return replication.get("state") == state and not any(p["leader"] in ended for p in replication.get("partitions", ()))

        until(lambda: all(map(says_so, running)), 90, lambda: self.told(running))

    def leads(self, i):
        """name -> how many partitions that node leads, as node i says."""
        status = self.status(i)
        return dict(collections.Counter(p["leader"] for p in status["replication"]["partitions"])) if status else {}

    def leaderships(self) -> int:
        """How often a node has become the leader of a partition so far."""
        return sum(int(node.log().count("raft lead ")) for node in self.nodes)

    def links(self, i):
        """name -> what node i believes of the others; of two with one name, the one that has not gone."""
        status = self.status(i)
        members = sorted(status["members"], key=lambda m: m["state"] == "alive") if status else []
        return {m["name"]: m for m in members}

    def is_linked(self, i, among=None):
        links = self.links(i)
        others = [k for k in (among or range(len(self))) if k != i]
        return all(is_up(links.get(self.name(k))) for k in others)

    def await_linked(self, among=None, seconds=START_SECONDS_MAX):
        """Each of them has a link to each of the others and all of its routes."""
        among = list(among or range(len(self)))
        until(lambda: all(self.is_linked(i, among) for i in among), seconds, lambda: self.told(among))

    def sessions(self, i, client_id):
        """How many sessions of the client node i has: 0 or 1."""
        if self.nodes[i].program:       # a release without HTTP asks no other node
            return self.nodes[i].ask("clients", "show", client_id).count(f"Client({client_id},")
        return self.nodes[i].ask("api", "/clients", f"clientid={client_id}").count(f'"session_node":"{self.name(i)}"')

    def told(self, among=None):
        return "\n".join(self.nodes[i].cli("ctl", "cluster", "status").stdout for i in among or range(len(self)))

    def name(self, i):
        return self.nodes[i].settings["node.name"]

    def log(self):
        return "".join(f"--- {self.name(i)}\n{node.log()[-3000:]}" for i, node in enumerate(self.nodes))

    def cut(self, i):
        """Node i reaches nobody, and nobody it."""
        self.bridge.cut(self.nodes[i].space)

    def mend(self, i):
        self.bridge.mend(self.nodes[i].space)

    def remove(self):
        for node in self.nodes:
            node.begin_removal()
        for node in self.nodes:
            node.remove()
            if node.space:
                self.bridge.drop(node.space)
        for lock in self.locks:
            lock.free()


def is_up(link):
    return bool(link) and link["state"] == "alive" and link["link"] == "up" and link["routes_complete"]


class ClusterCase(Case):
    def cluster(self, count=3, settings=None, **options):
        nodes = Cluster(count, settings, **options)
        self.addCleanup(nodes.remove)
        self.addCleanup(self._show_logs, nodes)
        return nodes

    def quiet_disk(self) -> str:
        """For a test that expects no election. What other tests write makes the machine's disk slow, and a node with a slow disk
        hands its partitions over."""
        return str(self.mounted("4g"))

    def _show_logs(self, nodes):
        if self.has_failed():
            print(f"{nodes.log()}\n{os.linesep}", flush=True)
