# SPDX-License-Identifier: Apache-2.0
"""Entries of lists that have commas, brackets, quotes and spaces."""
import json
import os
import pathlib
import re
import time

from api import Api, ApiCase
from cluster import ClusterCase
from harness import RELEASE_0_3_0, Node, covey, released, scratch
from sso import proxy_settings
from test_jwt import SECRET, JwtCase

BAD_PASSWORD = 0x86
OPS, MQTT = "cn=ops,ou=groups,dc=x", "cn=mqtt,ou=groups,dc=x"
ODD = ["Ops, EU", "[a]", "it's \"b\", c\\d"]
ODD_TEXT = r"""['Ops, EU', '[a]', 'it''s "b", c\d']"""


def lists_of(shown: str) -> dict[str, str]:
    """The lists that `covey config show` has printed, without the secret ones."""
    return dict(re.findall(r'^(?!.*headers)(\S+): ("?\[.*)  # ', shown, re.M))


class Lists(ApiCase, JwtCase):
    def value(self, node: Node, key: str) -> str:
        return str(next(row["value"] for row in json.loads(node.ask("api", "/configs/keys")) if row["key"] == key))

    def code(self, node: Node, group: str) -> int:
        with node.client() as client:
            token = self.token({"exp": int(time.time()) + 600, "groups": [group]})
            return int(client.connect(expect=None, username="anna", password=token).reason)

    def test_what_config_show_prints_is_read_back(self) -> None:
        many = [f"cn=team{i},ou=groups,dc=example,dc=com" for i in range(256)]
        node = self.node({"dashboard.sso.administrators": [OPS, " staff "], "limits.user.except": many, "topic_metrics.topics": ["[a]"],
                          "listeners.tcp.default.access_rules": "allow 10.0.0.0/8,deny all"}, start=False)
        shown = node.cli("config", "show", env={"COVEY_DASHBOARD__SSO__VIEWERS": ODD_TEXT})
        values = lists_of(shown.stdout)
        self.assertEqual(values.get("dashboard.sso.administrators"), f"['{OPS}', 'staff']", shown.stderr)
        self.assertEqual(json.loads(values["dashboard.sso.viewers"]), ODD_TEXT)
        self.assertEqual(values["limits.user.except"], str(many))
        self.assertEqual(values["listeners.tcp.default.access_rules"], "[allow 10.0.0.0/8, deny all]")
        pathlib.Path(node.conf).write_text(shown.stdout, encoding="utf-8")
        again = node.cli("config", "show")
        self.assertEqual(lists_of(again.stdout), values, again.stderr)

    def test_a_group_with_commas_has_its_role(self) -> None:
        settings = {**proxy_settings(), "dashboard.sso.administrators": [OPS], "dashboard.sso.viewers": ODD,
                    "dashboard.proxy_login.groups_separator": ";"}
        node = self.api_node(settings)
        secret = pathlib.Path(str(settings["dashboard.proxy_login.secret_file"])).read_text(encoding="ascii").strip()

        def role(group: str) -> str | None:
            headers = {"Covey-Proxy-Secret": secret, "X-Forwarded-User": "anna", "X-Forwarded-Groups": group}
            role: str | None = Api(node.api.port).raw("POST", "/api/v5/login/proxy", headers=headers).data.get("role")
            return role

        self.assertEqual([role(group) for group in (OPS, *ODD, "cn=ops", "Ops")], ["administrator"] + ["viewer"] * 3 + [None] * 2)

    def test_cluster_settings_keep_the_entries(self) -> None:
        node, claims, viewers = self.api_node(), "authentication.jwt.verify_claims", "dashboard.sso.viewers"
        node.api.put("/cluster_settings/authentication.jwt", {"value": {"secret": SECRET.decode(), "verify_claims": [f"groups={MQTT}"]}})
        self.assertEqual([self.code(node, group) for group in (MQTT, "cn=mqtt")], [0, BAD_PASSWORD])
        self.assertEqual(node.ask("config", "set", claims, json.dumps([f"groups={OPS}"])), "ok\n")
        self.assertEqual([self.code(node, group) for group in (MQTT, OPS)], [BAD_PASSWORD, 0])
        self.assertEqual(node.api.put(f"/cluster_settings/{viewers}", {"value": ODD}).status, 200)
        self.refused(node.api.put(f"/cluster_settings/{viewers}", {"value": ["a", 1]}), 400, "BAD_REQUEST")
        self.refused(node.api.put("/cluster_settings/authentication.jwt.acl_claim", {"value": ["a"]}), 400, "BAD_REQUEST")
        self.assertEqual(node.ask("config", "set", viewers, "a,b"), "ok\n")
        self.assertEqual(self.value(node, viewers), "[a, b]")
        self.assertEqual(node.ask("config", "undo", viewers), "ok\n")
        self.assertEqual(self.value(node, viewers), ODD_TEXT)
        export, other = os.path.join(node.dir, "export"), self.node()
        node.ask("config", "unset", "authentication.jwt")       # an export without a passphrase lacks its secret
        self.assertEqual(node.cli("ctl", "export", export).returncode, 0)
        self.assertEqual(other.cli("ctl", "import", export).returncode, 0)
        self.assertEqual(self.value(other, viewers), ODD_TEXT)

    def test_the_importer_takes_claims_and_headers_with_commas(self) -> None:
        source, to = pathlib.Path(scratch(), "emqx.conf"), pathlib.Path(scratch(), "new")
        source.write_text(f"""authentication = [
  {{mechanism = jwt, algorithm = hmac-based, use_jwks = false, secret = "{SECRET.decode()}", verify_claims = {{groups = "{MQTT}"}}}},
  {{mechanism = password_based, backend = http, method = post, url = "http://127.0.0.1:1/", body {{username = "${{username}}"}},
    headers {{accept = "application/json, text/plain"}}}}]
""", encoding="utf-8")
        done = covey("import", "emqx", str(source), "--to", str(to))
        written = (to / "covey.yaml").read_text(encoding="utf-8")
        self.assertIn(f'["groups={MQTT}"]', written, done)
        self.assertIn('"accept: application/json, text/plain"', written, done)
        self.assertEqual(covey("--config", str(to / "covey.yaml"), "check-config").returncode, 0)


class BesideAnOlderRelease(ClusterCase):
    def test_plain_lists_are_equal_and_the_old_node_splits_no_entry(self) -> None:
        self.needs_covey()
        nodes = self.cluster(2, {"limits.user.except": ["a b", "it's"]}, start=False)
        nodes[1].program = released(RELEASE_0_3_0)
        nodes.start()
        self.assertEqual(nodes[0].cli("ctl", "config", "diff").returncode, 0)
        self.assertEqual(nodes[0].ask("config", "set", "dashboard.sso.viewers", "a,b"), "ok\n")
        self.assertRegex(nodes[0].ask("config", "set", "dashboard.sso.viewers", json.dumps(["it's,ops"])), "Not in force on covey@n2: .* is not a list")
