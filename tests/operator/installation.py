# SPDX-License-Identifier: Apache-2.0
"""The nodes as an operator has them: their files, `covey ctl`, the HTTP API, and the tables that these show."""
import asyncio
import base64
import copy
import http.client
import json
import os
import shlex
import signal
import socket
import subprocess
from dataclasses import dataclass
from typing import Any

import tenancy
import visitor
import world
from backends import HUB, write
from broker import to_yaml
from checks import Tables
from fleet import AREAS, DIRECT_PORT, IN_FILE, TRAFFIC, WILLS, password_lines
from sanitizers import Reports
from world import Node

HTTP_PORT, V4 = 18083, "/api/v4"
CALL_SECONDS_MAX = 120
ACL = (f"allow all all {TRAFFIC}#\nallow all all {WILLS}#\nallow all subscribe {tenancy.OF_ALL}\n" +
       "".join(f"allow user {user} all {AREAS[0]}/#\n" for user in (*IN_FILE, visitor.NAME, visitor.OF_TENANT)))
PASSWORDS = password_lines(*IN_FILE, visitor.NAME)
USERS, RULES = "/authentication/password_based:built_in_database/users", "/authorization/sources/built_in_database/rules"
IMPORT_USERS = USERS.replace("/users", "/import_users")
# What check 5 compares: for each table its calls, and for each call the fields that only an operator changes.
TABLES = {
    "settings": {"/cluster_settings": "key value status", "/configs/sections": "key value"},
    "configuration": {"/configs": "key value"},
    "switches": {"/device_switches": "name enable in_force"},
    "listeners": {"/listeners": "id bind running"},
    "plugins": {"/plugins": "name state"},
    "users": {USERS: "user_id is_superuser"},
    "acl": {f"{RULES}/users": "username rules", f"{RULES}/clients": "clientid rules", f"{RULES}/all": "rules"},
    "bans": {"/banned": "as who"},
    "rules": {"/rules": "id sql enable actions"},
    "connectors": {f"/{name}": "type name enable description" for name in ("connectors", "actions", "sources")},
    "admins": {"/users": "username role description", "/api_key": "name role enable"},
    "retained": {"/mqtt/retainer/messages topic=kept/#": "topic"},
    "watches": {"/trace": "name status", "/mqtt/topic_metrics": "topic"},
}


@dataclass(frozen=True)
class Answer:
    is_ok: bool
    text: str

    @property
    def data(self) -> Any:
        return json.loads(self.text)


def is_route(call: str) -> bool:
    """A call is a route such as "POST /banned", or else the words behind `covey ctl`."""
    return call.split()[0].isupper()


def _own_row(row: dict[str, Any], node: Node) -> dict[str, Any] | None:
    """A row of all nodes as it is for one; None if it is about other nodes."""
    parts = row.get("node_status") or row.get("running_status")
    own = next((part for part in parts or [row] if part.get("node", node.name) == node.name), None)
    return own and {**row, **own, **(own["status"] if isinstance(own.get("status"), dict) else {})}


def _is_of_one_node(row: dict[str, Any]) -> bool:
    """Whether the row is a key in which nodes may differ. A cluster setting is the same on all."""
    return row.get("key", "").startswith(("node.", "cluster.")) and row.get("from") != "cluster"


class Installation:
    def __init__(self, folder: str, program: str, settings: dict[str, Any], acl: str = "", disk_mb: int = 0) -> None:
        """settings, acl: what the nodes' files have besides what the steps need. No step replaces these settings.
        disk_mb: each node has a disk of this size in memory."""
        self.folder, self.program, self.acl, self.reports = folder, program, acl + ACL, Reports()
        world.run(os.path.join(world.ROOT, "deploy", "make-certs"), "--client", "client", "--client", "revoked", "--revoke", "revoked", self.path("certs"), HUB)
        self.world = world.World(folder, program, disk_mb=disk_mb)
        world.run("ip", "address", "add", f"{visitor.ADDRESS}/24", "dev", "br0")
        os.mkdir(self.path("n4"))
        self.newcomer = Node(4, self.path("n4"), {}, program, None, None)
        self.nodes = [*self.world.nodes, self.newcomer]
        self.authorization, self.fixed_keys = "", set(settings)
        self.tls = {"certfile": self.path("certs/server.pem"), "keyfile": self.path("certs/server.key")}
        self.settings = {
            "node.core_dumps": True,        # the leak check has to look into the process
            "cluster.secret_file": self.path("secret"), "cluster.without_majority": "refuse",
            "cluster.subscribe_barrier_timeout": "5s",      # else a busy node may learn of a subscription after its SUBACK
            "cluster.static.seeds": [f"{node.address}:{world.CLUSTER_PORT}" for node in self.world.nodes],
            "dashboard.listeners.http.bind": f"0.0.0.0:{HTTP_PORT}",
            "flapping_detect.max_count": 100_000,       # steps switch the detection on, and the checks log in again and again
            "authentication.argon2.memory": "64KB", "authentication.disconnect_on_password_change": True,
            "authentication.password_file": write(folder, "users", PASSWORDS), "authorization.file": write(folder, "acl.conf", self.acl),
            "listeners.tcp.direct.bind": f"0.0.0.0:{DIRECT_PORT}",
            "listeners.wss.spare.bind": f"0.0.0.0:{visitor.SPARE_PORT}",
            **{f"listeners.wss.spare.ssl_options.{key}": path for key, path in self.tls.items()},
            **tenancy.listeners(write(folder, "customers", password_lines(*tenancy.USERS, visitor.OF_TENANT)), write(folder, "staff", password_lines("staff"))),
            **settings}
        self.configure({})

    def path(self, name: str) -> str:
        return os.path.join(self.folder, name)

    def pem(self, name: str) -> str:
        with open(self.path(f"certs/{name}"), encoding="ascii") as file:
            return file.read()

    def configure(self, changes: dict[str, Any], nodes: list[Node] | None = None) -> None:
        """Writes the nodes' files, with these keys changed. None leaves a key out."""
        for node in nodes or self.nodes:
            keys = {"node.name": node.name, "node.data_dir": node.data, "cluster.bind": f"{node.address}:{world.CLUSTER_PORT}", **self.settings, **changes}
            write(node.folder, "covey.yaml", to_yaml({key: value for key, value in copy.deepcopy(keys).items() if value is not None}))

    def running(self) -> list[Node]:
        return [node for node in self.nodes if node.process and not node.is_ending]

    def ended(self) -> dict[str, int]:
        """The exit status of each node that has ended by itself, or has not stopped cleanly."""
        return {node.name: node.process.returncode for node in self.nodes if node.process and not node.is_alive() and
                (not node.is_ending or node.process.returncode not in (0, -signal.SIGKILL))}

    def is_reporting(self) -> bool:
        """A node is writing a sanitizer's report, and ends when that is complete."""
        return any(node.process and node.is_alive() and os.path.exists(f"{self.reports.folder}/report.{node.process.pid}") for node in self.nodes)

    # ------------------------------------------------------------ calls

    async def covey(self, node: Node, *words: str) -> Answer:
        done = await asyncio.to_thread(subprocess.run, [self.program, "--config", node.conf, *words], stdin=subprocess.DEVNULL, capture_output=True,
                                       text=True, env=node.env, timeout=CALL_SECONDS_MAX, check=False)
        return Answer(done.returncode == 0, done.stdout + (f"status {done.returncode}: {done.stderr}" if done.returncode else ""))

    def request(self, node: Node, method: str, target: str, body: Any = None, token: str = "") -> Answer:
        connection = http.client.HTTPConnection(node.address, HTTP_PORT, timeout=CALL_SECONDS_MAX)
        try:
            connection.request(method, target, None if body is None else json.dumps(body),
                               {"Content-Type": "application/json", "Authorization": f"Bearer {token}" if token else self.authorization})
            response = connection.getresponse()
            text = response.read().decode()
            return Answer(response.status < 300, text if response.status < 300 else f"status {response.status}: {text}")
        except (OSError, http.client.HTTPException) as error:
            return Answer(False, repr(error))
        finally:
            connection.close()

    async def call(self, node: Node, call: str, body: Any = None, token: str = "") -> Answer:
        """body: of a route; for a command, its last word as JSON."""
        if is_route(call):
            method, path = call.split()
            is_v4 = path.startswith(V4)
            answer = await asyncio.to_thread(self.request, node, method, path if is_v4 else "/api/v5" + path, body, token)
            return Answer(answer.data["code"] == 0, answer.text) if is_v4 and answer.is_ok else answer
        return await self.covey(node, "ctl", *shlex.split(call), *([] if body is None else [json.dumps(body)]))

    async def get(self, node: Node, path: str) -> Any:
        answer = await self.call(node, f"GET {path}")
        if not answer.is_ok:
            raise ConnectionError(f"GET {path} at {node.name}: {answer.text}")
        return answer.data

    def use_key(self, key_and_secret: str) -> None:
        self.authorization = "Basic " + base64.b64encode(key_and_secret.strip().encode()).decode()

    async def ready(self) -> list[Node]:
        nodes = self.running()
        answers = await asyncio.gather(*(asyncio.to_thread(self.request, node, "GET", "/readyz") for node in nodes))
        return [node for node, answer in zip(nodes, answers) if answer.is_ok]

    # ------------------------------------------------------------ tables

    def _rows(self, node: Node, path: str, fields: str) -> list[str]:
        """By `covey ctl api`, which also shows what an API key may not read."""
        with socket.socket(socket.AF_UNIX) as sock, sock.makefile("rb") as file:
            sock.settimeout(CALL_SECONDS_MAX)
            sock.connect(os.path.join(node.data, "ctl.sock"))
            sock.sendall("".join(f"{word}\0" for word in ("api", *path.split(), "")).encode())
            text = file.read().partition(b"\n")[2]
        if not text.startswith((b"[", b"{")):
            raise ConnectionError(f"ctl api {path} at {node.name}: {text!r}")
        data = json.loads(text.partition(b"\n")[0])     # further lines name the nodes that have not answered
        rows = [_own_row(row, node) for row in (data.get("data", [data]) if isinstance(data, dict) else data)]
        return [json.dumps([row.get(field) for field in fields.split()], sort_keys=True).replace(node.folder, "")
                for row in rows if row and not _is_of_one_node(row)]

    async def tables(self, *names: str) -> Tables:
        """As each running node has them. Without names, all of them."""
        def read(node: Node) -> dict[str, list[str]]:
            return {name: sorted(row for path, fields in TABLES[name].items() for row in self._rows(node, path, fields)) for name in names or TABLES}
        nodes = self.running()
        return dict(zip((node.name for node in nodes), await asyncio.gather(*(asyncio.to_thread(read, node) for node in nodes))))
