# SPDX-License-Identifier: Apache-2.0
"""Three nodes behind HAProxy, with the file of docs/guide/proxies.md, are restarted as the manual says. Clients with their defaults go on."""
import os
import pathlib
import re

import paho.mqtt.client as paho

from cluster import Cluster
from harness import HERE, ROOT, Output, Port, accepts, scratch, until
from test_sick_nodes import SickCase


class BehindHaproxy(SickCase):
    def started(self, *command: str) -> Output:
        output = Output(command)
        self.addCleanup(output.end)
        return output

    def haproxy(self, nodes: Cluster) -> int:
        lock, path = Port(), pathlib.Path(scratch(), "haproxy.cfg")
        self.addCleanup(lock.free)
        manual = pathlib.Path(ROOT, "docs/guide/proxies.md").read_text(encoding="utf-8").split("```haproxy\n")[1].split("```")[0]
        options = re.findall(r"server n1 \S+ check port \d+ (.*)", manual)[0].replace("send-proxy-v2", "")
        servers = [f"    server n{i} 127.0.0.1:{node.port} check port {self.http[i]} {options}\n" for i, node in enumerate(nodes)]
        path.write_text(re.sub(r"(?m)^    server .*\n", "", manual).replace(":1883", f"127.0.0.1:{lock.number}") + "".join(servers), encoding="utf-8")
        output = self.started("/usr/sbin/haproxy", "-db", "-f", str(path))
        until(lambda: accepts(lock.number), 20, lambda: output.lines)
        return int(lock.number)

    def subscribers(self, port: int) -> list[list[str]]:
        """What each of them has got, as it comes."""
        got = []
        for n in range(2):
            got += [self.started("node", os.path.join(HERE, "mqttjs", "defaults.js"), f"mqtt://127.0.0.1:{port}", v, "news").lines for v in "45"]
            got += [self.started("mosquitto_sub", "-h", "127.0.0.1", "-p", str(port), "-V", v, "-c", "-i", f"sub{v}-{n}", "-q", "1", "-t", "news").lines
                    for v in ("311", "5")]
        lines: list[str] = []
        client = paho.Client("paho", clean_session=False)
        client.on_connect = lambda c, *_: c.subscribe("news", 1)
        client.on_message = lambda _c, _u, message: lines.append(message.payload.decode())
        client.connect("127.0.0.1", port)
        client.loop_start()
        self.addCleanup(client.loop_stop)
        self.addCleanup(client.disconnect)
        return [*got, lines]

    def test_no_client_gives_up_or_misses_a_message(self) -> None:
        nodes = self.unstarted({"mqtt.temporary_refusal": "close"})
        self.await_spread(nodes.start())
        got, sent = self.subscribers(self.haproxy(nodes)), []
        until(lambda: nodes[0].ask("subscriptions", "list").count("topic:news") == len(got), 60, lambda: got)

        def publish(at: int, text: str) -> None:
            self.connected(nodes[at], timeout=30).publish("news", text.encode(), qos=1)
            sent.append(text)

        for i, node in enumerate(nodes):
            self.await_health(nodes, 0)
            self.assertEqual(node.cli("ctl", "cluster", "drain", "--wait", "60", timeout=90).returncode, 0)
            self.assertEqual(node.stop(), 0)
            publish(i - 1, f"without {i}")
            nodes.start([i])
            publish(i, f"with {i}")
        until(lambda: all(set(sent) <= set(lines) for lines in got), 60, lambda: got)
