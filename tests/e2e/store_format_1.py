#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""A store of format 1 as each release wrote it, and what it holds. test_store_format.py opens it with today's program.

    COVEY_BIN=/path/to/released/covey tests/e2e/store_format_1.py NAME.tar.xz       # as root

Nothing in it goes stale: it is of the first day of 2024 (by libfaketime), sessions end never or count from the next start,
messages expire after a second or after 136 years, and the delayed ones are due.
"""
import ctypes
import json
import os
import subprocess
import sys
import tarfile
import tempfile

from api import PASSWORD, Api, first_password
from harness import Node, Port, Raw
from wire import *  # noqa: F403
from wire import ack, publish, sub_options

ARCHIVE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "store_format_1.tar.xz")
SECOND_ARCHIVE = os.path.join(os.path.dirname(ARCHIVE), "store_53528f7a.tar.xz")       # written by the release of that commit
FAKETIME = {"LD_PRELOAD": "/usr/lib/x86_64-linux-gnu/faketime/libfaketimeMT.so.1", "FAKETIME": "@2024-01-01 00:00:00",
            "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
CLONE_NEWNS = 0x20000
FOREVER = 0xFFFFFFFF
ENDLESS = [(SESSION_EXPIRY, FOREVER)]
PROPS = [(PAYLOAD_FORMAT, 1), (CONTENT_TYPE, "text/plain"), (RESPONSE_TOPIC, "answers"), (CORRELATION, b"\0\1"),
         (USER_PROPERTY, ("site", "Zürich"))]

SUBSCRIPTIONS = [("q/#", sub_options(2)), ("later/#", sub_options(1)), ("will/#", sub_options(1)),
                 ("own/#", sub_options(1, no_local=True)), ("kept/#", sub_options(1, rap=True, retain_handling=2)),
                 ("plain/#", sub_options(0)), ("$share/g/s/#", sub_options(1)), ("$exclusive/x", sub_options(1))]
QUEUED = [(f"q/{n}", f"waits {n}".encode(), 1 + n % 2) for n in range(40)]      # more than are in flight at once
OPEN, OPEN_PID = ("q/open", b"its PUBREL comes after the start", 2), 77
DELAYED = [("later/1", b"in an hour", 1), ("later/2", b"likewise", 2)]
RETAINED = {"r/plain": b"for ever", "r/long": b"for 136 years", "r/deep/er": b"deeper"}
BANS = [("clientid", "eve"), ("username_re", "^guest-"), ("peerhost_net", "198.51.100.0/24")]
UNACKED, RELEASED = b"sent, and not acknowledged", b"received, and not completed"


def settings(http_port, tenant_port):
    return {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{http_port}",
            "listeners.tcp.tenant.bind": f"127.0.0.1:{tenant_port}", "listeners.tcp.tenant.mountpoint": "tenants/${username}/",
            "mqtt.exclusive_subscription": True}


def sessions(node, tenant_port):
    """Those that are away: one with everything, one behind a mount point."""
    with node.client() as client:
        client.connect("away", ENDLESS, username="anna")
        client.subscribe(SUBSCRIPTIONS[:1], props=[(SUBSCRIPTION_ID, 7)])
        client.subscribe(SUBSCRIPTIONS[1:])
        client.disconnect()
    with Raw(port=tenant_port) as client:
        client.connect("tenant", ENDLESS, username="bob")
        client.subscribe("#", 1)
        client.disconnect()


def messages(node):
    with node.client() as client:
        client.connect()
        for topic, payload, qos in QUEUED:
            client.publish(topic, payload, qos, props=PROPS, expect=[0])
        for topic, payload, qos in DELAYED:
            client.publish(f"$delayed/3600/{topic}", payload, qos)
        for topic, payload in RETAINED.items():
            client.publish(topic, payload, 1, retain=True, props=PROPS + ([(MESSAGE_EXPIRY, FOREVER)] if topic == "r/long" else []))
        client.publish("r/short", b"for a second", 1, retain=True, props=[(MESSAGE_EXPIRY, 1)])
        client.publish("r/deleted", b"not for long", 1, retain=True)
        client.publish("r/deleted", b"", 1, retain=True)
        client.publish("tenants/bob/door", b"open", 1)


def online(node):
    """Clients that are connected when the node dies, each in the middle of something."""
    reader = node.client(version=V311)
    reader.connect("reader", clean=False, will=Will("will/reader", b"gone", 1))
    reader.subscribe("live/#", 2)
    writer = node.client()
    writer.connect("writer", ENDLESS, clean=False)
    writer.publish("live/1", UNACKED, 1)
    first = reader.recv_publish("live/1", ack=False)
    writer.publish("live/2", RELEASED, 2)
    second = reader.recv_publish("live/2", ack=False)
    reader.send(ack(PUBREC, second.pid))
    reader.wait(PUBREL)
    writer.send(publish(*OPEN, OPEN_PID))
    writer.expect_ack(PUBREC, OPEN_PID)
    writer.publish("none", qos=1)       # what was stored before it is stored by now
    return [reader, writer], {"unacked": first.pid, "released": second.pid}


def accounts(node, http_port):
    first = first_password(node)
    api = Api(http_port).logged_in("admin", first)
    assert api.post("/users/admin/change_pwd", {"old_pwd": first, "new_pwd": PASSWORD}).status == 204
    api = Api(http_port).logged_in("admin", PASSWORD)
    made = api.post("/users", {"username": "vera", "password": PASSWORD, "role": "viewer", "description": "looks only"})
    assert made.status < 300, made
    made = api.post("/api_key", {"name": "script", "desc": "for plant 3", "enable": True, "role": "administrator"})
    assert made.status < 300, made
    for kind, who in BANS:
        done = node.cli("ctl", "ban", "add", kind, who)
        assert done.returncode == 0, done.stderr
    return {"key": [made.data["api_key"], made.data["api_secret"]]}


def boot_id_hide():
    """Within one boot of a machine a store's time follows the monotonic clock, and would stay in 2024."""
    assert ctypes.CDLL(None).unshare(CLONE_NEWNS) == 0
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    subprocess.run(["mount", "--bind", "/proc/sys/kernel/random/uuid", "/proc/sys/kernel/random/boot_id"], check=True)


def main(path):
    boot_id_hide()
    http_port, tenant_port = Port(), Port()
    node = Node(settings(http_port.number, tenant_port.number), env=FAKETIME)
    sessions(node, tenant_port.number)
    messages(node)
    facts = accounts(node, http_port.number)
    clients, pids = online(node)
    node.kill()
    for client in clients:
        client.close()
    with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
        json.dump({**facts, **pids}, file)
        file.flush()
        with tarfile.open(path, "w:xz") as archive:
            archive.add(os.path.join(node.data, "store"), "store")
            archive.add(file.name, "facts.json")
    node.remove()
    print(f"{path}: {os.path.getsize(path)} bytes")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1]))
