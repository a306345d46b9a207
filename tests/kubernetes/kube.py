# SPDX-License-Identifier: Apache-2.0
"""kubectl and helm in a namespace of a test's own, which enforces the Pod Security level "restricted"."""
import json
import os
import subprocess
import time
import unittest
from collections.abc import Callable
from typing import Any

from harness import ROOT
from mqttlib import Client

CHART = os.environ.get("COVEY_CHART") or os.path.join(ROOT, "deploy", "helm", "covey")
WAIT = 300
SMALL = {"image": {"tag": "test"}, "resources": {"requests": {"cpu": "50m"}}}     # the machine may have two cores


def call(*command: str, stdin: str = "", check: bool = True) -> subprocess.CompletedProcess[str]:
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=3 * WAIT, check=False)
    if check and done.returncode:
        raise AssertionError(f"{' '.join(command)}: {done.returncode}\n{done.stdout}{done.stderr}")
    return done


def on_machine(*command: str) -> str:
    return call(os.path.join(os.path.dirname(os.path.abspath(__file__)), "machine"), os.environ["COVEY_MACHINE"], "run", *command).stdout


class KubeCase(unittest.TestCase):
    def setUp(self) -> None:
        self.namespace = f"test-{time.monotonic_ns() // 1000000}"
        call("kubectl", "create", "namespace", self.namespace)
        self.addCleanup(self.namespace_delete)
        call("kubectl", "label", "namespace", self.namespace, *(f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn")))

    def namespace_delete(self) -> None:
        self.kubectl("delete", "statefulset", "--all", "--cascade=orphan")
        self.kubectl("delete", "pod", "--all", "--grace-period=1")
        self.kubectl("delete", "service", "--all")      # frees their node ports at once
        call("kubectl", "delete", "namespace", self.namespace, "--wait=false")

    def kubectl(self, *words: str, stdin: str = "", check: bool = True) -> str:
        return call("kubectl", "--namespace", self.namespace, *words, stdin=stdin, check=check).stdout

    def get(self, *words: str) -> Any:
        return json.loads(self.kubectl("get", *words, "--output", "json"))

    def helm(self, verb: str, values: dict[str, Any], *options: str, chart: str = CHART, check: bool = True) -> subprocess.CompletedProcess[str]:
        done = call("helm", verb, "covey", chart, "--namespace", self.namespace, "--values", "-", *options,
                    stdin=json.dumps({**SMALL, **values}), check=check)
        self.assertNotIn("PodSecurity", done.stderr)
        return done

    def ctl(self, pod: str, *words: str) -> str:
        """The output of `covey ctl`; empty while the pod does not run."""
        return self.kubectl("exec", pod, "--", "covey", "ctl", *words, check=False)

    def status(self, pod: str) -> Any:
        text = self.ctl(pod, "cluster", "status", "--json")
        return json.loads(text) if text.startswith("{") else None

    def describe(self) -> str:
        pods = self.kubectl("get", "pods", "--output", "name").split()
        return "\n".join([self.kubectl("get", "pods", "--output", "wide"), self.kubectl("get", "events", "--field-selector", "type=Warning"),
                          *(self.ctl(pod, "cluster", "status") + self.kubectl("logs", pod, "--tail", "25", check=False) for pod in pods)])

    def until(self, condition: Callable[[], object], what: str) -> None:
        """Asks only every two seconds: each call of kubectl costs a tenth of one."""
        deadline = time.monotonic() + WAIT
        while not condition():
            if time.monotonic() > deadline:
                self.fail(f"not within {WAIT} s: {what}\n{self.describe()}")
            time.sleep(2)

    def is_rolled_out(self) -> bool:
        items = self.get("statefulset,pods")["items"]
        stateful, pods = items[0], items[1:]
        status = stateful.get("status", {})
        return bool(status.get("observedGeneration") == stateful["metadata"]["generation"] and len(pods) == stateful["spec"]["replicas"]
                    and all("deletionTimestamp" not in pod["metadata"]
                            and pod["metadata"]["labels"]["controller-revision-hash"] == status["updateRevision"]
                            and {"type": "Ready", "status": "True"} in [{k: c[k] for k in ("type", "status")} for c in pod["status"].get("conditions", [])]
                            for pod in pods))

    def await_pods(self) -> None:
        """Waits until the StatefulSet has all its pods, and they are up to date and ready."""
        self.until(self.is_rolled_out, "all pods are ready")

    def await_safe(self) -> None:
        self.until(lambda: (self.status("covey-0") or {}).get("replication", {}).get("state") == "safe", "each session has three copies")

    def assert_no_restarts(self) -> None:
        """No container has crashed, or has run out of memory."""
        for pod in self.get("pods")["items"]:
            name, (container,) = pod["metadata"]["name"], pod["status"]["containerStatuses"]
            if container["restartCount"]:
                self.fail(f"{name}: {container['lastState']}\n{self.kubectl('logs', name, '--previous', '--tail', '40', check=False)}")

    def address(self) -> str:
        """The address of the Service, once kube-proxy passes it on to a pod."""
        spec = self.get("service", "covey")["spec"]

        def accepts() -> bool:
            try:
                Client(spec["clusterIP"], spec["ports"][0]["port"], timeout=2).close()
                return True
            except OSError:
                return False
        self.until(accepts, "the Service accepts connections")
        return str(spec["clusterIP"])

    def pod_address(self, pod: str) -> str:
        return str(self.get("pod", pod)["status"]["podIP"])
