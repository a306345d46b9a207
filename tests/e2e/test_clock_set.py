# SPDX-License-Identifier: Apache-2.0
"""The clock of a machine is set while a node runs, and clocks of nodes differ: what ends after a time does so after that
time. libfaketime stands for `date -s`; the monotonic clock goes on as it is."""
from __future__ import annotations

import ctypes
import os
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from cluster import ClusterCase
from harness import Case, Node, Raw, until
from mqttlib import PUBLISH
from streams import WAIT
from wire import MESSAGE_EXPIRY, SESSION_EXPIRY, WILL_DELAY, Will

LIBRARY = f"/usr/lib/{os.uname().machine}-linux-gnu/faketime/libfaketimeMT.so.1"
CLONE_NEWNS, MS_BIND, MS_PRIVATE_ALL = 0x20000, 0x1000, 0x44000
DAY = 24 * 3600
LATE = 3        # seconds that a busy machine may need
ENDS, STAYS = 4, 120        # seconds
EVENTS = ["will/delayed", "will/session", "then"]


class Clock:
    """The wall clock of one process."""

    def __init__(self, folder: str, offset: int = 0) -> None:
        self.path = os.path.join(folder, "clock")
        self.env = {"LD_PRELOAD": LIBRARY, "FAKETIME_TIMESTAMP_FILE": self.path, "FAKETIME_NO_CACHE": "1",
                    "FAKETIME_DONT_FAKE_MONOTONIC": "1", "FAKETIME_DONT_RESET": "1"}
        self.set(offset)

    def set(self, offset: int) -> None:
        with open(self.path + ".new", "w", encoding="utf-8") as file:
            file.write(f"{offset:+d}s\n")
        os.rename(self.path + ".new", self.path)

    def reboot(self, node: Node) -> None:
        """From its next start on, the node sees another boot id, in a mount namespace of its own. Needs root."""
        libc, path = ctypes.CDLL(None), self.path + ".boot"
        with open(path, "w", encoding="utf-8") as file:
            file.write(f"{uuid.uuid4()}\n")

        def prepare() -> None:
            type(node)._prepare(node)
            assert libc.unshare(CLONE_NEWNS) == 0 and libc.mount(None, b"/", None, MS_PRIVATE_ALL, None) == 0
            assert libc.mount(path.encode(), b"/proc/sys/kernel/random/boot_id", None, MS_BIND, None) == 0

        setattr(node, "_prepare", prepare)


class Row:
    """A node on which everything is to end, or to stay, and what was seen of it."""

    def __init__(self, case: Case, offset: int | None) -> None:
        self.case, self.offset, self.seen = case, offset, dict[str, float]()
        self.node: Node = case.node(start=False)
        self.clock = Clock(self.node.dir)
        self.node.env.update(self.clock.env)
        self.node.start()
        self.watcher: Raw = case.connected(self.node)
        self.watcher.subscribe(EVENTS)

    def client(self, client_id: str, expiry: int, **connect: Any) -> Raw:
        return self.case.connected(self.node, client_id, [(SESSION_EXPIRY, expiry)], False, connect)

    def begin(self) -> None:
        """All that is counted begins within a moment; then the clock is set."""
        for name, seconds in (("stays", STAYS), ("ends", ENDS)):
            self.ctl("ban", "add", "clientid", name, "--for", f"{seconds}s")
            self.ctl("trace", "start", "client", "x", "--to", name, "--duration", f"{seconds}s")
        delayed = self.client("delayed", STAYS, will=Will("will/delayed", props=[(WILL_DELAY, ENDS)]))
        short = self.client("short", ENDS, will=Will("will/session", props=[(WILL_DELAY, STAYS)]))
        away = self.client("away", STAYS)
        away.subscribe("queue", 1)
        away.close()
        self.watcher.publish("queue", b"kept", 1)
        self.watcher.publish("stays", b"x", 1, retain=True, props=[(MESSAGE_EXPIRY, STAYS)])
        self.watcher.publish("ends", b"x", 1, retain=True, props=[(MESSAGE_EXPIRY, ENDS)])
        delayed.close()
        short.close()
        self.watcher.publish(f"$delayed/{ENDS}/then", b"x", 1)
        self.began = time.monotonic()
        if self.offset is not None:
            self.clock.set(self.offset)

    def ctl(self, *words: str) -> str:
        done = self.node.cli("ctl", *words)
        self.case.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def watch(self) -> None:
        while time.monotonic() < self.began + ENDS + LATE + 1:
            for packet in self.watcher.poll(0.5):
                self.seen[packet.topic] = time.monotonic() - self.began

    def retained(self, topic: str) -> bool:
        self.watcher.subscribe(topic)
        return any(p.type == PUBLISH for p in self.watcher.barrier())

    def run(self) -> None:
        self.begin()
        self.watch()
        self.check()

    def check(self) -> None:
        about = f"clock set by {self.offset} s: {self.seen}"
        for topic in EVENTS:
            self.case.assertIn(topic, self.seen, about)
            self.case.assertGreater(self.seen[topic], ENDS - 1, about)
            self.case.assertLess(self.seen[topic], ENDS + LATE, about)
        away = self.client("away", STAYS)
        self.case.assertTrue(away.connack.session_present, about)
        self.case.assertEqual(away.take(lambda p: p.type == PUBLISH).payload, b"kept", about)
        self.case.assertFalse(self.client("short", ENDS).connack.session_present, about)
        self.case.assertTrue(self.retained("stays"), about)
        self.case.assertFalse(self.retained("ends"), about)
        bans, traces = self.ctl("ban", "list"), self.ctl("trace", "list").splitlines()
        self.case.assertIn("stays", bans, about)
        self.case.assertNotIn("ends", bans, about)
        self.case.assertEqual([("stays" in t, "running" in t) for t in sorted(traces)], [(False, False), (True, True)],
                              f"{about} {traces}")


class ClockIsSet(Case):
    def test_all_ends_in_its_time(self) -> None:
        rows = [Row(self, offset) for offset in (None, -5, -3600, 3600, -DAY, 20 * DAY)]
        with ThreadPoolExecutor(len(rows)) as pool:
            for done in [pool.submit(row.run) for row in rows]:
                done.result()

    def test_over_a_restart(self) -> None:
        """The clock of the machine is set before the node ends, and while it is down."""
        row = Row(self, 3600)
        row.begin()
        until(lambda: "clock of the machine was set" in row.node.log(), WAIT, row.node.log)
        row.node.stop()
        row.node.start()
        self.assertTrue(row.client("away", STAYS).connack.session_present)
        row.client("away", STAYS).close()
        row.node.stop()
        row.clock.set(3600 + 2 * STAYS)
        row.node.start()
        self.assertTrue(row.client("away", STAYS).connack.session_present)


class ClocksDiffer(ClusterCase):
    def check(self, offset: int) -> None:
        nodes = self.cluster(2, start=False)
        nodes[1].env.update(Clock(nodes[1].dir, offset).env)
        nodes.start()
        pub = self.connected(nodes[0])
        away = self.connected(nodes[0], "away", [(SESSION_EXPIRY, 30)], False)
        away.subscribe("queue", 1)
        away.close()
        pub.publish("queue", b"kept", 1, props=[(MESSAGE_EXPIRY, 30)])
        pub.publish("value", b"x", 1, retain=True, props=[(MESSAGE_EXPIRY, 30)])
        pub.publish("ends", b"x", 1, retain=True, props=[(MESSAGE_EXPIRY, 2)])
        time.sleep(2.5)     # what is left differs from what there was
        sub = self.connected(nodes[1])
        sub.subscribe(["value", "ends"])
        found = {p.topic: p.prop(MESSAGE_EXPIRY) for p in sub.barrier() if p.type == PUBLISH}
        self.assertEqual(list(found), ["value"])
        self.assertTrue(20 <= found["value"] <= 29, found)
        away = self.connected(nodes[1], "away", [(SESSION_EXPIRY, 30)], False)
        self.assertTrue(away.connack.session_present)
        kept = away.take(lambda p: p.type == PUBLISH)
        self.assertEqual(kept.payload, b"kept")
        self.assertTrue(20 <= kept.prop(MESSAGE_EXPIRY) <= 29, kept)

    def test_ahead(self) -> None:
        self.check(60)

    def test_behind(self) -> None:
        self.check(-60)
