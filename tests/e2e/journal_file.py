# SPDX-License-Identifier: Apache-2.0
"""Reads the undamaged file of a store's journal, without Covey's own code. The layout is in storage/journal_block.h."""
import pathlib
import struct
from dataclasses import dataclass

BLOCK, SECTOR, BLOCKS = 4096, 512, 8192
HEAD, DATA, DATA_SECTORS = 16, 476, 7
ANCHOR = b"\xff"


@dataclass
class Record:
    path: pathlib.Path
    block: int      # its first one
    data: bytes

    def offset(self, at: int) -> int:
        """Where the file has that byte of the record."""
        block, sector = divmod(at // DATA, DATA_SECTORS)
        return (self.block + block) % BLOCKS * BLOCK + sector * SECTOR + HEAD + at % DATA

    def spoil(self, at: int, bit: int = 0) -> None:
        """Flips that bit of the record, and destroys the sums and the parity that would correct it."""
        offset = self.offset(at)
        with self.path.open("r+b") as file:
            for start, new in ((offset, bytes([self.data[at] ^ 1 << bit])), ((offset | SECTOR - 1) - 15, bytes(16)),
                               (offset // BLOCK * BLOCK + DATA_SECTORS * SECTOR, bytes(SECTOR))):
                file.seek(start)
                file.write(new)


def path_of(store: str | pathlib.Path) -> pathlib.Path:
    return pathlib.Path(f"{store}-journal")


def records(store: str | pathlib.Path, anchor: bytes) -> list[Record]:
    """The records for which that record of the table `journal` stands."""
    number, end = struct.unpack_from(">QQ", anchor, 1)
    file, found = path_of(store).read_bytes(), []
    while number != end:
        stored, _, length = struct.unpack_from(">QII", file, number % BLOCKS * BLOCK)
        if stored != number:
            break
        record = Record(path_of(store), number, b"")
        record.data = b"".join(file[start:start + DATA] for start in map(record.offset, range(0, length, DATA)))[:length]
        found.append(record)
        number += -(-length // (DATA * DATA_SECTORS))
    return found
