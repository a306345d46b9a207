# SPDX-License-Identifier: Apache-2.0
"""Three machines on which the commands of docs/guide/tutorial.md are typed.

A machine is a network namespace with the tutorial's address, and a folder that stands for its file system. The package is not
built or installed: shell functions start the program under test with the package's configuration."""
import os
import pathlib
import re
import subprocess
import unittest

import harness
import netns

PAGE = pathlib.Path(harness.ROOT, "docs/guide/tutorial.md")
FOLDERS = ("/etc/covey", "/var/lib/covey", "/run/covey")
MACHINES_BY_COMMENT = {"# on each machine": (0, 1, 2), "# on the other machines": (1, 2)}
SECONDS_MAX = 180
STAND_INS = """
apt() { [ "$1" = update ] || covey start; }
systemctl() { covey "$1"; }
chown() { :; }
"""


def blocks(language: str, before: str = "") -> list[str]:
    """The code blocks of the page, or those above the text `before`."""
    page = PAGE.read_text(encoding="utf-8")
    return re.findall(rf"(?ms)^```{language}\n(.*?)^```", page[:page.index(before)] if before else page)


class Tutorial:
    def __init__(self, case: unittest.TestCase) -> None:
        bridge = netns.Bridge("10.0.0")
        case.addCleanup(bridge.remove)
        netns.ip("-n", bridge.hub, "addr", "flush", "dev", "br0")       # 10.0.0.1 is the first machine
        self.spaces = [bridge.space(f"10.0.0.{n}") for n in (1, 2, 3)]
        self.homes = [harness.scratch() for _ in self.spaces]
        packaged = pathlib.Path(harness.ROOT, "deploy/debian/covey.yaml").read_text(encoding="utf-8")
        for machine, home in enumerate(self.homes):
            for folder in FOLDERS:
                os.makedirs(home + folder, 0o700)
            os.symlink(os.path.abspath(harness.program()), f"{home}/covey")
            pathlib.Path(home, "etc/covey/covey.yaml").write_text(self._with_paths_of(machine, packaged), encoding="utf-8")
            case.addCleanup(self.type_in, machine, "covey stop || true")

    def _with_paths_of(self, machine: int, text: str) -> str:
        return re.sub("|".join(FOLDERS), lambda folder: self.homes[machine] + folder[0], text)

    def type_in(self, machine: int, commands: str) -> str:
        """Returns what the commands print. Each of them has to succeed."""
        home = self.homes[machine]
        env = harness.environment({"HOME": home, "PATH": f"{home}:{os.environ['PATH']}", "COVEY_CONFIG": f"{home}/etc/covey/covey.yaml"})
        shell = ["nsenter", f"--net=/run/netns/{self.spaces[machine]}", "timeout", str(SECONDS_MAX), "bash", "-ec"]
        done = subprocess.run([*shell, STAND_INS + self._with_paths_of(machine, commands)], cwd=harness.ROOT, env=env, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
        if done.returncode:
            raise AssertionError(f"status {done.returncode} on machine {machine + 1}:\n{commands}\n{done.stdout}")
        return done.stdout

    def follow(self, before: str = "") -> str:
        """Types the blocks(), except the first, which builds the package. Returns what they print."""
        printed = ""
        for block in blocks("console", before)[1:]:
            token = re.search(r"covey cluster join (covey1_\S+)", printed)
            for machine in MACHINES_BY_COMMENT.get(block.splitlines()[0], (0,)):
                printed += self.type_in(machine, block.replace("TOKEN", token[1]) if token else block)
        return printed
