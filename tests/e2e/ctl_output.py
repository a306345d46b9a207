# SPDX-License-Identifier: Apache-2.0
"""What piped `covey ctl` commands print, and their exit statuses: the list "ctl_output" of released.json (see surface.py).

After a change of the steps, record them again with the last release:

    COVEY_BIN=$(tests/e2e/build-released COMMIT) tests/e2e/surface.py ctl_output
"""
import json
import re
import shlex
from collections.abc import Iterator

from cluster import Cluster
from harness import Node, until, wire
from test_plugins import probe

LONG = "x" * 1100
NOT_UTF8 = "\udcff"
PERSISTENT = [(wire.SESSION_EXPIRY, 3600)]
SETTINGS = {"node.workers": 2, "slow_subs.enable": True, "slow_subs.threshold": "1ms", "authentication.argon2.memory": "64KB"}
Step = tuple[Node, str]


def masked(text: str, node: Node) -> str:
    """Replaces what differs from run to run. A time keeps its form."""
    text = re.sub(r'("stamp": |"node": )\d+', r"\1N", text)
    text = re.sub(r"\d{4}-\d\d-\d\dT[\d:.]+Z|\b\d{13}\b|\d{8}-?T?\d{6}", lambda time: re.sub(r"\d", "0", time[0]), text)
    text = re.sub(r"(127\.0\.0\.1:|timespan=|bytes=|yaml:)\d+", r"\1N", re.sub("x{300,}", "LONG", text))
    text = re.sub(r"(?m)^Alarm\((?!configuration,).*\n", "", text)      # those of a busy machine
    text = re.sub(r"\b[0-9a-f]{32}\b", "ID", text)
    return re.sub(re.escape(node.dir[:-8]) + r"\w{8}", "DIR", text)


def on(node: Node, *commands: str) -> Iterator[Step]:
    return ((node, command) for command in commands)


def await_slow(node: Node, client_id: str) -> None:
    """Puts a client on the node's list of slow subscribers."""
    with node.client() as client:
        client.connect(client_id)
        client.subscribe(client_id, 1)

        def is_listed() -> bool:
            client.publish(client_id, b"x", 1)
            message = client.recv_publish(ack=False)
            client.poll(0.02)
            client.accept(message)
            client.barrier()
            return bool(node.ask("slow_subs", "list"))
        until(is_listed, 20, "a slow subscriber")


def delayed_id(node: Node) -> str:
    with node.client() as client:
        client.connect()
        client.publish("$delayed/3600/later", b"x", 1, expect=(0, 0x10))
    return str(json.loads(node.ask("api", "/mqtt/delayed/messages"))["data"][0]["msgid"])


# ---- one node

def listeners(node: Node) -> Iterator[Step]:
    until(lambda: node.ask("listeners").count("before_connect=1") == 2, 20, "the connections of wait_ready() are counted")
    yield from on(node, "listeners stop ws:default", "listeners stop ws:default", "listeners", "listeners restart ws:default",
                  "listeners start ws:default", "listeners start tcp:none", "listeners stop tcp:none", f"listeners restart {NOT_UTF8}",
                  "listeners stop ws:default", "listeners start ws:default")


def bans(node: Node) -> Iterator[Step]:
    yield from on(node, "ban add clientid a/b --for 1h --reason 'too (loud)'", "ban list", "ban del clientid a/b", "ban del clientid a/b",
                  "ban add nobody x", "ban add clientid x --for soon", "ban add peerhost 10.0.0", f"ban add clientid x --reason {LONG}",
                  f"ban add username {NOT_UTF8} --for 9999999d", f"ban del username {NOT_UTF8}", "ban add clientid",
                  "ban add clientid x --for 9999999d", "ban list", "ban del clientid x")


def clients(node: Node) -> Iterator[Step]:
    with node.client() as client:
        client.connect("c/1", PERSISTENT)
        yield from on(node, "subscriptions add c/1 a/# 1", "subscriptions show c/1", "subscriptions add c/1 a/#/b 1", "subscriptions add c/1 a 3",
                      "subscriptions add nobody a 0", "subscriptions del c/1 a/#", "subscriptions del c/1 a/#", "subscriptions del c/1 a/#/b",
                      "clients kick c/1", "clients kick c/1", f"clients kick {NOT_UTF8}", "sessions discard c/1", "sessions discard c/1")


def messages(node: Node) -> Iterator[Step]:
    yield from on(node, "topic_metrics register r/1", "topic_metrics register r/+")
    with node.client() as client:
        client.connect()
        for topic in ("r/1", "r/2", "s"):
            client.publish(topic, b"x", 1, retain=True, expect=(0, 0x10))
    yield from on(node, "topic_metrics list", "topic_metrics register r/1", "topic_metrics list", "topic_metrics unregister r/1",
                  "topic_metrics unregister r/1", f"topic_metrics unregister {NOT_UTF8}", "retainer clean r/+", "retainer clean r/#/x", "retainer clean")
    yield from on(node, *[f"delayed delete {delayed_id(node)}"] * 2, "delayed delete xyz")
    await_slow(node, "slow,1")
    yield from on(node, "slow_subs list", "slow_subs clear", "slow_subs list")


def traces(node: Node) -> Iterator[Step]:
    yield from on(node, "trace start client c,1 --to t --payload hex", "trace start topic a --to t", "trace start topic a/#/b",
                  f"trace start client c --to {LONG}", f"trace start client {LONG}", "trace start user c", "trace start client c --duration 8d",
                  "trace stop t", "trace start ip_address 192.0.2.1", "trace list", "trace stop t --now", "trace delete t", "trace delete t", "trace stop t")


def users(node: Node) -> Iterator[Step]:
    yield from on(node, "admins add ann a-password", "admins add ann a-password", "admins add a/b a-password", f"admins add {LONG} a-password",
                  "admins add bob a-password - king", "admins add bob a-password guest viewer", "admins list", "admins del ann", "admins del bob",
                  "admins del bob", "devices add d/1 secret superuser", "devices add d/1 secret", "devices add d2 secret king", "devices add '#d' secret",
                  f"devices add {LONG[:300]} secret", f"devices add {LONG} secret", f"devices add {NOT_UTF8} secret", "devices passwd d/1 other",
                  "devices passwd d2 other", "devices list", "devices del d/1", "devices del d/1")


def rules(node: Node) -> Iterator[Step]:
    sql = shlex.quote('SELECT * FROM "t"')
    yield from on(node, f"rules create r {sql}", f"rules create r {sql}", "rules create s SELECT", f"rules create a/b {sql}", f"rules create {LONG} {sql}",
                  f"rules create s {sql} [", f"rules create s {sql} 7", f"""rules create s {sql} '[{{"function": "nothing"}}]'""",
                  f"""rules create s {sql} '"http:hook"'""", "rules show r", "rules disable r", "rules show r", "rules list", "rules enable r",
                  "rules list --json", "rules delete r", "rules delete r", "rules enable r", "rules delete fixed", "rules disable fixed")


def plugins(node: Node) -> Iterator[Step]:
    yield from on(node, "plugins stop probe", "plugins start probe", "plugins restart probe --all-nodes", "plugins reload probe", "plugins start none",
                  "plugins reload none", "plugins start off", "plugins stop probe --now")


def operation(node: Node) -> Iterator[Step]:
    yield from on(node, "cluster forget covey@n2", "cluster drain", "cluster drain --stop", "bridges list", "backups create", "reload --now")
    settings = node.settings
    node.configure({**settings, "mqtt.max_inflight": 7, "node.workers": 3})
    yield from on(node, "reload")
    node.configure({**settings, **{f"mqtt.{key}": "many" for key in ("max_inflight", "max_mqueue_len", "max_topic_levels", "max_packet_size",
                                                                     "max_awaiting_rel", "max_subscriptions", "max_topic_alias")}})
    yield from on(node, "reload")
    node.configure(settings)
    until(lambda: "Alarm(configuration" in node.ask("alarms"), 20, "the alarm of the failed reload")
    yield from on(node, "alarms", "reload")
    until(lambda: "Alarm(configuration" not in node.ask("alarms"), 20, "the end of that alarm")
    yield from on(node, "alarms history")


# ---- three nodes

def in_cluster(nodes: Cluster) -> Iterator[Step]:
    first, second, third = nodes
    with third.client() as client:
        client.connect("c", PERSISTENT)
        yield from on(first, "subscriptions add c a 1", "subscriptions add c a/#/b 1", "subscriptions del c a", "subscriptions del c a", "clients kick c")
        yield from on(second, "sessions discard c", "sessions discard c")
    yield from on(first, *[f"delayed delete {delayed_id(third)}"] * 2, "topic_metrics register m", "trace start client c --to t --all-nodes", "trace delete t",
                  "trace delete t --all-nodes", "listeners stop ws:default", "reload --all-nodes", "cluster forget covey@n2", "cluster forget covey@n1",
                  "cluster forget covey@n4", "cluster drain --rate 7", "cluster drain --stop")
    yield from on(second, "topic_metrics list", "listeners stop ws:default")
    third.kill()
    until(lambda: nodes.links(0)["covey@n3"]["state"] == "dead", 60, nodes.told)
    yield from on(first, "topic_metrics register n", "ban add clientid x", "trace stop t --all-nodes", "cluster forget covey@n3")
    second.kill()
    until(lambda: nodes.links(0)["covey@n2"]["link"] != "up", 20, nodes.told)
    yield from on(first, "cluster drain")


def recorded(steps: Iterator[Step]) -> Iterator[str]:
    for node, command in steps:
        done = node.cli("ctl", *shlex.split(command))
        yield masked(f"$ {ascii(command)[1:-1]}: status {done.returncode}\n{done.stdout}--\n{done.stderr}", node)


def ctl_output() -> Iterator[str]:
    node = Node({**SETTINGS, "rule_engine.rules": {"fixed": {"sql": 'SELECT * FROM "f"'}},
                 "plugins.mosquitto": {"probe": probe(), "off": probe(enable=False)},
                 "bridges.cloud": {"server": "127.0.0.1:1", "enable": False, "out": ["a"]}})
    try:
        for steps in (listeners, bans, clients, messages, traces, users, rules, plugins, operation):
            yield from recorded(steps(node))
    finally:
        node.remove()
    nodes = Cluster(3, SETTINGS)
    try:
        yield from recorded(in_cluster(nodes))
    finally:
        nodes.remove()
