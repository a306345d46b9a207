# SPDX-License-Identifier: Apache-2.0
"""cmake/CoveyUnity.cmake on a small project: sources share a batch unless that would change their meaning."""
import glob
import os
import pathlib
import subprocess
import unittest

from harness import ROOT, scratch

HEADERS = {"one.h": "int taken(void);\nstruct pair {\n    int a;\n};\n", "other.h": "struct pair {\n    long a;\n};\n",
           "outer.h": '#include "one.h"\n', "make.h": "#define MAKE(name) static int name\n"}
# name: (a source, another source)
APART = {
    "functions": ("static int f(void)\n{\n    return 1;\n}\n", "__attribute__((unused)) static void f(int a)\n{\n}\n"),
    "variables": ("static int count;\n", "static int other, count;\n"),      # together they would compile, to one variable
    "c23": ("static alignas(8) int count;\n", "[[maybe_unused]] static int count;\n"),
    "structs": ("static struct {\n    int a;\n} state;\n", "static int (*state)(void);\n"),
    "constants": ("enum { A /* first */, B };\n", "enum e {\n    C = 1, /* a, b */\n    B,\n};\n"),
    "tags": ("enum kind { A };\n", "struct kind;\n"),
    "included": ("static int taken;\n", '#include "outer.h"\n'),
    "headers": ('#include "one.h"\n', '#include "other.h"\n'),
    "made": ('#include "make.h"\nMAKE(count);\n', "static int count;\n"),
    "libc": ("static int send;\n", "#include <sys/socket.h>\n"),
    "configured": ("#include <assert.h>\n", "#define NDEBUG\n#include <assert.h>\n"),
}
TOGETHER = {
    "plain": ('#include <stdio.h>\nstatic int a(int n)\n{\n    return n;\n}\n', "static int n;\n"),
    "forward": ("struct pair;\n", '#include "one.h"\n'),
    "macro": ("#define LIMIT 1\n", "int f(int LIMIT);\n"),
}


class Batches(unittest.TestCase):
    def test_only_sources_without_a_conflict_share_one(self) -> None:
        folder = scratch()
        files = {**HEADERS, "CMakeLists.txt": "cmake_minimum_required(VERSION 4.4)\nproject(p C)\ninclude_directories(.)\n"
                                              f'include("{ROOT}/cmake/CoveyUnity.cmake")\n'}
        for name, (first, second) in {**APART, **TOGETHER}.items():
            files.update({f"{name}_1.c": first, f"{name}_2.c": second})
            files["CMakeLists.txt"] += f"add_library({name} OBJECT {name}_1.c {name}_2.c)\n"
        for name, text in files.items():
            pathlib.Path(folder, name).write_text(text, encoding="utf-8")
        done = subprocess.run("cmake -GNinja -B build && cmake --build build", shell=True, cwd=folder, capture_output=True, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual({os.path.basename(os.path.dirname(path)) for path in glob.glob(f"{folder}/build/unity/*/*.c")}, set(TOGETHER))
