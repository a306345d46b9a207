# SPDX-License-Identifier: Apache-2.0
"""Alarms as messages to web hooks. tests/unit/notify has the variants that need time: flapping, restarts and catching up."""
import base64
import hmac
import json
import pathlib
import time
import unittest.mock
import urllib.parse
import urllib.request
from typing import Any

from api import ApiCase
from cluster import ClusterCase
from harness import Node, released, until
from hook_server import Server
from programs import LAST_RELEASE

WAIT = 60
SECRET = "hush-hush"
SLOW_MACHINE = ("disk_slow", "store_nearly_full")


class Hook:
    def __init__(self, case: unittest.TestCase) -> None:
        self.requests: list[tuple[str, Any, bytes]] = []
        self.response = (200, b'{"errcode":0,"errmsg":"ok"}')
        server = Server(self._answer)
        case.addCleanup(server.stop)
        self.keys = {"url": f"http://127.0.0.1:{server.port}/{SECRET}?token={SECRET}", "delay": "1s", "request_timeout": "60s"}

    def _answer(self, path: str, headers: Any, body: bytes) -> tuple[int, bytes]:
        response = self.response
        if response[0] == 200:
            self.requests.append((path, headers, body))
        return response

    def messages(self) -> list[dict[str, Any]]:
        return [m for _, _, body in list(self.requests) if (m := json.loads(body))["alarm"] not in SLOW_MACHINE]

    def heard(self) -> list[str]:
        return [f"{m['status']} {m['alarm']}" for m in self.messages()]

    def await_message(self, line: str) -> dict[str, Any]:
        until(lambda: line in self.heard(), WAIT, self.heard)
        return self.messages()[self.heard().index(line)]


def await_receipt(node: Node, alarm: str) -> None:
    file = pathlib.Path(node.data, "notifications")
    until(lambda: file.exists() and alarm in file.read_text(encoding="utf-8"), WAIT, node.log)


class OneNode(ApiCase):
    def test_each_service_gets_its_format(self) -> None:
        node, hook = self.api_node(), Hook(self)

        def tried(**keys: object) -> Any:
            return node.api.post("/notifications/ops/test", {"value": {**hook.keys, **keys}})

        for keys in ({}, {"format": "slack"}, {"format": "ntfy", "language": "zh", "headers": {"Authorization": "Bearer t"}},
                     {"format": "dingtalk", "secret": "SEC1"}):
            self.assertEqual(tried(**keys).status, 204)
        plain, slack, ntfy, dingtalk = hook.requests
        self.assertEqual((plain[0], json.loads(plain[2])["status"]), (f"/{SECRET}?token={SECRET}", "test"))
        self.assertIn("This is a test\n", json.loads(slack[2])["text"])
        self.assertIn("测试", base64.b64decode(ntfy[1]["X-Title"].split("?")[3]).decode())
        self.assertEqual((ntfy[1]["Authorization"], ntfy[1]["Content-Type"]), ("Bearer t", "text/plain; charset=utf-8"))
        query = dict(urllib.parse.parse_qsl(dingtalk[0].partition("?")[2]))
        self.assertEqual((query["token"], base64.b64decode(query["sign"])), (SECRET, hmac.digest(b"SEC1", f"{query['timestamp']}\nSEC1".encode(), "sha256")))
        self.assertEqual(json.loads(dingtalk[2]), {"msgtype": "text", "text": {"content": unittest.mock.ANY}})
        hook.response = (200, b'{"errcode":310000,"errmsg":"sign not match"}')
        self.assertIn("310000", self.refused(tried(format="dingtalk"), 400, "TEST_FAILED").message)
        self.refused(tried(url="no URL"), 400, "UPDATE_FAILED")
        self.refused(node.api.post("/notifications/ops/test"), 404, "NOT_FOUND")

    def test_a_failing_hook_shows_without_its_secrets_and_a_restart_repeats_nothing(self) -> None:
        node, hook = self.api_node({"log.level": "debug"}), Hook(self)
        hook.response = (404, f"Cannot POST /{SECRET}".encode())
        keys = json.dumps({**hook.keys, "secret": SECRET, "headers": {"X-Key": SECRET}})
        shown = [node.ask("config", "set", "notifications.ops", keys, *more) for more in (["--dry-run"], [])]
        node.ask("config", "set", "backup.max_age", "1s")
        until(lambda: "notification_failing/ops" in node.ask("health"), WAIT, node.log)
        self.assertRegex(node.cli("ctl", "notifications", "list").stdout, r"ops .* failing .*status 404")
        self.assertIn("status 404", node.ask("notifications", "test", "ops"))
        moved = {"url": hook.keys["url"] + "2", "headers": {"X-Key": "******"}}
        self.assertIn("enter these secrets again", node.api.post("/notifications/ops/test", {"value": moved}).message)
        export = pathlib.Path(node.dir, "export")
        shown += [node.cli("ctl", "export", str(export)).stdout, export.read_text(encoding="latin-1"), node.ask("config", "get", "notifications")]
        for path in ("/notifications", "/cluster_settings", "/configs/sections", "/configs/keys", "/alarms", "/events"):
            answer = node.api.get(path)
            self.assertEqual(answer.status, 200, path)
            shown.append(json.dumps(answer.data))
        self.assertEqual([text for text in (*shown, node.log()) if SECRET in text], [])

        hook.response = (200, b"")
        await_receipt(node, "backup_old")
        until(lambda: "notification_failing" not in node.ask("alarms"), WAIT, node.log)
        node.kill()
        node.start()
        until(lambda: "backup_old" in node.ask("alarms"), WAIT, node.log)
        node.ask("config", "unset", "backup.max_age")
        hook.await_message("resolved backup_old")
        self.assertEqual(hook.heard(), ["firing backup_old", "resolved backup_old"])

    def test_a_stall_does_not_count_for_the_delay(self) -> None:
        node, hook, delay = self.api_node(), Hook(self), 6
        node.ask("config", "set", "notifications.ops", json.dumps({**hook.keys, "delay": f"{delay}s"}))
        began = time.monotonic()
        node.ask("config", "set", "backup.max_age", "1s")
        until(lambda: "backup_old" in node.ask("alarms"), WAIT, node.log)
        time.sleep(2)       # for the next poll of the alarms
        node.freeze()
        time.sleep(delay)
        node.thaw()
        hook.await_message("firing backup_old")
        self.assertGreaterEqual(time.monotonic() - began, 2 * delay)


class Nodes(ClusterCase, ApiCase):
    def test_one_message_although_the_sender_dies_and_one_without_a_quorum(self) -> None:
        hook, nodes = Hook(self), self.cluster(3, disk=self.quiet_disk())
        nodes.await_state("safe")
        self.assertEqual(nodes[0].ask("config", "set", "notifications.ops", json.dumps({**hook.keys, "delay": "3s"})), "ok\n")
        nodes[0].ask("config", "set", "backup.max_age", "1s")
        for node in nodes:
            await_receipt(node, "backup_old")
        (sender,) = until(lambda: [i for i in range(3) if 'status=firing alarm="backup_old"' in nodes[i].log()], WAIT, nodes.log)
        last, other = (node for node in nodes if node is not nodes[sender])
        nodes[sender].kill()
        down = f"firing node_down/{nodes.name(sender)}"
        message = hook.await_message(down)
        self.assertEqual((message["severity"], message["title"]), ("critical", f"{nodes.name(sender)} is down"))
        self.assertIn("cluster forget", message["remedy"])
        last.ask("config", "unset", "backup.max_age")
        hook.await_message("resolved backup_old")
        self.assertEqual(hook.heard(), ["firing backup_old", down, "resolved backup_old"])
        other.kill()
        hook.await_message("firing no_quorum")

    def test_the_alarms_of_the_last_release_are_sent_too(self) -> None:
        hook = Hook(self)
        nodes = self.cluster(2, each={1: {"notifications": {"ops": hook.keys}}}, start=False)
        nodes[0].program = released(LAST_RELEASE)
        nodes.start()
        self.assertIn("upgrade it first", nodes[1].ask("config", "set", "notifications.more", json.dumps(hook.keys)))
        nodes[0].configure({**nodes[0].settings, "mqtt.max_inflight": "many"})
        nodes[0].ask("reload")
        self.assertEqual(hook.await_message("firing configuration")["nodes"], [nodes.name(0)])
        self.assertIn('"ops"', nodes[1].ask("api", "/notifications"))
        self.assertNotIn("config_drift", nodes[0].ask("alarms"))

    def test_a_peer_is_down_only_after_it_had_time_to_answer(self) -> None:
        port = self.http_port()
        nodes = self.cluster(2, each={0: {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port}"}})
        nodes[1].kill()
        nodes[0].stop()
        began = time.monotonic()
        nodes[0].start()
        until(lambda: "node_down" in nodes[0].ask("health"), WAIT, nodes.log)
        self.assertGreater(time.monotonic() - began, 9)
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=WAIT) as answer:
            self.assertIn(f'covey_alarm{{name="node_down/{nodes.name(1)}",severity="warning",level="critical"}} 1', answer.read().decode())
