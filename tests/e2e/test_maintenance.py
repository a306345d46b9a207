# SPDX-License-Identifier: Apache-2.0
"""Three nodes behind HAProxy, with the file of docs/guide/proxies.md, have faults and are restarted as the manual says. Clients with
their defaults go on."""
import os
import pathlib
import re

import harness
import netns
from cluster import Cluster
from harness import HERE, ROOT, Output, scratch, series_size, until
from test_sick_nodes import SickCase

SUBNET, PORT = "10.82.0", 1883


class BehindHaproxy(SickCase):
    def setUp(self) -> None:
        """HAProxy and the clients run in the namespace of the bridge. The third node has a small disk, the second one that can be slow."""
        self.bridge = netns.Bridge(SUBNET)
        self.addCleanup(self.bridge.remove)
        self.disk = self.mounted("96m")
        self.nodes: Cluster = self.unstarted({"mqtt.temporary_refusal": "close", "mqtt.allow_anonymous": True}, bridge=self.bridge)
        self.nodes[2].data = os.path.join(self.disk, "data")
        self.control = pathlib.Path(self.nodes[1].dir, "fault")
        self.nodes[1].env.update(LD_PRELOAD=harness.preloadable("tests/io/failing_disk.c"), COVEY_TEST_DISK_DIR=self.nodes[1].data,
                                 COVEY_TEST_DISK_FAULT=str(self.control))
        for node, http in zip(self.nodes, self.http):
            node.configure({**node.settings, "listeners.tcp.default.bind": f"0.0.0.0:{node.port}", "dashboard.listeners.http.bind": f"0.0.0.0:{http}"})
        self.await_spread(self.nodes.start())
        self.sent: list[str] = []
        self.haproxy()
        self.got = self.subscribers()
        until(lambda: self.nodes[0].ask("subscriptions", "list").count("topic:news") == len(self.got), 60, lambda: self.got)

    def host(self, i: int) -> str:
        return str(self.nodes.addresses[i].partition(":")[0])

    def started(self, *command: str) -> list[str]:
        """The command's output, as it comes."""
        output = Output(["ip", "netns", "exec", self.bridge.hub, *command])
        self.addCleanup(output.end)
        lines: list[str] = output.lines
        return lines

    def haproxy(self) -> None:
        path = pathlib.Path(scratch(), "haproxy.cfg")
        manual = pathlib.Path(ROOT, "docs/guide/proxies.md").read_text(encoding="utf-8").split("```haproxy\n")[1].split("```")[0]
        options = re.findall(r"server n1 \S+ check port \d+ (.*)", manual)[0].replace("send-proxy-v2", "")
        servers = [f"    server n{i} {self.host(i)}:{node.port} check port {self.http[i]} {options}\n" for i, node in enumerate(self.nodes)]
        path.write_text(re.sub(r"(?m)^    server .*\n", "", manual) + "".join(servers), encoding="utf-8")
        until(lambda: all(self.get(self.nodes, i, "/readyz")[0] == 200 for i in range(3)), 60, self.nodes.told)
        lines = self.started("/usr/sbin/haproxy", "-db", "-f", str(path))
        until(lambda: netns.inside(self.bridge.hub, lambda: harness.accepts(PORT)), 20, lambda: lines)

    def subscribers(self) -> list[list[str]]:
        got = [self.started("/usr/bin/python3", os.path.join(HERE, "paho_defaults.py"), str(PORT), "news")]
        for n in range(2):
            got += [self.started("node", os.path.join(HERE, "mqttjs", "defaults.js"), f"mqtt://127.0.0.1:{PORT}", v, "news") for v in "45"]
            got += [self.started("mosquitto_sub", "-h", "127.0.0.1", "-V", v, "-c", "-i", f"sub{v}-{n}", "-q", "1", "-t", "news") for v in ("311", "5")]
        return got

    def publish(self, at: int, text: str) -> None:
        publisher = self.connected(self.nodes[at], "publisher", [(harness.wire.SESSION_EXPIRY, 3600)], timeout=30)
        publisher.publish("news", text.encode(), qos=1)
        publisher.disconnect()
        self.sent.append(text)

    def all_get(self, text: str) -> None:
        self.publish(0, text)
        until(lambda: all(set(self.sent) <= set(lines) for lines in self.got), 60, lambda: self.got)

    def a_disk_fills_up(self) -> None:
        ballast = self.fill_third_disk(self.nodes, self.disk)
        self.await_health(self.nodes, 1, "covey@n3: store_full: ", "Enlarge the disk")
        self.all_get("full")
        ballast.unlink()

    def a_disk_turns_slow(self) -> None:
        self.control.write_text("slow sync", encoding="ascii")
        until(lambda: self.publish(0, "slow") or "raft disk_slow" in self.nodes[1].log(), 60, self.nodes[1].log)
        self.await_health(self.nodes, 1, "covey@n2: disk_slow: ", "Check the disk")
        self.all_get("still slow")
        self.control.unlink()

    def a_link_breaks(self) -> None:
        for verb in ("add", "del"):
            for i, other in ((0, 2), (2, 0)):
                netns.ip("-n", self.nodes[i].space, "route", verb, "blackhole", self.host(other))
            if verb == "add":
                until(lambda: self.nodes.leads(1) == {self.nodes.name(1): 16}, 60, self.nodes.told)
                self.await_health(self.nodes, 1, "node_unlinked/covey@n3", "firewall")
                self.all_get("half connected")

    def test_no_client_gives_up_or_misses_a_message(self) -> None:
        for fault in (self.a_disk_fills_up, self.a_disk_turns_slow, self.a_link_breaks)[:series_size(0, 3)]:
            fault()
            self.await_health(self.nodes, 0)
        for i, node in enumerate(self.nodes):
            self.await_health(self.nodes, 0)
            self.assertEqual(node.cli("ctl", "cluster", "drain", "--wait", "60", timeout=90).returncode, 0)
            self.assertEqual(node.stop(), 0)
            self.publish(i - 1, f"without {i}")
            self.nodes.start([i])
            self.publish(i, f"with {i}")
        self.all_get("upgraded")
