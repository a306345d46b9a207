# SPDX-License-Identifier: Apache-2.0
"""Users of devices from files: password files, CSV and JSON, by `covey ctl` and by the API."""
import contextlib
import glob
import hashlib
import json
import os
import subprocess
import unittest
from typing import Any

import harness
from api import cluster_password
from harness import release_build, until
from hostile import memory_kb, reset_peak
from test_devices import ON, USERS, DevicesCase
from test_passwords import BCRYPT_HASH

PLAIN = b"user_id,password,is_superuser\nanna,halle-7,false\nchief,halle-8,true\n"
BOTH = "anna\nchief superuser=true\n"
NOTHING = "Nothing was imported.\n"


def exported(digest: str) -> bytes:
    return f"user_id,password_hash,salt,is_superuser\nanna,{digest},e378187547bf,false\nolaf,{BCRYPT_HASH},,false\n".encode()


def form(*files: bytes) -> bytes:
    head = b'--cut\r\nContent-Disposition: form-data; name="filename"; filename="users.csv"\r\nContent-Type: application/octet-stream\r\n\r\n'
    return b"".join(head + file + b"\r\n" for file in files) + b"--cut--\r\n"


class ImportCase(DevicesCase):
    def imported(self, node: Any, content: bytes, *words: str, status: int = 0) -> str:
        file = os.path.join(node.dir, "users.csv")
        with open(file, "wb") as out:
            out.write(content)
        return str(self.ctl(node, "devices", "import", file, *words, status=status)).replace(node.dir + "/", "")


class OneNode(ImportCase):
    def setUp(self) -> None:
        self.needs_covey()
        self.broker = self.with_http(ON)

    def listed(self) -> str:
        return str(self.ctl(self.broker, "devices", "list"))

    def test_csv_as_people_save_it(self) -> None:
        files = {"plain": "user_id,password\nNAME,WORD\n",
                 "excel": "\ufeffuser_id;password\r\nNAME;WORD\r\n;\r\n",
                 "title": "sep=;\nOur devices\n\nPassword;User ID;Comment\nWORD;NAME;hall 7",
                 "tabs": "user_id\tpassword\nNAME\tWORD\n",
                 "json": '[{"user_id": "NAME", "password": "WORD"}]'}
        for name, text in files.items():
            with self.subTest(name):
                self.assertEqual(self.imported(self.broker, text.replace("NAME", name).replace("WORD", "grün 7").encode()), "Users: 1\nok\n")
                self.comes_in(self.broker, name, "grün 7")
        self.imported(self.broker, b'"user_id","password"\n"a,b"," c,""d"" "\n')
        self.comes_in(self.broker, "a,b", ' c,"d" ', "quoted")
        self.refused(self.broker, "plain", "grün 8")
        self.assertNotIn("grün", self.broker.log())

    def test_a_superuser_stays_one_unless_the_file_has_the_column(self) -> None:
        self.imported(self.broker, PLAIN)
        self.imported(self.broker, b"user_id,password\nchief,halle-9\n")
        self.assertEqual(self.listed(), BOTH)
        self.imported(self.broker, b"user_id,password,is_superuser\nchief,halle-9,\n")
        self.assertEqual(self.listed(), "anna\nchief\n")

    def test_an_export_of_emqx_needs_the_kind_of_its_hashes(self) -> None:
        suffix = exported(hashlib.sha256(b"halle-7e378187547bf").hexdigest())
        self.assertIn("users.csv:2: the hash does not tell its kind", self.imported(self.broker, suffix, status=1))
        self.assertIn("users.csv:2: its hash is not of the kind", self.imported(self.broker, suffix, "md5-suffix", status=1))
        self.assertIn("is one of sha256-prefix|", self.imported(self.broker, suffix, "sha256", status=1))
        for kind, file in (("sha256-suffix", suffix), ("sha-prefix", exported(hashlib.sha1(b"e378187547bfhalle-7").hexdigest()))):
            self.assertEqual(self.imported(self.broker, file, kind), "Users: 2\nok\n")
            self.comes_in(self.broker, "anna", "halle-7", kind)
            self.refused(self.broker, "anna", "halle-8")
        self.comes_in(self.broker, "olaf", "secret")

    def test_a_password_file_needs_no_last_line_end(self) -> None:
        self.assertEqual(self.imported(self.broker, f"olaf:{BCRYPT_HASH}".encode()), "Users: 1\nok\n")
        self.comes_in(self.broker, "olaf", "secret")

    def test_a_bad_file_changes_nothing(self) -> None:
        many = b"user_id,password\n" + b"".join(b"press-%d,halle-7\n" % i for i in range(2500))
        for content, said in ((PLAIN + b"eve,,false\n", ":4: there is neither a hash nor a password"),
                              (PLAIN + b"eve,halle,7,false\n", ":4: the line has more fields"),
                              (PLAIN + b"eve,halle-7,perhaps\n", ":4: is_superuser is neither"),
                              (PLAIN + b'eve,"halle-7\n', ":4: a quote is not closed"),
                              (PLAIN + b"anna,halle-9,true\n", ':4: the user "anna" stands in the file already'),
                              (PLAIN + b"j\xfcrgen,halle-7,false\n", ":4: a user name must be valid UTF-8"),
                              (PLAIN + b"e" * 300 + b",halle-7,false\n", ":4: a name has at most 256 bytes"),
                              (many + b"#eve,halle-7\n", ":2502: a user name must not begin with #"),
                              (b"user_id,password,locked\neve,halle-7,true\n", ':1: the column "locked" is not known'),
                              (PLAIN + b"eve,halle-gr\xfcn,false\n", ":4: the line is not UTF-8"),
                              (b"\n", ": there are no users in this file"),
                              (b"anna,halle-7\n", ":1: a header is missing"),
                              (b"user_id,password\n", ": there are no users in this file"),
                              (PLAIN.decode().encode("utf-16"), ": "),
                              (b'[{"user_id": "anna", "password": "halle-7"}, {"user_id": "eve"}]', ': the user "eve": there is neither'),
                              (b'[\n{"user_id": "anna", "password": halle-7}]', ":2: it is no list of users"),
                              (b'{"version": "4.4", "auth_mnesia": []}', ": it is an export of EMQX 4")):
            with self.subTest(said):
                answer = self.imported(self.broker, content, status=1)
                self.assertTrue(answer.startswith("users.csv" + said) and answer.endswith(NOTHING), answer)
                self.assertNotIn("halle", answer)
        self.assertEqual(self.listed(), "")

    def test_the_api_takes_files(self) -> None:
        api = self.admin(self.broker)

        def post(query: str, kind: str, body: bytes) -> Any:
            return api.raw("POST", f"/api/v5{USERS}/import_users{query}", body, {"Content-Type": kind})

        multipart = "multipart/form-data; boundary=cut"
        self.refused_call(post("", multipart, form(PLAIN + b"eve,,\n")), 400, "users.csv:4: there is neither")
        self.refused_call(post("", multipart, form(PLAIN, PLAIN)), 400, "one field")
        self.refused_call(post("", multipart, form(PLAIN)[:-20]), 400, "cut off")
        self.refused_call(post("", "multipart/form-data", form(PLAIN)), 400, "no boundary")
        self.refused_call(post("", "text/csv", b""), 400, "empty")
        self.refused_call(post("", "text/html", PLAIN), 415, "text/csv")
        self.assertEqual(self.listed(), "")
        self.assertEqual(post("?type=plain", multipart, form(PLAIN)).data, {"success": 2})
        self.assertEqual(self.listed(), BOTH)
        self.comes_in(self.broker, "chief", "halle-8")
        self.assertEqual(post("?type=plain", "application/json", json.dumps([{"user_id": "greta", "password": "halle-9"}]).encode()).data,
                         {"success": 1})
        self.comes_in(self.broker, "greta", "halle-9")
        export = exported(hashlib.sha256(b"halle-1e378187547bf").hexdigest())
        self.assertEqual(post("?type=hash&hash=sha256-suffix", "text/csv", b"\xef\xbb\xbf" + export).data, {"success": 2})
        self.comes_in(self.broker, "anna", "halle-1")

    def refused_call(self, answer: Any, status: int, said: str) -> None:
        self.assertEqual((answer.status, said in answer.message), (status, True), answer)

    def test_large_files_are_read_in_pieces(self) -> None:
        """Padding makes each file larger than what the node reads at once."""
        names, pad = [f"press-{i * 7919 % 1200}" for i in range(1200)], " " * 1000
        forms = (("", f"NAME:{BCRYPT_HASH}{pad}\n", "", 1201),
                 ("user_id,password_hash,comment\n", f'NAME,{BCRYPT_HASH},"two\nlines{pad}"\n', "", 2402),
                 ("[", f'{{"user_id": "NAME",{pad}"password_hash": "{BCRYPT_HASH}"}},\n', "]", 0))
        for kind, (head, row, tail, line) in enumerate(forms):
            def file(*more: str) -> bytes:
                rows = "".join(row.replace("NAME", f"{kind}-{name}") for name in (*names, *more))
                return (head + rows.rstrip(",\n") + tail).encode()

            place = f"users.csv:{line}: " if line else "users.csv: "
            self.assertIn(f'{place}the user "{kind}-press-0" stands in', self.imported(self.broker, file("press-0"), status=1))
            self.assertIn("NUL bytes", self.imported(self.broker, file("a\0b"), status=1))
            self.assertRegex(self.imported(self.broker, file("x" * 600000), status=1), "at most 256 kB|no list of users")
            self.assertEqual(len(self.listed().split()), kind * 1200)
            self.assertEqual(self.imported(self.broker, file()), "Users: 1200\nok\n")
        self.assertEqual(self.listed().split(), sorted(f"{kind}-{name}" for kind in range(3) for name in names))

    @release_build
    def test_memory_does_not_grow_with_the_file(self) -> None:
        """The last line is bad, so all is read and no user stays."""
        count = 100000
        reset_peak(self.broker)     # the password of the first user was hashed at the start
        before_kb = memory_kb(self.broker, "VmRSS")
        file = "".join(f"{i % count:0200}:{BCRYPT_HASH}\n" for i in range(count + 1)).encode()
        self.assertIn(f"users.csv:{count + 1}: ", self.imported(self.broker, file, status=1))
        self.assertLess(memory_kb(self.broker, "VmHWM") - before_kb, 13000, f"kB for a file of {len(file)} bytes")


class AllOrNone(ImportCase):
    def setUp(self) -> None:
        self.needs_covey()

    def importing(self, node: Any, rows: str) -> subprocess.Popen[str]:
        file = os.path.join(node.dir, "users.csv")
        with open(file, "w", encoding="utf-8") as out:
            out.write(rows)
        ctl = subprocess.Popen([harness.program(), "--config", node.conf, "ctl", "devices", "import", file], text=True,
                               stdout=subprocess.PIPE, stderr=subprocess.STDOUT, env=harness.environment())
        self.addCleanup(ctl.communicate)
        self.addCleanup(ctl.kill)
        return ctl

    def test_a_node_that_stops_while_it_hashes_changes_nothing(self) -> None:
        node = self.with_http({**ON, "authentication.argon2.memory": "16MB"})
        ctl = self.importing(node, "user_id,password\n" + "".join(f"press-{i},halle-7\n" for i in range(50000)))

        def is_reading() -> bool:
            with contextlib.suppress(FileNotFoundError):    # a descriptor was closed meanwhile
                return any(os.readlink(fd).endswith("/users.csv") for fd in glob.glob(f"/proc/{node.process.pid}/fd/*"))
            return False

        until(is_reading, 60, "the file is not read")
        node.stop()
        self.assertEqual(ctl.wait(60), 1)
        node.start()
        self.assertEqual(self.imported(node, b"user_id,password\nanna,halle-7\n"), "Users: 1\nok\n")
        self.assertEqual(self.ctl(node, "devices", "list"), "anna\n")

    def test_a_node_that_is_killed_while_it_stores_takes_the_rest_at_its_start(self) -> None:
        """A peer that does not answer holds the import up after its first piece."""
        each = {i: {"dashboard.listeners.http.bind": f"127.0.0.1:{self.http_port()}", "dashboard.listeners.http.enable": True} for i in range(2)}
        nodes = self.cluster(2, ON, each=each)
        node = nodes[0]
        until(lambda: not self.ctl(node, "cluster", "pending"), 30, nodes.log)
        nodes[1].freeze()
        self.importing(node, "".join(f"press-{i:04}:{BCRYPT_HASH}\n" for i in range(5000)))
        until(lambda: self.ctl(node, "devices", "list", "press-0000"), 60, "the first piece")
        node.kill()
        nodes[1].thaw()
        node.start()
        for one in nodes:
            until(lambda n=one: len(self.ctl(n, "devices", "list").split()) == 5000, 60, nodes.log)
        until(lambda: not glob.glob(os.path.join(node.data, "devices-import*")), 30, "the spool stays")

    def test_a_store_without_room_for_all_takes_none(self) -> None:
        node = self.with_http({**ON, "storage.map_size": "16MB"})
        said = self.imported(node, "".join(f"{i:0250}:{BCRYPT_HASH}\n" for i in range(50000)).encode(), status=1)
        self.assertTrue(said.startswith("The store has no room") and said.endswith(NOTHING), said)
        self.assertEqual(self.ctl(node, "devices", "list"), "")


class TwoNodes(ImportCase):
    def test_all_pieces_reach_the_other_node(self) -> None:
        self.needs_covey()
        each = {i: {"dashboard.listeners.http.bind": f"127.0.0.1:{self.http_port()}", "dashboard.listeners.http.enable": True} for i in range(2)}
        nodes = self.cluster(2, ON, each=each)
        cluster_password(nodes)
        rows = "".join(f"press-{i},{BCRYPT_HASH}\n" for i in range(2500))
        self.assertIn("Users: 2500\nok\n", self.imported(nodes[0], f"user_id,password_hash\n{rows}".encode()))
        until(lambda: len(self.ctl(nodes[1], "devices", "list").split()) == 2500, 30, "all users")
        self.comes_in(nodes[1], "press-999", "secret")

    def test_the_users_of_an_export_are_at_the_other_node_when_the_import_returns(self) -> None:
        self.needs_covey()
        nodes = self.cluster(2, ON)
        export = os.path.join(nodes[0].dir, "export")
        self.imported(nodes[0], f"user_id,password_hash\npress,{BCRYPT_HASH}\n".encode())
        self.ctl(nodes[0], "export", export)
        for _ in range(3):
            self.ctl(nodes[0], "devices", "del", "press")
            self.assertNotIn("Warning", self.ctl(nodes[0], "import", export))
            self.assertEqual(nodes[1].ask("devices", "list"), "press\n")


if __name__ == "__main__":
    unittest.main()
