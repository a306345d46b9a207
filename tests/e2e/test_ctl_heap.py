# SPDX-License-Identifier: Apache-2.0
"""`covey ctl vm heap` tells the memory that a node uses from the memory that its allocator keeps, and the latter
returns to the system."""
import json

from harness import Case, Node, until
from hostile import memory_kb

FILTERS, FILTER_BYTES = 200, 50_000


def allocated(node: Node) -> int:
    return int(json.loads(node.cli("ctl", "vm", "heap", "--json").stdout)["heap.allocated"])


class Heap(Case):
    def test_the_allocated_bytes_follow_what_a_client_holds(self) -> None:
        node = self.node()
        self.assertRegex(node.cli("ctl", "vm", "heap").stdout,
                         r"^allocator +: (glibc|sanitizer)\nheap\.allocated +: [1-9]\d+\nheap\.free +: \d+\n$")
        before, client = allocated(node), self.connected(node, "holder")
        for i in range(FILTERS):
            client.subscribe([str(i).ljust(FILTER_BYTES, "x")])
        self.assertGreater(allocated(node), before + FILTERS * FILTER_BYTES)
        client.close()
        until(lambda: allocated(node) < before + FILTERS * FILTER_BYTES / 2, 10, "the subscriptions are freed")

    def test_memory_that_is_freed_between_blocks_in_use_returns_to_the_system(self) -> None:
        node = self.node({"node.workers": 1})
        if "glibc" not in node.cli("ctl", "vm", "heap").stdout:
            self.skipTest("a sanitizer keeps freed memory on purpose")
        leaves, stays = self.connected(node, "leaves"), self.connected(node, "stays")
        for i in range(FILTERS):
            leaves.subscribe([f"{i}-{k}".ljust(FILTER_BYTES, "x") for k in range(4)])
            stays.subscribe([str(i).ljust(FILTER_BYTES // 10, "y")])
        peak = memory_kb(node, "RssAnon") * 1024
        leaves.close()
        until(lambda: memory_kb(node, "RssAnon") * 1024 < peak - 2 * FILTERS * FILTER_BYTES, 40, "half of the freed memory is returned")
