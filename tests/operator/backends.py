# SPDX-License-Identifier: Apache-2.0
"""The servers beside the nodes: PostgreSQL, a Mosquitto behind the bridges, and an HTTP server that is asked about clients."""
import glob
import http.server
import os
import subprocess
import threading

import world

HUB = f"{world.SUBNET}.1"
REMOTE_PORT, DATABASE_PORT, AUTH_PORT = 1884, 5432, 8081
CLOSED = f"{HUB}:9"     # nothing listens there
AUTH_URL = f"http://{HUB}:{AUTH_PORT}/"
SOURCE = {"type": "pgsql", "server": f"{HUB}:{DATABASE_PORT}", "database": "postgres", "username": "postgres",
          "password_hash_algorithm": {"name": "sha256", "salt_position": "suffix"}}


def write(folder: str, name: str, text: str) -> str:
    """Replaces the file as a whole. Only its owner may read it."""
    path = os.path.join(folder, name)
    with open(path + ".new", "w", encoding="utf-8", opener=lambda p, flags: os.open(p, flags, 0o600)) as file:
        file.write(text)
    os.rename(file.name, path)
    return path


def spawn(folder: str, *command: str) -> subprocess.Popen[bytes]:
    with open(os.path.join(folder, f"{command[0]}.log"), "wb") as log:
        return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def start_remote(folder: str) -> subprocess.Popen[bytes]:
    conf = f"user root\nlistener {REMOTE_PORT} {HUB}\nallow_anonymous true\nmax_queued_messages 0\n"
    return spawn(folder, "mosquitto", "-c", write(folder, "mosquitto.conf", conf))


class Database:
    """PostgreSQL. Its files are in memory, in a mount that only this test sees."""
    HOME = "/var/lib/postgresql"

    def __init__(self) -> None:
        with open("/proc/self/uid_map", encoding="ascii") as file:
            has_one_user = file.read().split()[2] == "1"    # as in the user namespace of a test that root has not started
        self.as_postgres = ["unshare", "--user", "--map-user=postgres"] if has_one_user else ["runuser", "-u", "postgres", "--"]
        world.run("mount", "-t", "tmpfs", "none", self.HOME)
        self._run("initdb", "-D", f"{self.HOME}/db", "-A", "trust", "--no-sync")
        with open(f"{self.HOME}/db/pg_hba.conf", "w", encoding="ascii") as file:
            file.write(f"host all all {world.SUBNET}.0/24 trust\n")
        self.start()

    def _run(self, program: str, *words: str) -> None:
        world.run("env", "-C", "/", *self.as_postgres, max(glob.glob(f"/usr/lib/postgresql/*/bin/{program}")), *words)

    def execute(self, sql: str) -> None:
        """In one transaction."""
        self._run("psql", "-h", HUB, "-p", str(DATABASE_PORT), "-v", "ON_ERROR_STOP=1", "-c", sql)

    def start(self) -> None:
        self._run("pg_ctl", "-D", f"{self.HOME}/db", "-w", "-l", f"{self.HOME}/log", "-o", f"-h {HUB} -p {DATABASE_PORT} -k {self.HOME} -N 200", "start")

    def kill(self) -> None:
        self._run("pg_ctl", "-D", f"{self.HOME}/db", "-w", "-m", "immediate", "stop")


class _Undecided(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length") or 0))
        answer = b'{"result": "ignore"}'
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (len(answer), answer))

    do_GET = do_POST


def start_auth_server() -> None:
    """It leaves every decision to the next method."""
    http.server.ThreadingHTTPServer.request_queue_size = 128
    threading.Thread(target=http.server.ThreadingHTTPServer((HUB, AUTH_PORT), _Undecided).serve_forever, daemon=True).start()
