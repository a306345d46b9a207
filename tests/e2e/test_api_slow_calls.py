# SPDX-License-Identifier: Apache-2.0
"""A call that holds the admin thread for longer than a client may be silent still gets its answer."""
import fcntl
import os
import signal
import threading

from api import ApiCase

HELD_SECONDS = 6


class SlowCalls(ApiCase):
    def test_a_node_that_stalls_in_a_reload(self) -> None:
        """A lease on the configuration file stops the node when it opens that, and makes the reload fail."""
        node = self.api_node()
        fd = os.open(node.conf, os.O_RDONLY)
        self.addCleanup(os.close, fd)
        fcntl.fcntl(fd, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        fcntl.fcntl(fd, fcntl.F_SETSIG, signal.SIGSTOP)
        fcntl.fcntl(fd, fcntl.F_SETOWN, node.process.pid)
        threading.Timer(HELD_SECONDS, node.process.send_signal, [signal.SIGCONT]).start()
        self.refused(node.api.call("POST", "/configs/reload"), 400, "UPDATE_FAILED", f"{node.conf}: cannot be read")
