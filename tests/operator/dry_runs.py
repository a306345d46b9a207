# SPDX-License-Identifier: Apache-2.0
"""Asks a node what a call would cost. Only JSON names the clients, so a command is also tried as the route that does the same."""
import json
import re
import shlex
from typing import Any

from installation import RULES, USERS, Installation, is_route
from world import Node

ROUTES = re.compile(rf"\w+ (/cluster_settings/|{USERS.removesuffix('users')}|{RULES}|/device_switches/|/device_changes/|/listeners/.*/certificate"
                    r"|/api/v4/auth_username)")
COST = "Cost: "


async def route_of(site: Installation, node: Node, call: str, body: Any) -> tuple[str, Any] | None:
    """With its body. None if the call has no computed cost."""
    if is_route(call):
        return (call, body) if ROUTES.match(call) else None
    match [*shlex.split(call), *([] if body is None else [json.dumps(body)])]:
        case ["config", "set", key, value]:
            return f"PUT /cluster_settings/{key}", {"value": value}
        case ["config", "unset", key]:
            return f"DELETE /cluster_settings/{key}", None
        case ["config", "undo", key]:
            return f"POST /cluster_settings/{key}/undo", None
        case ["devices", "add", user, password]:
            return f"POST {USERS}", {"user_id": user, "password": password}
        case ["devices", "passwd", user, password]:
            return f"PUT {USERS}/{user}", {"password": password}
        case ["devices", "del", user]:
            return f"DELETE {USERS}/{user}", None
        case ["devices", "switch", name, state]:
            return f"PUT /device_switches/{name}", {"enable": state == "on"}
        case ["import", *_]:
            return call, None
        case ["devices", "undo"]:
            return "POST /device_changes/latest/undo", None
        case ["acl", "add" | "del" as verb, permission, "user", user, action, topic]:
            rules = [rule for rule in (await site.get(node, f"{RULES}/users/{user}"))["rules"] if rule["topic"] != topic]
            return f"PUT {RULES}/users/{user}", {"rules": rules + [{"permission": permission, "action": action, "topic": topic}] * (verb == "add")}
    return None


async def ask(site: Installation, node: Node, route: str, body: Any) -> dict[str, Any]:
    answer = await site.call(node, f"{route}?dry_run=true" if is_route(route) else f"{route} --dry-run --json", body)
    if not answer.is_ok:
        raise ValueError(f"the dry run of {route} has failed: {answer.text}")
    return dict(answer.data.get("data", answer.data))


async def lines_of_command(site: Installation, node: Node, call: str, body: Any) -> list[str]:
    answer = await site.call(node, f"{call} {'' if body is None else shlex.quote(json.dumps(body))} --dry-run")
    return [line.removeprefix(COST) for line in answer.text.splitlines() if line.startswith(COST) or not answer.is_ok]
