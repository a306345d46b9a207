# SPDX-License-Identifier: Apache-2.0
"""`covey ctl vm heap` tells the memory that a node uses from the memory that its allocator keeps, and the latter
returns to the system."""
from harness import Case, release_build, until
from hostile import heap_bytes, memory_kb

FILTERS, FILTER_BYTES = 200, 50_000


class Heap(Case):
    def test_the_allocated_bytes_follow_what_a_client_holds(self) -> None:
        node = self.node()
        self.assertRegex(node.cli("ctl", "vm", "heap").stdout,
                         r"^allocator +: (glibc|sanitizer)\nheap\.allocated +: [1-9]\d+\nheap\.free +: \d+\n$")
        before, client = heap_bytes(node), self.connected(node, "holder")
        for i in range(FILTERS):
            client.subscribe([str(i).ljust(FILTER_BYTES, "x")])
        self.assertGreater(heap_bytes(node), before + FILTERS * FILTER_BYTES)
        client.close()
        until(lambda: heap_bytes(node) < before + FILTERS * FILTER_BYTES / 2, 20, "the subscriptions are freed")

    def test_the_buffers_of_traces_are_freed_with_the_last_one(self) -> None:
        node = self.node({"node.workers": 4})
        before = heap_bytes(node)
        for names in ("ab", "c"):
            for name in names:
                node.ask("trace", "start", "client", name, "--to", name)
            for name in names:
                self.assertGreater(heap_bytes(node), before + 3_000_000)
                node.ask("trace", "stop", name)
            self.assertLess(heap_bytes(node), before + 2_000_000)

    @release_build
    def test_memory_that_is_freed_between_blocks_in_use_returns_to_the_system(self) -> None:
        node = self.node({"node.workers": 1})
        leaves, stays = self.connected(node, "leaves"), self.connected(node, "stays")
        for i in range(FILTERS):
            leaves.subscribe([f"{i}-{k}".ljust(FILTER_BYTES, "x") for k in range(4)])
            stays.subscribe([str(i).ljust(FILTER_BYTES // 10, "y")])
        peak = memory_kb(node, "RssAnon") * 1024
        leaves.close()
        until(lambda: memory_kb(node, "RssAnon") * 1024 < peak - 2 * FILTERS * FILTER_BYTES, 40, "half of the freed memory is returned")
