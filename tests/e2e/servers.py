# SPDX-License-Identifier: Apache-2.0
"""Real servers that rules send to, or that have users: processes of a test's own, with a folder and a port of 127.0.0.1, which can be
killed and started again. A test is skipped where Debian's package of the server is not installed.
"""
import base64
import contextlib
import ctypes
import glob
import json
import os
import pwd
import shutil
import signal
import ssl
import subprocess
import tempfile
import time
import urllib.error
import urllib.parse
import urllib.request
from typing import Any

import mqttlib
from harness import Port, accepts, certs, die_with_parent, made_once, process_freeze, until
from tcp_proxy import TcpProxy  # noqa: F401  (tests import it with the servers)

SMALL_LOG = "--innodb-log-file-size=4M"     # MariaDB's default, 96 MB, would be copied for each test


def found(case, *patterns):
    """The program; skips the test when it is not there."""
    for pattern in patterns:
        for path in sorted(glob.glob(pattern), reverse=True):
            return path
    case.skipTest(f"there is no {os.path.basename(patterns[0])}")


def new_database(kind, folder, make):
    """The folder gets the files of a new database: from make() the first time, which takes seconds, then as a copy."""
    def keep(path):
        make()
        subprocess.run(["cp", "-a", folder, path], check=True)
    kept = made_once(kind, keep)
    if not os.path.exists(folder):
        subprocess.run(["cp", "-a", kept, folder], check=True)


class Process:
    """What all of them have in common. A server says how it is started, and how one sees that it is there."""

    def __init__(self, case):
        self.lock, self.folder, self.process = Port(), tempfile.mkdtemp(prefix="covey-server-"), None
        self.port = self.lock.number
        case.addCleanup(shutil.rmtree, self.folder, True)
        case.addCleanup(self.lock.free)
        case.addCleanup(self.kill)

    def words(self):
        raise NotImplementedError

    def is_there(self):
        raise NotImplementedError

    def start(self):
        with open(self.folder + "/log", "ab") as log:
            self.process = subprocess.Popen(self.words(), stdout=log, stderr=log, cwd=self.folder, preexec_fn=die_with_parent)
        until(self.is_there, 60, self.log)

    def log(self):
        with open(self.folder + "/log", encoding="utf-8", errors="replace") as file:
            return file.read()[-3000:]

    def freeze(self):
        """It takes connections, as the system does that for it, and says nothing."""
        process_freeze(self.process)

    def thaw(self):
        self.process.send_signal(signal.SIGCONT)

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None


class MariaDb(Process):
    def __init__(self, case, *options):
        super().__init__(case)
        self.program, self.options = found(case, "/usr/sbin/mariadbd", "/usr/sbin/mysqld"), options
        new_database("mariadb", self.folder + "/db", self.install)
        self.start()

    def install(self):
        done = subprocess.run(["mariadb-install-db", "--no-defaults", f"--datadir={self.folder}/db", f"--user={self.user()}",
                               "--auth-root-authentication-method=normal", "--skip-test-db", SMALL_LOG],
                              capture_output=True, text=True, check=False)
        if done.returncode:
            raise AssertionError(done.stdout + done.stderr)

    @staticmethod
    def user():
        return "root" if os.geteuid() == 0 else str(os.geteuid())

    def words(self):
        return [self.program, "--no-defaults", f"--datadir={self.folder}/db", f"--socket={self.folder}/socket", f"--port={self.port}",
                "--bind-address=127.0.0.1", f"--user={self.user()}", "--innodb-buffer-pool-size=16M", SMALL_LOG, *self.options]

    def client(self, sql):
        return subprocess.run(["mariadb", "--no-defaults", f"--socket={self.folder}/socket", "-uroot", "-NBe", sql],
                              capture_output=True, text=True, check=False)

    def is_there(self):
        return self.client("SELECT 1").returncode == 0

    def ask(self, sql):
        done = self.client(sql)
        if done.returncode:
            raise AssertionError(done.stderr)
        return done.stdout.splitlines()

    def begin(self, sql):
        """Runs it beside everything else."""
        return subprocess.Popen(["mariadb", "--no-defaults", f"--socket={self.folder}/socket", "-uroot", "-NBe", sql], stdout=subprocess.DEVNULL)


class Database:
    """A PostgreSQL server of the test's own, without passwords, at a port of 127.0.0.1."""

    def __init__(self, case, has_small_disk=False):
        programs = sorted(glob.glob("/usr/lib/postgresql/*/bin"))
        if not programs:
            case.skipTest("there is no PostgreSQL")
        self.bin, self.lock = programs[-1], Port()
        self.folder = tempfile.mkdtemp(prefix="covey-pg-")
        self.user = ["runuser", "-u", "postgres", "--"] if os.geteuid() == 0 else []
        if self.user:
            shutil.chown(self.folder, "postgres")
        self.small, self.before = self.folder + "/small", []
        case.addCleanup(shutil.rmtree, self.folder, True)
        case.addCleanup(self.lock.free)
        case.addCleanup(self.stop)
        if has_small_disk:
            self.small_disk_make(case)
        new_database("postgres", self.folder + "/db",
                     lambda: self.run("initdb", "-D", self.folder + "/db", "-A", "trust", "-U", "postgres", "--no-sync", "--wal-segsize=1"))
        self.start()

    def small_disk_make(self, case):
        """The server, and nobody else, finds a disk in the folder that is soon full."""
        os.mkdir(self.small)
        options = f"size=4m,mode=700,uid={pwd.getpwnam('postgres').pw_uid}"
        self.before = ["unshare", "--mount", "sh", "-c", f'mount -t tmpfs -o {options} small "$0" && exec "$@"', self.small]
        if os.geteuid() != 0 or subprocess.run([*self.before, "true"], capture_output=True, check=False).returncode:
            case.skipTest("only root may mount a disk, and not everywhere")

    def run(self, program, *words, before=()):
        done = subprocess.run([*before, *self.user, os.path.join(self.bin, program), *words], capture_output=True, text=True, check=False,
                              cwd="/", timeout=60)
        if done.returncode:
            raise AssertionError(f"{program}: {done.stdout}{done.stderr}")
        return done.stdout

    def start(self):
        self.run("pg_ctl", "-D", self.folder + "/db", "-w", "-l", self.folder + "/log", "-o",
                 f"-p {self.lock.number} -h 127.0.0.1 -k {self.folder}", "start", before=self.before)

    def tls_enable(self, folder):
        """Starts it again with server.pem and server.key of the folder."""
        self.stop()
        for name in ("server.pem", "server.key"):
            path = os.path.join(self.folder, "db", name)
            shutil.copy(os.path.join(folder, name), path)
            os.chmod(path, 0o600)
            if self.user:
                shutil.chown(path, "postgres")
        with open(self.folder + "/db/postgresql.conf", "a", encoding="utf-8") as file:
            file.write("ssl = on\nssl_cert_file = 'server.pem'\nssl_key_file = 'server.key'\n")
        self.start()

    def stop(self):
        if os.path.exists(self.folder + "/db/postmaster.pid"):
            self.run("pg_ctl", "-D", self.folder + "/db", "-w", "-m", "immediate", "stop")

    kill = stop

    def processes_signal(self, number: int) -> None:
        with open(self.folder + "/db/postmaster.pid", encoding="utf-8") as file:
            pid = int(file.readline())
        os.kill(pid, number)
        with open(f"/proc/{pid}/task/{pid}/children", encoding="ascii") as file:
            for child in file.read().split():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(child), number)

    def freeze(self) -> None:
        self.processes_signal(signal.SIGSTOP)

    def thaw(self) -> None:
        self.processes_signal(signal.SIGCONT)

    def ask(self, sql, name="postgres"):
        return self.run("psql", "-h", "127.0.0.1", "-p", str(self.lock.number), "-U", "postgres", "-d", name, "-Atc", sql).split()

    def begin(self, sql):
        """Runs it beside everything else."""
        return subprocess.Popen([self.bin + "/psql", "-h", "127.0.0.1", "-p", str(self.lock.number), "-U", "postgres", "-Atc", sql],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


class Mosquitto(Process):
    def __init__(self, case, *settings):
        super().__init__(case)
        self.program = found(case, "/usr/sbin/mosquitto")
        self.configure(*settings)
        self.start()

    def configure(self, *settings):
        """It reads them when it starts, and some of them at once."""
        with open(self.folder + "/conf", "w", encoding="utf-8") as file:
            file.write("\n".join([f"listener {self.port} 127.0.0.1", "allow_anonymous true", "user root", *settings]) + "\n")
        if self.process:
            self.process.send_signal(signal.SIGHUP)

    def words(self):
        return [self.program, "-c", self.folder + "/conf", "-v"]

    def is_there(self):
        return accepts(self.port)

    def client(self, **options):
        return mqttlib.Client(port=self.port, **options)


class Redis(Process):
    def __init__(self, case, *options):
        super().__init__(case)
        self.program, self.options = found(case, "/usr/bin/redis-server"), options
        self.start()

    def words(self):
        return [self.program, "--port", str(self.port), "--bind", "127.0.0.1", "--dir", self.folder, "--appendonly", "yes",
                "--appendfsync", "always", "--save", "", *self.options]

    def ask(self, *words, options=()):
        return subprocess.run(["redis-cli", "-p", str(self.port), *options, *words], capture_output=True, text=True, check=False).stdout.splitlines()

    def is_there(self):
        return self.ask("PING") != [] and "Could not connect" not in self.ask("PING")[0]


class Slapd(Process):
    """OpenLDAP with the suffix dc=test, also with TLS. Like many directories, it takes a bind without a password as anonymous."""
    ADMIN, PASSWORD = "cn=admin,dc=test", "hush"
    ATTRIBUTES = ("mqttPublishTopic", "mqttSubscriptionTopic", "mqttPubSubTopic", "mqttAclRule", "isEnabled", "isSuperuser", "mqttAcc")

    def __init__(self, case: Any) -> None:
        super().__init__(case)
        self.program, self.tls = found(case, "/usr/sbin/slapd"), Port()
        case.addCleanup(self.tls.free)
        lines = ["include /etc/ldap/schema/core.schema",
                 *(f"attributetype ( 1.3.6.1.4.1.32473.1.{n} NAME '{name}' EQUALITY caseExactMatch SYNTAX 1.3.6.1.4.1.1466.115.121.1.15 )"
                   for n, name in enumerate(self.ATTRIBUTES)),
                 "modulepath /usr/lib/ldap", "moduleload back_mdb", "allow bind_anon_dn",
                 f"TLSCertificateFile {certs()}/server.pem", f"TLSCertificateKeyFile {certs()}/server.key",
                 "database mdb", "suffix dc=test", f"rootdn {self.ADMIN}", f"rootpw {self.PASSWORD}", f"directory {self.folder}",
                 f'access to * by dn.exact="{self.ADMIN}" read by * auth']
        with open(self.folder + "/conf", "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")
        self.start()
        self.add("dc=test", objectClass="organization", o="test", dc="test")

    def words(self) -> list[str]:
        return [self.program, "-d", "0", "-f", self.folder + "/conf", "-h", f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.tls.number}"]

    def is_there(self) -> bool:
        return bool(accepts(self.port) and accepts(self.tls.number))

    def change(self, dn: str, kind: str, *pairs: tuple[str, str]) -> None:
        def line(name: str, value: str) -> str:
            return f"{name}:: {base64.b64encode(value.encode()).decode()}\n"
        text = line("dn", dn) + f"changetype: {kind}\n" + "".join(line(*pair) for pair in pairs)
        done = subprocess.run(["ldapmodify", "-x", "-H", f"ldap://127.0.0.1:{self.port}", "-D", self.ADMIN, "-w", self.PASSWORD],
                              input=text, capture_output=True, text=True, check=False)
        if done.returncode:
            raise AssertionError(done.stderr)

    def add(self, dn: str, **attributes: str | list[str]) -> None:
        self.change(dn, "add", ("objectClass", "extensibleObject"),
                    *((name, value) for name, values in attributes.items() for value in ([values] if isinstance(values, str) else values)))


class InfluxDb(Process):
    def __init__(self, case, series_max=0, tls=""):
        super().__init__(case)
        self.program, self.second = found(case, "/usr/bin/influxd"), Port()
        case.addCleanup(self.second.free)
        with open(self.folder + "/conf", "w", encoding="utf-8") as file:
            file.write(f'reporting-disabled = true\nbind-address = "127.0.0.1:{self.second.number}"\n[meta]\ndir = "{self.folder}/meta"\n'
                       f'[data]\ndir = "{self.folder}/data"\nwal-dir = "{self.folder}/wal"\nmax-series-per-database = {series_max}\n'
                       f'[http]\nbind-address = "127.0.0.1:{self.port}"\n')
            if tls:     # the path of a certificate and its key, without the ending
                file.write(f'https-enabled = true\nhttps-certificate = "{tls}.pem"\nhttps-private-key = "{tls}.key"\n')
        self.url, self.context = f"http{'s' if tls else ''}://127.0.0.1:{self.port}", ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.context.check_hostname, self.context.verify_mode = False, ssl.CERT_NONE
        self.start()

    def words(self):
        return [self.program, "-config", self.folder + "/conf"]

    def is_there(self):
        try:
            with urllib.request.urlopen(self.url + "/ping", timeout=2, context=self.context) as reply:
                return reply.status == 204
        except (OSError, urllib.error.URLError):
            return False

    def ask(self, query, database="plant"):
        """Rows of the first series."""
        body = urllib.parse.urlencode({"q": query, "db": database}).encode()
        with urllib.request.urlopen(self.url + "/query", body, timeout=20, context=self.context) as reply:
            series = json.load(reply)["results"][0].get("series", [])
        return series[0]["values"] if series else []


class Kafka:
    """The cluster that librdkafka brings for tests: it speaks Kafka's protocol, has a broker, and faults on request. Debian
    has no Kafka."""
    PRODUCE, FETCH, LIST_OFFSETS = 0, 1, 2
    OFFSET_BEGINNING, PARTITION_EOF = -2, -191

    def __init__(self, case):
        try:
            self.lib = ctypes.CDLL("librdkafka.so.1")
        except OSError:
            case.skipTest("there is no librdkafka")
        for name in ("rd_kafka_conf_new", "rd_kafka_new", "rd_kafka_mock_cluster_new", "rd_kafka_topic_partition_list_new",
                     "rd_kafka_topic_partition_list_add", "rd_kafka_consumer_poll"):
            getattr(self.lib, name).restype = ctypes.c_void_p
        self.lib.rd_kafka_mock_cluster_bootstraps.restype = ctypes.c_char_p
        self.why = ctypes.create_string_buffer(500)
        self.owner = self.made(0, {})
        self.cluster = ctypes.c_void_p(self.lib.rd_kafka_mock_cluster_new(self.owner, 1))
        self.hosts = self.lib.rd_kafka_mock_cluster_bootstraps(self.cluster).decode()
        case.addCleanup(self.close)

    def made(self, kind, settings):
        conf = ctypes.c_void_p(self.lib.rd_kafka_conf_new())
        for name, value in settings.items():
            assert self.lib.rd_kafka_conf_set(conf, name.encode(), value.encode(), self.why, 500) == 0, self.why.value
        return ctypes.c_void_p(self.lib.rd_kafka_new(kind, conf, self.why, 500))

    def topic(self, name, partitions=1):
        self.lib.rd_kafka_mock_topic_create(self.cluster, name.encode(), partitions, 1)

    def versions(self, api: int, oldest: int, newest: int) -> None:
        """Offers these versions of a request, and closes the connection of a client that sends another one."""
        assert self.lib.rd_kafka_mock_set_apiversion(self.cluster, api, oldest, newest) == 0

    def go_away(self):
        self.lib.rd_kafka_mock_broker_set_down(self.cluster, 1)

    def come_back(self):
        self.lib.rd_kafka_mock_broker_set_up(self.cluster, 1)

    def slow(self, milliseconds):
        self.lib.rd_kafka_mock_broker_set_rtt(self.cluster, 1, milliseconds)

    def refuse(self, *errors):
        """The next requests to produce get these."""
        self.lib.rd_kafka_mock_push_request_errors(self.cluster, ctypes.c_short(self.PRODUCE), ctypes.c_size_t(len(errors)), *errors)

    def messages(self, topic, partitions=1):
        """All there are: (key, value), by partition. It reads until the server has reported the end of each partition."""
        class Message(ctypes.Structure):
            _fields_ = [("err", ctypes.c_int), ("rkt", ctypes.c_void_p), ("partition", ctypes.c_int32), ("payload", ctypes.c_void_p),
                        ("len", ctypes.c_size_t), ("key", ctypes.c_void_p), ("key_len", ctypes.c_size_t)]

        reader = self.made(1, {"bootstrap.servers": self.hosts, "group.id": "reader", "enable.partition.eof": "true"})
        places = ctypes.c_void_p(self.lib.rd_kafka_topic_partition_list_new(partitions))
        for partition in range(partitions):
            self.lib.rd_kafka_topic_partition_list_add(places, topic.encode(), partition)
            self.lib.rd_kafka_topic_partition_list_set_offset(places, topic.encode(), partition, ctypes.c_int64(self.OFFSET_BEGINNING))
        self.lib.rd_kafka_assign(reader, places)
        got, unfinished, deadline = [], set(range(partitions)), time.monotonic() + 60
        while unfinished and time.monotonic() < deadline:
            address = self.lib.rd_kafka_consumer_poll(reader, 100)
            if not address:
                continue
            message = Message.from_address(address)
            if not message.err:
                got.append((ctypes.string_at(message.key, message.key_len) if message.key else None,
                            ctypes.string_at(message.payload, message.len)))
            elif message.err == self.PARTITION_EOF:
                unfinished.discard(message.partition)
            self.lib.rd_kafka_message_destroy(ctypes.c_void_p(address))
        self.lib.rd_kafka_topic_partition_list_destroy(places)
        self.lib.rd_kafka_destroy_flags(reader, 8)
        assert not unfinished, f"partitions {unfinished} of {topic} have no end after {got}"
        return got

    def close(self):
        self.lib.rd_kafka_mock_cluster_destroy(self.cluster)
        self.lib.rd_kafka_destroy(self.owner)
