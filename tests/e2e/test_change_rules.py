# SPDX-License-Identifier: Apache-2.0
"""Every rule about a change of settings, against every way of making that change."""
import json
import os
from dataclasses import dataclass, field
from pathlib import Path

from harness import RELEASE_0_3_0, Node, Port, released
from test_cluster_settings import SettingsCase, write
from test_kept_defaults import RELEASE_0_4_0

TENANT = {"tenant": "${username}"}
URL = "authentication.http.url"
REFUSES, WARNS, TAKES = "refuses", "warns", "takes"


@dataclass
class Rule:
    key: str
    value: object
    says: str                   # a pattern
    present: dict[str, object] = field(default_factory=dict)    # the settings before the change
    on_set: str = REFUSES       # also for a dry run
    on_import: str = REFUSES
    on_reload: str = ""         # "": the rule is only about cluster settings
    on_undo: str = REFUSES      # "": the value cannot precede the present one
    beside: str = ""            # the release of a second node
    file: dict[str, object] = field(default_factory=dict)       # the node starts with these keys
    edit: dict[str, object] = field(default_factory=dict)       # a wrong edit of its file


RULES = {
    "tenants of a listener": Rule("listeners.ws.default", {"max_connections": 9}, "tenants", {"listeners.ws.default": {"client_attrs": TENANT}},
                                  on_reload=REFUSES, on_undo=TAKES),
    "tenants of all listeners": Rule("mqtt.client_attrs", {"site": "a"}, "tenants", {"mqtt.client_attrs": TENANT}, on_reload=REFUSES, on_undo=TAKES),
    "a secret stays with its address": Rule(URL, "http://127.0.0.1:1/a", "was not given for this url",
                                            {URL: "http://127.0.0.1:1/b", "authentication.http.headers": ["Authorization: Bearer b"]}),
    "the topic of a history": Rule("histories.plant", {"topic": "b/#"}, "topic of a history cannot change|differs from the last definition",
                                   {"histories.plant": {"topic": "a/#"}}, on_reload=WARNS, on_undo=""),
    "values that contradict each other": Rule("overload_protection.max_lag", "900ms", "must not be less than",
                                              {"overload_protection.max_lag": "700ms", "overload_protection.critical_lag": "800ms"}, on_reload=REFUSES),
    "a number without its unit": Rule("shared_groups.jobs", {"keep_for": 30}, "30 has no unit and counts as 30s",
                                      {"shared_groups.jobs": {"keep_for": "1d"}}, WARNS, WARNS, WARNS, WARNS),
    "a typo in the file": Rule("mqtt.max_inflight", 7, "max_inflite", {"mqtt.max_inflight": 8}, TAKES, TAKES, REFUSES, TAKES, edit={"mqtt.max_inflite": 1}),
    "a file that would lose tenants": Rule("mqtt.max_mqueue_len", 7, "tenants", {"mqtt.max_mqueue_len": 8}, TAKES, TAKES, REFUSES, TAKES,
                                           file={"mqtt.client_attrs.tenant": "${username}"}, edit={"mqtt.client_attrs.tenant": None}),
    "a key that 0.3.0 lacks": Rule("mqtt.publisher_properties", {"by": "${clientid}"}, "upgrade it first", on_undo="", beside=RELEASE_0_3_0),
    "a key that 0.4.0 lacks": Rule("authentication.deleted_user_grace_period", "1m", "upgrade it first", on_undo="", beside=RELEASE_0_4_0),
}


def word(value: object) -> str:
    return value if isinstance(value, str) else json.dumps(value)


def in_file(settings: dict[str, object]) -> dict[str, object]:
    flat: dict[str, object] = {}
    for key, value in settings.items():
        flat |= {f"{key}.{name}": each for name, each in value.items()} if isinstance(value, dict) else {key: value}
    return flat


def stored_value(node: Node, key: str) -> object:
    path = Path(node.data, "cluster_settings")
    return json.loads(path.read_bytes()).get(key) if path.exists() else None


class Rules(SettingsCase):
    def exported(self, source: Node, key: str, value: object) -> list[str]:
        """Returns an export with this one setting, and for a secret the file of its passphrase."""
        files = [os.path.join(source.dir, key)]
        if key == URL:
            files.append(write(os.path.join(source.dir, "passphrase"), "correct horse battery staple\n"))
            os.chmod(files[1], 0o600)
        self.ctl(source, "config", "set", key, word(value))
        source.ask("export", *files)
        source.ask("config", "unset", key)
        return files

    def meets(self, node: Node, rule: Rule, outcome: str, *words: str) -> None:
        """Runs a command that would give the rule's key its value."""
        before = stored_value(node, rule.key)
        done = node.cli("ctl", *words)
        self.assertEqual(done.returncode, int(outcome == REFUSES and words[0] != "import"), done)
        if outcome != TAKES:
            self.assertRegex(done.stderr if outcome == WARNS else done.stdout, rule.says)
        is_stored = outcome != REFUSES and "--dry-run" not in words and "reload" not in words
        self.assertEqual(stored_value(node, rule.key) != before, is_stored, done)

    def target(self, rule: Rule) -> Node:
        if not rule.beside:
            return self.node(dict(rule.file))
        nodes = self.cluster(2, start=False)
        nodes[0].program = released(rule.beside)
        nodes.start()
        return nodes[1]

    def all_ways(self, source: Node, rule: Rule) -> None:
        node = self.target(rule)
        own = dict(node.settings)
        setting = ("config", "set", rule.key, word(rule.value))
        ways = {"undo": ("config", "undo", rule.key)} if rule.on_undo else {}
        ways |= {"dry run": (*setting, "--dry-run"), "set": setting, "import": ("import", *self.exported(source, rule.key, rule.value))}
        if rule.on_undo:
            node.ask(*setting)
        for way, words in ways.items():
            for key, value in rule.present.items():
                node.ask("config", "set", key, word(value))
            node.configure({**own, **rule.edit})
            with self.subTest(way=way):
                self.meets(node, rule, {"import": rule.on_import, "undo": rule.on_undo}.get(way, rule.on_set), *words)
            node.configure(own)
        if rule.on_reload:
            node.configure({**own, **in_file(rule.present)})
            for key in rule.present:
                node.ask("config", "unset", key)
            node.configure({**own, **rule.edit, **in_file({**rule.present, rule.key: rule.value})})
            with self.subTest(way="reload"):
                self.meets(node, rule, rule.on_reload, "reload")

    def test_all_rules_against_all_ways(self) -> None:
        source = self.node()
        for name, rule in RULES.items():
            with self.subTest(rule=name):
                self.all_ways(source, rule)

    def test_an_import_and_a_reload_warn_of_what_they_cannot_refuse(self) -> None:
        source, node = self.node(), self.node()
        export = os.path.join(source.dir, "export")
        self.ctl(source, "config", "set", "authentication.jwt", word({"secret": "s" * 32}))
        port = Port()
        self.addCleanup(port.free)
        self.ctl(source, "config", "set", "listeners.tcp.taken", word({"bind": f"127.0.0.1:{port.number}"}))
        self.ctl(source, "export", export)
        warnings = node.cli("ctl", "import", export).stderr
        self.assertIn("Caution: authentication.jwt controls access and is NOT in force", warnings)
        self.assertIn("Caution: listeners.tcp.taken: ", warnings)
        self.connected(node, "$history/plant")
        node.configure({**node.settings, "histories.plant.topic": "a/#"})
        self.assertIn("the id $history/plant becomes reserved: 1", node.cli("ctl", "reload").stderr)
