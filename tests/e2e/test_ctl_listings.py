# SPDX-License-Identifier: Apache-2.0
"""`covey ctl` for the cluster: tables at a terminal, JSON for programs, and questions before large changes."""
import contextlib
import json
import os
import re
import subprocess
import time
import unittest
from datetime import datetime
from typing import Any

import harness
from api import Api, ApiClusterCase
from harness import until
from wire import SESSION_EXPIRY

WAIT = 20
ARGUMENTS = {"<clientid>": "Pump-2", "<topic>": "t/0", "<id>": "r", "<key>": "mqtt", "<subscription>": "$share/g/jobs", "list": "list",
             "<name>": "h", "<filter>": "h/#"}
# Each has a --json of its own, or is about this node's view of the others.
OWN_FORMS = {"cluster status", "cluster pending", "dead_letters show", "plugins list", "plugins show"}
NEED_TENANTS = {"tenants show"}     # test_tenants_apart.py reads its JSON


def listings(node: Any) -> list[str]:
    """A call of each command that the node's help describes as a listing, or as showing something."""
    commands = {}
    for line in node.cli("ctl", "help").stdout.splitlines():
        usage, _, text = line.partition(" # ")
        words = re.sub(r"\[.*", "", usage).split()
        name = " ".join(word for word in words[:2] if word[0] != "<")
        commands[name] = words, text
    calls = []
    for name, (words, text) in commands.items():
        text = commands[text[len("Same as "):]][1] if text.startswith("Same as ") else text
        if re.match("List|Show (?!or set)", text) and name not in OWN_FORMS | NEED_TENANTS:
            calls.append(" ".join([name, *(ARGUMENTS[word] for word in words[len(name.split()):])]))
    assert len(calls) > 40, calls
    return calls


def at_terminal(node: Any, words: str, answer: str = "") -> tuple[int, str]:
    """The exit status, and all that a person sees."""
    keyboard, terminal = os.openpty()
    with subprocess.Popen([harness.program(), "--config", node.conf, "ctl", *words.split()], stdin=terminal, stdout=terminal,
                          stderr=terminal, env=harness.environment()) as process:
        os.close(terminal)
        os.write(keyboard, answer.encode())
        seen = b""
        with contextlib.suppress(OSError):      # the terminal has no writer any more
            while more := os.read(keyboard, 65536):
                seen += more
        os.close(keyboard)
        return process.wait(30), seen.decode().replace("\r\n", "\n")


class Listings(ApiClusterCase):
    def rows(self, node: Any, words: str) -> list[dict[str, Any]]:
        done = node.cli("ctl", *words.split(), "--json")
        self.assertEqual((done.returncode, done.stderr), (0, ""), words)
        return [json.loads(line) for line in done.stdout.splitlines()]

    def test_a_cluster(self) -> None:
        nodes, api = self.api_cluster()
        first, names = nodes[0], [nodes.name(i) for i in range(3)]
        for i, client_id in enumerate(["pump-10", "Pump-2", "valve\x1b[2J"]):
            self.connected(nodes[i], client_id).subscribe([f"t/{k}" for k in range(i + 1)])
        self.assertEqual(first.cli("ctl", "rules", "create", "r", 'SELECT * FROM "t/#"').returncode, 0)
        self.assertEqual(first.ask("history", "create", "h", "h/#"), "ok\n")
        for words in listings(first):
            with self.subTest(words):
                self.rows(first, words)
        for words in ("status", "broker", "vm", "vm heap", "storage", "auth", "cluster metrics", "log level", "log handlers list", "retainer info",
                      "olp", "rules show r", "topics show t/0"):
            self.assertEqual({row["node"] for row in self.rows(first, words)}, set(names), words)
        self.assertEqual([(r["topic"], r["node"]) for r in self.rows(first, "subscriptions show Pump-2 --sort topic")],
                         [("t/0", names[1]), ("t/1", names[1])])
        self.assertEqual(self.rows(first, "why client Pump-2 topic t/1")[0]["verdict"], "yes")
        self.assertEqual(self.rows(first, "why topic t/1")[0]["topic_state"]["sessions"], 2)

        def ids(options: str) -> list[str]:
            return [row["clientid"] for row in self.rows(first, f"clients list {options}")]

        self.assertEqual(ids("--search PUMP --sort clientid"), ["Pump-2", "pump-10"])
        self.assertEqual(ids("--sort subscriptions_cnt --desc --limit 2"), ["valve\x1b[2J", "Pump-2"])
        self.assertEqual(ids(f"--node {names[1]}"), ["Pump-2"])
        self.assertEqual(self.rows(first, "clients show Pump-2")[0]["node"], names[1])
        self.assertEqual([(r["id"], r["node"]) for r in self.rows(first, "rules list --sort node")], [("r", name) for name in names])
        self.assertEqual(first.cli("ctl", "broker", "stats", "--all-nodes").stdout.splitlines()[0].split(), ["name", *names])

        status, seen = at_terminal(first, "clients list")
        self.assertEqual((status, [line.split()[0] for line in seen.splitlines()]), (0, ["clientid", "pump-10", "Pump-2", r"valve\x1b[2J"]))
        self.assertEqual(at_terminal(first, "ban list")[1].split(), ["as", "who", "by", "at", "until", "reason"])
        self.assertRegex(first.cli("ctl", "clients", "list").stdout, r"^(Client\(.*\)\n){3}$")

        self.assertEqual(first.cli("ctl", "topic_metrics", "register", "m").stdout, "ok\n")
        self.connected(nodes[2], "publisher").publish("m", b"", 1)
        self.assertEqual(api.get("/mqtt/topic_metrics/m").data["metrics"]["messages.in.count"], 1)

        status, seen = at_terminal(first, "ban add clientid_re (?i)^pump", "\n")
        self.assertEqual(status, 1)
        self.assertIn("Connected clients that fit: 2 (Pump-2, pump-10).", seen)
        self.assertIn("fit: 4 (publisher, Pump-2, pump-10, ...).", at_terminal(first, "ban add peerhost_net 127.0.0.0/8", "n\n")[1])
        self.assertEqual(self.rows(first, "ban list"), [])
        self.assertEqual(at_terminal(first, "ban add clientid pump-10 --yes"), (0, "Banned clientid pump-10 on all nodes.\n"))

        nodes[2].kill()
        done = first.cli("ctl", "clients", "list", "--search", "p-2", "--json")
        self.assertEqual((done.returncode, done.stderr), (1, f"Not complete: {names[2]} did not answer.\n"))
        self.assertEqual(json.loads(done.stdout)["clientid"], "Pump-2")
        done = first.cli("ctl", "why", "client", "Pump-2", "--json")
        self.assertEqual((done.returncode, json.loads(done.stdout)["missing"]), (1, [names[2]]))

    def test_api_keys(self) -> None:
        node = self.api_node()
        name = "ci/..?#%"
        key = node.cli("ctl", "api_keys", "add", name, "viewer", "90d").stdout.strip()

        def status() -> int:
            return int(Api(node.http_port, key=key.split(":")).get("/nodes").status)

        self.assertEqual(status(), 200)
        row, = self.rows(node, "api_keys list")
        self.assertEqual((row["name"], row["role"], row["api_key"]), (name, "viewer", key.partition(":")[0]))
        self.assertEqual(round((datetime.fromisoformat(row["expired_at"]).timestamp() - time.time()) / 86400), 90)
        for words, said in ((("add", name, "viewer"), "there is a key of this name"), (("add", "x", "root"), "role: must be one of"),
                            (("add", "x", "viewer", "soon"), "is a duration"), (("add", "x" * 65, "viewer"), "name: must have"),
                            (("del", "x"), "no API key of this name")):
            done = node.cli("ctl", "api_keys", *words)
            self.assertEqual(done.returncode, 1, words)
            self.assertIn(said, done.stdout)
        for verb, expected in (("disable", 401), ("enable", 200), ("del", 401)):
            self.assertEqual((node.cli("ctl", "api_keys", verb, name).stdout, status()), ("ok\n", expected), verb)
        self.assertNotIn(key.partition(":")[2], node.log() + node.cli("ctl", "events", "list").stdout)

    def test_a_node_without_http(self) -> None:
        node = self.node()
        client = self.connected(node, "away", [(SESSION_EXPIRY, 600)])
        client.subscribe([f"many/{i}" for i in range(5100)])       # more than a page
        for topic in ("a/1", "a/2", "b"):
            client.publish(topic, b"x", 1, retain=True)
        client.disconnect()
        self.assertEqual(len({row["topic"] for row in self.rows(node, "subscriptions list")}), 5100)
        self.connected(node, "Pump-2").subscribe("t/0")
        self.assertEqual(node.ask("history", "create", "h", "h/#"), "ok\n")
        for words in set(listings(node)) - {"subscriptions list", "topics list", "routes list", "cluster metrics", "rules show r"}:
            with self.subTest(words):
                self.rows(node, words)

        with open(os.path.join(node.data, "timeline"), encoding="utf-8") as file:
            self.assertEqual(json.loads(file.readline())["event"], "started")
        self.assertIn("Messages that match: 2 (a/1, a/2).", at_terminal(node, "retainer clean a/+", "\n")[1])
        self.assertIn("away for so long: 0.", at_terminal(node, "sessions discard --away 1d", "\n")[1])
        until(lambda: "away for so long: 1 (away)." in at_terminal(node, "sessions discard --away 1s", "\n")[1], WAIT, "it is counted")
        self.assertEqual(node.cli("ctl", "retainer", "clean", "a/+").stdout, "Cleaned 2 retained messages\n")

        for words, said in (("clints list", 'There is no command "clints"; did you mean "clients"?'),
                            ("clients lsit", 'The word "lsit" is not known here; did you mean "clients list"?'),
                            ("clients list all", 'The word "all" is not known here.'),
                            ("clients kick", "A word is missing."),
                            ("clients list --jsno", 'There is no option "--jsno"; did you mean "--json"?'),
                            ("clients list --sort", "--sort needs a value."),
                            ("clients list --limit 0", "--limit takes a number from 1 on."),
                            ("clients list --sort colour", "sort: must be one of clientid|"),
                            ("listeners --sort colour", "--sort: the rows of this list have no such field."),
                            ("clients show nobody --json", "Not Found."),
                            ("rules show none --json", "Not Found."),
                            ("topics show none --json", "Not Found."),
                            ("subscriptions show no/body --json", "There is no client of this id.")):
            done = node.cli("ctl", *words.split())
            self.assertEqual((done.returncode, done.stdout), (1, ""), words)
            self.assertTrue(done.stderr.splitlines()[-1].startswith(said), done.stderr)


if __name__ == "__main__":
    unittest.main()
