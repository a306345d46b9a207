# SPDX-License-Identifier: Apache-2.0
"""The users, their clients and the traffic. The clients are those of the chaos runs, with a login."""
import asyncio
import base64
import contextlib
import hashlib
import itertools
from collections.abc import Callable

import world  # noqa: F401  (it finds wire.py)
import wire
from backends import HUB, REMOTE_PORT
from checks import ADMITTED, Rights
from client import Client, Plan, Wire
from facts import matches
from transcript import Answered, Connected, Event, Got
from ledger import Flow, Ledger

DIRECT_PORT, LAB_PORT = 1882, 1885      # a listener of the nodes' files, and one that is a cluster setting
LISTENERS = {"tcp:direct": DIRECT_PORT, "tcp:lab": LAB_PORT}
IN_DATABASE, BUILT_IN, IN_FILE = ("plant", "office", "sold", "meter"), ("greta", "hans", "solo"), ("fritz",)
VALID = ("meter", "greta")              # no step takes their logins away on purpose
PUBLISHERS = ("plant", "meter", "greta")
PASSWORD = "a-device's-password"
TRAFFIC, WILLS, GROUP = "o/", "w/", "work-queue"
AREAS = ("p/a", "p/b", "p/c", "p/d")    # the topics of the verdicts; at rest, each user may use only the first
AT_REST = frozenset([ADMITTED, f"publish {AREAS[0]}", f"subscribe {AREAS[0]}"])
PUBLISH_SECONDS, RETRY_SECONDS, ANSWER_SECONDS_MAX = 1.0, 0.25, 20
DENIED, REFUSALS = 0x87, (0x86, 0x87, 0x8A)


def salted(password: str) -> str:
    """For a row whose salt is "salt"."""
    return hashlib.sha256(f"{password}salt".encode()).hexdigest()


def hashed(password: str) -> str:
    """For a password file."""
    salt = b"twelve bytes"
    return "$7$101$" + "$".join(base64.b64encode(part).decode() for part in (salt, hashlib.pbkdf2_hmac("sha512", password.encode(), salt, 101)))


def password_lines(*users: str) -> str:
    return "".join(f"{user}:{hashed(PASSWORD)}\n" for user in users)


class Device(Client):
    """It sends no PINGREQ and waits long for answers, so only a node ends its connection."""

    def __init__(self, plan: Plan, user: str, ledger: Ledger, destination: str = "", qos: int | None = None) -> None:
        """destination: its name in the ledger. qos: of the messages that it publishes."""
        super().__init__(plan, {}, self._note)
        self.name, self.user, self.ledger, self.destination, self.qos = plan.name, user, ledger, destination or plan.name, qos
        self.kind, self.topic = "clean" if plan.clean else "persistent", TRAFFIC + plan.name
        self.port = LAB_PORT if user == "office" else DIRECT_PORT if user else REMOTE_PORT
        self.is_v5 = plan.version == wire.V5
        self.links: list[Wire] = []     # its connections, until take_ends() has seen them end
        self.asked: dict[int, asyncio.Future[wire.Packet]] = {}
        self.has_session = self.has_lost_session = False
        self.latest: dict[str, int] = {}        # the number of the last message of each topic
        self.probes: dict[int, Rights] = {}     # its rights when the probes with this number were published
        self.forbidden: list[str] = []          # the topics of the messages that should not have arrived

    async def _answers(self, link: Wire, futures: list[asyncio.Future[wire.Packet]]) -> list[wire.Packet] | None:
        lost, answered = asyncio.ensure_future(link.lost.wait()), asyncio.ensure_future(asyncio.wait(futures))
        await asyncio.wait([lost, answered], timeout=ANSWER_SECONDS_MAX, return_when=asyncio.FIRST_COMPLETED)
        lost.cancel()
        answered.cancel()
        return [future.result() for future in futures] if all(future.done() for future in futures) else None

    async def log_in(self, node: int, address: str) -> int | None:
        """The reason code of the CONNACK, if one comes."""
        plan = self.plan
        self.connections += 1
        link, self.connack = Wire(self.connections, node, plan.version, self._take), self.loop.create_future()
        try:
            await asyncio.wait_for(self.loop.create_connection(lambda: link, address, self.port), ANSWER_SECONDS_MAX)
        except OSError:
            return None
        props = [(wire.SESSION_EXPIRY, plan.expiry)] if self.is_v5 and not plan.clean else []
        will = wire.Will(plan.will, b"0", 1) if plan.will else None
        link.send(wire.connect(plan.name, plan.version, plan.clean, 0, props, will, *((self.user, PASSWORD) if self.user else ())))
        answers = await self._answers(link, [self.connack])
        if not answers or answers[0].reason:
            link.end("refused")
        return answers[0].reason if answers else None

    def is_ready(self) -> bool:
        return self.is_up() and len(self.subscribed) == len(self.plan.filters)

    def node(self) -> int:
        """0 if it is not connected."""
        return self.connection.node if self.connection and self.is_up() else 0

    async def live(self, addresses: Callable[[], dict[int, str]], first: int) -> None:
        """Connects again whenever its connection is over, and tries the nodes in turn."""
        for turn in itertools.count(first):
            nodes = list(addresses().items())
            if nodes and await self.log_in(*nodes[turn % len(nodes)]) == 0 and (link := self.connection):
                self.links.append(link)
                await link.lost.wait()
            await asyncio.sleep(RETRY_SECONDS)

    def leave(self, by: str) -> None:
        self.links = [link for link in self.links if link is not self.connection or link.lost.is_set()]
        super().leave(by)

    def take_ends(self) -> list[tuple[int, str]]:
        """The node and the reason of each connection that a node has ended since the last call."""
        ended, self.links = [link for link in self.links if link.lost.is_set()], [link for link in self.links if not link.lost.is_set()]
        return [(link.node, "closed" if link.reason < 0 else f"0x{link.reason:02X}") for link in ended]

    def publish_next(self) -> None:
        """One message is in flight at a time. One that is refused, or lost with a clean session, is published again."""
        if self.qos is None or not self.connection or not self.is_up() or self.outgoing:
            return
        if self.qos == 0:
            self.connection.send(wire.publish(self.topic, "0", version=self.plan.version))
            return
        if self.ledger.acknowledged[self.topic] == self.ledger.published[self.topic]:
            self.ledger.next_number(self.topic)
        self.publish(self.topic, self.ledger.acknowledged[self.topic], self.qos)

    def may_get(self, topic: str, number: int) -> bool:
        """Steps subscribe clients to further topics in the first area."""
        if (area := topic.removesuffix("/in")) in AREAS:
            return number not in self.probes or f"subscribe {area}" in self.probes[number]
        return any(matches(name.removeprefix(f"$share/{GROUP}/"), topic) for name in (*self.plan.filters, f"{AREAS[0]}/#"))

    def _note(self, event: Event) -> None:
        if isinstance(event, Got):
            self.latest[event.topic] = event.number
            self.forbidden += [] if self.may_get(event.topic, event.number) else [event.topic]
            if (self.destination, event.topic) in self.ledger.flows:
                self.ledger.arrive(self.destination, event.topic, event.number)
        elif isinstance(event, Answered) and event.reason < 0x80:
            self.ledger.acknowledge(self.topic)
        elif isinstance(event, Connected):
            self.has_lost_session |= self.has_session and not event.present
            self.has_session = not self.plan.clean

    def _take(self, link: Wire, packet: wire.Packet) -> None:
        if packet.type in (wire.SUBACK, wire.PUBACK) and packet.pid in self.asked:
            self.asked.pop(packet.pid).set_result(packet)
        else:
            super()._take(link, packet)

    async def ask(self, *requests: Callable[[int], bytes]) -> list[wire.Packet] | None:
        """Sends packets, each made for its packet id, and returns their acknowledgements."""
        if not (link := self.connection):
            return None
        self.asked = {self._next_pid(): self.loop.create_future() for _ in requests}
        futures = list(self.asked.values())
        link.send(b"".join(request(pid) for request, pid in zip(requests, self.asked)))
        return await self._answers(link, futures)

    async def rights(self) -> Rights | None:
        """What its connection may do in the areas. Nobody receives what it publishes there. It keeps the subscriptions."""
        version, filters = self.plan.version, [f"{area}/in" for area in AREAS]
        answers = await self.ask(
            lambda pid: wire.subscribe(pid, [(name, 0) for name in filters], version=version),
            *(lambda pid, area=area: wire.publish(f"{area}/out", "0", 1, pid) for area in AREAS if self.is_v5))
        if not answers:
            return None
        codes = dict(zip((f"{action} {area}" for action in ("subscribe", "publish") for area in AREAS),
                         [*answers[0].reasons, *(answer.reason for answer in answers[1:])]))
        if self.is_v5 and any(code >= 0x80 and code != DENIED for code in codes.values()):
            return None
        return frozenset([ADMITTED, *(right for right, code in codes.items() if code < 0x80)])


def twin_name(user: str) -> str:
    """The client id of the new connections with which a user's clients are compared."""
    return f"new-{user}"


async def fresh_rights(user: str, nodes: list[world.Node]) -> dict[str, Rights | None]:
    found: dict[str, Rights | None] = {}
    twin = Device(Plan(twin_name(user), (), clean=True), user, Ledger())
    for node in nodes:
        code = await twin.log_in(node.number, node.address)
        found[node.name] = await twin.rights() if code == 0 else frozenset() if code in REFUSALS else None
        twin.leave("client")
    return found


async def open_listeners(node: world.Node) -> frozenset[str]:
    """The fleet's listeners that admit a client without a user name."""
    found, stranger = set(), Device(Plan("stranger", (), clean=True), "", Ledger())
    for name, stranger.port in LISTENERS.items():
        found |= {name} if await stranger.log_in(node.number, node.address) == 0 else set()
        stranger.leave("client")
    return frozenset(found)


class Fleet:
    """Each user has a clean and a persistent client of MQTT 3.1.1 and of 5, and each of them subscribes to one publisher. The ledger
    has the messages with QoS 1 and 2 for persistent clients, for the work queue, for the bridge and for the rule."""

    def __init__(self, others: Callable[[Ledger], list[Device]]) -> None:
        """others: makes further clients, whose messages are checked, but not their rights."""
        self.ledger, self.is_paused = Ledger(), False
        self.others = others(self.ledger)
        kinds = [(f"{kind}-{label}", kind == "clean", version) for kind in ("clean", "persistent") for label, version in (("v3", wire.V311), ("v5", wire.V5))]
        qos_of = dict(zip((f"{user}-{kind[0]}" for user in PUBLISHERS for kind in kinds), itertools.cycle((1, 2, 0))))
        self.devices = [Device(Plan("solo", (), filters={f"{WILLS}#": 1}), "solo", self.ledger)]
        for (user, (kind, is_clean, version)), (publisher, qos) in zip(
                itertools.product([u for u in (*IN_DATABASE, *BUILT_IN, *IN_FILE) if u != "solo"], kinds), itertools.cycle(reversed(qos_of.items()))):
            name = f"{user}-{kind}"
            plan = Plan(name, (), version, is_clean, filters={TRAFFIC + publisher: 2}, will=WILLS + name if len(self.devices) % 3 else None)
            self.devices.append(Device(plan, user, self.ledger, qos=qos_of.get(name)))
            if qos and not is_clean:
                self.ledger.flows[name, TRAFFIC + publisher] = Flow(is_ordered=False, is_exactly_once=False)
        self.devices += [Device(Plan(f"worker-{user}", (), version, filters={f"$share/{GROUP}/{TRAFFIC}#": 1}), user, self.ledger, "the work queue")
                         for user, version in (("plant", wire.V5), ("greta", wire.V311))]
        self.remote = Device(Plan("remote", (), filters={f"{TRAFFIC}#": 1}), "", self.ledger, "the bridge")
        for destination, publisher in itertools.product(("the work queue", "the bridge", "the rule"), (d for d in self.devices if d.qos)):
            self.ledger.flows[destination, publisher.topic] = Flow(is_ordered=False, is_exactly_once=False)

    def everyone(self) -> list[Device]:
        return self.devices + self.others

    async def fresh_rights(self, nodes: list[world.Node]) -> dict[str, dict[str, Rights | None]]:
        """Of each user, at each of these nodes."""
        users = sorted({device.user for device in self.devices})
        return dict(zip(users, await asyncio.gather(*(fresh_rights(user, nodes) for user in users))))

    def of(self, *users: str) -> list[Device]:
        return [device for device in self.devices if device.user in users]

    def write_off(self, destination: str) -> None:
        """What has been published so far need not reach it."""
        for (name, topic), flow in self.ledger.flows.items():
            if name == destination:
                flow.complete, flow.ahead = self.ledger.published[topic], set()

    def publish(self) -> None:
        for device in () if self.is_paused else self.everyone():
            device.publish_next()

    async def live(self, addresses: Callable[[], dict[int, str]]) -> None:
        with contextlib.ExitStack() as stack:
            for turn, device in enumerate(self.everyone()):
                stack.callback(asyncio.create_task(device.live(addresses, turn)).cancel)
            stack.callback(asyncio.create_task(self.remote.live(lambda: {1: HUB}, 0)).cancel)
            while True:
                await asyncio.sleep(PUBLISH_SECONDS)
                self.publish()
