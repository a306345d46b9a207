# SPDX-License-Identifier: Apache-2.0
"""`covey ctl vm heap` tells the memory that a node uses from the memory that its allocator keeps."""
import json

from harness import Case, Node, until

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
