# SPDX-License-Identifier: Apache-2.0
"""The deployment under test: the configuration of the three nodes, HAProxy in front of them, PostgreSQL with their users,
and a Mosquitto behind their bridge."""
import glob
import hashlib
import os
import subprocess

import server
import world
from history import REQUESTED

PROXY = f"{world.SUBNET}.1"
PORTS = {"tcp": 1883, "ssl": 8883, "ws": 8083}
REMOTE_PORT, HTTP_PORT, DATABASE_PORT = 1884, 18083, 5432
PREFIX = REQUESTED      # each message below it goes to the subscribers, the work queue, the rule and the bridge
BUILT_IN_USER = "guest"     # the user "device" and its ACL are in PostgreSQL
PASSWORD = "a password for the soak test"
ACL = "allow user guest all guests/#\ndeny all all\n"
TABLES = f"""\
CREATE TABLE mqtt_user (username TEXT PRIMARY KEY, password_hash TEXT, salt TEXT);
CREATE TABLE mqtt_acl (username TEXT, permission TEXT, action TEXT, topic TEXT);
INSERT INTO mqtt_user VALUES ('device', '{hashlib.sha256(f"{PASSWORD}salt".encode()).hexdigest()}', 'salt');
INSERT INTO mqtt_acl VALUES ('device', 'allow', 'all', '{PREFIX}#');
"""
USER_SOURCE = {"type": "pgsql", "server": f"{PROXY}:{DATABASE_PORT}", "database": "postgres", "username": "postgres",
               "password_hash_algorithm": {"name": "sha256", "salt_position": "suffix"},
               "user_query": "SELECT password_hash, salt FROM mqtt_user WHERE username = ${username}",
               "acl_query": "SELECT permission, action, topic FROM mqtt_acl WHERE username = ${username}"}


def _write(folder: str, name: str, text: str) -> str:
    with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
        file.write(text)
    return file.name


def ca_file(folder: str) -> str:
    return os.path.join(folder, "certs", "ca.pem")


def make_world(folder: str, program: str) -> world.World:
    world.run(os.path.join(world.ROOT, "deploy", "make-certs"), os.path.join(folder, "certs"), PROXY)
    world.SETTINGS.clear()      # the chaos runs shorten the timers; here they have their defaults
    listeners = {kind: {"bind": f"0.0.0.0:{port}", "proxy_protocol": True, "proxy_protocol_trusted": [PROXY]} for kind, port in PORTS.items()}
    return world.World(folder, program, settings=lambda _address: {
        **{f"listeners.{kind}.default.{key}": value for kind, keys in listeners.items() for key, value in keys.items()},
        "listeners.ssl.default.ssl_options": {"certfile": f"{folder}/certs/server.pem", "keyfile": f"{folder}/certs/server.key"},
        "dashboard.listeners.http.bind": f"0.0.0.0:{HTTP_PORT}",
        "cluster.without_majority": "refuse",
        "mqtt.max_mqueue_len": 0,       # a full queue may drop acknowledged messages
        "authentication.built_in_database": True,
        "authentication.argon2.memory": "8MB",      # each wrong password costs a hash, which would dominate the charts
        "authorization.file": _write(folder, "acl.conf", ACL),
        "bridges.remote": {"server": f"{PROXY}:{REMOTE_PORT}", "out": [f"{PREFIX}#"]},
        "user_sources.fleet": USER_SOURCE,
        "shared_groups.work-queue": {"prefetch": 20},
        "backup.interval": "5m", "backup.keep": 2,
        **server.settings("")})


class Database:
    """PostgreSQL. Its files are in memory, in a mount that only this test sees."""
    HOME = "/var/lib/postgresql"

    def __init__(self) -> None:
        world.run("mount", "-t", "tmpfs", "none", self.HOME)
        self._run("initdb", "-D", f"{self.HOME}/db", "-A", "trust", "--no-sync")
        _write(f"{self.HOME}/db", "pg_hba.conf", f"host all all {world.SUBNET}.0/24 trust\n")
        self.start()
        self._run("psql", "-h", PROXY, "-p", str(DATABASE_PORT), "-v", "ON_ERROR_STOP=1", "-c", TABLES)

    def _run(self, program: str, *words: str) -> None:
        world.run("env", "-C", "/", "runuser", "-u", "postgres", "--", max(glob.glob(f"/usr/lib/postgresql/*/bin/{program}")), *words)

    def start(self) -> None:
        self._run("pg_ctl", "-D", f"{self.HOME}/db", "-w", "-l", f"{self.HOME}/log", "-o", f"-h {PROXY} -p {DATABASE_PORT} -k {self.HOME}", "start")

    def kill(self) -> None:
        self._run("pg_ctl", "-D", f"{self.HOME}/db", "-w", "-m", "immediate", "stop")


def start_servers(folder: str, nodes: list[world.Node]) -> list[subprocess.Popen[bytes]]:
    proxy = "global\n  maxconn 400\ndefaults\n  mode tcp\n  timeout connect 2s\n  timeout client 2m\n  timeout server 2m\n"
    for kind, port in PORTS.items():
        proxy += f"listen {kind}\n  bind {PROXY}:{port}\n  balance roundrobin\n  option httpchk GET /readyz\n"
        proxy += "".join(f"  server n{n.number} {n.address}:{port} check port {HTTP_PORT} send-proxy-v2\n" for n in nodes)
    remote = f"user root\nlistener {REMOTE_PORT} {PROXY}\nallow_anonymous true\nmax_queued_messages 0\n"
    started = []
    for command in (["haproxy", "-db", "-f", _write(folder, "haproxy.cfg", proxy)], ["mosquitto", "-c", _write(folder, "mosquitto.conf", remote)]):
        with open(os.path.join(folder, f"{command[0]}.log"), "wb") as log:
            started.append(subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log))
    return started
