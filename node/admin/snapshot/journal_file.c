/* SPDX-License-Identifier: Apache-2.0 */
/* The records of the journal as JSON, and back. Events go by their names, which stay the same in other
 * versions. Records that name other nodes are left out, because the numbers of those change with each start.
 */
#include "node/admin/snapshot/snapshot.h"

#include "node/admin/kit/ask.h"
#include "node/watch/journal.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { RECORDS_MAX = 20000 };

struct reading {
    struct journal_place place;
    enum inspect result;
    struct inspect_buf buf;
};

static void piece_read(struct shard *sh, void *arg)
{
    struct reading *r = arg;
    r->result = journal_read(sh, &r->place, &(struct journal_want){.is_all = true}, &r->buf);
}

static int by_time(const void *a, const void *b)
{
    const struct journal_record *x = *(struct journal_record *const *)a,
                                *y = *(struct journal_record *const *)b;
    return (x->first_ms > y->first_ms) - (x->first_ms < y->first_ms);
}

static json_t *record_json(const struct journal_record *r)
{
    return json_pack(
        "{ss so so so so so so so so so* so* so*}", "event", journal_name((enum journal_what)r->what),
        "first_ms", json_of_u64(r->first_ms), "last_ms", json_of_u64(r->last_ms), "count",
        json_of_u64(r->count), "detail", json_of_u64(r->detail), "qos", json_of_u64(r->qos), "clientid",
        json_of_bytes(journal_client(r)), "topic", json_of_bytes(journal_topic(r)), "text",
        json_of_bytes(journal_text(r)), "address", r->address_n ? json_of_bytes(journal_address(r)) : NULL,
        "username", r->username_n ? json_of_bytes(journal_username(r)) : NULL, "edge",
        r->edge_n ? json_of_bytes(journal_edge(r)) : NULL);
}

json_t *journal_to_json(struct admin_env *env)
{
    struct journal_record **v = NULL;
    struct reading reading = {0};
    uint32_t n = 0, cap = 0;
    for (uint32_t i = 0; i < io_workers(env->conf.io); i++) {
        reading.place = (struct journal_place){{0}};
        do {
            const struct journal_record *r;
            reading.buf.n = 0;
            shard_ask(env->conf.io, i, piece_read, &reading);
            for (size_t at = 0; (r = inspect_next(&reading.buf, &at));) {
                if (r->peers)
                    continue;
                v = mem_room(v, n, &cap, sizeof(struct journal_record *));
                v[n++] = mem_dup(r, r->size);
            }
        } while (reading.result == INSPECT_MORE);
    }
    json_t *rows = json_array();
    if (n)
        qsort(v, n, sizeof(struct journal_record *), by_time);
    for (uint32_t i = 0; i < n; i++) {
        if (n - i <= RECORDS_MAX)
            json_push(rows, record_json(v[i]));
        free(v[i]);
    }
    free(v);
    inspect_buf_fini(&reading.buf);
    return rows;
}

static void record_add(struct inspect_buf *out, const json_t *o)
{
    const struct bytes client = json_bytes(o, "clientid"), topic = json_bytes(o, "topic"),
                       text = json_bytes(o, "text"), address = json_bytes(o, "address"),
                       username = json_bytes(o, "username"), edge = json_bytes(o, "edge");
    enum journal_what what = 0;
    while (what < JOURNAL_WHATS && !bytes_eq(json_bytes(o, "event"), bytes_str(journal_name(what))))
        what++;
    const size_t n = (size_t)client.n + topic.n + text.n + address.n + username.n + edge.n;
    if (what == JOURNAL_WHATS || n > UINT16_MAX || address.n > UINT8_MAX || username.n > UINT8_MAX ||
        edge.n > UINT8_MAX)
        return;
    struct journal_record *r = inspect_record(out, sizeof *r, n);
    r->first_ms = (uint64_t)json_int(o, "first_ms", 0);
    r->last_ms = (uint64_t)json_int(o, "last_ms", 0);
    r->count = (uint32_t)json_int(o, "count", 1);
    r->detail = (uint32_t)json_int(o, "detail", 0);
    r->qos = (uint8_t)json_int(o, "qos", 0);
    r->what = (uint8_t)what;
    r->client_n = (uint16_t)client.n;
    r->topic_n = (uint16_t)topic.n;
    r->text_n = (uint16_t)text.n;
    r->address_n = (uint8_t)address.n;
    r->username_n = (uint8_t)username.n;
    r->edge_n = (uint8_t)edge.n;
    uint8_t *end = bytes_put(bytes_put(bytes_put(r->text, client), topic), text);
    bytes_put(bytes_put(bytes_put(end, address), username), edge);
}

static void piece_restore(struct shard *sh, void *arg)
{
    const struct journal_record *r;
    for (size_t at = 0; (r = inspect_next(arg, &at));)
        journal_restore(sh, r);
}

/* A record goes to the worker of its client, so that the rings fill as they did before. */
void journal_from_json(struct admin_env *env, const json_t *rows)
{
    const uint32_t workers = io_workers(env->conf.io);
    struct inspect_buf *bufs = mem_zalloc(workers * sizeof *bufs);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *o = json_array_get(rows, i);
        const uint32_t home = node_home(env->conf.node, json_bytes(o, "clientid"));
        record_add(&bufs[home], o);
        if (bufs[home].n < INSPECT_BYTES_MAX)
            continue;
        shard_ask(env->conf.io, home, piece_restore, &bufs[home]);
        bufs[home].n = 0;
    }
    for (uint32_t i = 0; i < workers; i++) {
        if (bufs[i].n)
            shard_ask(env->conf.io, i, piece_restore, &bufs[i]);
        inspect_buf_fini(&bufs[i]);
    }
    free(bufs);
}
