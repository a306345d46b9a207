# SPDX-License-Identifier: Apache-2.0
"""The files of the preset release are hardened, also with the flags of a distribution. tests/release checks the released files."""
import os
import unittest
from pathlib import Path

import hardening
from engine import ROOT, run
from harness import scratch

PROJECT = f"""cmake_minimum_required(VERSION 4.4)
project(level C)
include("{ROOT}/cmake/CoveyHardening.cmake")
add_executable(level level.c)
target_compile_options(level PRIVATE -Werror)
"""
SOURCE = "int main(void) { return _FORTIFY_SOURCE; }\n"


class TestHardening(unittest.TestCase):
    def test_the_program(self) -> None:
        self.assertEqual(hardening.missing(f"{ROOT}/build/release/covey"), [])

    def test_the_example_plugin(self) -> None:
        self.assertEqual(hardening.missing(f"{ROOT}/build/release/stamp.so", is_program=False), [])

    def test_a_program_without_protections_is_found(self) -> None:
        folder = scratch()
        Path(folder, "a.c").write_text("int main(void) { return 0; }\n", encoding="ascii")
        run("cc", "-no-pie", "-fno-stack-protector", "-Wl,-z,norelro,-z,lazy,-z,execstack", "a.c", cwd=folder)
        self.assertLessEqual({"position independence", "RELRO", "BIND_NOW", "non-executable stack", "stack protector", "_FORTIFY_SOURCE",
                              "control-flow protection"}, set(hardening.missing(f"{folder}/a.out")))

    def test_the_level_of_a_distribution_stays(self) -> None:
        folder = scratch()
        Path(folder, "CMakeLists.txt").write_text(PROJECT, encoding="utf-8")
        Path(folder, "level.c").write_text(SOURCE, encoding="ascii")
        for flags, level in (("", 2), ("-Wp,-U_FORTIFY_SOURCE,-D_FORTIFY_SOURCE=3", 3), ("-D_FORTIFY_SOURCE=1", 1)):
            run("cmake", "-G", "Ninja", "-S", folder, "-B", folder, "-DCOVEY_HARDEN=ON", "-DCMAKE_BUILD_TYPE=Release", f"-DCMAKE_C_FLAGS={flags}")
            run("cmake", "--build", folder)
            self.assertEqual(run(os.path.join(folder, "level"), check=False).returncode, level, flags)
