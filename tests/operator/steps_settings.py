# SPDX-License-Identifier: Apache-2.0
"""Steps that change settings, listeners, bridges, groups, rules and plugins."""
import os
from random import Random
from typing import Any

import inventory
import keys
import world
from backends import AUTH_URL, CLOSED, HUB, REMOTE_PORT
from checks import Finding
from driver import BRIDGE, GROUPS, LAB, RULE, Operator
from fleet import AREAS, GROUP, LAB_PORT, TRAFFIC
from plan import step

KEYS_PER_STEP = 4


@step()
async def cluster_settings(op: Operator, dice: Random) -> None:
    free = [key for key in await op.get("/configs/keys") if keys.is_free(key) and key["from"] == "default"]
    first, second, *others = chosen = dice.sample(free, KEYS_PER_STEP)
    await op.change("configuration", *(f"config set {key['key']} {keys.other_value(key, dice)}" for key in (first, second)),
                    *((f"PUT /cluster_settings/{key['key']}", {"value": keys.other_value(key, dice)}) for key in others))
    await op.check()
    await op.refuse(*(f"config set {key['key']} {keys.wrong_value(key, dice)}" for key in chosen), "config set mqtt.max_inflite 5",
                    ("PUT /cluster_settings/node.workers", {"value": "4"}))
    await op.change("configuration", f"config undo {first['key']}", f"POST /cluster_settings/{others[0]['key']}/undo",
                    f"config unset {second['key']}", *(f"DELETE /cluster_settings/{key['key']}" for key in others[1:]))


async def reload_with(op: Operator, changes: dict[str, Any]) -> None:
    """The nodes' files get these changes, in place of earlier ones. A name may be that of a record within a key."""
    op.site.configure(changes)
    await op.do("reload --all-nodes")
    for node in op.members():
        sources = {key["key"]: key["from"] for key in await op.get("/configs", node)}
        changed = [key for key in sources if any(f"{name}.".startswith(f"{key}.") and value is not None for name, value in changes.items())]
        op.judge(Finding(5, f"{key} is not in force on {node.name} after a reload") for key in changed if not sources[key].startswith(node.conf))
        op.keys.update(map(inventory.general, changed))


@step(needs_all_nodes=True)
async def reloaded_keys(op: Operator, dice: Random) -> None:
    """Every key that a reload applies gets another value in the nodes' files."""
    # Subscriptions of earlier steps would deliver with authorization.no_match allow, although the HTTP server denies new ones.
    for device in op.fleet.devices:
        await op.execute(f"POST /clients/{device.name}/unsubscribe/bulk", [{"topic": f"{area}/in"} for area in AREAS[1:]])
    reloadable = inventory.reloadable_keys(op.site.program) - op.site.fixed_keys
    most = keys.changes(await op.get("/configs/keys"), reloadable, keys.chosen_values(op.site), dice)
    for changes in (most, keys.further_values(op.site)):
        await reload_with(op, changes)
        await op.check()
    await op.shows("/histories/filed", "recording")
    for changes in keys.token_keys(op.site):
        await reload_with(op, changes)
    op.site.configure({})
    first, second, *others = op.site.running()
    await op.do("POST /configs/reload", node=first)
    await op.do(f"POST /nodes/{second.name}/configs/reload")
    for node in others:
        await op.do("conf reload", node=node)
    await op.do("history delete filed")
    await op.do("pem_cache clean")


@step(needs_all_nodes=True)
async def wrong_file(op: Operator, dice: Random) -> None:
    """The good change beside the wrong one must not come into force either."""
    good, wrong = dice.sample([key for key in await op.get("/configs/keys") if keys.is_free(key)], 2)
    op.site.configure({good["key"]: keys.other_value(good, dice), wrong["key"]: keys.wrong_value(wrong, dice)})
    await op.refuse("reload", "reload --all-nodes", "POST /configs/reload")
    await op.check()
    await reload_with(op, {})


# ------------------------------------------------------------ listeners

@step()
async def moved_listener(op: Operator, dice: Random) -> None:
    await op.change("listeners", ("config set listeners.tcp.lab", {"bind": f"0.0.0.0:{LAB_PORT + dice.randint(1, 9)}"}))
    await op.check(unable=["office"])
    await op.refuse(("config set listeners.tcp.lab", {"bind": "0.0.0.0:99999"}), ("config set listeners.tcp.lab", {**LAB, "colour": "red"}))
    await op.change("listeners", "config undo listeners.tcp.lab")


@step(needs_all_nodes=True)
async def mistyped_listener(op: Operator, _dice: Random) -> None:
    """No node has the address."""
    await op.refuse(("config set listeners.tcp.lab", {"bind": f"{world.SUBNET}.99:{LAB_PORT}"}))
    await op.do("config set listeners.tcp.lab", LAB)


@step()
async def deleted_listener(op: Operator, _dice: Random) -> None:
    async with op.disconnecting(op.fleet.of("office")):
        await op.change("listeners", "DELETE /cluster_settings/listeners.tcp.lab")
    await op.check(unable=["office"])
    await op.change("listeners", "POST /cluster_settings/listeners.tcp.lab/undo")


@step(needs_all_nodes=True)
async def stopped_listener(op: Operator, dice: Random) -> None:
    await op.change("listeners", "POST /listeners/tcp:lab/stop")
    await op.check(unable=["office"])
    await op.restart(dice.choice(op.restartable))
    await op.do("POST /listeners/tcp:lab/start")
    await op.do("POST /listeners/tcp:lab/restart")
    node = op.any_node()
    for verb in ("stop", "start", "restart"):
        await op.do(f"listeners {verb} tcp:direct", node=node)
    await op.refuse("listeners stop tcp:none", "POST /listeners/tcp:none/stop")


# ------------------------------------------------------------ bridges and groups

@step()
async def changed_bridge(op: Operator, dice: Random) -> None:
    """Its queue outlasts a wrong address."""
    await op.change("settings", ("config set bridges.cloud", {**BRIDGE, "server": CLOSED}))
    await op.publish()
    await op.refuse(("config set bridges.cloud", {**BRIDGE, "out": ["a/#/b"]}), ("config set bridges.cloud", {"out": ["a"]}))
    await op.change("settings", ("config set bridges.cloud", {**BRIDGE, "max_rate": dice.randint(1000, 2000)}))
    await op.check()
    await op.change("settings", ("config set bridges.cloud", BRIDGE))


@step()
async def paused_bridge(op: Operator, _dice: Random) -> None:
    """It keeps its queue, and collects messages."""
    await op.change("settings", "bridges pause cloud")
    await op.publish()
    await op.do("bridges test cloud")
    await op.do("POST /bridges/cloud/test", {"value": BRIDGE})
    await op.refuse("bridges pause none", ("POST /bridges/cloud/test", {"value": {**BRIDGE, "server": CLOSED}}))
    await op.change("settings", "POST /bridges/cloud/resume", "POST /bridges/cloud/pause", "bridges resume cloud")


@step(needs_all_nodes=True)
async def undone_bridge(op: Operator, _dice: Random) -> None:
    """An undo brings a bridge back with its queue. Nothing is published while there is no bridge."""
    await op.change("settings", ("config set bridges.cloud", {**BRIDGE, "server": CLOSED}))
    await op.shows("/bridges?search=cloud", '"connected"', False)
    await op.publish()
    async with op.paused():
        await op.change("settings", "config unset bridges.cloud")
        await op.shows("/bridges", "cloud", False)
        await op.change("settings", "config undo bridges.cloud", ("config set bridges.cloud", BRIDGE))
        await op.shows("/bridges?search=cloud", '"connected"')


@step()
async def changed_group(op: Operator, dice: Random) -> None:
    await op.change("settings", ("config set shared_groups", {**GROUPS, GROUP: {"prefetch": dice.randint(1, 9), "ack_timeout": "10m"}}))
    await op.check()
    await op.refuse(("config set shared_groups", {GROUP: {"prefetch": "many"}}))
    await op.change("settings", "config undo shared_groups", (f"config set shared_groups.{GROUP}", {"prefetch": dice.randint(1, 9)}))
    await op.check()
    await op.change("settings", f"config unset shared_groups.{GROUP}")


# ------------------------------------------------------------ rules

@step()
async def rules(op: Operator, dice: Random) -> None:
    sql, republish = f'SELECT * FROM "{TRAFFIC}#"', [{"function": "republish", "args": {"topic": "copy/${topic}", "qos": dice.randint(0, 2)}}]
    await op.change("rules", (f"rules create copy '{sql}'", republish), "rules disable copy", "rules enable copy",
                    "PUT /rules/copy/enable/false", "PUT /rules/copy/enable/true",
                    ("POST /rules", {"id": "events", "sql": 'SELECT * FROM "$events/client_check_authz_complete"', "actions": republish}),
                    ("PUT /rules/traffic", {"sql": RULE["sql"] + " AND 1 = 1"}))
    await op.check()
    await op.refuse("rules create wrong 'SELECT FROM'", ("PUT /rules/traffic", {"sql": 'SELECT nothing(1) FROM "a"'}))
    await op.do("PUT /rules/copy/metrics/reset")
    await op.change("rules", "rules delete copy", "DELETE /rules/events", ("PUT /rules/traffic", {"sql": RULE["sql"]}))


@step(needs_all_nodes=True)
async def connectors(op: Operator, dice: Random) -> None:
    records = {"connectors": {"type": "mqtt", "name": "far", "server": f"{HUB}:{REMOTE_PORT}"},
               "actions": {"type": "mqtt", "name": "far", "connector": "far", "parameters": {"topic": "far/${topic}"}},
               "sources": {"type": "mqtt", "name": "far", "connector": "far", "parameters": {"topic": "far/#"}}}
    await op.change("connectors", *((f"POST /{table}", record) for table, record in records.items()))
    await op.change("rules", ("POST /rules", {"id": "out", "sql": f'SELECT * FROM "{TRAFFIC}#"', "actions": ["mqtt:far"]}),
                    ("POST /rules", {"id": "in", "sql": 'SELECT * FROM "$sources/mqtt:far"'}))
    await op.check()
    for table in dice.sample(sorted(records), 3):
        await op.change("connectors", f"PUT /{table}/mqtt:far/enable/false", f"PUT /{table}/mqtt:far/enable/true",
                        (f"PUT /{table}/mqtt:far", {**records[table], "description": "changed"}))
        await op.do(f"POST /{table}/mqtt:far/start")
    await op.do("PUT /actions/mqtt:far/metrics/reset")
    await op.do("PUT /rule_engine", {})
    await op.refuse("DELETE /connectors/mqtt:far", ("POST /actions", {**records["actions"], "name": "other", "connector": "none"}))
    await op.change("rules", "rules delete out", "rules delete in")
    await op.change("connectors", *(f"DELETE /{table}/mqtt:far" for table in reversed(records)))


@step(needs_all_nodes=True)
async def deleted_action(op: Operator, _dice: Random) -> None:
    """Its requests wait until they are discarded."""
    await op.change("connectors", ("POST /connectors", {"type": "http", "name": "gone", "url": f"http://{CLOSED}"}),
                    ("POST /actions", {"type": "http", "name": "gone", "connector": "gone"}))
    await op.change("rules", ("POST /rules", {"id": "gone", "sql": 'SELECT * FROM "gone"', "actions": ["http:gone"]}))
    node = op.any_node()

    async def has_request() -> bool:
        await op.do("POST /publish", {"topic": "gone", "payload": "a request", "qos": 1}, node)
        return bool((await op.get("/actions/http:gone/metrics"))["metrics"]["queuing"])
    await op.until("a request waits", has_request)
    await op.change("rules", "rules delete gone")
    await op.change("connectors", "DELETE /actions/http:gone", "DELETE /connectors/http:gone")
    await op.do("rules discard http:gone", node=node)


# ------------------------------------------------------------ plugins

@step(needs_all_nodes=True)
async def plugins(op: Operator, _dice: Random) -> None:
    """The plugin allows what no ACL decides."""
    library = op.site.path("witness.so")
    if not os.path.exists(library):
        world.run("cc", "-shared", "-fPIC", "-I", world.ROOT, "-o", library, os.path.join(world.ROOT, "tests/e2e/plugins/witness.c"), "-lcrypto")
    changes = {"plugins.dir": op.site.folder, "plugins.mosquitto": {"witness": {"file": "witness.so", "on_failure": "ignore", "timeout": "20s"}},
               "plugins.exhook": {"idle": {"url": AUTH_URL, "failed_action": "ignore"}}}
    await reload_with(op, changes)
    await op.change("plugins", "PUT /plugins/witness/start")
    await op.check(changed=["plant", "greta"])
    await op.change("plugins", "plugins stop witness --all-nodes")
    await op.check(changed=["plant", "greta"])
    await op.change("plugins", "plugins start witness --all-nodes", "PUT /plugins/witness/stop", "PUT /plugins/witness/start")
    for call in ("plugins reload witness", "plugins restart witness", "PUT /plugins/witness/restart"):
        await op.do(call)
    await op.refuse("plugins start none", "POST /plugins/install")
    await op.check(changed=["plant", "greta"])
    await reload_with(op, {})
