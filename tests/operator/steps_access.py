# SPDX-License-Identifier: Apache-2.0
"""Steps that change who may log in, and what a client may do."""
import asyncio
import json
from random import Random

from backends import AUTH_URL, write
from driver import SOURCE, Operator, allowing, user_row
from fleet import AREAS, IN_DATABASE, PASSWORD, hashed, salted, twin_name
from installation import IMPORT_USERS, PASSWORDS, RULES, USERS
from plan import step

SECRET = "a secret of the tokens that nobody has"


async def refresh(op: Operator, dice: Random, user: str) -> None:
    """A source is also read every few seconds, which is all that happens while a node is away."""
    if not op.absent:
        await op.do(dice.choice(("auth refresh", f"auth refresh {user}")))


# ------------------------------------------------------------ the database

@step()
async def acl_row(op: Operator, dice: Random) -> None:
    """The clients leave while they have the rights of the new row."""
    user, topic = dice.choice(IN_DATABASE), f"{dice.choice(AREAS[1:])}/#"
    await op.sql(f"INSERT INTO device_acl VALUES ('{user}', 'allow', '{dice.choice(('all', 'subscribe'))}', '{topic}')")
    await refresh(op, dice, user)
    await op.check(changed=[user])
    await op.reconnect(op.fleet.of(user))
    await op.sql(f"DELETE FROM device_acl WHERE topic = '{topic}'")
    await op.do("POST /user_sources/refresh", {})
    await op.do("auth refresh")
    await op.check(changed=[user])


@step()
async def superuser_row(op: Operator, dice: Random) -> None:
    user = dice.choice(IN_DATABASE)
    for value in ("true", "false"):
        await op.sql(f"UPDATE device SET is_superuser = {value} WHERE name = '{user}'")
        await op.check(changed=[user])


@step()
async def password_row(op: Operator, dice: Random) -> None:
    for password in ("that of the next owner", PASSWORD):
        await op.sql(f"UPDATE device SET password_hash = '{salted(password)}' WHERE name = 'sold'")
        await refresh(op, dice, "sold")
        await op.check(changed=["sold"])


@step()
async def deleted_row(op: Operator, dice: Random) -> None:
    await op.sql("DELETE FROM device WHERE name = 'sold'")
    await refresh(op, dice, "sold")
    await op.check(changed=["sold"])
    await op.do("sessions purge sold")
    await op.do("sessions discard-user sold")
    await op.sql(user_row("sold"))
    await op.write_off(op.fleet.of("sold"))


@step(needs_all_nodes=True)
async def unusable_row(op: Operator, dice: Random) -> None:
    """One that allows is left out. One that denies refuses new logins."""
    topic = dice.choice(("$share/g/jobs/#", "dev/#/status", "dev+/x"))
    for permission, unable in (("allow", []), ("deny", ["meter"])):
        await op.sql(f"INSERT INTO device_acl VALUES ('meter', '{permission}', 'subscribe', '{topic}')")
        await op.do("auth refresh")
        await op.shows("/alarms?activated=true", "user_source_row/devices")
        await op.check(unable=unable)
        await op.sql(f"DELETE FROM device_acl WHERE topic = '{topic}'")


@step(needs_all_nodes=True)
async def failing_query(op: Operator, _dice: Random) -> None:
    await op.sql("UPDATE site SET grace = '1 dya'")
    await op.do("auth refresh")
    await op.shows("/alarms?activated=true", "its query fails")
    await op.check(unable=IN_DATABASE)
    await op.sql("UPDATE site SET grace = '1 day'")


@step(needs_all_nodes=True)
async def database_down(op: Operator, _dice: Random) -> None:
    await asyncio.to_thread(op.database.kill)
    await op.do("auth refresh")
    await op.shows("/alarms?activated=true", "does not answer")
    await op.check(unable=IN_DATABASE)
    await asyncio.to_thread(op.database.start)


@step()
async def user_source(op: Operator, dice: Random) -> None:
    await op.change("settings", ("config set user_sources.devices", {**SOURCE, "pool_size": dice.randint(5, 8)}))
    await op.check()
    await op.refuse(("config set user_sources.devices", {**SOURCE, "type": "oracle"}),
                    ("PUT /cluster_settings/user_sources.devices", {"value": {**SOURCE, "acl_query": "SELECT ${nothing}"}}))
    await op.change("settings", "config undo user_sources.devices")


@step(needs_all_nodes=True)
async def acl_source(op: Operator, dice: Random) -> None:
    """A source without users has an ACL for every client."""
    source = {key: value for key, value in SOURCE.items() if key not in ("user_query", "password_hash_algorithm")}
    query = f"SELECT 'allow' AS permission, 'all' AS action, '{dice.choice(AREAS[1:])}/#' AS topic WHERE ${{username}} <> ''"
    for call in (("config set user_sources.extra", {**source, "acl_query": query}), "config unset user_sources.extra"):
        await op.change("settings", call)
        await op.check(changed=["plant", "greta"])


# ------------------------------------------------------------ built-in users, and their ACL

@step()
async def user_password(op: Operator, _dice: Random) -> None:
    await op.do("devices passwd hans 'a new password'")
    await op.check(changed=["hans"])
    await op.refuse("devices passwd nobody password", (f"PUT {USERS}/hans", {"password": ""}))
    await op.do(f"PUT {USERS}/hans", {"password": PASSWORD})
    await op.check(changed=["hans"])


@step()
async def superuser(op: Operator, _dice: Random) -> None:
    for value in (True, False):
        await op.change("users", (f"PUT {USERS}/hans", {"is_superuser": value}))
        await op.check(changed=["hans"])
        await op.reconnect(op.fleet.of("hans"))


@step()
async def deleted_user(op: Operator, dice: Random) -> None:
    additions = [f'devices add hans "{PASSWORD}"', (f"POST {USERS}", {"user_id": "hans", "password": PASSWORD})]
    for deletion, addition in zip(dice.sample(["devices del hans", f"DELETE {USERS}/hans"], 2), additions):
        await op.change("users", deletion)
        await op.check(changed=["hans"])
        await op.change("users", addition)
        await op.write_off(op.fleet.of("hans"))
        await op.check(changed=["hans"])


@step()
async def imported_users(op: Operator, _dice: Random) -> None:
    good = write(op.site.folder, "good.csv", "user_id,password\nida,her password\n")
    await op.change("users", f"devices import {good}", (f"POST {IMPORT_USERS}", [{"user_id": "jan", "password_hash": hashed("his")}]))
    await op.check()
    twice = write(op.site.folder, "twice.csv", "user_id,password\nkai,one\nkai,another\n")
    await op.refuse(f"devices import {twice}", (f"POST {IMPORT_USERS}", [{"user_id": "kai", "password_hash": "no hash"}]))
    await op.change("users", "devices del ida", "devices del jan")


@step()
async def user_acl(op: Operator, dice: Random) -> None:
    user, area = dice.choice(("greta", "hans")), dice.choice(AREAS[1:])
    await op.change("acl", f"acl add allow user {user} all {area}/#")
    await op.check(changed=[user])
    await op.refuse(f"acl add allow user {user} all a/#/b", (f"PUT {RULES}/users/{user}", {"rules": [{"permission": "perhaps"}]}))
    await op.change("acl", f"acl del allow user {user} all {area}/#", f"DELETE {RULES}/users/{user}")
    await op.check(changed=[user])
    await op.change("acl", (f"PUT {RULES}/users/{user}", allowing(AREAS[0])))


@step()
async def client_acl(op: Operator, dice: Random) -> None:
    rules, twin = allowing(dice.choice(AREAS[1:])), twin_name("solo")
    await op.change("acl", (f"POST {RULES}/clients", [{"clientid": "solo", **rules}]), (f"PUT {RULES}/clients/{twin}", rules))
    await op.check(changed=["solo"])
    await op.change("acl", f"DELETE {RULES}/clients/solo", f"DELETE {RULES}/clients/{twin}")


@step()
async def common_acl(op: Operator, dice: Random) -> None:
    for method, area in zip(("PUT", "POST"), dice.sample(AREAS[1:], 2)):
        await op.change("acl", (f"{method} {RULES}/all", allowing(area)))
        await op.check(changed=["greta", "plant"])
    await op.change("acl", f"DELETE {RULES}/all")
    await op.do("acl cache-clean")


@step()
async def switches(op: Operator, dice: Random) -> None:
    """They change no verdict, because a node with a password file and an ACL file uses the built-in database anyway."""
    for name in dice.sample(("authentication", "authorization"), 2):
        await op.change("switches", f"devices switch {name} off")
        await op.check()
        await op.change("switches", (f"PUT /device_switches/{name}", {"enable": True}))
    for call in ("POST /authorization/sources", "PUT /authorization/sources/built_in_database"):
        await op.do(call, {"type": "built_in_database", "enable": True})
    await op.refuse("devices switch authentication perhaps")


@step()
async def ban(op: Operator, dice: Random) -> None:
    user = dice.choice(("sold", "hans", "fritz"))
    await op.change("bans", f"ban add username {user}", ("POST /banned", {"as": "clientid_re", "who": "solo$"}))
    await op.check(changed=[user, "solo"])
    await op.refuse("ban add clientid_re (", ("POST /banned", {"as": "peerhost", "who": "no address"}))
    await op.change("bans", f"DELETE /banned/username/{user}", "ban del clientid_re solo$")


# ------------------------------------------------------------ files, and further methods

async def replace_file(op: Operator, name: str, text: str, command: str) -> None:
    write(op.site.folder, name, text)
    for node in op.site.running():
        await op.do(command, node=node)


@step()
async def acl_file(op: Operator, dice: Random) -> None:
    await replace_file(op, "acl.conf", f"allow all all {dice.choice(AREAS[1:])}/#\n{op.site.acl}", "acl reload")
    await op.check(changed=["fritz", "plant"])
    write(op.site.folder, "acl.conf", "allow whoever comes\n")
    await op.refuse("acl reload")
    await op.check()
    await replace_file(op, "acl.conf", op.site.acl, "acl reload")


@step()
async def password_file(op: Operator, _dice: Random) -> None:
    await replace_file(op, "users", PASSWORDS.replace("fritz:", "franz:"), "auth reload")
    await op.check(changed=["fritz"])
    await replace_file(op, "users", PASSWORDS, "auth reload")
    await op.write_off(op.fleet.of("fritz"))


@step()
async def login_methods(op: Operator, dice: Random) -> None:
    """They decide about none of the clients."""
    sections = {"authentication.jwt": {"secret": SECRET}, "authentication.http": {"url": AUTH_URL}, "authorization.http": {"url": AUTH_URL}}
    await op.change("settings", *(f"config set {key} '{json.dumps(sections[key])}'" for key in dice.sample(sorted(sections), 3)))
    await op.check()
    await op.refuse(("config set authentication.jwt", {"public_key": "no key"}), ("config set authorization.http", {"url": "gopher://"}))
    await op.change("settings", *(f"config unset {key}" for key in sections))


@step()
async def administrators(op: Operator, _dice: Random) -> None:
    await op.do("admins passwd admin a-chosen-password")        # else a new administrator replaces it
    await op.change("admins", "admins add anna her-first-password", "api_keys add robot viewer", "api_keys disable robot", "api_keys enable robot")
    await op.check()
    await op.do("admins passwd anna her-second-password", node=(node := op.any_node()))
    token = (await op.do("POST /login", {"username": "anna", "password": "her-second-password"}, node)).data["token"]
    await op.change("admins", ("POST /users", {"username": "bert", "password": "his-first-password", "role": "viewer"}),
                    ("PUT /users/bert", {"description": "of the night shift"}), ("POST /api_key", {"name": "script"}),
                    ("PUT /api_key/script", {"enable": False}), "DELETE /api_key/script", token=token)
    await op.do("POST /users/bert/change_pwd", {"old_pwd": "his-first-password", "new_pwd": "his-second-password"}, token=token)
    await op.do("DELETE /dashboard_logins/bert", token=token)
    await op.change("admins", "DELETE /users/bert", token=token)
    await op.do("POST /logout", {}, token=token)
    await op.do("admins logout anna")
    await op.refuse("admins add anna again-a-password", "api_keys add robot emperor")
    await op.change("admins", "admins del anna", "api_keys del robot")
