# SPDX-License-Identifier: Apache-2.0
"""Lists of the HTTP API are sorted and searched over all nodes."""
import re
import unittest
from typing import Any

from api import Api, ApiClusterCase
from harness import until
from wire import SESSION_EXPIRY

WAIT = 20
Row = dict[str, Any]
CHANGING = {"recv_msg_rate", "send_msg_rate", "duration"}      # these change between two calls


def natural(value: object) -> object:
    if not isinstance(value, str):
        return value
    return [("0", int(part)) if part.isdigit() else (part, 0) for part in re.findall(r"\d+|\D", value.lower())]


class Lists(ApiClusterCase):
    def rows(self, api: Api, path: str, **query: object) -> list[Row]:
        answer = api.get(path, **query)
        self.assertEqual(answer.status, 200, answer)
        return list(answer.data["data"])

    def check_every_column(self, api: Api, path: str, count: int) -> None:
        """Pages of three rows, put together, hold each row once, in the order of the column, with missing values last."""
        spec = api.raw("GET", "/api-docs/swagger.json").data
        parameters = next(v for k, v in spec["paths"].items() if re.sub(r"{id}", "password_based:built_in_database", k) == path)
        columns = next(p for p in parameters["get"]["parameters"] if p["name"] == "sort")["schema"]["enum"]

        def names(rows: list[Row]) -> list[str]:
            return sorted(str([row.get(k) for k in ("clientid", "topic", "who", "node", "user_id")]) for row in rows)

        unsorted = self.rows(api, path)
        self.assertEqual(len(unsorted), count, path)
        for column in set(columns) - CHANGING:
            for order in ("asc", "desc"):
                with self.subTest(path=path, column=column, order=order):
                    rows = [row for page in range(1, count // 3 + 2)
                            for row in self.rows(api, path, sort=column, order=order, limit=3, page=page)]
                    self.assertEqual(names(rows), names(unsorted))
                    values = [row[column] for row in unsorted if row.get(column) is not None]
                    wanted = sorted(values, key=natural, reverse=order == "desc")       # type: ignore[arg-type]
                    self.assertEqual([row.get(column) for row in rows], wanted + [None] * (count - len(values)))

    def test_sorted_on_a_single_node(self) -> None:
        node = self.api_node()
        for i in range(20):
            self.connected(node, f"sensor-{i * 7 % 20}", connect={"username": f"user{i % 3}"} if i % 2 else None).subscribe(f"t/{i}", i % 3)
        self.check_every_column(node.api, "/clients", 20)
        self.check_every_column(node.api, "/subscriptions", 20)

    def test_sorted_and_searched_over_all_nodes(self) -> None:
        nodes, api = self.api_cluster()
        ids = ["sensor-10", "Sensor-2", "sensor-01", "Ärger", "zebra", "sensor-100", "a", "pump/7"]
        clients = []
        for i, client_id in enumerate(ids):
            client = self.connected(nodes[i % 3], client_id, props=[(SESSION_EXPIRY, 600)],
                                    connect={"username": f"user{9 - i}"} if i % 2 else None)
            client.subscribe(f"$share/g{i % 4}/work" if i % 3 == 1 else f"users/{i * 7}/inbox", i % 3)
            client.publish(f"kept/{i * 7}", b"x" * (9 - i), 1, retain=True)
            client.publish(f"$delayed/{900 + i * 50}/later/{9 - i}", b"x" * i, 1)
            self.assertEqual(api.post("/banned", {"as": "clientid", "who": f"bad-{i * 7}", "reason": f"r{i % 2}"}).status, 200)
            clients.append(client)
        clients.pop(5).disconnect()
        until(lambda: len(self.rows(api, "/clients", conn_state="connected")) == 7, WAIT, "one is offline")
        until(lambda: len(self.rows(api, "/mqtt/retainer/messages")) == 8, WAIT, "all retained messages are here")
        for path, count in (("/clients", 8), ("/subscriptions", 8), ("/topics", 8), ("/shared_groups", 3), ("/banned", 8),
                            ("/mqtt/retainer/messages", 8), ("/mqtt/delayed/messages", 8)):
            self.check_every_column(api, path, count)

        def found(path: str, field: str, search: str) -> list[str]:
            return [row[field] for row in self.rows(api, path, search=search, sort=field)]

        self.assertEqual(found("/clients", "clientid", "SENSOR-"), ["sensor-01", "Sensor-2", "sensor-10", "sensor-100"])
        self.assertEqual(found("/clients", "clientid", "äRG"), ["Ärger"])
        self.assertEqual(found("/clients", "clientid", "USER8"), ["Sensor-2"])
        self.assertEqual(self.rows(api, "/clients", like_clientid="SENSOR"), [])
        self.assertEqual(len(found("/topics", "topic", "INBOX")), 5)
        self.assertEqual(found("/subscriptions", "clientid", "e/G3/w"), ["pump/7"])
        self.assertEqual(found("/mqtt/retainer/messages", "topic", "T/4"), ["kept/42", "kept/49"])
        self.assertEqual(found("/mqtt/delayed/messages", "topic", "R/9"), ["later/9"])
        self.assertEqual(found("/banned", "who", "BAD-2"), ["bad-21", "bad-28"])
        self.assertEqual(api.get("/clients", search="sensor", sort="node", limit=1).data["meta"]["count"], 4)
        self.assertEqual(self.rows(api, "/clients", sort="clientid", fields="connected", limit=1), [{"clientid": "a", "connected": True}])
        self.refused(api.get("/clients", sort="colour"), 400, "BAD_REQUEST", "sort: must be one of clientid|")
        self.refused(api.get("/clients", sort="node", page=101), 400, "BAD_REQUEST", "page: a sorted list ends at row 10000")

        def loudest(column: str) -> str:
            for _ in range(100):
                clients[4].publish("users/14/inbox", b"x")
            clients[4].barrier()
            return str(self.rows(api, "/clients", sort=column, order="desc", limit=1)[0]["clientid"])

        until(lambda: loudest("recv_msg_rate") == "zebra" and loudest("send_msg_rate") == "sensor-01", WAIT, "the flood is on top")

        nodes[2].kill()
        for path in ("/clients", "/shared_groups"):
            self.assertEqual(api.get(path, sort="connected").data["meta"]["missing"], [nodes.name(2)])


if __name__ == "__main__":
    unittest.main()
