# SPDX-License-Identifier: Apache-2.0
"""Reads the records of stores, and reads and writes backup files, without Covey's own code."""
import hashlib
import struct
from collections.abc import Iterable, Iterator

import journal_file
from store_pages import NO_ROOT, PAGE

Tables = dict[str, dict[bytes, bytes]]
END, RETAINED, DELAYED, ORIGIN, SESSION, SUBSCRIPTION, QUEUE_STATE, QUEUE_CHUNK = 0, 1, 2, *range(12, 17)
BLOB = 19
TABLES = "meta sessions subs queue state retained handoff parcels seen retained_meta delayed bans requests got blobs pieces".split()
ROW_TABLES = {1: "sessions", 2: "subs", 3: "queue", 4: "state"}


def raw_records(path: str) -> Tables:
    """The records of an LMDB file that no node writes to, without their checksums. The journal is one of the tables."""
    with open(path, "rb") as file:
        data = file.read()

    def number(at: int) -> int:
        return int(struct.unpack_from("=Q", data, at)[0])

    def walk(page: int) -> Iterator[tuple[bytes, bytes]]:
        if page == NO_ROOT:
            return
        start = page * PAGE
        page_flags, lower = struct.unpack_from("=HH", data, start + 10)
        for (offset,) in struct.iter_unpack("=H", data[start + 16:start + lower]):
            size, flags, key_bytes = struct.unpack_from("=IHH", data, start + offset)
            at = start + offset + 8 + key_bytes
            if page_flags & 1:      # a branch, whose nodes have a page number in place of a size
                yield from walk(size)
            else:
                value = number(at) * PAGE + 16 if flags & 1 else at     # on overflow pages
                yield data[at - key_bytes:at], data[value:value + size]

    meta = max((0, PAGE), key=lambda start: number(start + 144))
    return {name.decode(): {key: value[:-4] for key, value in walk(struct.unpack_from("=Q", table, 40)[0])}
            for name, table in walk(number(meta + 128))}


def records(path: str) -> Tables:
    """As raw_records(), with the changes of the journal applied."""
    tables = raw_records(path)
    for _, record in sorted(tables.pop("journal", {}).items()):
        is_anchor = record.startswith(journal_file.ANCHOR)
        replay(b"".join(r.data for r in journal_file.records(path, record)) if is_anchor else record, tables)
    return tables


def replay(record: bytes, tables: Tables) -> None:
    at = 0
    while at < len(record):
        table, is_put, key_bytes = struct.unpack_from(">BBH", record, at)
        key = record[at + 4:at + 4 + key_bytes]
        start = at + 8 + key_bytes
        at = start + int.from_bytes(record[start - 4:start], "big")
        tables[TABLES[table]].pop(key, None)
        if is_put:
            tables[TABLES[table]][key] = record[start:at]


def partition_records(path: str) -> Tables:
    """The rows of all partitions in a replicated store. The number of the copy goes into that of the session."""
    found: Tables = {name: {} for name in ROW_TABLES.values()}
    for key, value in records(path)["state"].items():
        if key[4] in ROW_TABLES:
            found[ROW_TABLES[key[4]]][key[2:4] + key[7:]] = value
    return found


def fields(message: bytes) -> dict[int, bytes | int]:
    """The fields of a protobuf message."""
    found: dict[int, bytes | int] = {}
    at = 0

    def varint() -> int:
        nonlocal at
        value = shift = 0
        while message[at] & 0x80:
            value, shift, at = value | (message[at] & 0x7F) << shift, shift + 7, at + 1
        at += 1
        return value | message[at - 1] << shift

    while at < len(message):
        tag = varint()
        if tag & 7 == 0:
            found[tag >> 3] = varint()
        else:
            size = 8 if tag & 7 == 1 else varint()
            found[tag >> 3], at = message[at:at + size], at + size
    return found


def tags_start(state: bytes) -> int:
    """Where the tags of the received QoS 2 ids begin in the state record of a queue."""
    ids = 37 + int.from_bytes(state[33:37], "big")
    return ids + 4 + 2 * int.from_bytes(state[ids:ids + 4], "big")


def as_restored(state: bytes) -> bytes:
    at = tags_start(state)
    return state[:at] + b"".join(struct.pack(">I", tag | 1) for (tag,) in struct.iter_unpack(">I", state[at:]))


def sessions(tables: Tables, without: Iterable[int] = ()) -> dict[bytes | int, dict[str, object]]:
    """Each client id with all records of its session, apart from the session's number, the fields named, and
    whether its QoS 2 ids are marked as restored."""
    found: dict[bytes | int, dict[str, object]] = {}
    for number, record in tables["sessions"].items():
        own = {name: value for name, value in fields(record).items() if name not in without}
        rows = {table: {key[8:]: value for key, value in tables[table].items() if key[:8] == number}
                for table in ("subs", "state", "queue")}
        rows["state"] = {key: as_restored(state) for key, state in rows["state"].items()}
        found[own[1]] = {"record": own, **rows}
    return found


def entries(backup: bytes) -> list[tuple[int, bytes]]:
    found, at = [], 12
    while backup[at] != END:
        size = int.from_bytes(backup[at + 1:at + 5], "big")
        found.append((backup[at], backup[at + 5:at + 5 + size]))
        at += 5 + size
    return found


def backup_of(some: list[tuple[int, bytes]], version: int = 2) -> bytes:
    body = b"COVEYDMP" + struct.pack(">I", version) + b"".join(
        struct.pack(">BI", kind, len(entry)) + entry for kind, entry in [*some, (END, struct.pack(">Q", len(some)))])
    return body + hashlib.blake2b(body, digest_size=32).digest()
