# SPDX-License-Identifier: Apache-2.0
"""The operator: what a step can do, and the checks that follow it."""
import asyncio
import contextlib
import inspect
import json
import os
import random
import signal
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from typing import Any

import backends
import checks
import dry_runs
import expected
import fleet
import tenancy
from checks import Finding, Outcome, Rights, Seen
from fleet import Device, Fleet
from installation import IMPORT_USERS, RULES, Answer, Installation, is_route
from plan import KINDS, Step
from world import Node

WAIT_SECONDS_MAX = 60
EXPECTED_SECONDS = 1        # how long a check waits for an expected failure to go away
SOURCE = {**backends.SOURCE, "refresh_interval": "3s", "pool_size": 4, "request_timeout": "30s",
          "user_query": "SELECT password_hash, salt, is_superuser, org FROM device WHERE name = ${username} AND (SELECT grace::interval FROM site) > '0'",
          "acl_query": "SELECT permission, action, topic FROM device_acl WHERE name = ${username} ORDER BY topic"}
SCHEMA = """CREATE TABLE device (name TEXT PRIMARY KEY, password_hash TEXT, salt TEXT, is_superuser BOOLEAN, org TEXT);
CREATE TABLE device_acl (name TEXT, permission TEXT, action TEXT, topic TEXT);
CREATE TABLE site (grace TEXT); INSERT INTO site VALUES ('1 day');"""
LAB = {"bind": f"0.0.0.0:{fleet.LAB_PORT}"}
BRIDGE = {"server": f"{backends.HUB}:{backends.REMOTE_PORT}", "out": [f"{fleet.TRAFFIC}#"]}
GROUPS = {fleet.GROUP: {"prefetch": 20}}
RULE = {"id": "traffic", "sql": f'SELECT topic, payload FROM "{fleet.TRAFFIC}#" WHERE qos > 0', "actions": ["http:hook"]}

Call = str | tuple[str, Any]        # with its body


class Failure(Exception):
    def __init__(self, findings: list[Finding]) -> None:
        super().__init__("\n".join(f"check {f.check}: {f.text}" if f.check else f.text for f in findings[:8]))


def user_row(user: str) -> str:
    return f"INSERT INTO device VALUES ('{user}', '{fleet.salted(fleet.PASSWORD)}', 'salt', false);"


def allowing(*areas: str) -> dict[str, Any]:
    """The body for a list of the built-in ACL."""
    return {"rules": [{"permission": "allow", "action": "all", "topic": f"{area}/#"} for area in areas]}


class Operator:
    def __init__(self, installation: Installation, restartable: list[Node]) -> None:
        """The nodes' files have the action http:hook, whose server calls on_request()."""
        self.site, self.restartable, self.fleet = installation, restartable, Fleet(tenancy.clients)
        self.database, self.remote = backends.Database(), backends.start_remote(installation.folder)
        backends.start_auth_server()
        self.kind, self.dice = "start", random.Random(0)
        self.absent: Node | None = None         # stopped by the step's circumstance, until its first check
        self.to_restart: Node | None = None     # at the step's first check
        self.cost_clients: set[Device] = set()
        self.cost_nodes: set[int] = set()       # all clients of these
        self.rights: dict[str, Rights] = {}     # of each user at the last check
        self.met: Counter[str] = Counter()      # in how many steps each expected failure has come
        self.met_now: set[str] = set()
        self.calls: set[str] = set()            # that have succeeded
        self.keys: set[str] = set()             # that have changed
        self.effects: set[str] = set()          # the keys whose change a client has noticed
        self.dry_runs: Counter[str] = Counter()     # how many were compared, had a cost, and left something unknown
        self.probes = 0
        self.traffic: asyncio.Task[None] | None = None

    def on_request(self, topic: str, number: int) -> None:
        self.fleet.ledger.arrive("the rule", topic, number)

    # ------------------------------------------------------------ waiting and judging

    def check_nodes(self) -> None:
        if self.site.ended() or os.listdir(self.site.reports.folder):
            raise Failure([Finding(1, "a sanitizer has begun a report")])

    async def node_failure(self) -> str:
        """A node that ends makes other checks fail first. Returns what check 1 says, once a report is complete."""
        for _ in range(WAIT_SECONDS_MAX):
            if not self.site.is_reporting():
                break
            await asyncio.sleep(1)
        return str(Failure(list(checks.nodes_run(self.site.ended(), self.site.reports.take()))))

    def judge(self, findings: Iterable[Finding]) -> None:
        entries = {finding: expected.entry_of(finding, self.kind) for finding in findings}
        if unexpected := [finding for finding, entry in entries.items() if not entry]:
            raise Failure(unexpected)
        self.met_now.update(map(str, entries.values()))

    async def eventually(self, observe: Callable[[], Awaitable[Iterable[Finding]]]) -> list[Finding]:
        """Waits until there are no findings. Returns the expected ones that stay."""
        started = time.monotonic()
        while True:
            self.check_nodes()
            waited = time.monotonic() - started
            try:
                findings = list(await observe())
            except ConnectionError as error:
                findings = [Finding(0, str(error))]
            if not findings or waited > (EXPECTED_SECONDS if all(expected.entry_of(f, self.kind) for f in findings) else WAIT_SECONDS_MAX):
                self.judge(findings)
                return findings
            await asyncio.sleep(min(0.05 + (time.monotonic() - started) / 3, 1))

    async def until(self, what: str, condition: Callable[[], Any]) -> None:
        """Waits for what a change has promised. The condition may be a coroutine function."""
        async def observe() -> list[Finding]:
            value = condition()
            return [] if (await value if inspect.isawaitable(value) else value) else [Finding(5, f"not within {WAIT_SECONDS_MAX} s: {what}")]
        await self.eventually(observe)

    # ------------------------------------------------------------ calls

    def members(self) -> list[Node]:
        """The running ones of the three nodes that stay."""
        return [node for node in self.site.running() if node is not self.site.newcomer]

    def any_node(self) -> Node:
        return self.dice.choice(self.members())

    async def read(self, reading: Callable[[], Awaitable[Any]]) -> Any:
        """Waits for an answer: a node that waits for a leader has none."""
        values = []

        async def observe() -> list[Finding]:
            values.append(await reading())
            return []
        await self.eventually(observe)
        return values[0]

    async def get(self, path: str, node: Node | None = None) -> Any:
        return await self.read(lambda: self.site.get(node or self.members()[0], path))

    async def tables(self, *names: str) -> checks.Tables:
        return await self.read(lambda: self.site.tables(*names))

    async def shows(self, path: str, text: str, is_there: bool = True) -> None:
        async def holds() -> bool:
            answer = await self.site.call(self.members()[0], f"GET {path}")
            return answer.is_ok and (text in answer.text) == is_there
        await self.until(f"{path} {'has' if is_there else 'lacks'} {text}", holds)

    def require(self, answer: Answer, call: str) -> None:
        self.judge([] if answer.is_ok else [Finding(5, f"{call} has failed: {answer.text}")])

    async def do(self, call: str, body: Any = None, node: Node | None = None, token: str = "") -> Answer:
        """A call that has to succeed, and to do what its dry run says."""
        node = node or self.any_node()
        route = self.traffic and await dry_runs.route_of(self.site, node, call, body)
        async with self.foretold(node, call, body, route) if route else contextlib.nullcontext():
            return await self.execute(call, body, node, token)

    async def execute(self, call: str, body: Any = None, node: Node | None = None, token: str = "") -> Answer:
        """A call that has to succeed."""
        node = node or self.any_node()
        self.fleet.publish()
        answer = await self.site.call(node, call, body, token)
        self.require(answer, f"{call} at {node.name}")
        self.calls.add(call)
        return answer

    async def change(self, table: str, *calls: Call, token: str = "") -> None:
        """Calls of which each has to change this table, on all nodes alike."""
        tables = await self.tables(table)
        for call in calls:
            words, body = (call, None) if isinstance(call, str) else call
            before = tables
            await self.do(words, body, token=token)

            async def observe() -> Iterable[Finding]:
                nonlocal tables
                tables = await self.site.tables(table)
                return checks.holds_everywhere(before, tables, words)
            await self.eventually(observe)

    async def refuse(self, *calls: Call) -> None:
        """Calls with wrong values: each has to fail, and nothing may change."""
        before = await self.agreed()
        for call in calls:
            words, body = (call, None) if isinstance(call, str) else call
            answer = await self.site.call(self.any_node(), words, body)
            self.judge([Finding(5, f"{words} with {body} is wrong, and was accepted: {answer.text}")] if answer.is_ok else [])
        self.judge(checks.is_unchanged(before, await self.tables(), f"a refused call of {calls}"))

    async def sql(self, statements: str) -> None:
        await asyncio.to_thread(self.database.execute, statements)

    # ------------------------------------------------------------ clients

    @contextlib.asynccontextmanager
    async def disconnecting(self, devices: list[Device]) -> AsyncIterator[None]:
        """The cost of a change names these clients, and each of them has to lose its connection."""
        self.cost_clients.update(devices)
        links = [device.connection for device in devices]
        yield
        await self.until(f"{[d.name for d in devices]} are disconnected", lambda: all(not link or link.lost.is_set() for link in links))

    async def connected(self, devices: list[Device]) -> None:
        await self.until(f"{[d.name for d in devices]} are connected", lambda: all(device.is_ready() for device in devices))

    async def reconnect(self, devices: list[Device]) -> None:
        for device in devices:
            device.leave(self.dice.choice(("client", "dropped")))
        await self.connected(devices)

    async def publish(self) -> None:
        """Each connected publisher gets one more message acknowledged."""
        acknowledged = self.fleet.ledger.acknowledged
        earlier = Counter(acknowledged)

        def have_published() -> bool:
            waiting = [d for d in self.fleet.everyone() if d.qos and d.is_up() and acknowledged[d.topic] == earlier[d.topic]]
            for device in waiting:
                device.publish_next()
            return not waiting
        await self.until("each publisher gets an acknowledgement", have_published)

    @contextlib.asynccontextmanager
    async def paused(self) -> AsyncIterator[None]:
        self.fleet.is_paused = True
        await self.until("no message is in flight", lambda: not any(device.outgoing for device in self.fleet.everyone()))
        yield
        self.fleet.is_paused = False

    async def write_off(self, devices: list[Device]) -> None:
        """After a deletion: the sessions of these clients, and their messages, may be gone."""
        await self.connected(devices)
        for device in devices:
            device.has_lost_session = False
            self.fleet.write_off(device.destination)

    # ------------------------------------------------------------ nodes

    def send(self, node: Node, number: signal.Signals = signal.SIGTERM) -> None:
        self.cost_nodes.add(node.number)
        node.send(number)

    async def stop(self, *nodes: Node) -> None:
        for node in nodes:
            if not node.is_ending:
                self.send(node)
        await self.until("the nodes have stopped", lambda: not any(node.is_alive() for node in nodes))
        self.check_nodes()

    async def replicated(self) -> None:
        """Waits until the running nodes are ready and linked, and would survive the loss of one."""
        async def is_safe() -> bool:
            names = {node.name for node in self.site.running()}
            for status in await asyncio.gather(*(self.get("/cluster", node) for node in self.site.running())):
                linked = {m["name"] for m in status["members"] if m["self"] or (m["state"], m.get("link"), m.get("routes_complete")) == ("alive", "up", True)}
                if linked != names or status["replication"]["state"] != "safe":
                    return False
            return len(await self.site.ready()) == len(names)
        await self.until("all nodes are ready, and all partitions have their replicas", is_safe)

    async def start(self, *nodes: Node) -> None:
        for node in nodes:
            node.start()
        await self.replicated()

    async def restart(self, *nodes: Node, number: signal.Signals = signal.SIGTERM) -> None:
        """Whatever held before still holds."""
        before = await self.agreed()
        for node in nodes:
            self.send(node, number)
        await self.stop(*nodes)
        await self.start(*nodes)
        await self.returns_to(before, "a restart")

    # ------------------------------------------------------------ the checks

    async def agreed(self) -> checks.Tables:
        tables: checks.Tables = {}

        async def observe() -> Iterable[Finding]:
            nonlocal tables
            tables = await self.site.tables()
            return checks.nodes_agree(tables)
        await self.eventually(observe)
        return tables

    async def returns_to(self, before: checks.Tables, cause: str) -> None:
        async def observe() -> Iterable[Finding]:
            return checks.is_unchanged(before, await self.site.tables(), cause)
        await self.eventually(observe)

    @contextlib.asynccontextmanager
    async def foretold(self, node: Node, call: str, body: Any, route: tuple[str, Any]) -> AsyncIterator[None]:
        """Check 8, around the call. The rights before the call are read after its dry run, which therefore must change nothing."""
        async def rights() -> dict[str, Rights | None]:
            found = {user: nodes[node.name] for user, nodes in (await self.fleet.fresh_rights([node])).items()}
            return {**found, "solo": await self.fleet.of("solo")[0].rights()}      # a new connection lacks the entries of its client id
        running = {member.number for member in self.members()}
        links = {d: d.connection for d in self.fleet.devices if d.connection and d.node() in running}
        dry_run = await dry_runs.ask(self.site, node, *route)
        if not is_route(call):
            lines = await dry_runs.lines_of_command(self.site, node, call, body)
            self.judge([] if bool(lines) == bool(dry_run["cost"]) else [Finding(8, f"{call} --dry-run says {lines}, and the API {dry_run['cost']}")])
        before, was_open = await rights(), await fleet.open_listeners(node)
        yield

        async def observe() -> Iterable[Finding]:
            after = await rights()
            outcomes = [Outcome(d.name, had, after[d.user], link.lost.is_set(), not d.plan.clean)
                        for d, link in links.items() if (had := before[d.user])]
            findings = [*(finding for outcome in outcomes for finding in checks.client_was_foretold(dry_run, outcome, fleet.AREAS)),
                        *checks.strangers_were_foretold(dry_run, fleet.LISTENERS, await fleet.open_listeners(node) - was_open)]
            return findings and [Finding(8, f"{call} {body or ''}: {[row['text'] for row in dry_run['cost']]}, not counted: {dry_run['not_counted']}"),
                                 *findings]
        await self.eventually(observe)
        self.dry_runs.update(compared=1, costly=bool(dry_run["cost"]), uncertain=bool(dry_run.get("unknown")))

    async def is_healthy(self) -> bool:
        """What `covey ctl health` says."""
        return all(node["healthy"] for node in await self.get("/health"))

    async def check_clients(self, changed: Iterable[str], unable: Iterable[str], is_at_rest: bool = False) -> None:
        """Checks 2, 3 and 6, and the rights of check 7."""
        seen: list[Seen] = []
        ends: dict[Device, list[str]] = {device: [] for device in self.fleet.devices}

        async def observe() -> Iterable[Finding]:
            nodes, was_healthy = await self.site.ready(), await self.is_healthy()
            fresh = await self.fleet.fresh_rights(nodes)
            logins = {node.name: all(fresh[user].get(node.name) for user in fleet.VALID) for node in self.site.running()}
            fresh.update({user: {node.name: self.rights[user] for node in nodes} for user in unable})
            rights = await asyncio.gather(*(device.rights() for device in self.fleet.devices))
            for device in self.fleet.devices:
                ends[device] += [reason for node, reason in device.take_ends() if device not in self.cost_clients and node not in self.cost_nodes]
            seen[:] = [Seen(d.name, d.kind, d.is_up(), own, fresh[d.user], self.rights.get(d.user, frozenset()), tuple(ends[d]), d.is_v5)
                       for d, own in zip(self.fleet.devices, rights)]
            replicas = [partition["copies"] for partition in (await self.get("/cluster"))["replication"]["partitions"]]
            return [*([] if nodes else [Finding(2, "no node is ready")]),
                    *(Finding(5, f"a new client of {user} has its old rights") for user in changed if self.rights[user] in fresh[user].values()),
                    *(finding for client in seen for finding in checks.rights_are_fresh(client)),
                    *(Finding(3, f"{d.name} does not get in, unlike a new client") for d, own in zip(self.fleet.devices, rights)
                      if (own is None or not d.is_ready()) and d.user not in unable and any(fresh[d.user].values())),
                    *(checks.is_closed(fresh, fleet.AT_REST, [name for n in nodes for name in await fleet.open_listeners(n)]) if is_at_rest else ()),
                    *checks.health_is_true(was_healthy and await self.is_healthy(), logins, replicas, list(logins))]
        await self.eventually(observe)
        self.judge(finding for client in seen for finding in checks.stays_connected(client))
        for device, client in zip(self.fleet.devices, seen):
            self.rights[device.user] = next(iter(client.fresh.values())) or frozenset()

    async def probe(self) -> None:
        """Publishes to all areas, in which the clients have kept their subscriptions. Waits for the probes that are allowed."""
        rights, first = {d: self.rights[d.user] for d in self.fleet.devices if d.is_up()}, self.probes + 1

        async def have_come() -> bool:
            if all(d.latest.get(f"{area}/in", 0) >= first for d in rights for area in fleet.AREAS if f"subscribe {area}" in rights[d]):
                return True
            self.probes += 1
            for device in rights:
                device.probes[self.probes] = rights[device]
            messages = [{"topic": f"{area}/in", "payload": str(self.probes)} for area in reversed(fleet.AREAS)]
            await self.execute("POST /publish/bulk", messages, self.members()[0])
            return False
        await self.until("the clients get the messages of the areas that they may read", have_come)

    async def check_arrivals(self) -> None:
        """Check 4, and the messages of check 7. The messages for a client that is offline stay due."""
        ledger = self.fleet.ledger
        due = Counter(ledger.acknowledged)

        async def observe() -> Iterable[Finding]:
            return checks.nothing_is_missing(ledger, due, {d.name for d in self.fleet.devices if not d.is_up()})
        for destination in {finding.text.partition(" lacks ")[0] for finding in await self.eventually(observe)}:
            self.fleet.write_off(destination)
        self.judge([*(Finding(4, f"{d.name} has lost its session", d.kind) for d in self.fleet.everyone() if d.has_lost_session),
                    *(Finding(7, f"{d.destination} has got a message of {d.forbidden[0]}") for d in (*self.fleet.everyone(), self.fleet.remote) if d.forbidden),
                    *(Finding(4, text) for text in ledger.violations)])

    async def check(self, changed: Iterable[str] = (), unable: Iterable[str] = (), is_at_rest: bool = False) -> None:
        """changed: users whose new clients have other rights than at the last check.
        unable: users who cannot log in for now, because their source or their listener fails. Their clients keep their rights."""
        if self.absent:
            await self.check_clients(changed, unable)
            changed = ()
            await self.stop(self.absent)
            await self.start(self.absent)
            await self.agreed()
        if self.to_restart:
            await self.restart(self.to_restart)
        self.absent = self.to_restart = None
        await self.check_clients(changed, unable, is_at_rest)
        await self.probe()
        await self.connected(self.fleet.others)
        await self.publish()
        await self.check_arrivals()
        self.check_nodes()

    # ------------------------------------------------------------ a run

    async def set_up(self) -> None:
        for node in self.site.world.nodes:
            node.start()
        await self.sql(SCHEMA + "".join(f"{user_row(user)} INSERT INTO device_acl VALUES ('{user}', 'allow', 'all', '{fleet.AREAS[0]}/#');"
                                        for user in fleet.IN_DATABASE))

        async def are_ready() -> bool:
            return len(await self.site.ready()) == len(self.site.world.nodes)
        await self.until("the nodes are ready", are_ready)
        self.site.use_key((await self.do("api_keys add operator administrator")).text)
        await self.replicated()
        await self.change("users", (f"POST {IMPORT_USERS}", [{"user_id": user, "password_hash": fleet.hashed(fleet.PASSWORD)} for user in fleet.BUILT_IN]))
        await self.change("acl", (f"POST {RULES}/users", [{"username": user, **allowing(fleet.AREAS[0])} for user in fleet.BUILT_IN]))
        await self.change("switches", *((f"PUT /device_switches/{name}", {"enable": True}) for name in ("authentication", "authorization")))
        await self.change("settings", *((f"PUT /cluster_settings/{key}", {"value": value}) for key, value in {
            "user_sources.devices": SOURCE, "listeners.tcp.lab": LAB, "bridges.cloud": BRIDGE, "shared_groups": json.dumps(GROUPS)}.items()))
        await self.change("rules", ("POST /rules", RULE))
        await self.change("settings", ("POST /histories", tenancy.HISTORY))
        await self.shows("/bridges", '"connected"')
        async with self.paused():
            self.traffic = asyncio.create_task(self.fleet.live(lambda: {node.number: node.address for node in self.members()}))
            await self.connected([*self.fleet.everyone(), self.fleet.remote])
        await self.check(is_at_rest=True)
        await self.until("the cluster is healthy, without which check 6 finds nothing", self.is_healthy)

    async def recover(self) -> None:
        """After a fault from outside, which may have cost any client its connection."""
        self.kind, self.cost_clients = "fault", set(self.fleet.devices)
        await self.replicated()
        await self.check()

    async def take(self, step: Step) -> None:
        self.kind, self.dice = step.kind, random.Random(step.seed)
        self.cost_clients, self.cost_nodes, self.met_now = set(), set(), set()
        node = self.dice.choice(self.restartable)
        self.to_restart = node if step.circumstance == "restart" else None
        if step.circumstance in ("down", "stopping"):
            self.absent = node
            self.send(node)
        if step.circumstance == "down":
            await self.stop(node)
        await KINDS[step.kind].action(self, self.dice)
        await self.check(is_at_rest=True)
        await self.agreed()
        self.met.update(self.met_now)

    async def shut_down(self) -> None:
        """A clean stop, at which a sanitizer looks for leaks. The clients are still connected."""
        self.kind = "stop"
        await self.stop(*self.site.running())
        if self.traffic:
            self.traffic.cancel()
