# SPDX-License-Identifier: Apache-2.0
"""The scripts of the release workflow, run by a user who does not own the checkout. gh, docker and helm only record their calls."""
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

import yaml
from engine import ROOT, run
from harness import scratch

OWNER, RUNNER = 61001, 61002
IMAGE = "ghcr.io/some/covey"
URL = "https://github.example/Some/Covey/releases/download/v1.2.3"
FILES = {"CMakeLists.txt": "project(covey VERSION 1.2.3 LANGUAGES C)\n",
         "deploy/helm/covey/Chart.yaml": "version: 1.2.3\nappVersion: 1.2.3\n",
         "CHANGELOG.md": "## 1.2.4, not yet released\n\n## 1.2.3, 2027-01-01\n",
         "docs/releases/1.2.3.md": "# Version 1.2.3\n\n- See [this](../guide/a.md#b) and\n  [that](https://example.com/c).\n- Two\n\n```\na\nb\n```\n",
         "dist/covey-1.2.3.tgz": "chart"}
RECORDER = """#!/bin/sh
call="${0##*/} $*"
echo "$call" >>"$HOME/calls"
case $call in "gh release list"*) echo "$IS_DRAFT" ;; "$FAILING"*) exit 1 ;; esac
"""


class TestWorkflow(unittest.TestCase):
    def setUp(self) -> None:
        if os.geteuid() != 0:
            self.skipTest("only root can act as two users")
        top = Path(scratch())
        self.tree, self.home = top / "tree", top / "home"
        shutil.copytree(f"{ROOT}/.github", self.tree / ".github")
        for name, text in FILES.items():
            (self.tree / name).parent.mkdir(parents=True, exist_ok=True)
            (self.tree / name).write_text(text, encoding="utf-8")
        self.home.mkdir()
        for name in ("gh", "docker", "helm"):
            (self.home / name).write_text(RECORDER, encoding="ascii")
            (self.home / name).chmod(0o755)
        run("sh", "-ec", "cd dist; sha256sum covey* >SHA256SUMS; cd ..; git init -q; git add .;"
            f"git -c user.name=a -c user.email=a@example.com commit -qm a; chmod -R a+rX ..; chown -R {OWNER} .; chown {RUNNER} ../home", cwd=self.tree)

    def step(self, *command: str, **changes: str) -> subprocess.CompletedProcess[str]:
        env = {"PATH": f"{self.home}:/usr/bin:/bin", "HOME": str(self.home), "GITHUB_SERVER_URL": "https://github.example",
               "GITHUB_REPOSITORY": "Some/Covey", "DEBFULLNAME": "The maintainers", "DEBEMAIL": "packages@example.com", "COVEY_IMAGE": IMAGE,
               "COVEY_RELEASE_URL": URL, "FAILING": "nothing", **changes}
        return run(*command, cwd=self.tree, env=env, user=RUNNER, group=RUNNER, extra_groups=[], check=False)

    def publish(self, **changes: str) -> tuple[int, list[str]]:
        calls = self.home / "calls"
        calls.unlink(missing_ok=True)
        status = self.step(".github/release/publish", "1.2.3", "dist", **changes).returncode
        return status, calls.read_text(encoding="utf-8").splitlines() if calls.exists() else []

    def test_a_clone_works_with_the_settings_of_the_container(self) -> None:
        clone = ("git", "clone", "--quiet", f"file://{self.tree}", f"{self.home}/clone")
        self.assertIn("dubious ownership", self.step(*clone, GIT_CONFIG_NOSYSTEM="1").stderr)
        self.step(".github/debian", "true")
        (settings,) = re.findall(r"--volume (\S+):/etc/gitconfig", (self.home / "calls").read_text(encoding="utf-8"))
        done = self.step(*clone, GIT_CONFIG_SYSTEM=settings)
        self.assertEqual((done.returncode, done.stderr), (0, ""))

    def test_a_good_tag_gives_the_names(self) -> None:
        done = self.step(".github/release/check", "v1.2.3")
        self.assertEqual((done.returncode, done.stdout), (0, f"version=1.2.3\nurl={URL}\nimage={IMAGE}\n"), done.stderr)

    def test_all_problems_are_named_at_once(self) -> None:
        (self.tree / "docs/releases/1.2.3.md").write_text("# Version 1.2.3\n\nNot yet released.\n", encoding="ascii")
        self.assertEqual(self.step(".github/release/check", "").returncode, 0, "a trial needs no date")
        (self.tree / "deploy/helm/covey/Chart.yaml").write_text("version: 1.2.3\nappVersion: 1.2.2\n", encoding="ascii")
        done = self.step(".github/release/check", "v1.2.4", DEBFULLNAME="", DEBEMAIL="nobody")
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertRegex(done.stderr, r"^The tag is v1.2.4.*\nappVersion.*\ndocs/.*not yet released.*\n.*DEBFULLNAME.*\n.*DEBEMAIL.*\n$")

    def test_the_links_of_the_notes_lead_to_the_tag(self) -> None:
        notes = self.step(".github/release/notes", "1.2.3").stdout
        self.assertEqual(notes.partition("\n## Install")[0], "- See [this](https://github.example/Some/Covey/blob/v1.2.3/docs/guide/a.md#b) and "
                         "[that](https://example.com/c).\n- Two\n\n```\na\nb\n```\n")
        self.assertIn(f"{URL}/install.sh", notes)

    def test_the_release_becomes_visible_last(self) -> None:
        visible = "gh release edit v1.2.3 --draft=false"
        status, calls = self.publish()
        self.assertEqual((status, calls[-2:]), (0, [f"helm push dist/covey-1.2.3.tgz oci://{IMAGE}/charts", visible]))
        self.assertIn(f"docker manifest push --purge {IMAGE}:1.2.3", calls)
        status, calls = self.publish(FAILING="docker push")
        self.assertEqual((status, visible in calls), (1, False))
        status, calls = self.publish(IS_DRAFT="true")
        self.assertEqual((status, calls[1], calls[-1]), (0, "gh release delete v1.2.3 --yes", visible))

    def test_a_published_release_and_a_damaged_file_stop_it(self) -> None:
        status, calls = self.publish(IS_DRAFT="false")
        self.assertEqual((status, len(calls)), (1, 1))
        (self.tree / "dist/covey-1.2.3.tgz").write_text("other", encoding="ascii")
        self.assertEqual(self.publish(), (1, []))


class TestJobs(unittest.TestCase):
    def test_each_job_in_a_bare_debian_has_micromamba_for_its_build_tools(self) -> None:
        found = 0
        for path in Path(ROOT, ".github/workflows").iterdir():
            for name, job in yaml.safe_load(path.read_text(encoding="utf-8"))["jobs"].items():
                before, debian, _ = " ".join(step.get("uses") or step["run"] for step in job.get("steps", ())).partition(".github/debian")
                if debian:
                    found += 1
                    self.assertIn("setup-micromamba", before, f"{name} of {path.name}")
        self.assertGreater(found, 0)
