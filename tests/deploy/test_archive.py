# SPDX-License-Identifier: Apache-2.0
"""The archive of deploy/archive, in a root directory that has nothing else but the files of glibc."""
import http.server
import os
import queue
import re
import shutil
import subprocess
import threading
import unittest

from engine import ROOT, run, stop_with_parent
from harness import Port, accepts, scratch, until
from mqttlib import Client

RELEASE = os.path.join(ROOT, "build", "release")
WAIT = 60
CONFIGURATION = """
node: {{data_dir: /data}}
listeners: {{tcp: {{default: {{bind: "127.0.0.1:{mqtt}"}}}}, ws: {{default: {{enable: false}}}}}}
dashboard: {{listeners: {{http: {{enable: false}}}}}}
plugins: {{dir: /opt/covey/plugins, mosquitto: {{stamp: {{file: stamp.so}}}}}}
rule_engine:
  connectors: {{http: {{web: {{url: "http://127.0.0.1:{http}"}}}}}}
  actions: {{http: {{post: {{connector: web, parameters: {{body: "${{sum}}"}}}}}}}}
  rules: {{sum: {{sql: "SELECT nth(1, jq('add', payload)) AS sum FROM \\"t\\"", actions: ["http:post"]}}}}
"""


class Recorder(http.server.BaseHTTPRequestHandler):
    bodies: "queue.Queue[bytes]" = queue.Queue()

    def do_POST(self) -> None:
        self.bodies.put(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(204)
        self.end_headers()


class TestArchive(unittest.TestCase):
    root: str
    folder: str

    @classmethod
    def setUpClass(cls) -> None:
        if os.geteuid() != 0:
            raise unittest.SkipTest("chroot needs root")
        cls.root, tar = scratch(), os.path.join(scratch(), "covey.tar")
        cls.folder = f"{cls.root}/opt/covey"
        run(f"{ROOT}/deploy/archive", f"{RELEASE}/covey", f"{RELEASE}/stamp.so", tar)
        for name in ("opt", "proc", "dev"):
            os.mkdir(f"{cls.root}/{name}")
        run("tar", "-C", f"{cls.root}/opt", "-xf", tar)
        for path in run("dpkg", "--listfiles", "libc6").stdout.splitlines():
            if ".so" in path and "/gconv/" not in path and os.path.isfile(path):
                os.makedirs(cls.root + os.path.dirname(path), exist_ok=True)
                shutil.copy(path, cls.root + path)

    def inside(self, *command: str) -> list[str]:
        return ["unshare", "--mount", "sh", "-ec", 'mount --rbind /proc "$0/proc"; mount --rbind /dev "$0/dev"; exec chroot "$0" "$@"', self.root, *command]

    def test_a_plugin_jq_and_an_http_action_work(self) -> None:
        """Each of them loads a library, or starts the program once more."""
        server = http.server.HTTPServer(("127.0.0.1", 0), Recorder)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        port = Port()
        self.addCleanup(port.free)
        with open(f"{self.root}/covey.yaml", "w", encoding="ascii") as file:
            file.write(CONFIGURATION.format(mqtt=port.number, http=server.server_port))
        node = subprocess.Popen(self.inside("/opt/covey/bin/covey", "foreground", "--config", "/covey.yaml"), env={"PATH": os.environ["PATH"]},
                                preexec_fn=stop_with_parent)
        self.addCleanup(node.wait, WAIT)
        self.addCleanup(node.terminate)
        until(lambda: accepts(port.number), WAIT, "the node listens")
        with Client(port=port.number, timeout=WAIT) as client:
            client.connect()
            client.subscribe("t", 0)
            client.publish("t", b"[1, 2, 3]", 0)
            self.assertIn("received", repr(client.recv_publish()))
        self.assertEqual(Recorder.bodies.get(timeout=WAIT), b"6")

    def test_it_has_every_library_that_the_program_loads(self) -> None:
        named = set(re.findall(r"(?m)^lib[\w-]+\.so\.\d+$", run("strings", f"{self.folder}/bin/covey").stdout))
        self.assertIn("libcurl.so.4", named)
        # The loader resolves each library with all that it needs, as dlopen() would. Only later Mosquittos have their common library.
        # The archive has libldap under its soname of Debian 12.
        loader = run("patchelf", "--print-interpreter", f"{self.folder}/bin/covey").stdout.strip()
        libraries = [*sorted(named - {"libmosquitto_common.so.1", "libldap.so.2"}), "/opt/covey/lib/mariadb/caching_sha2_password.so"]
        done = run(*self.inside(loader, "--preload", " ".join(libraries), "/opt/covey/bin/covey", "version"), env={"PATH": os.environ["PATH"]})
        self.assertEqual(done.stderr, "")

    def test_every_library_has_its_notice(self) -> None:
        with open(f"{self.folder}/NOTICE", encoding="utf-8") as file:
            notice = file.read()
        self.assertRegex(notice, r"glibc 2\.\d+ or later")
        listed = set(re.findall(r"(?m)^([a-z]\S+) \S+=\S+$", notice))
        patterns = [f"*/{name}" for name in os.listdir(f"{self.folder}/lib") if ".so" in name]
        owners = set(re.findall(r"(?m)^([\w.+-]+):\w+: (?:/usr)?/lib/[\w-]+/[^/]+$", run("dpkg-query", "--search", *patterns).stdout))
        raft = set() if os.path.exists(f"{self.folder}/licenses/libraft/LICENSE") else {"libraft-dev"}
        self.assertEqual(listed, owners | raft | {"libhiredis-dev"})
        for name in (*(f"{package}.txt" for package in listed), "common-licenses/LGPL-3", "common-licenses/GPL-3"):
            self.assertGreater(os.path.getsize(f"{self.folder}/licenses/{name}"), 100, name)
