#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""What users, scripts and other nodes hold on to: every flag, configuration key, `ctl` word, HTTP call with its fields,
metric, $SYS topic, field that is sent or stored, and what `ctl` commands print.

    COVEY_BIN=... tests/e2e/surface.py > tests/e2e/released.json      # at a release, and only there
    COVEY_BIN=... tests/e2e/surface.py ctl_output                     # with a released program: renews that list in released.json

test_released.py holds the program against that list: it may grow, never shrink.
"""
import collections
import glob
import json
import os
import re
import sys
import urllib.request
from collections.abc import Iterator
from typing import Any

from ctl_output import ctl_output
from harness import HERE, ROOT, Node, Port, covey, until
from wire import PUBLISH

RELEASED = os.path.join(HERE, "released.json")
Schema = dict[str, Any]


def flags() -> Iterator[str]:
    """Commands and options of the program, as "start --wait"."""
    commands = re.findall(r"^  ([a-z-]+)  ", covey("--help").stdout.split("Commands:")[1].split("\n\n")[0], re.M)
    for command in ["", *commands]:
        yield command
        for option in re.findall(r"^ +(?:-., )?(--[a-z][a-z-]*)", covey(*command.split(), "--help").stdout, re.M):
            yield f"{command} {option}".strip()


def keys() -> Iterator[str]:
    for line in covey("config", "keys").stdout.splitlines():
        yield line.split(":")[0]


def ctl_words(node: Node) -> Iterator[str]:
    """Commands with their arguments, as "topics show <topic>"; `[--json]` counts by itself."""
    for line in node.cli("ctl", "help").stdout.splitlines():
        usage = line.split(" # ")[0].strip()
        words = re.split(r" [<\[]| --", usage)[0]
        yield words
        for option in re.findall(r"--[a-z]+", usage):
            yield f"{words} {option}"


def fields(schema: Schema, schemas: dict[str, Schema], seen: tuple[str, ...] = ()) -> Iterator[str]:
    """Dotted names of what a schema has, through references and lists."""
    while "$ref" in schema:
        name = schema["$ref"].rsplit("/", 1)[-1]
        if name in seen:
            return
        seen, schema = (*seen, name), schemas[name]
    for part in ("allOf", "anyOf", "oneOf"):
        for one in schema.get(part, ()):
            yield from fields(one, schemas, seen)
    if "items" in schema:
        yield from fields(schema["items"], schemas, seen)
    for name, value in schema.get("properties", {}).items():
        yield name
        for inner in fields(value, schemas, seen):
            yield f"{name}.{inner}"


def http_calls(document: dict[str, Any]) -> Iterator[str]:
    """As "GET /clients ?limit", "GET /clients < data.clientid" for an answer and "POST /users > role" for a body."""
    schemas = document["components"]["schemas"]
    for path, methods in document["paths"].items():
        for method, call in methods.items():
            name = f"{method.upper()} {path}"
            yield name
            for parameter in call.get("parameters", ()):
                yield f"{name} ?{parameter['name']}"
            for kind, holder in (("<", call["responses"].get("200", {})), (">", call.get("requestBody", {}))):
                for media in holder.get("content", {}).values():
                    for field in fields(media.get("schema", {}), schemas):
                        yield f"{name} {kind} {field}"


def metrics(text: str) -> Iterator[str]:
    """Names with their labels' names, as "covey_messages_total{qos}"."""
    for name, labels in re.findall(r"^([a-z_]+)(?:\{(.*)\})? ", text, re.M):
        yield name + "{" + ",".join(re.findall(r'([a-z_]+)="', labels)) + "}"


def sys_topics(node: Node) -> Iterator[str]:
    """What the node itself publishes: a whole round of it has come when it says its version and its time again."""
    client, other, counts = node.client(), node.client(), collections.Counter[str]()
    client.connect("watcher")
    client.subscribe("$SYS/#")
    other.connect("surface")
    other.subscribe("t")
    other.unsubscribe("t")
    other.disconnect()

    def is_whole() -> bool:
        counts.update(packet.topic.replace("surface", "ID") for packet in client.poll(1) if packet.type == PUBLISH)
        return all(any(n > 1 and topic.endswith(end) for topic, n in counts.items()) for end in ("/version", "/uptime"))
    until(is_whole, 20, lambda: counts)
    client.close()
    return iter(counts)


def messages() -> Iterator[str]:
    """Fields of protobuf messages between nodes and on disk, by their numbers. Those of a nested message count as the outer one's."""
    for path in (path for top in ("proto", "cluster", "node") for path in glob.glob(os.path.join(ROOT, top, "**", "*.proto"), recursive=True)):
        with open(path, encoding="utf-8") as file:
            text = re.sub(r"//[^\n]*", "", file.read())
        for message, body in re.findall(r"message (\w+) \{((?:[^{}]|\{[^{}]*\})*)\}", text):
            for label, kind, number in re.findall(r"(?:(repeated|optional|required) )?(\w+) \w+ = (\d+)", body):
                yield f"{message} {number} {(label + ' ' if label == 'repeated' else '') + kind}"


def surface() -> dict[str, list[str]]:
    port = Port()
    node = Node({"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port.number}",
                 "sys_topics.sys_msg_interval": "1s", "sys_topics.sys_heartbeat_interval": "1s"})
    try:
        def get(path: str) -> str:
            with urllib.request.urlopen(f"http://127.0.0.1:{port.number}{path}", timeout=30) as answer:
                return answer.read().decode()
        until(lambda: node.accepts(port.number), 20, "HTTP")
        lists = {"flags": flags(), "keys": keys(), "ctl": ctl_words(node), "http": http_calls(json.loads(get("/api-docs/swagger.json"))),
                 "metrics": metrics(get("/metrics")), "sys": sys_topics(node), "messages": messages()}
        return {name: sorted(set(items) - {""}) for name, items in lists.items()}
    finally:
        node.remove()
        port.free()


def released() -> dict[str, list[str]]:
    with open(RELEASED, encoding="utf-8") as file:
        return dict(json.load(file))


def main() -> None:
    is_renewal = sys.argv[1:] == ["ctl_output"]
    text = json.dumps({**(released() if is_renewal else surface()), "ctl_output": list(ctl_output())}, indent=0)
    with open(RELEASED, "w", encoding="utf-8") if is_renewal else sys.stdout as file:
        print(text, file=file)


if __name__ == "__main__":
    main()
