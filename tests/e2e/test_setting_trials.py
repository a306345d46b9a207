# SPDX-License-Identifier: Apache-2.0
"""The server of a login method or a user source is tried before it is saved as a cluster setting."""
import json
from typing import Any

from api import ApiCase
from harness import Node
from hook_server import Server, says
from user_sources import Postgres


class Trials(ApiCase):
    def warning(self, node: Node, key: str, value: Any) -> str:
        answer = node.api.put(f"/cluster_settings/{key}", {"value": value})
        self.assertEqual(answer.status, 200, answer)
        return str(answer.data.get("warning", ""))

    def test_http_servers(self) -> None:
        answers = {"/good": says("deny")(), "/page": (200, b"<html>")}
        server, node = Server(lambda path, *_: answers.get(path, (404, b""))), self.api_node()
        self.addCleanup(server.stop)
        url = f"http://127.0.0.1:{server.port}"
        self.refused(node.api.call("PUT", "/cluster_settings/authorization.http", {"value": {"url": f"{url}/typo"}}, strict="true"),
                     400, "TRIAL_FAILED", "The server has failed a trial from this node: status 404")
        self.assertEqual(node.api.get("/cluster_settings").data, [])
        self.assertEqual(self.warning(node, "authorization.http", {"url": f"{url}/good"}), "")
        self.assertEqual(json.loads(server.asked[-1][3])["topic"], "covey-trial")
        self.assertIn("has no result", self.warning(node, "authentication.http", {"url": f"{url}/page"}))
        self.assertIn("status 404", self.warning(node, "authentication.jwt", {"jwks_url": f"{url}/typo"}))
        done = node.cli("ctl", "config", "set", "authentication.http.url", "http://127.0.0.1:1/?key=hunter2")
        self.assertEqual((done.returncode, done.stdout), (0, "ok\n"))
        self.assertRegex(done.stderr, "^Warning: The server has failed a trial from this node: .*connect[^?]*\n$")

    def test_a_user_source(self) -> None:
        node, record, key = self.api_node(), Postgres(self).record, "user_sources.db"
        self.assertEqual(self.warning(node, key, record), "")
        self.assertEqual(self.warning(node, key, {**record, "database": f"{record['database']} ", "server": f"{record['server']}\u200b"}), "")
        self.assertIn("typo", self.warning(node, key, {**record, "database": "typo"}))
        for query in ("user_query", "acl_query"):
            self.assertIn("typo", self.warning(node, key, {**record, query: "SELECT * FROM typo WHERE name = ${username}"}))
