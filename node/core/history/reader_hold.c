/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/reader_hold.h"

#include "node/core/conn_i.h"
#include "node/core/history/reader_run.h"
#include "node/core/history/reader_store.h"

static void reader_hold(struct history_reader *r)
{
    history_reader_rewind(r, 0);
    history_reader_drop_page(r);
}

void history_reader_on_denied(struct session *s, struct slot *slot)
{
    struct history_reader *r = history_reader_by_number(s, slot->ids.history.reader);
    if (!r || !history_reader_acl_denial(r))
        return;
    slot->state = SLOT_SENT; /* the queue already counts it as in flight */
    reader_hold(r);
}

bool history_reader_on_withheld(struct session *s, const struct message_withheld *m)
{
    const uint64_t seq = m->rights && s->q ? sendq_seq(s->q, (uint16_t)m->packet_id) : 0;
    const struct slot *slot = seq ? sendq_find(s->q, seq) : NULL;
    struct history_reader *r =
        slot && slot->is_of_history ? history_reader_by_number(s, slot->ids.history.reader) : NULL;
    if (!r || !r->is_persistent || !r->conn)
        return false;
    history_reader_ask_edge(r, m);
    return true;
}

void history_reader_on_verdict(struct conn *c, const struct message_reader_verdict *m)
{
    struct history_reader *r = history_reader_by_number(c->session, (uint32_t)m->reader);
    if (r && r->is_persistent && r->conn && !session_is_inactive(c->session)) {
        free(r->edge_denial);
        r->edge_denial = m->denial.n ? mem_dup(m->denial.p, m->denial.n) : NULL;
        if (r->edge_denial)
            reader_hold(r);
    }
    if (m->packet_id)
        on_withheld(c, (uint16_t)m->packet_id);
}
