# SPDX-License-Identifier: Apache-2.0
"""Commands about one client while its partition elects a new leader."""
from concurrent.futures import ThreadPoolExecutor

from test_partitions_verdicts import IDS, VerdictCase


class Failover(VerdictCase):
    def test_clients_show_waits_for_the_new_leader(self) -> None:
        nodes = self.spread()
        for name in IDS:
            self.stored(nodes[0], name)
        nodes[2].kill()
        with ThreadPoolExecutor(8) as threads:
            shown = list(threads.map(lambda name: nodes[1].ask("clients", "show", name), IDS))
        self.assertEqual([text for text, name in zip(shown, IDS) if not text.startswith(f"Client({name},")], [])
