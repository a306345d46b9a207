# SPDX-License-Identifier: Apache-2.0
"""Instructions of a CONNECT and of a PUBLISH, without limits for users and addresses and with them."""
import os
import tempfile
from dataclasses import replace

from suite import Problem, brokers, profile, text
from suite.scenarios import Case

# Every limit is set, and so high that none is reached.
EACH = ("{max_connections: 100000, max_conn_rate: 1000000/s, max_subscriptions: 100000, messages_rate: 100000000/s,"
        " bytes_rate: 10GB/s, max_retained_bytes: 1GB, max_queued_bytes: 1GB}")
LIMITS = f"limits: {{user: {EACH}, address: {EACH}}}\n"
LOADS = {"CONNECT, one user": ("connect", "--username", "u"),
         "CONNECT, 50 users": ("connect", "--username", "u%"),
         "PUBLISH, QoS 0": ("pairs", "--username", "u%"),
         "PUBLISH, QoS 1": ("pairs", "--username", "u%", "--qos", "1")}


def show(setting: brokers.Setting, core: int, baseline: str | None) -> None:
    """baseline: another program of Covey, which is measured without limits."""
    plain = brokers.known()["covey"]
    kinds = {"no limits": plain, "all limits": replace(plain, files={"covey.yaml": plain.files["covey.yaml"] + LIMITS})}
    if baseline:
        if not os.access(baseline, os.X_OK):
            raise Problem(f"{baseline} is no program")
        kinds = {"baseline": replace(plain, program=os.path.abspath(baseline)), **kinds}
    rows = [["instructions", *kinds]]
    with tempfile.TemporaryDirectory(prefix="covey-profile-") as folder:
        for title, load in LOADS.items():
            case = Case("limits", title, (load,), quick=None, figures={}, aim=None, nodes=1, rounds=1, workers=0, settings={}, brokers=())
            counts = [profile.instructions_each(setting, kind, case, core, folder) for kind in kinds.values()]
            totals = [sum(found.values()) for found in counts]
            rows.append([title, f"{totals[0]:,.0f}",
                         *(f"{now:,.0f} ({now / before - 1:+.1%})" for before, now in zip(totals, totals[1:]))])
            for name, before, now in zip(list(kinds)[1:], counts, counts[1:]):
                more = {key: now.get(key, 0) - before.get(key, 0) for key in {*before, *now}}
                largest = sorted(more.items(), key=lambda item: -abs(item[1]))[:profile.SHOWN // 2]
                print(f"{title}, {name}: " + ", ".join(f"{key} {value:+.0f}" for key, value in largest if abs(value) >= 1), flush=True)
    print("\n" + text.table(rows))
