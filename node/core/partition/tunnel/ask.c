/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/ask.h"

#include "node/core/partition/lead_check.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { WAIT_MS = 200 /* less than a clean CONNECT waits by default */ };

struct ask {
    struct list link;
    struct endpoint edge;
    uint64_t until_ms;
    uint64_t synced; /* the tunnel that has been sent MESSAGE_SYNC; 0: none has */
    uint32_t id_n;
    uint8_t id[];
};

static bool ask_waits(struct partition *p, struct ask *a, const struct session *s)
{
    struct tunnel *t = s && s->conn ? tunnel_of(s->conn) : NULL;
    if (p->shard->now_ms >= a->until_ms)
        return false;
    if (s && session_has_end_to_report(s) && !partition_lead_check(p))
        return true;
    if (!t)
        return s && s->awaits_edge && p->handover.stage == HANDOVER_OPENING;
    if (a->synced == t->end.id)
        return t->syncs || !list_is_empty(&t->input);
    if (!link_has_verdicts(p->shard->partitions, t->end.peer))
        return false;
    a->synced = t->end.id;
    t->syncs++;
    SEND(p->shard, &t->end, sync, 0);
    return true;
}

/* A session whose end is not committed yet counts as there, so that a clean start waits for the commit. */
static bool ask_answer(struct partition *p, struct ask *a)
{
    const struct bytes id = bytes_of(a->id, a->id_n);
    const struct session *s = session_find_in(p->shard, p, id);
    if (ask_waits(p, a, s))
        return false;
    const bool is_there = s || persist_may_be_ending(&p->persist, session_id_hash(p->shard, id));
    /* A second session in the id's former partition would hide the one in today's, so the edge asks again. */
    if (is_there && !s && node_partition(p->shard->node, id) != p->lead.partition)
        SEND(p->shard, &a->edge, leader_reset, .is_unused = true);
    else
        SEND(p->shard, &a->edge, named, .has_session = is_there, .last_connection = s ? s->connection : 0);
    return true;
}

void asks_on_message(struct shard *sh, const struct shard_message *m)
{
    const struct bytes id = m->ask.client_id;
    struct partition *p = partition_led(sh->partitions, &m->ask.to);
    if (!p || !partition_has_id(p, id) || p->imports.is_first) {
        REPLY(sh, m, leader_reset, .is_unused = true);
        return;
    }
    struct ask *a = mem_alloc(sizeof *a + id.n);
    *a = (struct ask){.edge = SENDER_OF(m), .until_ms = sh->now_ms + WAIT_MS, .id_n = id.n};
    bytes_put(a->id, id);
    if (ask_answer(p, a))
        free(a);
    else
        list_push(&p->asks, &a->link);
}

void asks_answer(struct partition *p)
{
    list_each_safe (l, &p->asks) {
        struct ask *a = container_of(l, struct ask, link);
        if (!ask_answer(p, a))
            continue;
        list_del(l);
        free(a);
    }
}

void asks_drop(struct partition *p)
{
    list_each_safe (l, &p->asks)
        free(container_of(l, struct ask, link));
}

static void on_input_read(struct shard *sh, void *leader)
{
    SEND(sh, (struct endpoint *)leader, synced, 0);
    free(leader);
}

void asks_on_sync(struct shard *sh, const struct shard_message *m)
{
    shard_call_after_input(sh, on_input_read, mem_dup(&SENDER_OF(m), sizeof(struct endpoint)));
}
