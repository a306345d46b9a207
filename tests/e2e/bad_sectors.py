# SPDX-License-Identifier: Apache-2.0
"""Real read errors: btrfs answers EIO for a block whose checksum is wrong, until the block is written again.

    disk = BadDisk(self)
    disk.give(node)                 # before its first start
    disk.spoil(path, offset)        # while the node is down or frozen
"""
import errno
import mmap
import os
import subprocess
import tempfile
import unittest

from harness import Node
from loop_disk import LoopDisk

BLOCK = 4096


def _find(fd: int, block: bytes) -> int:
    """The offset of the block in a sparse file."""
    at = 0
    while True:
        at = os.lseek(fd, at, os.SEEK_DATA)
        if (found := os.pread(fd, 64 * BLOCK, at).find(block)) >= 0:
            return at + found
        at += 64 * BLOCK


class BadDisk(LoopDisk):
    def __init__(self, case: unittest.TestCase, megabytes: int = 2048) -> None:
        super().__init__(case, "btrfs", megabytes)
        subprocess.run(["chattr", "+m", self.folder], check=True)       # so that all files keep their checksums

    def give(self, *nodes: Node) -> None:
        for node in nodes:
            node.data = tempfile.mkdtemp(dir=self.folder)
            node.configure(node.settings)

    def spoil(self, path: str | os.PathLike[str], offset: int) -> None:
        """Makes the block with that offset unreadable. A hole takes it out of all maps, and random bytes let it be found in the image."""
        start, mark = offset - offset % BLOCK, os.urandom(BLOCK)
        subprocess.run(["fallocate", "--punch-hole", f"--offset={start}", f"--length={BLOCK}", path], check=True)
        with open(os.open(path, os.O_RDWR | os.O_DIRECT), "r+b", buffering=0) as file, open(self.image, "r+b") as image, mmap.mmap(-1, BLOCK) as aligned:
            aligned[:] = mark
            os.pwrite(file.fileno(), aligned, start)
            os.fsync(file.fileno())
            os.pwrite(image.fileno(), bytes([mark[0] ^ 1]), _find(image.fileno(), mark))
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            try:
                os.preadv(file.fileno(), [aligned], start)
            except OSError as error:
                assert error.errno == errno.EIO, error
            else:
                raise AssertionError(f"{path} is still readable at {start}")
