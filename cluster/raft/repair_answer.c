/* SPDX-License-Identifier: Apache-2.0 */
/* The peer's side of a repair. It keeps no state. */
#include "cluster/raft/repair.h"

#include "cluster/raft/damage.h"
#include "cluster/raft/outbox.h"
#include "cluster/raft/spans.h"

enum { SPANS_BYTES_MAX = 1 << 20 };

static void rows_send(const struct span_scan *scan, struct group *g, const struct peer *p, RaftRows *rows)
{
    const struct bytes none = bytes_of(NULL, 0);
    if (scan->spans->n)
        damage_mark(g);
    buffer_put(scan->spans, buffer_bytes(&g->damage.gaps));
    if (scan->spans->n > SPANS_BYTES_MAX) {
        scan->spans->n = 0;
        span_add(scan->spans, none, none, none);
    }
    rows->ops = wire_data(buffer_bytes(scan->ops));
    rows->spans = wire_data(buffer_bytes(scan->spans));
    rows->lost = wire_data(buffer_bytes(&g->lost_rows));
    RaftMessage message = RAFT_MESSAGE__INIT;
    message.body_case = RAFT_MESSAGE__BODY_ROWS;
    message.rows = rows;
    outbox_send(g, p->disk.id, &message);
}

void repair_on_ask(struct group *g, struct peer *p, const RaftRowsAsk *ask)
{
    struct multiraft *m = g->m;
    struct store_reader *reader = outbox_room(m, p) ? multiraft_reader(m) : NULL;
    struct group_record stored;
    if (!reader || group_record_get(reader, g->number, &stored) != OK || stored.copy != g->log.copy ||
        stored.identity.id != g->record.identity.id)
        return;
    struct buffer cursor = {0}, ops = {0}, spans = {0};
    const struct span_scan scan = {stored.copy, &cursor, m->conf.piece_bytes, &ops, &spans};
    buffer_put(&cursor, wire_bytes(ask->behind));
    const enum err e = span_scan_step(&scan, reader);
    RaftRows rows = RAFT_ROWS__INIT;
    rows.id = ask->id;
    rows.applied = stored.applied;
    rows.last = wire_data(bytes_of(cursor.p, e == OK ? cursor.n : 0));
    if (e == OK || e == ERR_NOTFOUND)
        rows_send(&scan, g, p, &rows);
    else
        multiraft_on_read_error(m, e, "the rows of a copy");
    buffer_fini(&cursor);
    buffer_fini(&ops);
    buffer_fini(&spans);
}
