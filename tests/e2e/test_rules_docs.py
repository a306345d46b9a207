# SPDX-License-Identifier: Apache-2.0
"""Every configuration in the pages on rules, connectors and bridges is one that a node takes."""
import json
import os
import re
import subprocess

import harness
from harness import Case, covey


class Documents(Case):
    def test_the_conversion_gives_what_its_page_says(self) -> None:
        self.needs_covey()
        with open(os.path.join(harness.ROOT, "docs", "guide", "rule-examples.md"), encoding="utf-8") as file:
            ((sql, payload, result),) = re.findall(r"(?s)(SELECT round[^\n]*).*?`(.*?)` becomes `(.*?)`", file.read().replace("```", ""))
        asked = json.dumps({"sql": sql, "input": {"topic": "house/a/temperature", "payload": payload}})
        self.assertRegex(subprocess.check_output([harness.program(), "rules", "eval"], input=asked, text=True, timeout=60), rf'"celsius": ?{result}\b')

    def test_the_examples_are_good(self):
        self.needs_covey()
        blocks = []
        for page in ("guide/rules.md", "guide/rule-examples.md", "guide/connectors.md", "guide/bridges.md", "guide/mqtt-connector.md"):
            with open(os.path.join(harness.ROOT, "docs", page), encoding="utf-8") as file:
                blocks += re.findall(r"```yaml\n(.*?)```", file.read(), re.S)
        self.assertGreaterEqual(len(blocks), 10)
        path = os.path.join(harness.scratch(), "covey.yaml")
        for block in blocks:
            with open(path, "w", encoding="utf-8") as file:
                file.write(block)
            done = covey("check-config", "--config", path)
            self.assertEqual(done.returncode, 0, block + done.stdout + done.stderr)
            self.assertNotRegex(done.stderr, "ignored:|is no placeholder", block)
