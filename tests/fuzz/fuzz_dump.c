/* SPDX-License-Identifier: Apache-2.0 */
/* The files of `covey ctl import` and `covey restore`, and the pieces of a backup between nodes. The first
 * byte says what the input is:
 *
 *     C      a whole file
 *     E      entries follow, without the checksum that would stop nearly every changed file
 *     B      a request for a piece, or its answer
 *     other  a type, and one entry of it follows */

#include "node/backup/origin.h"
#include "node/backup/piece.h"
#include "node/backup/restore.h"
#include "node/core/session/blobs.h"
#include "node/core/session/queue_chunk.h"
#include "proto/base/check.h"
#include "storage/walk.h"
#include "tests/store/mem.h"

#include <stdio.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void file_restore(struct restore *restore, const uint8_t *data, size_t n)
{
    struct dump_reader r;
    enum dump_type type;
    struct bytes entry;
    uint64_t entries = 0;
    FILE *f = fmemopen((void *)(uintptr_t)data, n, "r");
    if (!f)
        return;
    enum err e = dump_open(&r, f, n);
    while (e == OK && dump_next(&r, &type, &entry) == OK) {
        CHECK(entry.n < n && type != DUMP_END);
        entries++;
        e = restore_put(restore, type, entry);
    }
    CHECK(entries == r.entries);
    dump_close(&r);
}

static void origin_take(struct bytes entry)
{
    struct backup_origin o;
    struct text lacks = {0};
    CHECK(backup_origin_read(&o, entry));
    backup_lacks_put(&lacks, o.lacks);
    json_decref(o.lacks);
    json_decref(o.defaults);
    text_fini(&lacks);
}

/* Each restored chunk can be read, with its blob. */
static void chunks_read(struct store *store)
{
    struct store_walk w = {.table = STORE_QUEUE};
    CHECK(store_look_begin(&w.reader, store) == OK);
    while (store_walk_next(&w)) {
        struct buffer room = {0};
        struct chunk_entry e;
        struct cursor c;
        CHECK(blob_chunk_expand(w.reader, &w.value, &room) && chunk_open(&c, w.value));
        for (; cursor_left(&c); msg_unref(e.msg))
            CHECK(chunk_entry_take(&c, 0, &e));
        buffer_fini(&room);
    }
    store_look_end(w.reader);
}

/* A restore takes exactly the entries that a verification takes. */
static void entries_restore(struct restore *restore, struct bytes entries)
{
    struct restore verification = {0};
    struct cursor c = cursor_of(entries);
    struct bytes entry;
    enum err e = OK;
    for (uint8_t type; e == OK && dump_entry_take(&c, &type, &entry);) {
        e = restore_put(restore, (enum dump_type)(type % DUMP_TYPES), entry);
        CHECK(e == restore_put(&verification, (enum dump_type)(type % DUMP_TYPES), entry));
        if (e == OK && type % DUMP_TYPES == DUMP_ORIGIN)
            origin_take(entry);
    }
    restore_fini(&verification);
    if (e != OK)
        return;
    CHECK(restore_finish(restore) == OK);
    CHECK(store_count(restore->store, STORE_SESSIONS) == restore->counts.of[DUMP_SESSION]);
    chunks_read(restore->store);
}

static void piece_read(struct bytes b)
{
    struct piece_request request;
    struct piece_answer answer;
    struct text again = {0};
    if (piece_request_read(&request, b)) {
        piece_request_put(&again, &request);
        CHECK(bytes_eq(bytes_of(again.p, again.n), b));
        again.n = 0;
    }
    if (piece_answer_read(&answer, b)) {
        piece_answer_put(&again, &answer);
        CHECK(bytes_eq(bytes_of(again.p, again.n), b));
    }
    text_fini(&again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (n == 0)
        return 0;
    const struct bytes rest = bytes_of(data + 1, n - 1);
    struct restore restore = {.store = store_new_mem(), .now_ms = 1, .paused_ms = n % 2};
    if (data[0] == 'C')
        file_restore(&restore, data, n);
    else if (data[0] == 'E')
        entries_restore(&restore, rest);
    else if (data[0] == 'B')
        piece_read(bytes_of(data, n));
    else
        transfer_check((enum dump_type)(data[0] % DUMP_TYPES), rest, &restore.counts);
    store_close(restore.store);
    restore_fini(&restore);
    return 0;
}
