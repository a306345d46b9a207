# SPDX-License-Identifier: Apache-2.0
"""jq() in rules: its results, and that a program reaches neither files nor the environment and cannot run without bound."""
import json
import os
import signal
import subprocess
import unittest
from typing import Any

from api import ApiCase
from harness import environment, program, scratch, until

TOO_MUCH = "the rule needs too much work for this message"
VERSION = r"jq 1\.(6|7 or later)"


def evaluate(*cases: tuple[str, str], env: dict[str, str] | None = None, cwd: str | None = None) -> list[Any]:
    """The value or the error of each (expression, payload), all in one process."""
    lines = "".join(json.dumps({"sql": f"SELECT {sql} AS x FROM t", "input": {"topic": "t", "payload": payload}}) + "\n"
                    for sql, payload in cases)
    done = subprocess.run([program(), "rules", "eval"], input=lines, stdout=subprocess.PIPE, encoding="utf-8", timeout=120,
                          env={**environment(), **(env or {})}, cwd=cwd, check=True)
    return [answer["got"]["x"] if "got" in answer else answer["why"] for answer in map(json.loads, done.stdout.splitlines())]


def jq_processes(parent: int) -> list[int]:
    found = subprocess.run(["ps", "-o", "pid=,args=", "--ppid", str(parent)], stdout=subprocess.PIPE, text=True, check=False)
    return [int(line.split()[0]) for line in found.stdout.splitlines() if line.endswith("jq-host")]


class Programs(unittest.TestCase):
    def test_results(self) -> None:
        self.assertEqual(evaluate(("jq('.t, .t * 1.8 + 32', payload)", '{"t": 10}'),
                                  ("jq('map(select(. > 1)) | {sum: add}', payload.l, 5000)", '{"l": [1, 2, 3]}'),
                                  ("jq('.[] | ascii_upcase', payload)", '["a", "é\\u0000"]'),
                                  ("jq('.[] | ascii_upcase', payload)", "[]"),
                                  ("jq('', payload)", "7")),
                         [[10, 50], [{"sum": 5}], ["A", "é\0"], [], [7]])

    def test_errors(self) -> None:
        self.assertEqual(evaluate(("jq('.a', payload)", "not json"), ("jq('.a', payload)", "[1]"), ("jq('.a', payload)", '{"a": 1}'),
                                  ("jq('$v', payload)", "1"), ("jq('error({a: 1})', payload)", "1"), ("jq('.a', payload, 0)", "{}")),
                         ["jq(): the input is no JSON", 'jq(): Cannot index array with string "a"', [1],
                          "jq(): $v is not defined", 'jq(): {"a":1}', "jq(): the timeout is at least 1 ms"])

    def test_a_program_reads_no_file_and_no_environment(self) -> None:
        folder = scratch()
        for name, text in (("data.json", '"hush"'), ("lib.jq", 'def hush: "hush";'), (".jq", 'def hush: "hush";')):
            with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
                file.write(text)
        programs = ("env, $ENV", 'import "data" as $d {search: "./"}; $d', 'include "lib" {search: "./"}; hush', "hush",
                    '"lib" | modulemeta', "input")
        got = evaluate(*((f"jq('{text}', payload)", "1") for text in programs), env={"HOME": folder, "SECRET": "hush"}, cwd=folder)
        self.assertEqual(got[0], [{}, {}])
        for answer, cause in zip(got[1:], ("unexpected import", "unexpected include", "hush/0 is not defined", "modules are not available", "jq(): ")):
            self.assertIsInstance(answer, str)
            self.assertIn(cause, answer)

    def test_a_program_is_bounded_and_the_next_one_runs(self) -> None:
        got = evaluate(("jq('def f: f; f', payload)", "1"), ("jq('def f: f; f', payload, 20)", "1"),
                       ("jq('reduce range(30) as $i (\"abcdefgh\"; . + .) | length', payload)", "1"), ("jq('. + 1', payload)", "1"))
        self.assertRegex(got[0], f"^{TOO_MUCH}: {VERSION} does not finish$")
        self.assertRegex(got[1], rf"^jq\(\): the program takes longer than its timeout \({VERSION}\)$")
        self.assertRegex(got[2], f"the program needs too much memory, or has crashed jq|{TOO_MUCH}")
        self.assertEqual(got[3], [2])


class InANode(ApiCase):
    def test_a_rule_with_jq(self) -> None:
        node = self.api_node()
        self.refused(node.api.post("/rules", {"id": "bad", "sql": "SELECT jq('nothing(1)', payload) FROM t"}), 400, "BAD_REQUEST",
                     "sql: line 1, column 11: jq(): nothing/1 is not defined (jq 1.")
        rule = {"id": "each", "sql": "FOREACH jq('.l[] | {v: (. * 2)}', payload) DO item.v AS v FROM t",
                "actions": [{"function": "republish", "args": {"topic": "out", "payload": "${v}"}}]}
        self.assertEqual(node.api.post("/rules", rule).status, 201)
        self.assertEqual(jq_processes(node.process.pid), [])
        listener, sender = self.connected(node, "listener"), self.connected(node, "s1")
        listener.subscribe("out")
        sender.publish("t", b'{"l": [1, 2]}')
        self.assertEqual([listener.recv_publish().payload for _ in range(2)], [b"2", b"4"])

        (helper,) = jq_processes(node.process.pid)
        with open(f"/proc/{helper}/limits", encoding="utf-8") as file:
            self.assertRegex(file.read(), r"Max open files +0 +0 ")
        os.kill(helper, signal.SIGKILL)
        until(lambda: not jq_processes(node.process.pid), 20, node.log)
        sender.publish("t", b'{"l": [3]}')
        self.assertEqual(listener.recv_publish().payload, b"6")
