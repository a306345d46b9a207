# SPDX-License-Identifier: Apache-2.0
"""With the compiler flags of the build and the options of the tests, each kind of fault gives a report that names its line."""
import json
import os
import subprocess
import unittest
import unittest.mock

import harness
from sanitizers import Reports, is_sanitized

SOURCE = """#include <stdlib.h>
char *volatile p;
volatile int n = 2147483647;
int main(int argc, char **argv) {
    if (argv[1][0] == 'o') n += argc;
    if (argv[1][0] == 'f') p = malloc(8), free(p), n = p[0];
    if (argv[1][0] == 'l') for (int i = 0; i < 100; i++) p = malloc(8);
}
"""


class Faults(unittest.TestCase):
    def test_an_overflow_freed_memory_and_a_leak_are_reported(self) -> None:
        database = os.path.join(os.path.dirname(harness.program()), "compile_commands.json")
        if not os.path.exists(database):
            self.skipTest("the program is not in its build folder")
        with open(database, encoding="utf-8") as file:
            flags = [word for word in json.load(file)[0]["command"].split() if word.startswith(("-f", "-g", "-O"))]
        if "-fsanitize=address,undefined" not in flags:
            self.skipTest("the build has no ASan")
        self.assertTrue(is_sanitized(harness.program()), "nodes would be killed before their check for leaks")
        program = os.path.join(harness.scratch(), "faults")
        with open(f"{program}.c", "w", encoding="ascii") as file:
            file.write(SOURCE)
        subprocess.run(["cc", *flags, "-no-pie", "-o", program, f"{program}.c"], check=True)
        with unittest.mock.patch.dict(os.environ):
            reports = Reports()
            for fault, line in (("overflow", 5), ("freed", 6), ("leak", 7)):
                subprocess.run([program, fault], capture_output=True, check=False)
                self.assertIn(f"faults.c:{line}", "".join(reports.take()), fault)
            subprocess.run([program, "none"], check=True)
            self.assertEqual(reports.take(), [])
