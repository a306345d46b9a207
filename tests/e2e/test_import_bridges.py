# SPDX-License-Identifier: Apache-2.0
"""covey import: bridges of Mosquitto, which become bridges of Covey."""
import json
import re

import servers
from harness import certs, until
from line import Line
from test_import import ALL, Imported


class Bridges(Imported):
    def bridges(self, *lines):
        """What the importer says, and the new covey.yaml."""
        said = self.bring("mosquitto", self.take("mosquitto", "\n".join(lines) + "\n"))
        with open(f"{self.new}/covey.yaml", encoding="utf-8") as file:
            return said, file.read()

    def test_it_does_not_do_without_tls(self):
        """Though a directory is missing, or a key has no identity."""
        for option, is_tls in (("bridge_capath /certs", True), ("bridge_psk 12", True), ("bridge_insecure true", False)):
            with self.subTest(option):
                self.folder = f"{self.folder}/next"
                said, made = self.bridges("connection head", f"address 127.0.0.1:{self.nobody}", option, "topic x out")
                self.assertIn(f"{option.split()['capath' in option]} is left out", said)
                self.assertEqual('"ssl": {"enable": true}' in made, is_tls)

    def test_every_option_is_carried_over(self) -> None:
        said, made = self.bridges(
            "connection a", "addresses ::1:1884 127.0.0.1", "topic x out", "round_robin true", "start_type lazy", "threshold 3",
            "idle_timeout 20", "restart_timeout 10 30", "bridge_identity plant", "bridge_psk c0ffe", "bridge_bind_address ::1",
            "bridge_attempt_unsubscribe false", "bridge_tcp_keepalive 30 5 4", "bridge_tcp_user_timeout 9000",
            "bridge_receive_maximum 7", "bridge_max_topic_alias 5", "bridge_session_expiry_interval 0", "bridge_max_packet_size 0",
            "connection b", "address 127.0.0.1", "topic x in", "start_type once", "cleansession true", "restart_timeout 45",
            f"bridge_capath {certs()}", "bridge_tls_use_os_certs true", "bridge_insecure true", "bridge_require_ocsp true",
            "bridge_tls_version tlsv1.3", "bridge_ciphers HIGH", "bridge_ciphers_tls1.3 TLS_AES_128_GCM_SHA256")
        self.assertNotRegex(said, r"(bridge_|start_type|threshold|_timeout|round_robin|cleansession).* is left out")
        found = re.search(r"^bridges: (.*)", made, re.M)
        assert found
        expected = {
            "a": {"server": "[::1]:1884", "fallback_servers": ["127.0.0.1:1883"], "round_robin": True, "start_type": "lazy", "threshold": 3,
                  "idle_timeout": "20s", "min_reconnect_interval": 10, "max_reconnect_interval": 30, "bind_address": "::1", "unsubscribe": False,
                  "ssl": {"enable": True, "psk_identity": "plant", "psk": "0c0ffe"}, "tcp_keepalive": {"idle": 30, "interval": 5, "count": 4},
                  "tcp_user_timeout": "9000ms", "receive_maximum": 7, "max_topic_alias": 5, "session_expiry_interval": "0s"},
            "b": {"start_type": "once", "clean_start": True, "local_clean_start": True, "min_reconnect_interval": 45, "max_reconnect_interval": 45,
                  "ssl": {"enable": True, "capath": certs(), "system_cas": True, "verify_hostname": False, "require_ocsp": True,
                          "min_version": "tlsv1.3", "ciphers": "HIGH", "ciphers_tls13": "TLS_AES_128_GCM_SHA256"}}}
        self.assertEqual({name: {key: json.loads(found.group(1))[name].get(key) for key in keys} for name, keys in expected.items()}, expected)

    def test_both_directions(self):
        """Switched on, it passes messages on with the prefixes of each side, and brings none back."""
        there = servers.Mosquitto(self)
        said, made = self.bridges("connection head", f"address 127.0.0.1:{there.port}", "topic shared/# both 1",
                                  "topic up/# out 2 mine/ theirs/", 'topic down in 0 "" theirs/')
        self.assertIn('the bridge "head" is switched off', said)
        with open(f"{self.new}/covey.yaml", "w", encoding="utf-8") as file:
            file.write(made.replace('"head": {"enable": false', '"head": {"enable": true'))
        over = self.connected(there, "over")
        for topic in ("shared/0", "theirs/down"):
            over.publish(topic, b"ready", qos=1, retain=True, expect=(0, 0x10))
        self.start_covey()
        here = self.client(ALL, "here")
        here.subscribe("#", 1)
        found = set()
        while found != {"shared/0", "down"}:    # who subscribes just then may get one of them twice
            found.add(here.recv_publish(timeout=20).topic)
        over.subscribe("+/#", 1)

        def next_of(client):
            while (packet := client.recv_publish(timeout=20)).payload == b"ready":
                pass
            return packet.topic

        for client, topic, other, seen in ((here, "shared/1", over, "shared/1"), (over, "shared/2", here, "shared/2"),
                                           (here, "mine/up/3", over, "theirs/up/3"), (over, "theirs/down", here, "down")):
            client.publish(topic, b"x", qos=1)
            self.assertEqual([next_of(client), next_of(other)], [topic, seen])

    def test_it_logs_in_as_before(self) -> None:
        """The other broker reads the same CONNECT from Mosquitto's bridge and from the imported one."""
        line = Line(self, servers.Mosquitto(self).port)
        lines = ("connection up", f"address 127.0.0.1:{line.port}", "remote_clientid plant-7", "remote_username u",
                 "remote_password p", "keepalive_interval 25", "cleansession true", "topic out/# out 1")
        old = servers.Mosquitto(self, *lines)
        until(lambda: line.connects, 20, "Mosquitto's bridge")
        old.kill()
        expected = line.connects[0]
        line.connects.clear()
        made = self.bridges(*lines)[1]
        with open(f"{self.new}/covey.yaml", "w", encoding="utf-8") as file:
            file.write(made.replace('"enable": false', '"enable": true'))
        self.start_covey()
        until(lambda: line.connects, 20, "Covey's bridge")
        self.assertEqual(line.connects[0], expected)
