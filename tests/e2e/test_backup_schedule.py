# SPDX-License-Identifier: Apache-2.0
"""The backups that nodes keep: the schedule, retention, the alarms, and the calls of the API."""
import http.client
import json
import os
import pathlib
import stat
import struct
import time
from typing import Any

import backups
from api import Api, ApiClusterCase
from harness import Node, release_build, until
from hostile import memory_kb
from test_backup import UNBOUNDED, BackupCase

DAY = 86400
ANY_SPACE: dict[str, object] = {"backup.min_free_space": "1MB"}
Row = dict[str, Any]


def daily() -> dict[str, object]:
    """A schedule whose due time has just passed, and does not come again during a test."""
    return {"backup.offset": f"{(int(time.time()) - 60) % DAY}s", "backup.interval": "1d"}


def listed(node: Node) -> list[Row]:
    rows: list[Row] = json.loads(node.ask("backups", "list").splitlines()[0])
    return rows


def planted(folder: pathlib.Path, node: str, age: int, kind: str = "scheduled", lacks: bytes = b"") -> pathlib.Path:
    """A backup that is so many seconds old."""
    started = int(time.time()) - age
    path = folder / f"{node}-{time.strftime('%Y%m%dT%H%M%SZ', time.gmtime(started))}-{kind}.backup"
    path.write_bytes(backups.backup_of([(backups.ORIGIN, struct.pack(">QI", started * 1000, 1) + b"covey" + lacks)]))
    return path


def folder_of(node: Node) -> pathlib.Path:
    return pathlib.Path(node.data, "backups")


def path_of(row: Row) -> str:
    return f"/api/v5/nodes/{row['node']}/backups/{row['name']}"


def resident_peak(node: Node) -> int:
    return int(memory_kb(node, "VmHWM")) << 10


class ScheduleCase(BackupCase, ApiClusterCase):
    def made(self, api: Api) -> Row:
        begun = api.post("/backups")
        self.assertEqual(begun.status, 202, begun)
        row: Row = until(lambda: next((row for row in api.get("/backups").data if row["name"] == begun.data["name"]), None),
                         60, lambda: api.get("/backups/status"))
        return row

    def alarmed(self, node: Node, text: str) -> None:
        until(lambda: text in node.ask("alarms"), 60, node.log)


class OneNode(ScheduleCase):
    def test_retention_deletes_only_older_scheduled_backups_of_its_own(self) -> None:
        folder, own = pathlib.Path(self.folder), "covey@127.0.0.1"
        replaced = planted(folder, own, 3 * DAY)
        cut, renamed, link = (planted(folder, own, days * DAY) for days in (5, 6, 7))
        cut.write_bytes(cut.read_bytes()[:-1])
        renamed.write_bytes(replaced.read_bytes())
        link.rename(folder / "linked")
        link.symlink_to("linked")
        kept = {cut, renamed, link, folder / "linked", planted(folder, own, 2 * DAY), planted(folder, own, 8 * DAY, "manual"),
                planted(folder, "covey@other", 9 * DAY), planted(folder, own, -DAY)}
        leftover = folder / f".{own}.partial"
        leftover.write_bytes(b"of a crash")
        node = self.node({**ANY_SPACE, "backup.dir": self.folder})
        self.away(node, "reader", "t/#")
        self.assertIn("schedule    : none", self.ok(node, "ctl", "backups", "status"))
        self.assertEqual(node.cli("ctl", "config", "set", "backup.dir", "/tmp").returncode, 1)
        for key, value in {"backup.keep": 2, **daily()}.items():
            self.ok(node, "ctl", "config", "set", key, str(value))
        until(lambda: "backup deleted" in node.log(), 60, node.log)
        (made,) = set(folder.iterdir()) - kept
        self.assertLessEqual(kept, set(folder.iterdir()))
        self.assertRegex(node.log(), r"(?s)backup made.*backup deleted")
        self.assertNotRegex(node.log(), r"(?s)backup deleted.*backup made")
        self.assertEqual(stat.S_IMODE(made.stat().st_mode), 0o600)
        self.assertIn("1 sessions, 1 subscriptions", self.ok(node, "verify-backup", str(made)))
        self.assertRegex(self.ok(node, "ctl", "backups", "list"), rf"scheduled .* {made.name}")
        row = next(row for row in listed(node) if row["name"] == made.name)
        self.assertIn(f"last backup : {row['created_at']}\n", self.ok(node, "ctl", "backups", "status"))

    def test_the_last_backup_of_all_nodes_is_kept(self) -> None:
        folder, without = pathlib.Path(self.folder), b'\0{"missing_nodes": ["covey@n3"]}'
        paths = [planted(folder, "covey@127.0.0.1", days * DAY, lacks=without if days < 2 else b"") for days in range(4)]
        node = self.node({**daily(), "backup.dir": self.folder, "backup.keep": 1})
        until(lambda: not paths[1].exists() and not paths[3].exists(), 60, node.log)
        self.assertEqual(set(folder.iterdir()), {paths[0], paths[2]})

    def test_a_backup_leaves_space_and_its_failure_is_an_alarm(self) -> None:
        disk = pathlib.Path(self.mounted("8m"))
        old = planted(disk, "covey@127.0.0.1", 3 * DAY)
        node = self.node({**UNBOUNDED, "backup.dir": str(disk), "backup.min_free_space": "7MB", "backup.keep": 1})
        self.away(node, "reader", "t/#", 1)
        self.flood(node, "t/x", range(40))
        for key, value in daily().items():
            self.ok(node, "ctl", "config", "set", key, str(value))
        self.alarmed(node, f"backup_failed, message=The scheduled backup has failed: {disk}: less than 7 MB would stay free")
        self.alarmed(node, "backup_old, message=The last backup is from")
        self.assertIn("lower backup.keep", node.cli("ctl", "health").stdout)
        until(lambda: list(disk.iterdir()) == [old], 60, node.log)
        node.configure({**node.settings, "backup.min_free_space": "1MB"})
        self.ok(node, "ctl", "reload")
        until(lambda: node.cli("ctl", "backups", "create").returncode == 0, 60, node.log)       # a retry may be running
        until(lambda: "backup_" not in node.ask("alarms"), 60, node.log)

    def test_secrets_are_sealed_with_the_passphrase_of_the_configuration(self) -> None:
        passphrase = pathlib.Path(self.folder, "passphrase")
        node = self.api_node({**ANY_SPACE, "backup.passphrase_file": str(passphrase)})
        node.api.post("/connectors", {"type": "http", "name": "srv", "url": "http://127.0.0.1:1", "enable": False,
                                      "headers": {"Authorization": "Bearer hush-hush"}})
        self.assertIn(f"The backup has failed: {passphrase}", node.cli("ctl", "backups", "create").stdout)
        passphrase.touch(0o600)
        passphrase.write_text("correct horse battery\n", encoding="ascii")
        path = self.ok(node, "ctl", "backups", "create").split()[-1]
        self.assertNotIn(b"hush", pathlib.Path(path).read_bytes())
        other = self.node(start=False)
        self.assertIn("its passwords are sealed", self.denied(other, "restore", path))
        self.assertNotIn("Lacking", self.ok(other, "restore", path, str(passphrase)))

    def test_only_administrators_make_and_download_backups(self) -> None:
        node = self.api_node(ANY_SPACE)
        self.away(node, "reader", "t/#")
        row = self.made(node.api)
        content = (folder_of(node) / row["name"]).read_bytes()
        viewer = Api(node.http_port, key=self.ok(node, "ctl", "api_keys", "add", "look", "viewer").strip().split(":"))
        self.assertEqual(viewer.get("/backups").data, [row])
        self.assertEqual(viewer.get("/backups/status").data["last_backup_at"], row["created_at"])
        for api, status in ((viewer, 403), (node.open, 401)):
            for method, path in (("POST", "/api/v5/backups"), ("GET", path_of(row)), ("HEAD", path_of(row)), ("DELETE", path_of(row))):
                self.assertEqual(api.raw(method, path).status, status, (method, path))

        answer = node.api.raw("GET", path_of(row))
        self.assertEqual((answer.bytes, answer.headers["Content-Disposition"]), (content, f'attachment; filename="{row["name"]}"'))
        self.assertIn(f"GET /nodes/{row['node']}/backups/{row['name']}", node.ask("events", "list"))
        self.assertEqual(node.api.raw("HEAD", path_of(row)).headers["Content-Length"], str(len(content)))
        for offset in (20, len(content)):
            self.assertEqual(node.api.raw("GET", f"{path_of(row)}?offset={offset}").bytes, content[offset:])
        self.refused(node.api.raw("GET", f"{path_of(row)}?offset={len(content) + 1}"), 400, "BAD_REQUEST", "offset")

        (folder_of(node) / "notes").write_text("mine", encoding="ascii")
        for name in ("notes", "..%2Fstore", "%FF..", f"..%2Fbackups%2F{row['name']}", node.conf.replace("/", "%2F")):
            for method in ("GET", "DELETE"):
                self.refused(node.api.raw(method, path_of({**row, "name": name})), 404, "NOT_FOUND")
        self.assertEqual(node.api.raw("DELETE", path_of(row)).status, 204)
        self.assertEqual((os.listdir(folder_of(node)), node.api.get("/backups").data), (["notes"], []))

    @release_build
    def test_a_download_holds_little_memory_and_may_break_off(self) -> None:
        path = planted(pathlib.Path(self.folder), "covey@127.0.0.1", 60, "manual")
        small = path.read_bytes()
        with path.open("wb") as file:       # sparse: the node looks only at its start and its end
            file.write(small[:-45])
            file.seek(1 << 30)
            file.write(small[-45:])
        node = self.api_node({"backup.dir": self.folder})
        (row,) = until(lambda: listed(node), 60, node.log)
        before = resident_peak(node)

        def begun() -> http.client.HTTPResponse:
            conn = http.client.HTTPConnection("127.0.0.1", node.http_port, timeout=60)
            self.addCleanup(conn.close)
            conn.request("GET", path_of(row), headers=node.api.headers())
            response = conn.getresponse()
            self.addCleanup(response.close)
            self.assertEqual((response.status, len(response.read(1 << 20))), (200, 1 << 20))
            return response
        left, stalled = begun(), begun()
        left.close()
        self.assertLess(resident_peak(node) - before, 400 << 20, "the file is in memory")
        path.unlink()
        self.assertLess(sum(map(len, iter(lambda: stalled.read(1 << 20), b""))), row["size"] // 2)
        self.assertEqual(node.api.get("/backups/status").status, 200)


class ThreeNodes(ScheduleCase):
    def test_each_due_time_has_one_backup_whichever_node_fails(self) -> None:
        nodes, api = self.api_cluster(settings={**UNBOUNDED, **ANY_SPACE, "cluster.without_majority": "refuse"})
        self.away(nodes[0], "reader", "t/#", 1)
        self.flood(nodes[0], "t/x", range(10))
        self.ok(nodes[0], "ctl", "config", "set", "backup.interval", "2s")
        until(lambda: len({row["node"] for row in listed(nodes[0])}) > 1 and len(listed(nodes[0])) > 2, 90, nodes.log)
        self.ok(nodes[0], "ctl", "config", "unset", "backup.interval")
        until(lambda: all("schedule    : none" in node.ask("backups", "status") for node in nodes), 60, nodes.log)
        until(lambda: ["running" in node for node in api.get("/backups/status").data["nodes"]] == [False] * 3, 60, nodes.log)
        rows = until(lambda: "Covey-Missing" not in (answer := api.get("/backups")).headers and answer.data, 60, nodes.log)
        self.assertEqual(len({row["timestamp"] // 2 for row in rows}), len(rows), rows)

        row = next(row for row in rows if row["node"] != "covey@n1")
        content = api.raw("GET", path_of(row)).bytes
        self.assertGreater(len(content), 500_000)
        self.assertEqual(content, (folder_of(nodes[int(row["node"][-1]) - 1]) / row["name"]).read_bytes())

        for key, value in (("backup.offset", f"{rows[0]['timestamp'] % DAY}s"), ("backup.keep", "2"), ("backup.interval", "1d")):
            self.ok(nodes[0], "ctl", "config", "set", key, value)
        until(lambda: listed(nodes[0]) == rows[:2], 60, lambda: (rows, listed(nodes[0])))

        # At the next due time one node is down, and the one whose turn it is cannot write.
        due = until(lambda: int(time.time()) > rows[0]["timestamp"] and int(time.time()), 60, "the clock stands still")
        broken, other = (nodes[(due // DAY + i) % 2] for i in range(2))
        nodes[2].kill()
        broken.configure({**broken.settings, "backup.dir": os.path.join(self.folder, "not", "mounted")})
        self.ok(broken, "ctl", "reload")
        self.ok(other, "ctl", "config", "set", "backup.offset", f"{due % DAY}s")
        (row,) = until(lambda: [row for row in listed(other) if row["timestamp"] >= due and row["missing_nodes"]], 120, nodes.log)
        self.assertEqual((row["node"], row["missing_nodes"]), (other.settings["node.name"], ["covey@n3"]))
        self.assertIn("1 sessions, 1 subscriptions, 10 queued", self.ok(other, "verify-backup", str(folder_of(other) / row["name"])))
