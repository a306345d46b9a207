# SPDX-License-Identifier: Apache-2.0
"""A member that comes back never accepts an API key that the cluster has deleted meanwhile."""
import http.client
import threading

from api import Api, ApiClusterCase
from cluster import Cluster
from harness import until
from test_old_disk import snapshot_restore, snapshot_take

WAIT = 60


class Absence(ApiClusterCase):
    def first_status(self, nodes: Cluster, api: Api) -> int:
        """Starts the third node. The others are silent for a second, in which it has only its own keys."""
        def status() -> int:
            try:
                answer = api.get("/banned")
                return 0 if answer.status == 503 else int(answer.status)
            except (OSError, http.client.HTTPException):        # a node with an old disk restarts
                return 0
        peers = nodes.nodes[:2]
        for peer in peers:
            peer.freeze()
        nodes[2].spawn()
        until(lambda: nodes[2].accepts(api.port), WAIT, nodes[2].log)
        threading.Timer(1, lambda: [peer.thaw() for peer in peers]).start()
        return int(until(status, WAIT, nodes.log))

    def test_after_a_stop_and_after_a_restore(self) -> None:
        nodes, api = self.api_cluster(with_http=(2,))
        stays, goes = (Api(api.port, key=tuple(nodes[2].ask("api_keys", "add", name, "viewer").strip().split(":"))) for name in ("stays", "goes"))
        until(lambda: "goes" in nodes[0].ask("api_keys", "list"), WAIT, nodes.log)
        snapshot = snapshot_take(nodes[2])
        nodes[2].stop()
        self.assertEqual(nodes[0].ask("api_keys", "del", "goes"), "ok\n")
        self.assertEqual(self.first_status(nodes, goes), 401)
        nodes.start([])[2].stop()
        snapshot_restore(nodes[2], snapshot)
        self.assertEqual(self.first_status(nodes, goes), 401)
        self.assertEqual(stays.get("/banned").status, 200)
