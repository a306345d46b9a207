# SPDX-License-Identifier: Apache-2.0
"""Two tenants, their back end and their history, which stay busy through all steps. Both tenants have the same client ids and filters."""
from typing import Any

from client import Plan
from fleet import DIRECT_PORT, TRAFFIC, Device
from ledger import Flow, Ledger
from transcript import Event, Got

TENANTS, PORT, BACKEND_PORT = ("north", "south"), 1901, 1902
OF_ALL = f"+/+/{TRAFFIC}#"      # the ACL allows this filter to everybody, so only the tenants' separation protects them
HISTORY = {"name": "customers", "topic": f"tenants/+/{TRAFFIC}#", "max_age": "10m"}
USERS = tuple(f"gate@{tenant}" for tenant in TENANTS)


def listeners(customers_file: str, staff_file: str) -> dict[str, Any]:
    sections = {"customers": (PORT, customers_file, {"tenant": "${username_domain}"}), "backend": (BACKEND_PORT, staff_file, "{}")}
    return {f"listeners.tcp.{name}": {"bind": f"0.0.0.0:{port}", "authentication": ["password_file"], "password_file": path, "client_attrs": attrs}
            for name, (port, path, attrs) in sections.items()}


class Receiver(Device):
    """It has to get all messages of these tenants, and no others."""

    def __init__(self, plan: Plan, user: str, port: int, ledger: Ledger, tenants: tuple[str, ...]) -> None:
        super().__init__(plan, user, ledger, f"{plan.name} of {user}")
        self.port = port
        ledger.flows.update({(self.destination, TRAFFIC + tenant): Flow(is_ordered=False, is_exactly_once=False) for tenant in tenants})

    def _note(self, event: Event) -> None:
        if not isinstance(event, Got):
            super()._note(event)
        elif (self.destination, topic := "/".join(event.topic.split("/")[-2:])) in self.ledger.flows:
            self.ledger.arrive(self.destination, topic, event.number)
        else:
            self.forbidden.append(event.topic)


def clients(ledger: Ledger) -> list[Device]:
    found: list[Device] = [Receiver(Plan("backend", (), filters={OF_ALL: 1}), "staff", BACKEND_PORT, ledger, TENANTS)]
    found += [Receiver(Plan(f"outsider-{n}", (), clean=bool(n), filters={OF_ALL: 1}), "greta", DIRECT_PORT, ledger, ()) for n in range(2)]
    for tenant, user in zip(TENANTS, USERS):
        publisher = Device(Plan("door", ()), user, ledger, qos=1)
        publisher.port, publisher.topic = PORT, TRAFFIC + tenant
        found += [publisher, Receiver(Plan("screen", (), filters={f"{TRAFFIC}#": 1, OF_ALL: 1}), user, PORT, ledger, (tenant,)),
                  Receiver(Plan("reader", (), clean=True, filters={f"$history/all/{TRAFFIC}#": 1}), user, PORT, ledger, (tenant,))]
    return found
