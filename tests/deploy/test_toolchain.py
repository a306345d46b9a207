# SPDX-License-Identifier: Apache-2.0
"""deploy/packages/toolchain on machines whose tools are shell scripts. With conda-forge's real packages it runs in
`tests/run image` and `tests/run platforms`."""
import json
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from engine import ROOT, run
from harness import scratch
from programs import LAST_RELEASE

NEW = {"cc": "echo __clang_major__ 16", "cmake": "echo cmake version 4.10.0", "node": "echo v26.1.0", "npm": ""}
OLD = {"cc": "echo __clang_major__ 12", "cmake": "echo cmake version 3.25.1", "node": "echo v18.20.4", "npm": ""}
# Makes the files that the script adapts. Each program prints its arguments.
MICROMAMBA = r"""for package; do [ "$last" != --prefix ] || prefix=$package; last=$package; done
echo "$package" >>"$HOME/fetched"
gcc=$(uname -m)-conda-linux-gnu
mkdir -p "$prefix/bin" "$prefix/lib/gcc/$gcc/16.2.0"
: >"$prefix/lib/gcc/$gcc/16.2.0/builtin.specs"
for name in cmake node "$gcc-gcc"; do printf '#!/bin/sh\necho conda "$@"\n' >"$prefix/bin/$name"; chmod +x "$prefix/bin/$name"; done
[ -z "$FAILING" ]"""


class TestToolchain(unittest.TestCase):
    def setUp(self) -> None:
        self.home = Path(scratch())
        self.clone = self.home / "a clone"
        shutil.copytree(f"{ROOT}/deploy/packages", self.clone / "deploy/packages")

    def toolchain(self, programs: dict[str, str], *words: str, **env: str) -> subprocess.CompletedProcess[str]:
        tools = Path(scratch())
        for name in "cat chmod dirname flock grep ln mkdir mv rm sed sh sort true uname".split():
            (tools / name).symlink_to(str(shutil.which(name)))
        for name, text in programs.items():
            (tools / name).write_text(f"#!/bin/sh\n{text}\n", encoding="ascii")
            (tools / name).chmod(0o755)
        return run(f"{self.clone}/deploy/packages/toolchain", *words, env={"PATH": str(tools), "HOME": str(self.home), **env}, check=False)

    def fetched(self) -> list[str]:
        return re.findall(r"(?m)^[a-z]+", (self.home / "fetched").read_text(encoding="ascii"))

    def test_a_machine_with_the_tools_is_left_as_it_is(self) -> None:
        done = self.toolchain({**NEW, "micromamba": MICROMAMBA}, "sh", "-c", 'echo "${CC-unset} $PATH"; exit 7')
        self.assertEqual((done.returncode, done.stderr), (7, ""))
        self.assertRegex(done.stdout, r"^unset [^:]+\n$")
        self.assertEqual((os.listdir(self.home), os.listdir(self.clone)), (["a clone"], ["deploy"]))

    def test_without_micromamba_all_that_is_missing_is_named(self) -> None:
        done = self.toolchain({"cc": "echo 14 4", "cmake": "echo cmake version 4.3.9"}, "sh", "-c", "echo ran")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, r"Clang 22: cc is Clang 14\n  CMake 4.4: cmake is CMake 4.3.9\n  Node.js 26 with npm: there is no node.*\n.*micromamba")
        (heading,) = re.findall(r'See "(.*)" in docs/guide/install.md', done.stderr)
        self.assertIn(f"\n## {heading}\n", Path(ROOT, "docs/guide/install.md").read_text(encoding="utf-8"))

    def test_only_what_is_too_old_is_fetched_and_only_once(self) -> None:
        machine = {**NEW, "cmake": OLD["cmake"]}
        for programs in ({**machine, "micromamba": MICROMAMBA}, machine):
            self.assertEqual(self.toolchain(programs, "sh", "-c", "cmake; node").stdout, "conda\nv26.1.0\n")
        self.assertEqual(self.fetched(), ["cmake"])

    def test_fetched_tools_do_not_hide_those_of_the_machine(self) -> None:
        self.assertEqual(self.toolchain({**NEW, "micromamba": MICROMAMBA}, "--own", "cc").stdout, "conda --sysroot=/\n")
        self.assertEqual(self.fetched(), ["gcc", "cmake", "nodejs"])
        self.assertEqual(self.toolchain(NEW, "cc").stdout, "__clang_major__ 16\n")

    def test_fetched_tools_work_at_another_place(self) -> None:
        self.toolchain({**OLD, "micromamba": MICROMAMBA}, "true")
        self.clone = self.clone.rename(self.home / "moved")
        self.assertEqual(self.toolchain(OLD, "sh", "-c", "cc a.c; cmake; node").stdout, "conda --sysroot=/ a.c\nconda\nconda\n")

    def test_a_new_compiler_beside_an_old_cc_is_taken(self) -> None:
        for name, text in (("gcc", NEW["cc"]), ("gcc-16", NEW["cc"]), ("clang-22", "echo 22 4")):
            self.assertEqual(self.toolchain({**OLD, name: text}, "--only", "cc", "sh", "-c", "echo $CC").stdout, f"{name}\n")

    def test_a_fetched_gcc_stays_when_a_clang_is_installed(self) -> None:
        self.toolchain({**OLD, "micromamba": MICROMAMBA}, "true")
        self.assertEqual(self.toolchain({**OLD, "clang-22": "echo 22 4"}, "sh", "-c", "${CC:-cc}").stdout, "conda --sysroot=/\n")

    def test_the_lists_of_the_last_release_are_still_there(self) -> None:
        released = run("git", "-C", ROOT, "ls-tree", "--name-only", f"{LAST_RELEASE}:deploy/packages").stdout.split()
        self.assertIn("dashboard.txt", released)
        self.assertEqual(set(released) - set(os.listdir(f"{ROOT}/deploy/packages")), set())

    def test_the_compiler_that_cc_names_is_never_replaced(self) -> None:
        done = self.toolchain({**NEW, "mine": OLD["cc"], "micromamba": MICROMAMBA}, "true", CC="mine -m64")
        self.assertEqual((done.returncode, os.listdir(self.clone)), (1, ["deploy"]))
        self.assertIn("mine -m64 is GCC 12", done.stderr)

    def test_a_download_that_has_failed_is_made_again(self) -> None:
        machine = {**NEW, "node": OLD["node"], "micromamba": MICROMAMBA}
        done = self.toolchain(machine, "node", FAILING="yes")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn("could not fetch Node.js 26", done.stderr)
        self.assertEqual((self.toolchain(machine, "node").stdout, self.fetched()), ("conda\n", ["nodejs", "nodejs"]))

    def test_the_versions_are_those_that_the_build_requires(self) -> None:
        def text(path: str) -> str:
            return Path(ROOT, path).read_text(encoding="utf-8")
        gcc, clang = re.findall(r"CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL (\d+)", text("cmake/CoveyOptions.cmake"))[:2]
        (cmake,) = re.findall(r"cmake_minimum_required\(VERSION ([\d.]+)\)", text("CMakeLists.txt"))
        node = re.findall(r"\d+", json.loads(text("node/admin/dashboard/package.json"))["engines"]["node"])[0]
        self.assertIn(f"GCC={gcc} CLANG={clang} CMAKE={cmake} NODE={node}", text("deploy/packages/toolchain").splitlines())
