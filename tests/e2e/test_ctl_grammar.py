# SPDX-License-Identifier: Apache-2.0
"""What all commands of `covey ctl` have in common: --help, --dry-run, and the refusals, questions and answers at a terminal."""
import contextlib
import os
import re
import select
import subprocess
import termios
import unittest
from collections.abc import Iterator

import harness
import wire
from harness import Case, Node, released, until
from test_ctl_listings import at_terminal

RELEASE_0_4_0 = "42e3c245"
SETTINGS = {"authentication.argon2.memory": "64KB", "node.workers": 1}
DELETES = re.compile(r"(Delete|Discard|Remove|Empty|Lift|Unsubscribe|Take out|Stop counting|End a trace and delete) ")
# Each other value is "x", the name of all that populate() makes.
VALUES = {"<as>": "clientid", "<by>": "client", "<qos>": "1", "<time>": "1d", "<level>": "error", "<key>": "mqtt.max_inflight", "<value>": "9",
          "<subscription>": "$share/x/x", "<seconds>": "1", "<path>": "/nodes", "<ip:port>": "127.0.0.1:1"}
LISTS = ("admins list", "api_keys list", "acl list", "ban list", "config list", "devices list", "log level", "retainer topics", "rules list",
         "subscriptions list", "topic_metrics list", "api /device_switches", "api /backups", "cluster status")


def commands(node: Node) -> Iterator[tuple[str, list[str], str]]:
    """For each line of the help: the usage, words that fit it, and the description."""
    for line in node.ask("help").splitlines():
        usage, _, text = (part.strip() for part in line.partition(" # "))
        required = usage.replace("all|user N|client ID", "user x").replace("<file>", os.path.join(node.dir, "file"))
        while "[" in required:
            required = re.sub(r"\[[^][]*\]", "", required)
        words = [VALUES.get(word, "x") if word[0] == "<" else word for word in re.findall(r"(<.*?>|[^ |]+)\S*", required)]
        yield usage, words + (["--qos", "1"] if words[:2] == ["history", "set"] else []), text


@contextlib.contextmanager
def terminal(node: Node, *words: str, columns: int = 0) -> Iterator[int]:
    """Runs `covey WORDS` on a pseudo-terminal, and yields the keyboard's side."""
    keyboard, screen = os.openpty()
    termios.tcsetwinsize(screen, (24, columns))
    with subprocess.Popen([harness.program(), "--config", node.conf, *words], stdin=screen, stdout=screen, stderr=screen,
                          env=harness.environment(), cwd=node.dir) as process:
        os.close(screen)
        try:
            yield keyboard
        finally:
            process.terminate()
            process.wait(30)
            os.close(keyboard)


def read_until(keyboard: int, pattern: str) -> str:
    seen = ""
    while not re.search(pattern, seen):
        assert select.select([keyboard], [], [], 60)[0], seen
        seen += os.read(keyboard, 65536).decode(errors="replace").replace("\r", "")
    return seen


def typed(keyboard: int, words: list[str]) -> str:
    """Types a command into `covey console`, and answers a question with no."""
    os.write(keyboard, " ".join(words).encode() + b"\n")
    seen = read_until(keyboard, r"covey> |\[y/N\] ")
    return seen + (typed(keyboard, ["n"]) if "[y/N]" in seen else "")


class Grammar(Case):
    def setUp(self) -> None:
        self.needs_covey()

    def populate(self, node: Node) -> None:
        client = self.connected(node, "x", [(wire.SESSION_EXPIRY, 3600)], connect={"username": "x"})
        client.subscribe("x", 1)
        client.disconnect()
        until(lambda: "connected=false" in node.ask("clients", "show", "x"), 20, "the client is offline")
        publisher = self.connected(node, "publisher")
        for _ in range(5):
            publisher.publish("x", b"m", 1, retain=True)
        for words in ("devices add x password", "admins add x password - viewer"):
            self.assertEqual(node.cli("ctl", *words.split()).returncode, 0)
        for words in ("api_keys add x viewer", "acl add allow user x publish x", "config set mqtt.max_inflight 7", "history create x h",
                      "topic_metrics register x", "trace start client x --to x"):
            node.ask(*words.split())
        node.ask("rules", "create", "x", 'SELECT * FROM "r"')

    def state(self, node: Node) -> list[object]:
        """The timeline has each command that has changed something."""
        return [node.ask("api", "/events").count('"event":"ctl"'), sorted(os.listdir(node.dir)), *(node.ask(*words.split()) for words in LISTS)]

    def test_every_row(self) -> None:
        """The console parses as `covey ctl` does, and takes a thousand commands in one process."""
        node = self.node(SETTINGS, start=False)
        node.configure({**node.settings, "log.file": os.path.join(node.dir, "console.log")})
        with terminal(node, "console") as keyboard:
            read_until(keyboard, "covey> ")
            self.populate(node)
            before = self.state(node)
            counts: dict[str, int] = {}
            for usage, words, text in commands(node):
                with self.subTest(usage):
                    for at in range(1, len(words) + 1):
                        self.assertIn(f"\n  {usage}\n", typed(keyboard, [*words[:at], "--help", *words[at:]]))
                        seen = typed(keyboard, [*words[:at], "--dry-run", *words[at:]])
                        self.assertNotRegex(seen, r"\[y/N\]|is no option|not known here|could not count|Would run")
                    self.assertIn('There is no option "--colour"', typed(keyboard, [*words, "--colour"]))
                    if DELETES.match(text):
                        seen = typed(keyboard, words)
                        asked = re.search(r": (\d+).*\.\nThis will .* Go on\? \[y/N\] n\nNothing was changed", seen)
                        assert asked, seen
                        counts.setdefault(" ".join(words[:2]), int(asked[1]))
            self.assertEqual(self.state(node), before)
        ones = ("acl del", "admins del", "api_keys del", "config unset", "retainer clean", "rules delete", "sessions discard-user", "subscriptions del",
                "topic_metrics unregister", "trace delete")
        self.assertEqual({name: n for name, n in counts.items() if n}, {"sessions discard": 5, **dict.fromkeys(ones, 1)})

    def unchanged_by(self, node: Node, option: str, wanted: str) -> None:
        """Runs the commands with a password, a file, or a part on the command line's side, which the console leaves to the node."""
        self.populate(node)
        export, users, new = (os.path.join(node.dir, name) for name in ("export", "users", "new"))
        node.ask("export", export)
        with open(users, "w", encoding="utf-8") as file:
            file.write("user_id,password\ny,password\n")
        before = self.state(node)
        for words in ("ctl devices passwd x", "ctl devices add y password", "ctl devices del x", "ctl admins add eva password", f"ctl export {new}",
                      f"ctl backup {new}", f"ctl import {export}", f"ctl devices import {users}", "ctl acl add allow all publish eq",
                      "ctl config set mqtt.max_inflight 9", "ctl sessions purge", "ctl reload --all-nodes", "cluster init --address 127.0.0.1:1"):
            with self.subTest(words):
                done = harness.covey("--config", node.conf, *words.split(), option)
                self.assertEqual(done.returncode, 0, done)
                self.assertRegex(done.stdout, wanted)
        self.assertEqual(self.state(node), before)

    def test_help_in_a_script(self) -> None:
        self.unchanged_by(self.node(SETTINGS), "--help", "--dry-run  say what")

    def test_dry_run_in_a_script(self) -> None:
        self.unchanged_by(self.node(SETTINGS), "--dry-run", "[Ww]ould ")

    def test_dry_run_on_a_node_of_0_4_0(self) -> None:
        node = self.node(SETTINGS, start=False)
        node.program = released(RELEASE_0_4_0)
        node.start()
        self.unchanged_by(node, "--dry-run", "[Ww]ould ")

    def test_passwords_of_scripts(self) -> None:
        node = self.node({**SETTINGS, "authentication.built_in_database": True})
        for i, words in enumerate((["-secret"], ["--yes"], ["superuser"], ["--", "--help"])):
            self.assertEqual(node.cli("ctl", "devices", "add", f"d{i}", *words).stdout, "ok\n")
            self.connected(node, connect={"username": f"d{i}", "password": words[-1].encode()})

    def test_a_script_that_is_started_from_a_terminal(self) -> None:
        node = self.node({**SETTINGS, "authentication.built_in_database": True})
        ctl, script = f"{harness.program()} --config {node.conf} ctl", node.conf + ".sh"
        lines = f"{ctl} devices add kept -secret; {ctl} devices add gone secret; {ctl} devices del gone; true"
        with open(script, "w", encoding="utf-8") as file:
            file.write(lines)

        def users_after(*shell_words: str) -> list[str]:
            keyboard, terminal = os.openpty()
            self.addCleanup(os.close, keyboard)
            self.addCleanup(os.close, terminal)
            os.write(keyboard, b"n\n")
            subprocess.run(["setsid", "--ctty", "--wait", "sh", *shell_words], stdin=terminal, stdout=terminal, stderr=terminal,
                           env=harness.environment(), timeout=120, check=True)
            return re.findall("kept|gone", node.ask("devices", "list"))
        self.assertEqual(users_after("-c", lines), ["gone"])
        self.assertEqual(users_after("-u", script), ["kept"])

    def test_slips_and_answers_at_a_terminal(self) -> None:
        node = self.node(SETTINGS)
        self.populate(node)
        for words, status, wanted in (("admins add eva password viewer", 1, '"viewer" would become the <description>'),
                                      ("devices add gw superuser", 1, '"superuser" would become the <password>'),
                                      ("admins add eva password", 0, r"^Added administrator eva\.\n$"),
                                      ("devices add gw password superuser", 0, r"^Added superuser gw\.\n"),
                                      ("subscriptions add x t", 1, "A word is missing: <qos>"),
                                      ("acl list", 1, "covey ctl devices switch authorization on\n$"),
                                      (f"backup {node.dir}/backup", 0, " 1 session, 1 subscription, 5 queued messages, 1 "),
                                      ("rules delete --yes x", 0, r"^Deleted the rule x\.\n$")):
            with self.subTest(words):
                got, seen = at_terminal(node, words)
                self.assertRegex(seen, wanted)
                self.assertEqual(got, status)
        self.assertRegex(at_terminal(node, "sessions discard x", "y\n")[1], r"(?s)Messages in the session: 5 \(x\).*Deleted the session x")
        self.assertEqual(node.ask("sessions", "show", "x"), "Not Found.\n")
        with terminal(node, "ctl", "history", "crate", columns=70) as keyboard:
            self.assertLessEqual(max(map(len, read_until(keyboard, "did you mean").splitlines())), 70)

    def test_a_terminal_gets_singulars_and_the_words_of_the_manual(self) -> None:
        node = self.node()
        pump = self.connected(node, "pump", props=[(wire.SESSION_EXPIRY, 600)])
        pump.subscribe("commands/pump", 1)
        pump.disconnect()
        until(lambda: "is offline" in node.ask("why", "client", "pump"), 30, "the disconnect")
        self.connected(node).publish("commands/pump", b"", qos=1)
        node.ask("acl", "add", "allow", "user", "no rule fits", "publish", "a")
        node.ask("acl", "add", "allow", "all", "subscribe", "commands/#")
        self.assertIn("Turned authorization on for all nodes.\n", at_terminal(node, "devices switch authorization on --yes")[1])
        for words, piped, shown in (
                ("why client pump", "with 1 messages waiting.\n  - 1 messages wait in", "with 1 message waiting.\n  - 1 message waits in"),
                ("why client pump --json", "with 1 messages waiting", "with 1 messages waiting"),
                ("acl check publish a", "deny: no rule fits", "deny: no entry matches"),
                ("acl check subscribe commands/a", "allow by rule 2 of the dashboard: ", "allow by entry 2 of the built-in database: "),
                ("acl list", 'dashboard: allow user "no rule fits"', 'built-in: allow user "no rule fits"'),
                ("acl list", "deny where no rule fits", "deny where no entry matches")):
            with self.subTest(words):
                self.assertIn(piped, node.ask(*words.split()))
                self.assertIn(shown, at_terminal(node, words)[1])


if __name__ == "__main__":
    unittest.main()
