# SPDX-License-Identifier: Apache-2.0
"""The files that a configuration names: what `check-config` says of them is what a node does that starts, or reloads."""
import datetime
import os
import re
import shutil
import subprocess
import unittest
import urllib.request

from harness import Port, certs, until
from test_passwords import BCRYPT_HASH, AuthCase, passwd

EX_CONFIG = 78      # what deploy/systemd/covey.service does not try again
MARK = "\ufeff"


def certificate(folder, name, begins, ends):
    """PEM of a certificate for server.key of certs() with these dates, seen from now in days."""
    def date(days):
        return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(days=days)).strftime("%Y%m%d%H%M%SZ")
    path = os.path.join(folder, name)
    os.makedirs(os.path.join(folder, "ca"), exist_ok=True)
    for file, text in (("index.txt", ""), ("serial", "01\n")):
        with open(os.path.join(folder, "ca", file), "w", encoding="ascii") as out:
            out.write(text)
    with open(os.path.join(folder, "ca.conf"), "w", encoding="ascii") as out:
        out.write(f"[ca]\ndefault_ca=x\n[x]\ndir={folder}/ca\ndatabase=$dir/index.txt\nserial=$dir/serial\nnew_certs_dir=$dir\n"
                  "default_md=sha256\npolicy=p\n[p]\ncommonName=supplied\n")
    for words in (("req", "-new", "-key", f"{certs()}/server.key", "-subj", "/CN=localhost", "-out", f"{folder}/csr"),
                  ("ca", "-batch", "-config", f"{folder}/ca.conf", "-in", f"{folder}/csr", "-out", path, "-notext", "-selfsign",
                   "-keyfile", f"{certs()}/server.key", "-startdate", date(begins), "-enddate", date(ends))):
        subprocess.run(["openssl", *words], check=True, capture_output=True)
    return path


class NamedFiles(AuthCase):
    def file(self, node, name, text, mode=0o600):
        path = os.path.join(node.dir, name)
        with open(path, "wb") as out:
            out.write(text if isinstance(text, bytes) else text.encode())
        os.chmod(path, mode)
        return path

    def test_a_wrong_file_is_named_before_the_start(self):
        """Each with its line; `foreground` ends with 78, so that a service manager does not try again for ever."""
        node = self.node(start=False, tls=True)
        ssl = "listeners.ssl.default.ssl_options."
        for key, name, text, said in (
                ("authentication.password_file", "users", f"a:{BCRYPT_HASH}\nb:plain\n", "users:2: "),
                ("authorization.file", "acl.conf", "allow all all\nallow evrybody all\n", "acl.conf:2: evrybody"),
                ("authentication.jwt.jwks_file", "keys.json", "no json", "keys.json: "),
                ("authentication.jwt.public_key_file", "key.pem", "no key", "key.pem: "),
                ("authentication.jwt.secret_file", "secret", "a secret of plants".encode("utf-16"), "secret: it is UTF-16"),
                (ssl + "certfile", "server.pem", "no certificate", "server.pem: "),
                (ssl + "keyfile", f"{certs()}/alice.key", None, "alice.key: "),
                (ssl + "psk_file", "psk", "# keys\npress:12\n", "psk:2: "),
                (ssl + "ciphers", ["NOSUCH"], None, "ciphers: "),
                ("cluster.secret_file", "cluster", "short\n", "cluster:1: ")):
            with self.subTest(key=key):
                value = name if text is None else self.file(node, name, text)
                node.configure({key: value, "cluster.enable": key.startswith("cluster")})
                done = node.cli("check-config")
                self.assertEqual(done.returncode, 1, done)
                self.assertIn(said, done.stderr)
                self.assertEqual(node.cli("foreground").returncode, EX_CONFIG)

    def test_files_that_everybody_may_read_or_change(self):
        node = self.node(start=False, tls=True)
        with open(f"{certs()}/server.key", encoding="ascii") as file:
            key = self.file(node, "server.key", file.read(), 0o644)
        rules = self.file(node, "acl.conf", "allow all all\n", 0o666)
        node.configure({"listeners.ssl.default.ssl_options.keyfile": key, "authorization.file": rules})
        node.start()
        self.logged(node, f'tls key can be read by everybody listener=ssl:default file="{key}"')
        self.logged(node, f'acl file can be changed by everybody file="{rules}"')

    def test_files_as_editors_save_them(self):
        """With a byte-order mark, line ends of Windows and blanks behind lines."""
        node = self.users_node(start=False)
        with open(node.users, encoding="utf-8") as file:
            users = file.read()
        self.file(node, "users", MARK + users.replace("\n", " \r\n"))
        rules = self.file(node, "acl.conf", MARK + "deny all all lock/%c/#\r\nallow all all \r\n")
        node.configure({"authentication.password_file": node.users, "authorization.file": rules})
        node.start()
        client = self.connected(node, "d1", connect={"username": "anna", "password": b"secret"})
        client.publish("lock/d1/open", b"", 1, expect=(0x87,))
        client.publish("lock/d2/open", b"", 1)

    def test_passwords_from_windows(self):
        node = self.users_node(start=False)
        batch = MARK + "greta:halle-7\r\nolaf:halle 8\r\n48:e1:e9:00:00:01:secret\r\n"
        passwd(*node.cheap, "add", "--file", node.users, "--batch", given=batch)
        passwd(*node.cheap, "add", "--file", node.users, "--", "--odd", given="secret\r\n")
        self.assertIn("ends with a blank", passwd(*node.cheap, "add", "--file", node.users, "kai", given="secret \n").stderr)
        node.start()
        for name, password in (("greta", b"halle-7"), ("olaf", b"halle 8"), ("48:e1:e9:00:00:01", b"secret"), ("--odd", b"secret"),
                               ("kai", b"secret ")):
            self.connected(node, connect={"username": name, "password": password})

    def test_batch_warns_of_a_name_that_may_go_on(self):
        node = self.users_node(start=False)
        batch = "48:e1:aa:secret\n48:e1:e9:00:00:01:secret\nab:secret\nanna:00:11\n48:e1:e9:00:00:02:03:04:secret\n"
        said = passwd(*node.cheap, "add", "--file", node.users, "--batch", given=batch).stderr
        self.assertEqual([line.partition(",")[0] for line in said.splitlines()],
                         ["covey passwd: line 1 makes the user 48", "covey passwd: line 5 makes the user 48:e1:e9:00:00:02"])

    def test_certificates_that_expire_soon(self):
        """Said before clients are refused, of the listener's certificate and of the authority of clients."""
        port = Port()
        self.addCleanup(port.free)
        node = self.node(start=False, tls=True)
        server = os.path.join(node.dir, "server.pem")
        node.configure({"listeners.ssl.default.ssl_options.certfile": server, "listeners.ssl.default.ssl_options.keyfile": f"{certs()}/server.key",
                        "listeners.ssl.default.ssl_options.verify": "verify_peer", "listeners.ssl.default.ssl_options.cacertfile": f"{certs()}/ca.pem",
                        "dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port.number}"})
        shutil.copy(certificate(node.dir, "soon.pem", -100, 5), server)
        node.start()

        def metrics():
            with urllib.request.urlopen(f"http://127.0.0.1:{port.number}/metrics", timeout=10) as answer:
                return dict(re.findall(r'covey_certificate_days{listener="ssl:default",part="(\w+)"} (-?\d+)', answer.read().decode()))
        said = until(lambda: "certificate_expires/ssl:default" in node.ask("alarms") and node.ask("alarms"), 20, "the alarm")
        self.assertIn("renew it", said)
        self.assertIn(metrics()["certificate"], ("4", "5"))
        self.assertGreater(int(metrics()["authority"]), 300)
        shutil.copy(certificate(node.dir, "later.pem", -1, 89), server)
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        self.assertIn(metrics()["certificate"], ("88", "89"))
        until(lambda: "certificate_expires" not in node.ask("alarms"), 20, "the end of the alarm")

    def test_certificates_that_are_out_of_date(self):
        """At the start there is no other, and the clock may be wrong: a warning and an alarm. It replaces none that is good."""
        node = self.node(start=False, tls=True)
        key = f"{certs()}/server.key"
        good = shutil.copy(f"{certs()}/server.pem", os.path.join(node.dir, "good.pem"))
        for name, begins, ends, said in (("old.pem", -20, -10, "has expired"), ("new.pem", 10, 20, "is not valid before")):
            with self.subTest(name):
                bad = certificate(node.dir, name, begins, ends)
                in_use = shutil.copy(bad, os.path.join(node.dir, "server.pem"))
                node.configure({"listeners.ssl.default.ssl_options.certfile": in_use, "listeners.ssl.default.ssl_options.keyfile": key})
                done = node.cli("check-config")
                self.assertEqual(done.returncode, 0, done)
                self.assertIn(f"server.pem: the certificate {said}", done.stderr)
                node.start()
                until(lambda: "certificate_out_of_date" in node.ask("alarms"), 20, "the alarm")
                shutil.copy(good, in_use)
                self.assertEqual(node.cli("ctl", "reload").returncode, 0)
                self.connected(node, tls=True)
                shutil.copy(bad, in_use)
                done = node.cli("ctl", "reload")
                self.assertNotEqual(done.returncode, 0)
                self.logged(node, said)
                self.connected(node, tls=True)
                node.stop()


if __name__ == "__main__":
    unittest.main()
