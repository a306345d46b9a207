# SPDX-License-Identifier: Apache-2.0
"""Large sections, and failed settings among many good ones."""
import json
import pathlib

from test_cluster_sections import SectionCase


class ManySettings(SectionCase):
    def test_thousands_of_unknown_keys_are_refused(self) -> None:
        node, unknown = self.api_node(), {f"k{i}": 1 for i in range(5000)}
        for key in ("listeners.tcp.x", "authentication.http", "bridges.x", "user_sources.x"):
            self.refused(node.api.put(f"/cluster_settings/{key}", {"value": unknown}), 400, "UPDATE_FAILED", f"{key}.k0: unknown key")

    def test_only_the_failed_ones_are_left_out(self) -> None:
        """The node's own file needs the secret for tokens, and the issuer needs two other settings."""
        node = self.node({"overload_protection.critical_lag": "1s", "listeners.tcp.default.authentication": "[jwt]"}, start=False)
        good = {**{f"bridges.b{i:02}": {"server": "127.0.0.1:1", "out": ["a"], "enable": False} for i in range(70)},
                "authentication.jwt.secret": "s" * 32, "dashboard.oidc.issuer": "https://127.0.0.1:1", "dashboard.oidc.client_id": "covey",
                "dashboard.oidc.dashboard_url": "https://localhost/", "mqtt.max_inflight": "7"}
        failing = {"bridges.b33x": {"out": ["a"]}, "mqtt.max_mqueue_len": "many", "overload_protection.max_lag": "1500ms"}
        pathlib.Path(node.data).mkdir(0o700)
        pathlib.Path(node.data, "cluster_settings").write_text(json.dumps({**good, **failing}, sort_keys=True), encoding="ascii")
        done = node.cli("check-config")
        said = done.stdout + done.stderr
        self.assertEqual((done.returncode, [line.split(": ")[2] for line in said.splitlines() if "is left out" in line]), (0, sorted(failing)), said)
