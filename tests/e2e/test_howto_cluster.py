# SPDX-License-Identifier: Apache-2.0
"""The README's demonstration and the manual's recipes for clusters work as they stand, on the nodes of deploy/quickstart --cluster.

Each test has its own network and process ids, so the usual ports are free and no node outlives it. Shell functions stand in for
systemctl and apt, and `on NAME` for a terminal on the machine of that node."""
import os
import re
import shlex
import subprocess

import harness
from harness import ROOT, Case

SECONDS_MAX = 240
MACHINES = """
set -e -o pipefail
ip link set lo up
on() { export COVEY_CONFIG=$PWD/data/$1.yaml; }
eventually() { for _ in $(seq 300); do ! eval "$1" || return 0; sleep 0.2; done; return 1; }
is_safe() { covey ctl cluster status | grep -E '^sessions +: safe'; }
systemctl() { if [ "$1" = start ]; then covey start; else covey stop; fi; }
apt() { covey restart; }
mosquitto_sub() {   # status 3 is "server unavailable": a failover on a busy machine may outlast a CONNECT
    local status
    for _ in $(seq 12); do status=0; command mosquitto_sub "$@" || status=$?; [ $status = 3 ] || break; done
    return $status
}
queue() { mosquitto_sub -i robot -c -q 1 -t 'orders/#' -E && mosquitto_pub -q 1 -t orders/1 -m first; }
collect() { eventually "mosquitto_sub -p $1 -i robot -c -q 1 -t other -C 1 -W 20 >collected"; grep -x first collected; }
on n1
set -x
"""


def blocks(page: str, heading: str, languages: str = r"\w+") -> list[str]:
    """The code blocks of a section."""
    with open(os.path.join(ROOT, page), encoding="utf-8") as file:
        section = re.split(r"(?m)^##+ ", file.read().split(f"# {heading}\n")[1])[0]
    return re.findall(rf"(?ms)^```(?:{languages})\n(.*?)^```", section)


def recipe(heading: str, page: str = "cluster") -> str:
    """The last code block of a section of the manual, except those that show output."""
    return blocks(f"docs/operations/{page}.md", heading, "console|sh|yaml")[-1]


class Recipes(Case):
    def typed(self, *parts: str) -> str:
        """Starts the cluster as the manual says, in a folder that stands for a clone, and types the parts there."""
        self.needs_covey()
        if os.geteuid() != 0:
            self.skipTest("a machine of its own needs root")
        clone = harness.scratch()
        os.mkdir(f"{clone}/deploy")
        os.symlink(os.path.abspath(harness.program()), f"{clone}/covey")
        with open(f"{clone}/deploy/quickstart", "w", encoding="utf-8") as file:
            file.write(f'#!/bin/sh\nexec {shlex.quote(ROOT)}/deploy/quickstart --program covey --data-dir data "$@"\n')
        os.chmod(f"{clone}/deploy/quickstart", 0o755)
        script = "\n".join([MACHINES, recipe("Try three nodes without Docker"), *parts, "exit"])
        done = subprocess.run(["unshare", "--net", "--pid", "--mount-proc", "--kill-child", "bash", "-c", script], cwd=clone, stdin=subprocess.DEVNULL,
                              env=harness.environment({"PATH": f"{clone}:{os.environ['PATH']}"}), capture_output=True, text=True,
                              timeout=SECONDS_MAX, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def test_the_readme_kills_a_node_and_loses_nothing(self) -> None:
        english, chinese = blocks("README.md", "Kill a node, and lose nothing")[0], blocks("README.zh-CN.md", "杀掉一个节点,什么都不丢")[0]
        self.assertEqual(re.sub(" +# .*", "", chinese), re.sub(" +# .*", "", english))
        printed = self.typed(english, "eventually 'covey ctl alarms | grep session_copies'", "deploy/quickstart --cluster",
                             "on n3; is_safe; eventually '! covey ctl alarms | grep session_copies'",
                             "eventually 'covey ctl retainer topics | grep presence/'",
                             "if deploy/quickstart 2>&1; then false; fi", "deploy/quickstart --stop",
                             "for n in n1 n2 n3; do on $n; if covey ping; then false; fi; done")
        self.assertRegex(printed, r"(?ms)^first$.*^n2 is running already.*^n3 is running \(")
        self.assertRegex(printed, r"(?m)^  first login +user admin, password \w+$")
        self.assertIn("If deploy/quickstart has started it: deploy/quickstart --stop", printed)

    def test_the_example_of_the_guarantees(self) -> None:
        typed, shown = blocks("docs/operations/guarantees.md", "Lose a node, and keep its messages")
        self.assertIn(shown, self.typed(typed))

    def test_a_node_is_added_and_taken_out(self) -> None:
        settings = recipe("Set up a cluster by files", "join").replace("covey@n2", "covey@n4").replace("/etc/covey/", "")
        settings = settings.replace("0.0.0.0:7946", "127.0.0.1:7949").replace("10.0.0.1", "127.0.0.1")
        ports = ("COVEY_LISTENERS__TCP__DEFAULT__BIND=127.0.0.1:1886 COVEY_LISTENERS__WS__DEFAULT__ENABLE=false "
                 "COVEY_DASHBOARD__LISTENERS__HTTP__BIND=127.0.0.1:18086")
        here, there = re.split(r"(?m)^(?=.*# on another node)", recipe("Take a node out of the cluster"))
        self.typed("queue", f"printf %s {shlex.quote(settings)} >data/n4.yaml", "(on n4; export COVEY_NODE__DATA_DIR=$PWD/data/n4", f"{ports} covey start",
                   "eventually \"covey ctl cluster status | grep -E 'n4 leads [0-9]+ and has [a-z]+ of [1-9]'\"", here, ")", there,
                   "eventually is_safe", "collect 1884")

    def test_most_nodes_are_lost(self) -> None:
        """The preview of the loss ends with status 1, and the nodes have to count as dead before they can be forgotten."""
        self.typed("queue", "deploy/quickstart --stop && deploy/quickstart --cluster", "kill -9 $(cat data/n[23]/covey.pid) && rm -rf data/n[23]",
                   "eventually '[ $(covey ctl alarms | grep -c node_down) = 2 ]'",
                   re.sub(r"(?m)^(covey ctl cluster recover) +#.*", r"""eventually '{ \1 || true; } | grep "may lose"'""", recipe("Most nodes are lost")),
                   "collect 1883")

    def test_a_rolling_upgrade(self) -> None:
        steps = recipe("Upgrade without losing anything", "upgrade")
        self.typed("queue", *(f"on n{n}\n" + steps.replace("18083", str(18082 + n)) for n in (1, 2, 3)), "collect 1885")

    def test_a_backup_is_restored_into_a_new_cluster(self) -> None:
        first, others = re.split(r"(?m)^(?=.*# on each other node)", recipe("Restore a cluster", "backup"))
        self.typed("queue", "covey ctl backup covey.backup", "kill -9 $(cat data/n?/covey.pid)", "eventually '! ss -Hltn | grep .'", "rm -rf data/n?/",
                   first, "on n2", others, "on n3", others, "eventually is_safe", "collect 1885")
