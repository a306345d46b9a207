# SPDX-License-Identifier: Apache-2.0
"""deploy/quickstart in a fresh clone. What Debian and npm have to provide is installed here already, so neither is asked;
tests/e2e/fresh-machine does the same on a bare Debian."""
import hashlib
import os
import re
import shutil
import socket
import subprocess
import unittest

import harness
import netns
from harness import ROOT, Case, Output

# For OtherDistribution: the programs that a build needs, without Node.js.
BUILD_TOOLS = {"cc": "echo __clang_major__ 16", "cmake": "echo cmake version 4.4.0",
               **dict.fromkeys("ar ninja pkg-config protoc-c re2c bison openssl".split(), "")}


class Quickstart(Case):
    @classmethod
    def setUpClass(cls):
        if harness.is_mosquitto():
            raise unittest.SkipTest("about Covey only")
        cls.clone = os.path.join(harness.scratch("covey-clone-"), "covey")
        os.makedirs(cls.clone)
        # The files as they are, committed or not: what would be cloned after the next commit.
        listing = subprocess.run(["git", "-C", ROOT, "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                                 capture_output=True, check=True).stdout.decode().split("\0")
        for name in filter(None, listing):
            if os.path.isfile(os.path.join(ROOT, name)):
                os.makedirs(os.path.dirname(os.path.join(cls.clone, name)), exist_ok=True)
                shutil.copy2(os.path.join(ROOT, name), os.path.join(cls.clone, name))
        cls.lend_npm_packages()
        # A developer's build folder keeps its options, so the compiler's cache serves. tests/release builds without one.
        os.makedirs(f"{cls.clone}/build/release")
        with open(f"{cls.clone}/build/release/CMakeCache.txt", "w", encoding="ascii") as file:
            file.write("COVEY_ONE_BUILD:BOOL=OFF\n")
        cls.offset = cls.free_offset()
        cls.addClassCleanup(cls.run_it, "--stop")

    @classmethod
    def lend_npm_packages(cls):
        """The build of the release has installed them with the script that quickstart calls."""
        dashboard = os.path.join("node", "admin", "dashboard")
        modules = os.path.join(ROOT, dashboard, "node_modules")
        if not subprocess.run(["cmp", "-s", f"{modules}/.covey-lock", f"{ROOT}/{dashboard}/package-lock.json"], check=False).returncode:
            os.symlink(modules, os.path.join(cls.clone, dashboard, "node_modules"))

    @staticmethod
    def free_offset():
        """The ports must stay free for minutes, also while the node is stopped. So none of them is in 19300-19999, where
        other tests take theirs (Port), or above 32767, where the kernel takes those of outgoing connections."""
        for offset in range(12000, 14000, 7):
            try:
                socks = [socket.create_server(("127.0.0.1", port + offset)) for port in (1883, 8883, 8083, 8084, 18083)]
            except OSError:
                continue
            for sock in socks:
                sock.close()
            return offset
        raise RuntimeError("no free ports")

    @classmethod
    def run_it(cls, *options, machine=()):
        # Its compiler may know the files from the release that the tests have built (tests/runner.py).
        env = harness.environment({"CCACHE_BASEDIR": cls.clone, "CCACHE_NOHASHDIR": "1", **harness.FULL_HASH_COST})
        return subprocess.run([*machine, os.path.join(cls.clone, "deploy", "quickstart"), *options], capture_output=True, text=True,
                              stdin=subprocess.DEVNULL, env=env, timeout=500, check=False)

    def test_from_a_clone_to_a_first_message(self):
        help_text = self.run_it("--help")
        self.assertEqual((help_text.returncode, help_text.stderr), (0, ""))
        self.assertEqual(self.run_it("--stop").stdout, "Covey is not running.\n")

        # A port that is taken is told before anything is started, and other ports can be chosen then.
        with socket.create_server(("127.0.0.1", 8083 + self.offset)):
            done = self.run_it("--port-offset", str(self.offset))
            self.assertEqual(done.returncode, 1, done)
            self.assertIn(f"Port {8083 + self.offset} is taken", done.stderr)
            self.assertRegex(done.stdout, r"(?ms)^Building Covey on .*^Built in \d+ s")

        first = self.run_it("--port-offset", str(self.offset))
        self.assertEqual(first.returncode, 0, first)
        self.assertRegex(first.stdout, r"(?m)^Covey is running \(pid \d+\)\.$")
        self.assertEqual(first.stderr, "")
        self.assertLess(len(first.stdout.split("\n")), 25, "short enough to be read")
        self.try_what_it_says(first.stdout)
        self.try_tls()
        self.try_ctl(first.stdout)

        again = self.run_it()
        self.assertIn("Covey is running already", again.stdout)
        self.assertNotIn("Building", again.stdout)

        self.assertIn("Covey is stopped.", self.run_it("--stop").stdout)
        self.assertFalse(harness.accepts(1883 + self.offset))
        third = self.run_it()
        self.assertRegex(third.stdout, r"Covey is running \(pid \d+\)")
        self.assertNotIn("Building", third.stdout)

        ignored = subprocess.run(["git", "-C", self.clone, "init", "-q"], check=True)
        self.assertEqual(ignored.returncode, 0)
        status = subprocess.run(["git", "-C", self.clone, "status", "--short", "--", "data", "build"], capture_output=True,
                                text=True, check=True)
        self.assertEqual(status.stdout, "", "what it makes is no part of the tree")

    def try_what_it_says(self, text, machine=()):
        """The two commands as they are printed, pasted."""
        sub, pub = re.findall(r"(?m)^  (mosquitto_[sp]ub .*)$", text)
        output = Output([*machine, "stdbuf", "-oL", *sub.split(), "-d"])
        self.addCleanup(output.end)
        output.wait_for_line("Subscribed")
        subprocess.run([*machine, "sh", "-c", pub], check=True, timeout=20)
        output.wait_for(lambda lines: "hello" in lines, what="hello")

    def try_ctl(self, text):
        """The line that makes `covey` a command, pasted anywhere. There is an example of a plugin to start."""
        printed = re.search(r"(?m)^  (export PATH=.*)$", text)[1]
        done = subprocess.run(f"{printed}; covey ctl status && covey ctl plugins list && covey ctl plugins start stamp", shell=True, cwd="/",
                              env=harness.environment(), capture_output=True, text=True, timeout=60, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""), printed)
        self.assertIn("is started", done.stdout)
        self.assertRegex(done.stdout, r"Plugin\(stamp, .*state=stopped\)\nPlugin stamp loaded successfully\.\n$")

    def test_open_to_others(self):
        """TLS for a server's address, with a first user, used from another machine; what worked without a password before does
        not any more."""
        bridge = netns.Bridge("10.77.3")
        self.addCleanup(bridge.remove)
        address = "10.77.3.2"
        server, phone = (["ip", "netns", "exec", bridge.space(ip)] for ip in (address, "10.77.3.3"))
        is_known = os.path.exists(os.path.join(self.clone, "data", "covey.yaml"))
        # What it installs and builds needs a network.
        self.assertEqual(self.run_it(*(() if is_known else ("--port-offset", str(self.offset)))).returncode, 0)
        self.run_it("--stop")
        self.addCleanup(self.run_it, "--stop")
        self.assertEqual(self.run_it(machine=server).returncode, 0)
        done = self.run_it("--public", address, machine=server)
        self.assertEqual((done.returncode, done.stderr), (0, ""), done)
        user, password = re.search(r"(?m)^  user, password +(\w+), (\S+)$", done.stdout).groups()
        tls = ["--cafile", f"{self.clone}/data/certs/ca.pem", "-h", address, "-p", str(8883 + self.offset)]

        def publish(machine, *words):
            return subprocess.run([*machine, "mosquitto_pub", "-t", "test", "-m", "x", "-q", "1", *words], capture_output=True,
                                  timeout=20, check=False).returncode
        self.assertEqual(publish(phone, *tls, "-u", user, "-P", password), 0)
        self.assertNotEqual(publish(phone, *tls), 0)
        self.assertNotEqual(publish(server, "-p", str(1883 + self.offset)), 0)
        self.assertNotEqual(publish(phone, "-h", address, "-p", str(1883 + self.offset), "-u", user, "-P", password), 0,
                            "without TLS this machine only")
        self.try_what_it_says(done.stdout, server)
        again = self.run_it("--public", address, machine=server)
        self.assertIn(f"{user}, {password}", again.stdout)
        self.assertIn("Covey is running already", again.stdout)
        self.run_it("--stop")
        plain = self.run_it(machine=server)
        self.assertIn("The node stays open to other machines", plain.stdout)
        self.assertIn(f"{address}, {8883 + self.offset}", plain.stdout)
        self.try_what_it_says(plain.stdout, server)

    def try_tls(self):
        done = subprocess.run(["mosquitto_pub", "--cafile", f"{self.clone}/data/certs/ca.pem", "-h", "localhost", "-p",
                               str(8883 + self.offset), "-t", "test", "-m", "x", "-q", "1"], capture_output=True, text=True,
                              timeout=20, check=False)
        self.assertEqual((done.returncode, done.stderr), (0, ""))


class OtherDistribution(Case):
    """A machine without apt, and a program that only pretends to be built."""

    def quickstart(self, programs: dict[str, str], *options: str, **env: str) -> subprocess.CompletedProcess[str]:
        return self.script("quickstart", programs, *options, **env)

    def script(self, path: str, programs: dict[str, str], *options: str, **env: str) -> subprocess.CompletedProcess[str]:
        """Runs a script of deploy with nothing in PATH but basic tools and these shell scripts."""
        clone, tools = harness.scratch(), harness.scratch()
        shutil.copytree(f"{ROOT}/deploy", f"{clone}/deploy")
        for name in "bash cat dirname grep mkdir mktemp nproc rm sed sort tail tr true".split():
            os.symlink(shutil.which(name), f"{tools}/{name}")
        for name, text in programs.items():
            with open(f"{tools}/{name}", "w", encoding="ascii") as file:
                file.write(f"#!/bin/sh\n{text}\n")
            os.chmod(f"{tools}/{name}", 0o755)
        return subprocess.run([f"{clone}/deploy/{path}", *options], env={"PATH": tools, **env}, capture_output=True, text=True,
                              timeout=60, check=False)

    def test_an_unsupported_system_is_named_before_anything_is_installed(self) -> None:
        for glibc, env, text in (("2.36", {"HOSTTYPE": "arm"}, "64-bit"), ("2.36", {"OSTYPE": "linux-musl"}, "with glibc"),
                                 ("2.36", {"OSTYPE": "darwin24"}, "needs Linux")):
            done = self.quickstart({"getconf": f"echo glibc {glibc}", "apt-get": "exit 1", "dpkg-query": "exit 1"}, **env)
            self.assertEqual((done.returncode, done.stdout), (1, ""))
            self.assertRegex(done.stderr, f"^.*{text}.*\nNothing was installed")

    def test_an_old_system_needs_apt(self) -> None:
        done = self.quickstart({"getconf": "echo glibc 2.34"})
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, "^.*too old.*\nNothing was installed")

    def test_an_old_system_is_told_first_what_will_be_installed(self) -> None:
        """tests/e2e/fresh-machine --debian-11 goes on from there."""
        done = self.quickstart({"getconf": "echo glibc 2.35", "apt-get": "exit 1", "dpkg-query": "exit 1", "id": "echo 1000"})
        self.assertRegex(done.stdout, r"(?s)glibc 2\.35.*on this system: mmdebstrap .* mosquitto-clients\n  in \S+/build/chroot: Debian 12")
        self.assertEqual((done.returncode, done.stderr), (1, "That needs root. Nothing was installed.\n"))

    def test_old_build_tools_are_named_before_anything_is_installed(self) -> None:
        done = self.quickstart({"cc": "echo __clang_major__ 12", "cmake": "echo cmake version 3.25.1", "apt-get": "exit 1", "dpkg-query": "exit 1"})
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, r"^Covey is built with.*\n  GCC 16.*cc is GCC 12\n  CMake 4.4.*3.25.1\n.*micromamba.*\n$")

    def test_all_that_is_missing_is_named_before_the_build(self) -> None:
        done = self.quickstart({name: BUILD_TOOLS[name] for name in ("cc", "cmake", "ninja")})
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        for text in ("ar (Debian's package: binutils)", "bison", "openssl"):
            self.assertIn(text, done.stderr)
        self.assertNotIn("ninja", done.stderr)

    def test_a_dashboard_that_cannot_be_built_is_named(self) -> None:
        cmake = """echo cmake version 4.4.0
            [ "$1" != --preset ] || { mkdir -p build/release; echo "$4" | sed "s/-D//; s/=/:STRING=/" >build/release/CMakeCache.txt; }"""
        done = self.quickstart({**BUILD_TOOLS, "cmake": cmake, "node": "echo v18.20.4", "npm": ""})
        self.assertRegex(done.stdout, r"This covey has no dashboard.*\n.*\n +Node.js 26 with npm: node is Node.js 18.20.4\n.*micromamba")

    def test_a_build_folder_forgets_a_compiler_that_is_too_old(self) -> None:
        for version, is_kept in ((12, False), (16, True)):
            built = harness.scratch()
            with open(f"{built}/CMakeCache.txt", "w", encoding="utf-8") as file:
                file.write("CMAKE_C_COMPILER:FILEPATH=earlier\n")
            self.script("quickstart.d/compile", {**BUILD_TOOLS, "earlier": f"echo __clang_major__ {version}"}, built)
            self.assertEqual(os.path.exists(f"{built}/CMakeCache.txt"), is_kept)

    def test_a_cluster_is_not_built_without_libraft(self) -> None:
        done = self.quickstart(BUILD_TOOLS, "--cluster")
        self.assertEqual(done.returncode, 1)
        self.assertIn("Set DEBIAN_MIRROR", done.stdout)
        self.assertIn("A cluster needs libraft", done.stderr)
        self.assertNotIn("Building Covey", done.stdout)


class RaftSource(Case):
    """tests/e2e/fresh-machine --without-raft-package builds the real source."""

    def refused(self, prefix: str, env: dict[str, str], origin: str) -> None:
        done = subprocess.run([f"{ROOT}/deploy/packages/raft-source", prefix], env={**os.environ, **env}, capture_output=True, text=True,
                              timeout=60, check=False)
        self.assertEqual(done.returncode, 1, done)
        self.assertRegex(done.stderr, f"{re.escape(origin)} does not have the SHA-256 checksum")
        self.assertFalse(os.path.exists(f"{prefix}/lib"))

    def test_a_file_with_another_checksum_is_refused_wherever_it_comes_from(self) -> None:
        top, name = harness.scratch(), "raft_0.22.1.orig.tar.gz"
        files = {f"debian/pool/main/r/raft/{name}": "a", f"ubuntu/pool/universe/r/raft/{name}": "b", f"by-hand/{name}": "c",
                 "ubuntu/dists/noble/universe/binary-all/Packages": "Package: a\n", "lists/partial/empty": "",
                 "sources.list": f"deb [trusted=yes arch=all] copy:{top}/ubuntu noble universe\n",
                 "apt.conf": f'Dir::Etc::sourcelist "{top}/sources.list"; Dir::Etc::sourceparts "-"; Dir::Etc::parts "-"; Dir::Cache "{top}";\n'
                             f'Dir::State::lists "{top}/lists"; APT::Sandbox::User root;\n'}
        index = files["ubuntu/dists/noble/universe/binary-all/Packages"].encode()
        files["ubuntu/dists/noble/Release"] = ("Label: Ubuntu\nCodename: noble\nComponents: universe\nDate: Thu, 25 Apr 2024 15:10:33 UTC\n"
                                               f"SHA256:\n {hashlib.sha256(index).hexdigest()} {len(index)} universe/binary-all/Packages\n")
        for path, text in files.items():
            os.makedirs(os.path.dirname(f"{top}/{path}"), exist_ok=True)
            with open(f"{top}/{path}", "w", encoding="utf-8") as file:
                file.write(text)
        apt = {"APT_CONFIG": f"{top}/apt.conf"}
        subprocess.run(["apt-get", "-qq", "update"], env={**os.environ, **apt}, check=True, timeout=60)
        self.refused(f"{top}/a", apt, f"/ubuntu/pool/universe/r/raft/{name}")
        self.refused(f"{top}/b", {**apt, "DEBIAN_MIRROR": f"copy:{top}/debian/"}, f"/debian/pool/main/r/raft/{name}")
        self.refused(f"{top}/by-hand", apt, f"/by-hand/{name}")


class Certificates(Case):
    def test_kept_while_good_and_made_anew_on_demand(self):
        folder = harness.scratch("covey-certs-")
        make = [os.path.join(ROOT, "deploy", "make-certs")]
        subprocess.run([*make, folder, "broker.example", "10.1.2.3"], check=True)
        text = subprocess.run(["openssl", "x509", "-in", f"{folder}/server.pem", "-noout", "-ext", "subjectAltName"],
                              capture_output=True, text=True, check=True).stdout
        for name in ("DNS:localhost", "IP Address:127.0.0.1", "DNS:broker.example", "IP Address:10.1.2.3"):
            self.assertIn(name, text)
        self.assertEqual(os.stat(f"{folder}/server.key").st_mode & 0o777, 0o600)

        def content():
            with open(f"{folder}/server.pem", encoding="utf-8") as file:
                return file.read()
        before = content()
        subprocess.run([*make, folder], check=True)
        self.assertEqual(content(), before)
        subprocess.run([*make, "--force", folder], check=True)
        self.assertNotEqual(content(), before)


if __name__ == "__main__":
    unittest.main()
