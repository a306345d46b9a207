# SPDX-License-Identifier: Apache-2.0
"""Real file systems on loop devices.

    disk = LoopDisk(self, "xfs")                 # mounted until the test ends; skips the test without loop devices
    node = self.node(data=f"{disk.folder}/data")
    disk.fill()                                  # another program takes each free block and inode
    with disk.kept_full(): ...                   # and also those that become free
    disk.free()
"""
import contextlib
import errno
import itertools
import os
import shutil
import subprocess
import threading
import unittest
from collections.abc import Iterator, Sequence

from harness import scratch

# Few inodes, so that a test can take them all. No blocks are kept for root, as whom the tests run.
MKFS_OPTIONS = {"ext4": ["-b", "4096", "-m", "0", "-N", "512"], "xfs": [], "btrfs": []}


@contextlib.contextmanager
def _until_full() -> Iterator[None]:
    try:
        yield
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise


class LoopDisk:
    """The image is a sparse file. XFS needs at least 300 MB."""

    def __init__(self, case: unittest.TestCase, kind: str = "ext4", megabytes: int = 320, options: Sequence[str] = ()) -> None:
        self.kind, self.image, self.folder = kind, f"{scratch()}/image", str(scratch("covey-loop-"))
        self._ballast, self._numbers = f"{self.folder}/ballast", itertools.count()
        with open(self.image, "wb") as file:
            file.truncate(megabytes << 20)
        case.addCleanup(os.unlink, self.image)
        subprocess.run([f"mkfs.{kind}", "-q", *MKFS_OPTIONS[kind], *options, self.image], check=True, capture_output=True)
        try:
            self._mount()
        except subprocess.CalledProcessError as error:
            case.skipTest(f"needs {kind} on a loop device: {error.stderr.strip()}")
        case.addCleanup(subprocess.run, ["umount", "-l", self.folder], check=True)      # which also detaches the device

    def _mount(self) -> None:
        subprocess.run(["mount", "-o", "loop", self.image, self.folder], check=True, capture_output=True, text=True)

    def remount(self) -> None:
        """Drops all that the kernel has cached. No file may be open."""
        subprocess.run(["umount", self.folder], check=True)
        # A mount namespace of another test may still hold the old file system, which mount would take for the same file.
        subprocess.run(["cp", "--sparse=always", self.image, self.image + ".new"], check=True)
        os.replace(self.image + ".new", self.image)
        self._mount()

    def fill(self) -> None:
        """Takes the free blocks, and then the free inodes. btrfs has no fixed number of those."""
        os.makedirs(self._ballast, exist_ok=True)
        with open(f"{self._ballast}/blocks", "ab", buffering=0) as file:
            for size in (1 << 24, 1 << 20, 1 << 16, 1 << 12):
                with _until_full():
                    while True:
                        os.posix_fallocate(file.fileno(), os.fstat(file.fileno()).st_size, size)
            with _until_full():
                while True:
                    file.write(bytes(4096))
        with _until_full():
            while self.kind != "btrfs":
                os.mknod(f"{self._ballast}/{next(self._numbers)}")

    @contextlib.contextmanager
    def kept_full(self) -> Iterator[None]:
        ended = threading.Event()

        def keep() -> None:
            while not ended.wait(0.05):
                self.fill()
        self.fill()
        thread = threading.Thread(target=keep)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()

    def free(self) -> None:
        shutil.rmtree(self._ballast)
        subprocess.run(["sync", "--file-system", self.folder], check=True)      # btrfs frees blocks when it commits
