# SPDX-License-Identifier: Apache-2.0
"""Client libraries under the names and in the places that other systems have."""
import os
import shutil
import socket
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor

from harness import Case, scratch
from user_sources import Directory, SourceCase

LIBRARIES = f"/usr/lib/{os.uname().machine}-linux-gnu"


class Ldap(SourceCase):
    kind = Directory

    def test_a_login_with_the_soname_of_the_other_debian(self) -> None:
        """The library gets the other name, and an empty file hides its own. libcurl, which links it, gets that name too."""
        folder, names = scratch(), ["libldap-2.5.so.0", "libldap.so.2"]
        own, other = names if os.path.exists(f"{LIBRARIES}/{names[0]}") else reversed(names)
        shutil.copy(f"{LIBRARIES}/{own}", f"{folder}/{other}")
        shutil.copy(f"{LIBRARIES}/libcurl.so.4", folder)
        shutil.copyfile(os.devnull, f"{folder}/{own}")
        subprocess.run(["patchelf", "--set-soname", other, f"{folder}/{other}"], check=True)
        subprocess.run(["patchelf", "--replace-needed", own, other, f"{folder}/libcurl.so.4"], check=True)
        self.store.add("anna")
        node = self.node({"user_sources": {"db": {**self.store.record, "request_timeout": "30s"}}}, env={"LD_LIBRARY_PATH": folder})
        self.assertEqual(self.code(node, "anna"), 0)


class MySql(Case):
    def test_login_plugins_are_found_beside_the_library(self) -> None:
        """The folder is laid out as in the archive. The server only greets, and asks for the plugin of MySQL 8."""
        self.needs_covey()
        folder = scratch()
        shutil.copy(f"{LIBRARIES}/libmariadb.so.3", folder)
        shutil.copytree(f"{LIBRARIES}/libmariadb3/plugin", f"{folder}/mariadb")
        server = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        server.settimeout(30)
        source = {"type": "mysql", "server": f"127.0.0.1:{server.getsockname()[1]}", "database": "d", "username": "u", "password": "p",
                  "user_query": "SELECT password_hash FROM users WHERE name = ${username}", "request_timeout": "30s"}
        node = self.node({"user_sources": {"db": source}}, env={"LD_LIBRARY_PATH": folder})
        greeting = struct.pack("<B6sI9sHBHHB10x13s22s", 10, b"8.4.0", 1, b"s" * 8, 0x8209, 45, 2, 8, 21, b"s" * 12, b"caching_sha2_password")
        with ThreadPoolExecutor() as pool:
            pool.submit(self.connected, node, connect={"username": "anna", "password": b"secret", "expect": None}, timeout=40)
            with server, server.accept()[0] as conn:
                conn.sendall(struct.pack("<I", len(greeting)) + greeting)
                self.assertIn(b"caching_sha2_password", conn.recv(4096))
        with open(f"/proc/{node.process.pid}/maps", encoding="utf-8") as maps:
            self.assertEqual({line.split()[-1] for line in maps if "sha2_password" in line}, {f"{folder}/mariadb/caching_sha2_password.so"})
