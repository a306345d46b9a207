# SPDX-License-Identifier: Apache-2.0
"""GET /built_in_features, from which the Plugins page lists what needs no plugin."""
import unittest

from api import Api, ApiClusterCase
from harness import until
from sso import proxy_settings, secret_file

ON_BY_DEFAULT = {"retainer", "delayed", "client_events", "prometheus"}


def names_in(api: Api, state: str) -> set[str]:
    return {row["name"] for row in api.get("/built_in_features").data if row["state"] == state}


class BuiltInFeatures(ApiClusterCase):
    def test_states_follow_the_settings_and_each_has_its_keys(self) -> None:
        node = self.api_node()
        self.assertEqual(names_in(node.api, "on"), ON_BY_DEFAULT)
        keys = [setting["key"] for setting in node.api.get("/configs").data]
        self.assertEqual([row for row in node.api.get("/built_in_features").data if not any(row["keys"] in key for key in keys)], [])
        acl = secret_file(b"allow all all\n")
        node.configure({**node.settings, **proxy_settings(), "delayed.enable": False, "slow_subs.enable": True, "flapping_detect.enable": True,
                        "authentication.jwt.secret_file": secret_file(b"a secret that is long enough"), "authorization.file": acl,
                        "limits.user.max_connections": 5, "topic_metrics.topics": "a/b"})
        self.assertEqual(node.api.post("/configs/reload").status, 200)
        self.assertEqual(names_in(node.api, "on") ^ ON_BY_DEFAULT, {"delayed", "slow_subs", "flapping_detect", "auth_jwt", "acl_file",
                                                                    "acl_built_in_database", "sso_proxy", "limits", "topic_metrics"})
        self.assertEqual(names_in(node.api, "failing"), set())
        with open(acl, "w", encoding="utf-8") as file:
            file.write("nonsense\n")
        node.ask("acl", "reload")
        self.assertEqual(names_in(node.api, "failing"), {"acl_file"})

    def test_a_server_that_is_away_is_failing(self) -> None:
        port = self.http_port()     # nothing listens there
        node = self.api_node({"authentication.jwt.jwks_url": f"http://127.0.0.1:{port}/keys", "bridges.up.server": f"127.0.0.1:{port}",
                              "bridges.up.out": ["a/#"]})
        until(lambda: names_in(node.api, "failing") == {"auth_jwt", "bridges"}, 30, lambda: names_in(node.api, "failing"))

    def test_each_node_has_its_rows(self) -> None:
        nodes, api = self.api_cluster()
        nodes[2].configure({**nodes[2].settings, "slow_subs.enable": True})
        nodes[2].ask("reload")
        rows = {row["node"]: row["state"] for row in api.get("/built_in_features").data if row["name"] == "slow_subs"}
        self.assertEqual(rows, {"covey@n1": "off", "covey@n2": "off", "covey@n3": "on"})


if __name__ == "__main__":
    unittest.main()
