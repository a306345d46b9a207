# SPDX-License-Identifier: Apache-2.0
"""The clients: persistent ones with Eclipse Paho, each in a thread, and short-lived ones with Mosquitto's programs."""
import asyncio
import itertools
import random
import subprocess
import threading
import time
from typing import Any

import paho.mqtt.client as mqtt
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.properties import Properties

from backends import REMOTE_PORT
from deployment import PASSWORD, PORTS, PREFIX, PROXY
from ledger import Flow, Ledger

KEEP_ALIVE_SECONDS, RETRY_SECONDS, SESSION_SECONDS = 10, 0.5, 7200
ONLINE_SECONDS, OFFLINE_SECONDS = (10, 60), (1, 20)
INFLIGHT_MAX = 20
PADDING = "x" * 200
LARGE_PADDING, LARGE_EVERY, RETAINED_EVERY = "x" * 300_000, 1000, 10
GUEST_INTERVAL_SECONDS, GUEST_SECONDS_MAX, GUEST_SESSION_SECONDS = 1, 30, 30
WRONG_PASSWORD = 0x86


class Device(threading.Thread):
    """A client with a persistent session. It reconnects until it is told to end. Only its own thread calls Paho."""

    def __init__(self, name: str, transport: str, version: int, ledger: Ledger, ca: str) -> None:
        super().__init__(name=name, daemon=True)
        self.ledger, self.version, self.port = ledger, version, PORTS.get(transport, REMOTE_PORT)
        self.ending, self.settling, self.ready = threading.Event(), threading.Event(), threading.Event()
        self.has_session = False
        self.client = mqtt.Client(client_id=name, protocol=version, transport="websockets" if transport == "ws" else "tcp",
                                  clean_session=None if version == mqtt.MQTTv5 else False, reconnect_on_failure=False)
        self.client.username_pw_set("device", PASSWORD)
        self.client.on_connect = self._on_connect
        self.is_online = False
        if transport == "ssl":
            self.client.tls_set(ca)

    def _on_connect(self, _client: Any, _data: Any, flags: dict[str, int], code: Any, _properties: Any = None) -> None:
        if code != 0:
            return
        if self.has_session and not flags["session present"]:
            self.ledger.violation(f"the session of {self.name} is lost")
        self.has_session = self.is_online = True
        self.ledger.count("connections")
        self.on_online()

    def on_online(self) -> None:
        self.ready.set()

    def step(self) -> None:
        """Called about 20 times a second while the client is connected."""

    def _connect(self) -> None:
        options: dict[str, Any] = {}
        if self.version == mqtt.MQTTv5:
            options = {"clean_start": False, "properties": Properties(PacketTypes.CONNECT)}
            options["properties"].SessionExpiryInterval = SESSION_SECONDS
        # When two attempts to connect follow each other, Paho 1.6 forgets that it has sent a PUBREL and publishes the message again,
        # against [MQTT-4.3.3-6]. That would be a duplicate which no broker can detect.
        for message in self.client._out_messages.values():
            if message.state == mqtt.mqtt_ms_resend_pubrel:
                message.state = mqtt.mqtt_ms_wait_for_pubcomp
        self.client.connect(PROXY, self.port, KEEP_ALIVE_SECONDS, **options)

    def run(self) -> None:
        while not self.ending.is_set():
            try:
                self._connect()
                while not self.ending.is_set() and self.client.loop(0.05) == mqtt.MQTT_ERR_SUCCESS:
                    if self.is_online:
                        self.step()
            except (OSError, mqtt.WebsocketConnectionError):
                self.ledger.count("failed connections")
            self.is_online = False
            self.ending.wait(RETRY_SECONDS)


class Publisher(Device):
    """Uses MQTT 3.1.1, where a refusal closes the connection: Paho 1 would report a refusal of MQTT 5 as a success."""

    def __init__(self, transport: str, qos: int, rate: float, ledger: Ledger, ca: str) -> None:
        super().__init__(f"publisher-{transport}-qos{qos}", transport, mqtt.MQTTv311, ledger, ca)
        self.topic, self.qos, self.interval, self.due = PREFIX + self.name, qos, 1 / rate, 0.0
        self.client.max_inflight_messages_set(0)
        self.client.on_publish = lambda *_: ledger.acknowledge(self.topic)

    def step(self) -> None:
        now = time.monotonic()
        self.due = max(self.due, now - 1)
        while self.due <= now and not self.settling.is_set() and \
                self.ledger.published[self.topic] - self.ledger.acknowledged[self.topic] < INFLIGHT_MAX:
            self.due += self.interval
            number = self.ledger.next_number(self.topic)
            padding = LARGE_PADDING if number % LARGE_EVERY == LARGE_EVERY // 10 else PADDING
            self.client.publish(self.topic, f"{number} {now} {padding}", self.qos, retain=number % RETAINED_EVERY == 0)


class Subscriber(Device):
    """Subscribes once: its session has to keep the subscription. An intermittent one goes offline again and again."""

    def __init__(self, name: str, transport: str, version: int, qos: int, ledger: Ledger, ca: str, *,
                 group: str = "", is_intermittent: bool = False, is_timed: bool = False) -> None:
        super().__init__(name, transport, version, ledger, ca)
        self.destination, self.qos, self.is_intermittent, self.is_timed = group or name, qos, is_intermittent, is_timed
        self.filter = f"$share/{group}/{PREFIX}#" if group else f"{PREFIX}#"
        self.has_order = not group and transport in PORTS
        self.dice, self.leaves_at = random.Random(name), 0.0
        self.client.on_message = self._on_message
        self.client.on_subscribe = lambda *_: self.ready.set()

    def on_online(self) -> None:
        self.leaves_at = time.monotonic() + self.dice.uniform(*ONLINE_SECONDS)
        if not self.ready.is_set():
            self.client.subscribe(self.filter, self.qos)

    def _on_message(self, _client: Any, _data: Any, message: mqtt.MQTTMessage) -> None:
        number, sent_at, _ = message.payload.split()
        self.ledger.arrive(self.destination, message.topic, int(number))
        if self.is_timed:
            self.ledger.add_latency(time.monotonic() - float(sent_at))

    def step(self) -> None:
        if self.is_intermittent and time.monotonic() > self.leaves_at and not self.settling.is_set():
            self.is_online = False
            self.client.disconnect()
            self.settling.wait(self.dice.uniform(*OFFLINE_SECONDS))


def fleet(ledger: Ledger, rate: float, ca: str) -> tuple[list[Publisher], list[Subscriber]]:
    """Also tells the ledger what each destination is promised."""
    kinds = list(itertools.product(PORTS, (1, 2)))
    publishers = [Publisher(transport, qos, rate / len(kinds), ledger, ca) for transport, qos in kinds]
    subscribers = [
        Subscriber("steady", "tcp", mqtt.MQTTv5, 1, ledger, ca, is_timed=True),
        Subscriber("over-tls", "ssl", mqtt.MQTTv5, 2, ledger, ca, is_intermittent=True),
        Subscriber("over-websocket", "ws", mqtt.MQTTv311, 2, ledger, ca, is_intermittent=True),
        *(Subscriber(f"consumer-{i}", "tcp", mqtt.MQTTv5, 1, ledger, ca, group="work-queue", is_intermittent=True) for i in (1, 2)),
        Subscriber("behind-the-bridge", "remote", mqtt.MQTTv311, 1, ledger, ca)]
    for p in publishers:
        ledger.flows["rule", p.topic] = Flow(is_ordered=False, is_exactly_once=False)
        for s in subscribers:
            ledger.flows[s.destination, p.topic] = Flow(is_ordered=s.has_order, is_exactly_once=s.has_order and p.qos == s.qos == 2)
    return publishers, subscribers


async def _guest(program: str, number: int, *options: str, password: str = PASSWORD) -> tuple[int | None, str]:
    """The exit status and the output of a client with a new id. The status is None if a fault has made it hang."""
    command = [program, "-h", PROXY, "-V", "5", "-q", "1", "-i", f"guest-{number}", "-u", "guest", "-P", password, *options]
    try:
        done = await asyncio.to_thread(subprocess.run, command, capture_output=True, text=True, timeout=GUEST_SECONDS_MAX, check=False)
    except subprocess.TimeoutExpired:
        return None, ""
    return done.returncode, done.stdout + done.stderr


async def guests(ledger: Ledger) -> None:
    """Clients that never return, and clients that must be refused. Whatever a node keeps of them shows as growth."""
    for number in itertools.count(step=4):
        status, _ = await _guest("mosquitto_sub", number, "-c", "-x", str(GUEST_SESSION_SECONDS), "-t", f"guests/{number}/#", "-E")
        if status == 0:
            ledger.count("abandoned sessions")
        await _guest("mosquitto_pub", number + 1, "-t", f"guests/{number}/a", "-m", PADDING, "--will-topic", f"guests/{number}/will")
        # The ledger reports this message if it reaches any destination.
        _, output = await _guest("mosquitto_pub", number + 2, "-t", f"{PREFIX}denied", "-m", "0 0 x")
        if "Publish 1 failed: Not authorized" in output:
            ledger.count("denied messages")
        status, _ = await _guest("mosquitto_pub", number + 3, "-t", "guests/a", "-n", password="wrong")
        if status == 0:
            ledger.violation("a client has connected with a wrong password")
        elif status == WRONG_PASSWORD:
            ledger.count("refused logins")
        await asyncio.sleep(GUEST_INTERVAL_SECONDS)
