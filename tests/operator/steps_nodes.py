# SPDX-License-Identifier: Apache-2.0
"""Steps that drain, restart, add and remove nodes."""
import signal
from random import Random
from typing import Any

from driver import Operator, allowing
from fleet import TRAFFIC, WILLS
from installation import RULES
from plan import step
from world import Node


async def await_drained(op: Operator, node: Node) -> None:
    await op.shows(f"/nodes/{node.name}", '"drained":true')
    await op.until(f"the clients have left {node.name}", lambda: all(device.node() != node.number for device in op.fleet.devices))


@step(needs_all_nodes=True)
async def drain(op: Operator, dice: Random) -> None:
    first, second, third = dice.sample(op.site.running(), 3)
    for node, begin, body, end in ((first, "cluster drain", None, "cluster drain --stop"),
                                   (second, f"cluster drain-node {second.name}", None, f"cluster drain-node {second.name} --stop"),
                                   (third, f"POST /nodes/{third.name}/drain", {}, f"DELETE /nodes/{third.name}/drain")):
        op.cost_nodes.add(node.number)
        await op.do(begin, body, node)
        await await_drained(op, node)
        await op.check()
        await op.do(end, node=node)
        await op.replicated()
    await op.refuse("cluster drain-node covey@none", f"cluster forget {first.name}")


@step(needs_all_nodes=True)
async def rebalance(op: Operator, dice: Random) -> None:
    async def is_over() -> bool:
        return not any(node["left"] for node in (await op.get("/rebalance"))["nodes"])
    await op.restart(dice.choice(op.restartable))
    op.cost_clients.update(op.fleet.devices)        # the plan has only their number
    for call in dice.sample(("cluster rebalance", "POST /rebalance", "PUT /rebalance"), 3):
        await op.do(call, {"POST /rebalance": {}, "PUT /rebalance": await op.get("/rebalance")}.get(call))
        await op.until("the rebalance is over", is_over)
    await op.do("DELETE /rebalance")


@step(needs_all_nodes=True)
async def crash(op: Operator, dice: Random) -> None:
    await op.restart(dice.choice(op.restartable), number=signal.SIGKILL)


@step(needs_all_nodes=True)
async def restart_together(op: Operator, _dice: Random) -> None:
    op.cost_clients.update(op.fleet.devices)
    await op.restart(*op.restartable)


@step()
async def shared_listener(op: Operator, _dice: Random) -> None:
    await op.refuse("cluster share listeners.tcp.none", "cluster share mqtt.max_inflight")
    await op.change("settings", "cluster share listeners.wss.spare")
    await op.change("settings", "config unset listeners.wss.spare")


async def join(op: Operator, token: str, changes: dict[str, Any]) -> Node:
    """A new machine, which has the members' files but for these changes."""
    node = op.site.newcomer
    op.site.configure({**dict.fromkeys(key for key in ("cluster.bind", *op.site.settings) if key.startswith("cluster.")), **changes}, [node])
    node.start()

    async def answers() -> bool:
        return (await op.site.covey(node, "ping")).is_ok
    await op.until(f"{node.name} runs", answers)
    op.require(await op.site.covey(node, "cluster", "join", token), "cluster join")
    await op.replicated()
    return node


async def remove(op: Operator, node: Node, call: str) -> None:
    await op.stop(node)
    await op.do(call)
    await op.replicated()
    await op.shows("/nodes", f'"node":"{node.name}"', False)
    node.wipe()


@step(needs_all_nodes=True)
async def new_member(op: Operator, _dice: Random) -> None:
    node = await join(op, (await op.do("cluster token")).text.split()[-1], {})
    await op.check()
    await op.agreed()
    await op.do("cluster drain --copies --wait 100", node=node)
    await remove(op, node, f"DELETE /nodes/{node.name}")


@step(needs_all_nodes=True)
async def member_without_acl(op: Operator, _dice: Random) -> None:
    """It lacks the ACL file and the password file, and copies them. The built-in ACL allows the traffic meanwhile."""
    await op.change("acl", (f"PUT {RULES}/all", allowing(TRAFFIC[:-1], WILLS[:-1])))
    node = await join(op, (await op.do("POST /cluster/tokens", {})).data["token"], {"authorization.file": None, "authentication.password_file": None})
    await op.check()
    op.require(await op.site.call(node, "config diff"), "config diff")
    await op.do("cluster leave", node=node)
    await remove(op, node, f"cluster forget {node.name}")
    await op.change("acl", f"DELETE {RULES}/all")
