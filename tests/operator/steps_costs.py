# SPDX-License-Identifier: Apache-2.0
"""Steps whose changes take access away or widen it, so that their dry runs have something to say. An undo takes each back."""
import asyncio
import json
import os
from random import Random

from backends import write
from checks import Finding
from driver import LAB, Operator, allowing
from fleet import AREAS, PASSWORD, TRAFFIC
from installation import RULES, USERS
from plan import step
from visitor import NAME, SPARE_PORT, Visitor


@step()
async def cost_of_entries(op: Operator, dice: Random) -> None:
    """Lists of random entries follow each other, for a user and for all clients."""
    def entries() -> dict[str, object]:
        return {"rules": [{"permission": dice.choice(("allow", "allow", "deny")), "action": dice.choice(("all", "publish", "subscribe")), "topic": topic}
                          for topic in dice.sample([f"{area}/#" for area in AREAS] + ["p/#"], dice.randint(2, 4))]}
    user = dice.choice(("greta", "hans"))
    await op.change("acl", (f"PUT {RULES}/users/{user}", entries()))
    await op.check()
    for undo in dice.sample(("devices undo", "POST /device_changes/latest/undo"), 2):
        before = await op.tables("acl")
        await op.change("acl", (f"PUT {RULES}/all", entries()))
        await op.check()
        await op.change("acl", undo)
        op.judge([] if await op.tables("acl") == before else [Finding(5, f"{undo} has not brought the entries back")])
    await op.change("acl", (f"PUT {RULES}/users/{user}", allowing(AREAS[0])))


@step()
async def cost_of_open_access(op: Operator, dice: Random) -> None:
    changes = {"mqtt.allow_anonymous": "true", "authorization.no_match": "allow", "listeners.tcp.lab": json.dumps({**LAB, "allow_anonymous": True})}
    for key in dice.sample(sorted(changes), 2):
        await op.change("settings", f"config set {key} '{changes[key]}'")
        await op.check()
        await op.change("settings", f"config undo {key}")


@step(needs_all_nodes=True)
async def cost_of_tenants(op: Operator, _dice: Random) -> None:
    """The listener's user has no tenant in its name. Its sessions outlast the mistake."""
    await op.change("settings", ("config set listeners.tcp.lab", {**LAB, "client_attrs": {"tenant": "${username_domain}"}}))
    await op.check(changed=["office"])
    await op.change("settings", "config undo listeners.tcp.lab")


@step(needs_all_nodes=True)
async def cost_of_import(op: Operator, dice: Random) -> None:
    """Settings, users, entries, a rule and a ban change after the export. The import brings back all but a listener without its tenants."""
    path, passphrase = op.site.path("covey.export"), write(op.site.folder, "passphrase", "a passphrase for the secrets\n")
    listener, plain = "listeners.tcp.exported", {"bind": "0.0.0.0:1903"}
    await op.change("bans", "ban add clientid exported")
    await op.change("settings", (f"config set {listener}", plain), "config set authorization.no_match deny")
    await op.change("rules", "rules create exported 'SELECT * FROM \"exported\"'")
    await op.do(f"export {path} {passphrase}")
    await op.change("settings", (f"config set {listener}", {**plain, "client_attrs": {"tenant": "exported"}}))
    expected = await op.agreed()
    for table, call in dice.sample([
            ("bans", "ban del clientid exported"), ("rules", "rules delete exported"), ("settings", "config set authorization.no_match allow"),
            ("settings", ("config set listeners.tcp.lab", {**LAB, "allow_anonymous": True})), ("users", (f"PUT {USERS}/hans", {"is_superuser": True})),
            ("acl", (f"PUT {RULES}/users/greta", allowing(*dice.sample(AREAS, 2))))], 4):
        await op.change(table, call)
    await op.check()
    with open(path, "rb") as whole, open(path + ".cut", "wb") as cut:
        cut.write(whole.read()[:-9])
    await op.refuse(f"import {cut.name} {passphrase}")
    await op.do(f"import {path} {passphrase}")
    await op.returns_to(expected, "an export with its import")
    await op.change("bans", "ban del clientid exported")
    await op.change("rules", "rules delete exported")
    await op.change("settings", f"config unset {listener}", "config unset authorization.no_match")
    os.remove(path)


@step()
async def renewed_certificate(op: Operator, dice: Random) -> None:
    async def serves(name: str) -> None:
        for node in op.members():
            visitor = Visitor(node.address, SPARE_PORT, NAME, op.site.path("certs"))
            await op.until(f"{node.name} has {name}.pem", lambda: asyncio.to_thread(visitor.attempt, lambda v: v.sees_certificate(name)))
    cert, key = op.site.path("certs/client.pem"), op.site.path("certs/client.key")
    for call in dice.sample([f"listeners certificate wss:spare {cert} {key}",
                             ("PUT /listeners/wss:spare/certificate", {"cert": op.site.pem("client.pem"), "key": op.site.pem("client.key")})], 2):
        await op.change("settings", call)
        await op.check()
        await serves("client")
        await op.refuse(f"listeners certificate wss:spare {cert} {op.site.tls['keyfile']}")
        await op.change("settings", "config undo listeners.wss.spare.certificate")
        await serves("server")
    op.effects.add("listeners.*.certificate")


@step(needs_all_nodes=True)
async def api_v4(op: Operator, dice: Random) -> None:
    user, device = "/api/v4/auth_username/hans", dice.choice(op.fleet.of("office", "fritz"))
    await op.do(f"PUT {user}", {"password": "another one"})
    await op.check(changed=["hans"])
    await op.change("users", f"DELETE {user}", ("POST /api/v4/auth_username", {"username": "hans", "password": PASSWORD}))
    await op.write_off(op.fleet.of("hans"))
    await op.change("bans", ("POST /api/v4/banned", {"as": "username", "who": "sold"}))
    await op.check(changed=["hans", "sold"])
    await op.change("bans", "DELETE /api/v4/banned/username/sold")
    for suffix in ("", "_batch"):
        topic = f"{AREAS[0]}/v4{suffix}"
        for verb, is_subscribed in (("subscribe", True), ("publish", True), ("unsubscribe", False)):
            item = {"clientid": device.name, "topic": topic, "qos": 1, **({"payload": "0"} if verb == "publish" else {})}
            await op.do(f"POST /api/v4/mqtt/{verb}{suffix}", [item] if suffix else item)
            await op.shows(f"/clients/{device.name}/subscriptions", topic, is_subscribed)
            await op.until(f"{device.name} gets {topic}", lambda: verb != "publish" or topic in device.latest)
    await op.refuse(("POST /api/v4/banned", {"as": "colour", "who": "red"}), ("POST /api/v4/mqtt/publish", {"topic": f"{TRAFFIC}#", "payload": "0"}))
    async with op.disconnecting([device]):
        await op.do(f"DELETE /api/v4/clients/{device.name}")
    await op.write_off([device])
