/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/qos0_wait.h"

#include "node/core/note.h"
#include "node/core/deliver.h"
#include "node/core/session/persist.h"
#include "node/core/partition/state.h"
#include "node/core/partition/tunnel/payload_budget.h"
#include "node/core/publication.h"
#include "node/core/publish_out.h"
#include "node/core/session/session.h"
#include "proto/base/mem.h"

#include <stdlib.h>

struct qos0_wait {
    struct list messages;
    struct list link; /* in partition.qos0_waits */
    struct conn *conn;
    uint64_t bytes;
};

struct waiting {
    struct list link;
    uint64_t before; /* the number in the queue of the next message */
    uint64_t batch;  /* of the partition, which has to be committed first; 0: none */
    struct msg *msg;
    struct publish_how how;
    uint32_t ids[];
};

static struct waiting *first_of(const struct conn *c)
{
    const struct qos0_wait *w = conn_extra(c)->qos0_wait;
    return w ? container_of(w->messages.next, struct waiting, link) : NULL;
}

static void first_free(struct conn *c)
{
    struct qos0_wait *w = c->extra->qos0_wait;
    struct waiting *m = container_of(list_pop(&w->messages), struct waiting, link);
    w->bytes -= msg_size(m->msg);
    msg_unref(m->msg);
    free(m);
    if (!list_is_empty(&w->messages))
        return;
    list_del(&w->link);
    free(w);
    c->extra->qos0_wait = NULL;
    conn_extra_trim(c);
}

static void first_send(struct conn *c)
{
    const struct waiting *m = first_of(c);
    struct publication p = publication_of_queued(m->msg, c->shard->wall_ms);
    p.msg = msg_ref(m->msg);
    if (payload_budget_takes_qos0(c, p.m.payload))
        conn_publish(c->shard, c, &p, &m->how);
    else
        note_slow_reader(c->session, &p);
    publication_fini(c->shard, &p);
    first_free(c);
}

static void batch_await(struct qos0_wait *w)
{
    if (list_is_empty(&w->link))
        list_push(&session_partition(w->conn->session)->qos0_waits, &w->link);
}

bool qos0_wait_add(struct conn *c, struct publication *p, const struct publish_how *how)
{
    struct session *s = c->session;
    const bool is_held = p->hold && s->partition;
    if (!is_held && !c->awaits_commit)
        return false;
    struct qos0_wait *w = conn_extra(c)->qos0_wait;
    const bool may_wait = !session_persist(s)->has_failed && (!w || w->bytes < c->settings->outbuf_bytes_max);
    struct msg *msg = may_wait ? publication_msg(c->shard, p) : NULL;
    if (!msg) {
        qos0_wait_end(c);
        return false;
    }
    if (!w) {
        w = conn_extra_get(c)->qos0_wait = mem_alloc(sizeof *w);
        *w = (struct qos0_wait){.conn = c};
        list_init(&w->messages);
        list_init(&w->link);
    }
    struct waiting *m = mem_alloc(sizeof *m + how->ids_n * sizeof *m->ids);
    *m = (struct waiting){.before = s->q ? s->q->next : 0, .msg = msg_ref(msg), .how = *how};
    if (how->ids_n)
        m->how.ids = memcpy(m->ids, how->ids, how->ids_n * sizeof *m->ids);
    w->bytes += msg_size(msg);
    list_push(&w->messages, &m->link);
    c->awaits_commit = 1;
    if (is_held) {
        m->batch = session_partition(s)->batches_sealed + 1;
        session_await_store(s, NULL);
        batch_await(w);
    }
    return true;
}

bool qos0_wait_send(struct conn *c, uint64_t seq)
{
    for (const struct waiting *m; (m = first_of(c)) && m->before <= seq; first_send(c)) {
        if (m->batch && m->batch > session_partition(c->session)->batches_stored) {
            batch_await(c->extra->qos0_wait);
            return false;
        }
    }
    return true;
}

void qos0_wait_end(struct conn *c)
{
    c->awaits_commit = 0;
    while (first_of(c))
        first_send(c);
}

void qos0_waits_on_stored(struct partition *p)
{
    struct list due;
    list_init(&due);
    list_splice(&due, &p->qos0_waits);
    for (struct list *l; (l = list_pop(&due));)
        session_pump(container_of(l, struct qos0_wait, link)->conn->session);
}

void qos0_wait_drop(struct conn *c)
{
    c->awaits_commit = 0;
    for (const struct waiting *m; (m = first_of(c)); first_free(c)) {
        COUNT(c->shard, DROPPED_OFFLINE_QOS0);
        note_drop_queued(c->session, m->msg, JOURNAL_OFFLINE_QOS0);
    }
}
