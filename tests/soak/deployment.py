# SPDX-License-Identifier: Apache-2.0
"""The deployment under test: what the three nodes have besides the operator's configuration, and HAProxy in front of them."""
import os
import subprocess

import server
import world
from backends import HUB, REMOTE_PORT, SOURCE, spawn, write
from fleet import salted
from transcript import REQUESTED
from installation import HTTP_PORT, Installation

PROXY = HUB
PORTS = {"tcp": 1883, "ssl": 8883, "ws": 8083}
PREFIX = REQUESTED      # each message below it goes to the subscribers, the work queue, the rule and the bridge
BUILT_IN_USER = "guest"     # the user "device" and its ACL are in PostgreSQL
PASSWORD = "a password for the soak test"
# Both users' ACLs end with a denial, so authorization.no_match does not affect them. A dry run names at most 50 clients in a row, and
# the operator's check of it needs the names of all its own.
ACL = "allow user guest all guests/#\ndeny user guest all\n"
TABLES = f"""\
CREATE TABLE mqtt_user (username TEXT PRIMARY KEY, password_hash TEXT, salt TEXT);
CREATE TABLE mqtt_acl (username TEXT, permission TEXT, action TEXT, topic TEXT);
INSERT INTO mqtt_user VALUES ('device', '{salted(PASSWORD)}', 'salt');
INSERT INTO mqtt_acl VALUES ('device', 'allow', 'all', '{PREFIX}#'), ('device', 'deny', 'all', '#');
"""
BRIDGE = {"server": f"{PROXY}:{REMOTE_PORT}", "out": [f"{PREFIX}#"]}
USER_SOURCE = {**SOURCE, "user_query": "SELECT password_hash, salt FROM mqtt_user WHERE username = ${username}",
               "acl_query": "SELECT permission, action, topic FROM mqtt_acl WHERE username = ${username} ORDER BY permission"}
# With the defaults, these fill for hours or days, and a node's memory rises meanwhile.
SHORT_LIFETIMES = {
    "journal.size": "16KB", "authorization.cache.max_size": 256, "authorization.http.cache_max_size": 256,
    "authentication.remembered_passwords": 256, "authentication.deleted_user_grace_period": "3m", "fleet_alarm.forget_after": "1m",
    "mqtt.orphaned_queue_expiry": "3m", "presence.offline_expiry": "1m", "dashboard.token_expired_time": "3m", "storage.scrub_interval": "3m"}


def ca_file(folder: str) -> str:
    return os.path.join(folder, "certs", "ca.pem")


def install(folder: str, program: str, has_short_lifetimes: bool) -> Installation:
    listeners = {kind: {"bind": f"0.0.0.0:{port}", "proxy_protocol": True, "proxy_protocol_trusted": [PROXY]} for kind, port in PORTS.items()}
    return Installation(folder, program, acl=ACL, settings={
        **{f"listeners.{kind}.default.{key}": value for kind, keys in listeners.items() for key, value in keys.items()},
        "listeners.ssl.default.ssl_options": {"certfile": f"{folder}/certs/server.pem", "keyfile": f"{folder}/certs/server.key"},
        "mqtt.upgrade_qos": False,      # Paho passes a message with QoS 2 on later than one with QoS 1, so a change would disorder them
        "user_sources.fleet": USER_SOURCE,
        "backup.interval": "5m", "backup.keep": 2,
        **(SHORT_LIFETIMES if has_short_lifetimes else {}),
        **server.settings("")})


def start_proxy(folder: str, nodes: list[world.Node]) -> subprocess.Popen[bytes]:
    proxy = "global\n  maxconn 400\ndefaults\n  mode tcp\n  timeout connect 2s\n  timeout client 2m\n  timeout server 2m\n"
    for kind, port in PORTS.items():
        proxy += f"listen {kind}\n  bind {PROXY}:{port}\n  balance roundrobin\n  option httpchk GET /readyz\n"
        proxy += "".join(f"  server n{n.number} {n.address}:{port} check port {HTTP_PORT} send-proxy-v2\n" for n in nodes)
    return spawn(folder, "haproxy", "-db", "-f", write(folder, "haproxy.cfg", proxy))
