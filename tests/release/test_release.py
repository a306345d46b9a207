# SPDX-License-Identifier: Apache-2.0
"""What deploy/release has written, and a clone, as a new user meets them. Each node has a network of its own, so the
README's commands run with their default ports."""
import glob
import os
import re
import shutil
import subprocess
import unittest
from collections.abc import Callable
from pathlib import Path

import hardening
from engine import CACHE, ROOT, Engine, make_base_tar, run
from harness import scratch, until

HERE = os.path.dirname(os.path.abspath(__file__))
RELEASE = os.environ["COVEY_RELEASE"]
WAIT = 120      # an emulated node starts slowly
NAME = "covey-release-test"
ARCHES = ("amd64", "arm64")


def released(pattern: str) -> str:
    (path,) = glob.glob(os.path.join(RELEASE, pattern))
    return path


def documented(page: str, pattern: str) -> list[str]:
    with open(os.path.join(ROOT, page), encoding="utf-8") as file:
        return re.findall(pattern, file.read(), re.M)


def ten_minutes(enter: Callable[[], list[str]], password: str, restart: Callable[[], object]) -> None:
    """The README's steps in the dashboard, then its demonstration with a restart of this one node in place of a lost node. enter()
    gives the way into the node's network."""
    run(*enter(), "node", os.path.join(HERE, "ten_minutes.js"), env=dict(os.environ, DASHBOARD_PASSWORD=password))
    subscribe, publish, collect = (re.sub(r"-p \d+ ", "", line) for line in documented("README.md", r"^(mosquitto_[sp]ub .*orders/.*?) +# "))
    run(*enter(), "sh", "-c", f"{subscribe} && {publish}")
    restart()
    assert run(*enter(), "sh", "-c", collect, timeout=WAIT).stdout == "first\n"


class TestFiles(unittest.TestCase):
    def test_the_checksums_cover_all_files(self) -> None:
        checked = run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=RELEASE).stdout
        self.assertEqual(sorted(re.findall(r"(?m)^(.*): OK$", checked)), sorted(set(os.listdir(RELEASE)) - {"SHA256SUMS"}))

    def test_the_files_are_those_of_the_manual(self) -> None:
        version = os.path.basename(released("covey-*.tgz")).removeprefix("covey-").removesuffix(".tgz")
        names = documented("docs/internals/releasing.md", r"^\| `(covey\S+|install\.sh|SHA256SUMS)` \|")
        self.assertEqual(set(os.listdir(RELEASE)), {name.replace("VERSION", version).replace("ARCH", arch) for name in names for arch in ARCHES})

    def test_the_programs_and_plugins_are_hardened_and_stripped(self) -> None:
        """The .rpm has the tree of the portable archive, and the image the program of the Debian package."""
        for pattern in ("covey_*_{}.deb", "covey-*-linux-{}.tar.gz", "covey-portable-*-{}.deb", "covey-portable-*-{}.tar.gz"):
            for path in (released(pattern.format(arch)) for arch in ARCHES):
                folder = Path(scratch())
                run(*(("dpkg-deb", "--extract", path) if path.endswith(".deb") else ("tar", "-xf", path, "-C")), str(folder))
                for name in ("bin/covey", "plugins/stamp.so"):
                    (file,) = (file for file in folder.rglob(name) if not file.is_symlink())
                    self.assertEqual(hardening.missing(str(file), is_program=name == "bin/covey"), [], f"{name} of {path}")
                    self.assertNotIn(".symtab", run("readelf", "--sections", str(file)).stdout, f"{name} of {path}")


class TestInstalled(unittest.TestCase):
    engine: Engine

    @classmethod
    def setUpClass(cls) -> None:
        cls.engine = Engine()

    def try_out(self, image: str, machine: str, *options: str) -> None:
        docker = self.engine.docker
        (plugin,) = documented("docs/guide/install.md", r"COVEY_PLUGINS__MOSQUITTO='(.*?)'")
        self.addCleanup(docker, "rm", "--force", "--volumes", NAME)
        docker("run", "--detach", "--name", NAME, "--network", "none", "--env", f"COVEY_PLUGINS__MOSQUITTO={plugin}", *options, image)

        def enter() -> list[str]:
            prefix = ["nsenter", "--net", "--target", self.engine.inspect(NAME, "{{.State.Pid}}")]
            until(lambda: not run(*prefix, "curl", "--fail", "http://127.0.0.1:18083/readyz", check=False).returncode, WAIT,
                  lambda: docker("logs", NAME).stderr)
            return prefix
        enter()
        self.assertEqual(docker("exec", NAME, "uname", "-m").stdout.strip(), machine)
        ten_minutes(enter, docker("exec", NAME, "cat", "/var/lib/covey/admin_password").stdout.strip(), lambda: docker("restart", NAME))

    def try_image(self, arch: str, machine: str) -> None:
        image = self.engine.docker("load", "--input", released(f"covey-image-*-{arch}.tar.gz")).stdout.split()[-1]
        self.assertEqual(self.engine.inspect(image, "{{.Architecture}}"), arch)
        self.try_out(image, machine, "--env", "COVEY_MQTT__ALLOW_ANONYMOUS=true")

    def bare_image(self, suite: str, arch: str) -> str:
        tar, image = os.path.join(CACHE, f"{suite}-{arch}.tar"), f"{NAME}:{suite}-{arch}"
        if not os.path.exists(tar):
            make_base_tar(tar, suite, arch)
        self.engine.docker("import", tar, image)
        return image

    def try_package(self, suite: str, arch: str, machine: str) -> None:
        """apt installs it on a bare Debian, and the node runs as the unit says. tests/deploy has a real systemd."""
        folder, image = scratch(), self.bare_image(suite, arch)
        shutil.copy(released(f"covey_*_{arch}.deb"), f"{folder}/covey.deb")
        (command,) = documented("deploy/systemd/covey.service", r"^ExecStart=(.*)")
        (for_plugins,) = documented("docs/guide/install.md", r"^apt install (lib\S+)")
        with open(f"{folder}/Dockerfile", "w", encoding="ascii") as file:
            file.write(f"FROM {image}\nCOPY covey.deb /tmp/\n"
                       "RUN apt-get update && apt-get install -y --no-install-recommends /tmp/covey.deb && install -d -o covey /run/covey\n"
                       f"RUN apt-get install -y --no-install-recommends {for_plugins}\n"
                       f"USER covey\nCMD exec {command}\n")
        self.engine.docker("build", "--network", "host", "--tag", image, folder, timeout=1800)
        self.try_out(image, machine)

    def try_archive(self, suite: str, arch: str, machine: str) -> None:
        """The archive needs no package beyond a bare Debian."""
        folder, image = scratch(), self.bare_image(suite, arch)
        shutil.copy(released(f"covey-*-linux-{arch}.tar.gz"), f"{folder}/covey.tar.gz")
        with open(f"{folder}/Dockerfile", "w", encoding="ascii") as file:
            file.write(f"FROM {image}\nADD covey.tar.gz /opt/\nRUN mkdir /run/covey\nENV COVEY_PLUGINS__DIR=/opt/covey/plugins\n"
                       "CMD exec /opt/covey/bin/covey foreground --config /opt/covey/etc/covey.yaml\n")
        self.engine.docker("build", "--network", "none", "--tag", image, folder)
        self.try_out(image, machine)

    def try_portable(self, suite: str, arch: str, machine: str) -> None:
        """install-in tries install.sh, which chooses among the portable packages."""
        folder, image = scratch(), self.bare_image(suite, arch)
        shutil.copy(released(f"covey-portable-*-{arch}.deb"), f"{folder}/covey.deb")
        with open(f"{folder}/Dockerfile", "w", encoding="ascii") as file:
            file.write(f"FROM {image}\nCOPY covey.deb /tmp/\n"
                       "RUN apt-get update && apt-get install -y /tmp/covey.deb && install -d -o covey /run/covey /var/lib/covey\n"
                       "USER covey\nCMD exec covey foreground --config /etc/covey/covey.yaml\n")
        self.engine.docker("build", "--network", "host", "--tag", image, folder, timeout=1800)
        self.try_out(image, machine)

    def test_portable_amd64_debian_13(self) -> None:
        self.try_portable("trixie", "amd64", "x86_64")

    def test_portable_arm64_debian_13(self) -> None:
        self.try_portable("trixie", "arm64", "aarch64")

    def test_archive_amd64_debian_13(self) -> None:
        self.try_archive("trixie", "amd64", "x86_64")

    def test_archive_arm64_debian_12(self) -> None:
        self.try_archive("bookworm", "arm64", "aarch64")

    def test_image_amd64(self) -> None:
        self.try_image("amd64", "x86_64")

    def test_image_arm64(self) -> None:
        self.try_image("arm64", "aarch64")

    def test_package_amd64_debian_12(self) -> None:
        self.try_package("bookworm", "amd64", "x86_64")

    def test_package_amd64_debian_13(self) -> None:
        self.try_package("trixie", "amd64", "x86_64")

    def test_package_arm64_debian_12(self) -> None:
        self.try_package("bookworm", "arm64", "aarch64")


class TestClone(unittest.TestCase):
    def test_clone_of_the_last_commit(self) -> None:
        clone = os.path.join(scratch(), "covey")
        run("git", "clone", "--quiet", "--depth", "1", f"file://{ROOT}", clone)
        quickstart, env = os.path.join(clone, "deploy", "quickstart"), {k: v for k, v in os.environ.items() if not k.startswith("COVEY_")}
        # The build needs the network. The node of the test starts afterwards, in its own.
        first = ("--data-dir", scratch())
        try:
            print(run(quickstart, *first, "--port-offset", "12000", env=env, timeout=3600).stdout.split("Covey is running")[0])
        finally:
            run(quickstart, *first, "--stop", env=env)
        space = f"{NAME}-{os.getpid()}"
        run("ip", "netns", "add", space)
        self.addCleanup(run, "ip", "netns", "delete", space)
        run("ip", "-netns", space, "link", "set", "lo", "up")
        enter = ["ip", "netns", "exec", space]
        self.addCleanup(subprocess.run, [quickstart, "--stop"], env=env, capture_output=True, check=False)
        (password,) = re.findall(r"user admin, password (\S+)", run(*enter, quickstart, env=env).stdout)
        ten_minutes(lambda: enter, password, lambda: run(*enter, "sh", "-c", '"$0" --stop && "$0"', quickstart, env=env))
