# SPDX-License-Identifier: Apache-2.0
"""One installation of the chart under traffic, through all that Kubernetes does to it. The steps use only helm and
kubectl; `covey ctl` is only asked what the nodes see."""
import collections
import contextlib
import time
from collections.abc import Iterator

from fleet import Fleet
from harness import LAST_RELEASE, ROOT, scratch
from kube import KubeCase, call, on_machine

SESSIONS, STAYING = 10000, 40
OPEN = {"users": {"allowAnonymous": True}}
NEXT = {**OPEN, "image": {"tag": "next"}}
RELEASED = {**OPEN, "image": {"tag": "released"}}


def released_chart() -> str:
    folder = scratch()
    call("git", "-C", ROOT, "archive", "--output", f"{folder}/chart.tar", f"{LAST_RELEASE}:deploy/helm")
    call("tar", "-C", folder, "-xf", f"{folder}/chart.tar")
    return f"{folder}/covey"


class TestScenario(KubeCase):
    fleet: Fleet

    @contextlib.contextmanager
    def step(self, title: str) -> Iterator[None]:
        """After the step all pods are ready, the sessions have their copies, and messages flow."""
        started = time.monotonic()
        yield
        self.await_pods()
        self.await_safe()
        self.await_messages()
        seconds, memory = time.monotonic() - started, self.memory_max()
        print(f"    {title}: {seconds:.0f} s; {self.fleet.summary()}; largest node {memory} MiB", flush=True)
        self.assertLess(memory, 256, "the chart requests no more")
        self.assertEqual(self.fleet.faults[:20], [], title)
        self.assert_no_restarts()
        self.fleet.broadcast()

    def await_messages(self) -> None:
        count = len(self.fleet.answers)
        self.until(lambda: sum(is_good for is_good, _ in list(self.fleet.answers)[count:]) > 200, "messages flow")

    def copies(self) -> collections.Counter[str]:
        """The number of partitions of which each node has a copy."""
        return collections.Counter(name for partition in self.status("covey-0")["replication"]["partitions"] for name in partition["copies"])

    def versions(self) -> set[str]:
        return {self.kubectl("exec", f"covey-{n}", "--", "covey", "--version") for n in range(3)}

    def memory_max(self) -> int:
        """The most memory that a node has outside of its mapped files, in MiB."""
        pods = self.kubectl("get", "pods", "--output", "name").split()
        return max(int(self.kubectl("exec", pod, "--", "grep", "RssAnon", "/proc/1/status").split()[1]) for pod in pods) // 1024

    def kill(self, *pods: str) -> None:
        """Ends pods as the loss of their machines does: no preStop, no SIGTERM. A container that ended before its pod is
        deleted would be started again, so it only stands still until then."""
        ids = [self.get("pod", pod)["status"]["containerStatuses"][0]["containerID"].split("//")[1] for pod in pods]
        signal = ("sh", "-ec", 'for id; do ctr --namespace k8s.io tasks kill --signal "$0" "$id"; done')
        on_machine(*signal, "STOP", *ids)
        self.kubectl("delete", "pod", *pods, "--grace-period=0", "--force", "--wait=false")
        on_machine(*signal, "KILL", *ids)

    def scale_to_five(self) -> None:
        """Five nodes share the 48 copies of 16 partitions."""
        self.helm("upgrade", {**NEXT, "replicas": 5})
        self.await_pods()
        self.until(lambda: len(copies := self.copies()) == 5 and 8 <= min(copies.values()) <= max(copies.values()) <= 12, "five pods have about equal shares")

    def test_nothing_that_is_acknowledged_is_lost(self) -> None:
        started = time.monotonic()
        self.helm("install", RELEASED, chart=released_chart())
        self.await_pods()
        print(f"\n    helm install: three pods are ready after {time.monotonic() - started:.0f} s", flush=True)
        self.fleet = Fleet(self.address(), SESSIONS, STAYING)
        self.addCleanup(self.fleet.stop, is_cancelled=True)
        with self.step(f"{SESSIONS} sessions subscribe"):
            self.fleet.start()

        secret = self.get("secret", "covey-cluster")["data"]
        before = self.versions()
        with self.step("rolling upgrade from the last release and its chart"):
            self.helm("upgrade", OPEN, "--reuse-values")
        self.assertEqual(len(before | self.versions()), 2)
        self.assertEqual(before & self.versions(), set())
        with self.step("rolling upgrade within this version"):
            self.helm("upgrade", NEXT)
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in self.get("pods")["items"]}, {"covey:next"})
        self.assertEqual(self.get("secret", "covey-cluster")["data"], secret)
        self.assertNotIn("FailedPreStopHook", self.kubectl("get", "events"))

        volume = self.get("pvc", "data-covey-1")["spec"]["volumeName"]
        with self.step("loss of a pod with its volume"):
            self.kubectl("delete", "pvc", "data-covey-1", "--wait=false")
            self.kill("covey-1")
        self.assertNotEqual(self.get("pvc", "data-covey-1")["spec"]["volumeName"], volume)
        self.until(lambda: all(m["state"] == "alive" for m in self.status("covey-0")["members"]), "the lost node is no member any more")

        with self.step("all pods are killed"):
            self.kill("covey-0", "covey-1", "covey-2")
        with self.step("all pods are deleted"):
            self.kubectl("delete", "pod", "--all")

        pods = {pod["metadata"]["uid"] for pod in self.get("pods")["items"]}
        with self.step("scaling from 3 to 5"):
            self.scale_to_five()
        print(f"        copies of partitions: {sorted(self.copies().values())}", flush=True)
        with self.step("scaling from 5 to 3"):
            self.helm("upgrade", NEXT)
        self.assertEqual({pod["metadata"]["uid"] for pod in self.get("pods")["items"]}, pods, "scaling restarts no pod")
        self.assertEqual(set(self.copies()), {f"covey@covey-{n}" for n in range(3)})
        self.assertNotIn("FailedPreStopHook", self.kubectl("get", "events", "--field-selector", "involvedObject.name=covey-4"))

        with self.step("one of the three is away, while two former nodes are still members"):
            self.kubectl("cordon", "machine")
            self.addCleanup(self.kubectl, "uncordon", "machine")
            self.kill("covey-2")
            self.await_messages()
            self.kubectl("uncordon", "machine")
        with self.step("scaling to 5 with the old volumes, and back"):
            self.scale_to_five()
            self.helm("upgrade", NEXT)

        faults = self.fleet.verify()
        self.assertEqual(faults[:20], [], f"{len(faults)} faults")
        self.assertLess(self.memory_max(), 256, "the chart requests no more, also when all devices return")
        self.assert_no_restarts()
        devices = self.fleet.devices
        print(f"    all {len(devices)} sessions are present; {sum(len(d.acknowledged) for d in devices)} messages to single devices and "
              f"{len(self.fleet.broadcasts)} to all were acknowledged; none is lost or out of order, no QoS 2 message came twice", flush=True)
