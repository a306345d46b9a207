# SPDX-License-Identifier: Apache-2.0
"""The recipes of docs/guide and docs/operations work as they stand.

Each section of a page is tried on a machine of its own: namespaces with an empty /etc/covey and /var/lib/covey, the usual
ports, and a node that has been started. Blocks marked `sh` are typed, `yaml` goes into the configuration, and the node is
started again. Blocks marked `console` need Docker, systemd, a terminal or another server, and are only read. A section that
links to the recipe for a first user and uses its password file begins with that recipe, and one that tells the reader to
run `mosquitto -p 1884` gets that broker.

A command with the comment `# refused` must fail. A section with blocks marked `output` is typed at a terminal, which must show their
lines in their order. `...` stands for any text, and times and long numbers may differ."""
import contextlib
import glob
import os
import pathlib
import re
import shlex
import sqlite3
import subprocess
import sys
import unittest

import harness
from harness import Case
from test_howto_cluster import blocks as section_blocks

DOCS = os.path.join(harness.ROOT, "docs")
# The YAML of these pages names servers and libraries that the machine lacks; test_rules_docs.py checks that of rules.
NOT_TYPED = ("guide/connectors.md", "guide/rule-examples.md", "guide/plugins.md", "guide/writing-plugins.md")
FIRST_USER = ("guide/authentication.md", "Keep users in a password file")
PLACES = ("/etc/covey", "/var/lib/covey", "/run/covey")
TYPED_SECONDS_MAX = 60
VARYING = r"\d{4}-\d\d-\d\d[T ][\d:.]+|\d{5,}"     # times, and the ports of clients
ERASE_LINE = "\x1b[K"

MACHINE = """
set -e
ip link set lo up
for place in {places}; do mount -t tmpfs none $place; done
printf 'node: {{ctl_socket: /run/covey/ctl.sock, pid_file: /run/covey/covey.pid}}\\n' >/etc/covey/base.yaml
cp /etc/covey/base.yaml /etc/covey/covey.yaml
export PATH={bin}:$PATH COVEY_NODE__DATA_DIR=/var/lib/covey
chown() {{ :; }}    # the package makes the user covey
trap 'covey stop >/dev/null 2>&1 || true; kill $(jobs -p) 2>/dev/null || true' EXIT
covey start
"""
EXAMPLE = """
start() { setpriv --pdeathsig KILL "$python" example.py "$@" >printed & }
crash() { kill -9 $!; }
eventually() { for _ in $(seq 300); do ! eval "$1" || return 0; sleep 0.1; done; return 1; }
"""
OTHER_BROKER = """
mosquitto -p 1884 2>/dev/null &
for _ in $(seq 300); do ! mosquitto_pub -p 1884 -t up -n 2>/dev/null || break; sleep 0.1; done
"""
WEB_SERVER = """
import http.server
class Printer(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        print(f"POST {self.path}\\n{self.rfile.read(int(self.headers['Content-Length'])).decode()}", flush=True)
        self.send_response(204)
        self.end_headers()
http.server.HTTPServer(("127.0.0.1", 8080), Printer).serve_forever()
"""


def recipes(page):
    """{heading: [(language, code), ...]} of the sections of a page that have something to type."""
    with open(os.path.join(DOCS, page), encoding="utf-8") as file:
        parts = re.split(r"^###? ", file.read(), flags=re.M)[1:]
    found = {}
    for part in parts:
        blocks = [b for b in re.findall(r"^```(\w*)\n(.*?)^```", part, re.M | re.S) if b[0] in ("sh", "yaml", "output")]
        if "#keep-users-in-a-password-file)" in part and any("/etc/covey/users" in code for _, code in blocks):
            blocks.insert(0, recipes(FIRST_USER[0])[FIRST_USER[1]][0])
        if "`mosquitto -p 1884`" in part:
            blocks.insert(0, ("sh", OTHER_BROKER))
        if any(language != "output" for language, _ in blocks):
            found[part.split("\n")[0]] = blocks
    return found


def script(blocks):
    """What somebody does who follows the answer."""
    lines = []
    for language, code in blocks:
        if language == "yaml":
            lines.append(f"cat >/etc/covey/covey.yaml <<'END-OF-YAML'\n{code}END-OF-YAML\n"
                         "covey check-config && covey restart")
        elif language == "sh":
            lines.append(re.sub(r"(?m)^(.*?) +# refused.*$", r"if \1; then exit 1; fi", code))
    return "\n".join(lines)


def not_printed(shown: str, printed: str) -> list[str]:
    """The lines that a page shows as output, from the first one on that the commands have not printed in this order."""
    def plain(text: str) -> list[str]:
        return [" ".join(re.sub(VARYING, "0", line).split()) for line in text.splitlines() if line.strip()]
    wanted, lines = plain(shown), iter(plain(printed.replace(ERASE_LINE, "")))
    for number, line in enumerate(wanted):
        pattern = re.compile(".*".join(map(re.escape, line.split("..."))))
        if line != "..." and not any(map(pattern.fullmatch, lines)):
            return wanted[number:]
    return []


class HowTo(Case):
    def setUp(self):
        self.needs_covey()
        if os.geteuid() != 0:
            self.skipTest("a machine of its own needs root")
        for place in PLACES:
            if not os.path.isdir(place):
                os.makedirs(place)
                self.addCleanup(os.rmdir, place)
        self.bin = harness.scratch()
        os.symlink(os.path.abspath(harness.program()), os.path.join(self.bin, "covey"))

    def type_in(self, text, at_terminal=False):
        machine = MACHINE.format(places=" ".join(PLACES), bin=self.bin)
        command = ["unshare", "-n", "-m", "bash", "-c", machine + "set -x\n" + text]
        if at_terminal:     # for the output only: a command that reads from a terminal would ask before a deletion
            command = ["script", "-qec", f"exec {shlex.join(command)} </dev/null", "/dev/null"]
        return subprocess.run(command, capture_output=True, text=True, check=False, timeout=TYPED_SECONDS_MAX,
                              stdin=subprocess.DEVNULL, env=harness.environment(), cwd=harness.ROOT)

    def test_what_is_typed_works(self):
        count = 0
        pages = [page for part in ("guide", "operations") for page in sorted(glob.glob(f"{part}/*.md", root_dir=DOCS))]
        for page in (page for page in pages if page not in NOT_TYPED):
            for heading, blocks in recipes(page).items():
                count += 1
                with self.subTest(f"{page}: {heading}"):
                    shown = "".join(code for language, code in blocks if language == "output")
                    done = self.type_in(script(blocks), at_terminal=bool(shown))
                    self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                    self.assertEqual(not_printed(shown, done.stdout), [], done.stdout)
        self.assertGreater(count, 55)

    def test_a_certificate_is_renewed(self):
        """The script that certbot calls, with certificates of an authority of our own, while the node runs."""
        found = recipes("guide/listeners-and-tls.md")
        hook, = found["Use a Let's Encrypt certificate"]
        issue = f"""{harness.ROOT}/deploy/make-certs --force --days 90 $L
cat $L/server.pem $L/ca.pem >$L/fullchain.pem; cp $L/server.key $L/privkey.pem"""
        serial = "openssl s_client -connect 127.0.0.1:8883 </dev/null 2>/dev/null | openssl x509 -noout -serial"
        done = self.type_in("\n".join([
            "export L=$(mktemp -d) RENEWED_LINEAGE; RENEWED_LINEAGE=$L", script(found["Keep a listener in the file"]), hook[1],
            f"first=$({serial})", issue, "/etc/covey/renewed", f"second=$({serial})", "rm -r $L",
            '[ -n "$first" ] && [ -n "$second" ] && [ "$first" != "$second" ]']))
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_certificate_is_sent_by_the_api(self) -> None:
        call, = section_blocks("docs/guide/listeners-and-tls.md", "Switch on TLS")
        folder = harness.scratch()
        done = self.type_in("\n".join([
            f"deploy/make-certs {folder}; cd {folder}; mv server.pem fullchain.pem; mv server.key privkey.pem",
            "covey ctl config set mqtt.allow_anonymous true", call.replace("KEY:SECRET", "$(covey ctl api_keys add tls administrator)"),
            "mosquitto_pub -h localhost --cafile ca.pem -t test -m hello"]))
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def with_example(self, program: str, *commands: str) -> pathlib.Path:
        """Types the commands in a new folder, which it returns. `start` runs the Python program there, and `crash` kills it."""
        folder = pathlib.Path(harness.scratch())
        (folder / "example.py").write_text(program, encoding="utf-8")
        done = self.type_in("\n".join([f"cd {folder}; python={shlex.quote(sys.executable)}", EXAMPLE, *commands]))
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return folder

    def test_the_example_device_gets_commands_that_were_sent_while_it_was_offline(self) -> None:
        program, by_mqtt = section_blocks("docs/guide/writing-clients.md", "A device that misses no command")
        by_http, = section_blocks("docs/guide/back-ends.md", "Send a command by HTTP")
        status = "eventually 'mosquitto_sub -t status/sensor-1 -C 1 -W 20 | grep -x %s'"
        folder = self.with_example(program, "start", status % "online", "crash", status % "offline", by_mqtt, by_http,
                                   "start", "eventually 'grep close printed'")
        self.assertEqual(re.findall("command: (.*)", (folder / "printed").read_text(encoding="utf-8")), ["open", "close"])

    def test_the_example_worker_stores_a_reading_once(self) -> None:
        program, publish = section_blocks("docs/guide/back-ends.md", "Consume messages with several processes")
        folder = self.with_example(program, "start worker-1", "eventually 'covey ctl subscriptions list | grep sensors'", "crash",
                                   "eventually 'covey ctl clients list | grep worker-1.*connected=false'", publish, publish,
                                   "mosquitto_pub -q 1 -t sensors/last -m nonsense", "start worker-2", "eventually 'grep malformed printed'")
        with contextlib.closing(sqlite3.connect(folder / "readings.db")) as db:
            self.assertEqual(db.execute("SELECT * FROM readings").fetchall(), [("sensors/sensor-1/t", 1, 21.5)])

    def test_the_example_back_end_lists_and_commands_devices(self) -> None:
        device = section_blocks("docs/guide/writing-clients.md", "A device that misses no command")[0]
        typed, shown, program = section_blocks("docs/guide/back-ends.md", "List the devices, and send each a command")
        presence, key, command = typed.splitlines()
        folder = self.with_example(
            device, f"cat >command.py <<'END'\n{program.replace('limit=1000', 'limit=3')}END", presence, key, "start",
            "mosquitto_sub -t status/sensor-1 -C 1", "mosquitto_sub -i sensor-2 -c -q 1 -t commands/sensor-2 -E",
            "mosquitto_sub -i sensor-3 -t commands/sensor-3 -E", "mosquitto_pub -i 'sensor-4#' -t test -n",
            "eventually '[ $(covey ctl api /presence online=false | grep -o sensor- | wc -l) = 3 ]'",
            "eventually 'covey ctl api /presence online=true | grep sensor-1'", f"{command} | sort >listed",
            "eventually 'grep \"command: open\" printed'", "mosquitto_sub -i sensor-2 -c -q 1 -t other -C 1 | grep -x open")
        self.assertEqual((folder / "listed").read_text(encoding="utf-8"), shown + "sensor-4# offline failed with 400\n")

    def test_the_example_connector_sends_what_its_page_shows(self) -> None:
        typed, shown, _ = section_blocks("docs/guide/connectors.md", "Send messages to a web server")
        folder = self.with_example(WEB_SERVER, "start", typed, "eventually 'grep payload printed'")
        self.assertEqual(not_printed(shown, (folder / "printed").read_text(encoding="utf-8")), [])

    def test_the_example_plugin_adds_its_property(self) -> None:
        blocks, folder = recipes("guide/plugins.md")["Try a plugin"], harness.scratch()
        done = self.type_in(f"cc -shared -fPIC -o {folder}/stamp.so sdk/stamp.c; export COVEY_PLUGINS__DIR={folder}\n" + script(blocks))
        self.assertEqual(not_printed(blocks[-1][1], done.stdout), [], done.stdout + done.stderr)

    def test_the_example_plugin_in_c_refuses_a_large_message(self) -> None:
        program, typed, shown = section_blocks("docs/guide/writing-plugins.md", "In C")
        folder = harness.scratch()
        pathlib.Path(folder, "short.c").write_text(program, encoding="utf-8")
        typed = typed.replace("/usr/lib/covey/plugins", folder).replace("short.c", f"{folder}/short.c")
        done = self.type_in(f"export COVEY_PLUGINS__DIR={folder}\n" + typed.replace("systemctl restart covey", "covey restart"), at_terminal=True)
        self.assertEqual(not_printed(shown, done.stdout), [], done.stdout)

    def test_notices_what_does_not_work(self):
        self.assertNotEqual(self.type_in("covey ctl nonsense\n").returncode, 0)
        self.assertNotEqual(self.type_in(script([("yaml", "mqtt: {no_such_key: 1}\n")])).returncode, 0)
        self.assertNotEqual(self.type_in(script([("sh", "true    # refused\n")]), at_terminal=True).returncode, 0)
        self.assertEqual(not_printed("one\nt...o\none\nfour\n", "one\r\nthree\r\ntwo\r\nfour\r\n"), ["one", "four"])


if __name__ == "__main__":
    unittest.main()
