# SPDX-License-Identifier: Apache-2.0
"""The SQL of the whole program: statements as EMQX's users write them, the system's time zones, and the budget of work."""
import json
import subprocess
import unittest

from harness import environment, program
from test_rules_jq import TOO_MUCH, evaluate


class Statements(unittest.TestCase):
    def test_expressions_of_emqx(self) -> None:
        cases = [("payload < 10", " 6.3", True),
                 ("float(payload)", " 6.3\n", 6.3),
                 ("format_date('second', '+08', '%H:%M', 0)", "", "08:00"),
                 ("format_date('second', '+08:20:30', '%H:%M:%S', 0)", "", "08:20:30"),
                 ("format_date('second', 'Europe/Berlin', '%H', 1782864000)", "", "02"),
                 ("timezone_to_offset_seconds('+08:00')", "", 28800),
                 ("eq(8, '8')", "", False),
                 ("contains(8, ['8'])", "", False),
                 ("payload.s[payload.i]", '{"s": [4, 5], "i": 2}', 5)]
        for (sql, _, expected), got in zip(cases, evaluate(*(case[:2] for case in cases)), strict=True):
            with self.subTest(sql):
                self.assertEqual(got, expected)

    def test_a_payload_cannot_keep_a_worker(self) -> None:
        self.assertEqual(evaluate((r"regex_extract(payload, '(\w+)=(\d+)')", "a" * 40000 + "=x")), [TOO_MUCH])

    def test_a_long_sum_is_parsed_in_linear_time(self) -> None:
        """The limit is processor time, which a busy machine does not use up, and a hundred times what is needed."""
        line = json.dumps({"sql": f"SELECT 1{'+1' * 30000} AS x FROM t", "input": {"topic": "t", "payload": ""}})
        done = subprocess.run(["prlimit", "--cpu=5", program(), "rules", "eval"], input=line + "\n", stdout=subprocess.PIPE, text=True,
                              env=environment(), check=True)
        self.assertEqual(json.loads(done.stdout)["got"], {"x": 30001})
