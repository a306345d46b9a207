/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/overtake.h"

#include "node/core/partition/stream/blob_sender.h"
#include "proto/base/hash.h"
#include "proto/mqtt/msg.h"

/* False: the entry waits, and so do later ones of its publisher or topic. */
static bool overtake_admit(struct send_queue *q, const struct entry *e)
{
    const struct msg *msg = e->m->msg;
    struct uidset *waiting = &q->blob.waiting;
    const uint64_t client = hash_u64(e->client_hash, ~q->end.id) | 1;
    const uint64_t session = hash_u64(msg->origin, q->end.id) | 1;
    const uint64_t topic = hash_bytes(msg_topic(msg).p, msg->topic_n, q->end.id) | 1;
    if (&e->link != q->unsent.next && msg->qos < 2 && !e->record && !blob_sender_is_wanted(q, e) &&
        !uidset_has(waiting, client) && !uidset_has(waiting, session) && !uidset_has(waiting, topic))
        return true;
    uidset_add(waiting, client);
    uidset_add(waiting, session);
    uidset_add(waiting, topic);
    return false;
}

struct entry *overtake_next(struct send_queue *q, struct list **at)
{
    if (q->evicted_bytes) /* the publishers and topics of evicted messages are not known */
        return NULL;
    if (!*at) {
        *at = &q->unsent;
        while ((*at)->prev != &q->unsent && entry_of((*at)->prev)->m->number > q->blob.examined)
            *at = (*at)->prev;
    }
    while (*at != &q->unsent && q->blob.waiting.n < UIDSET_KEEP / 2) { /* a full set would forget */
        struct entry *e = entry_of(*at);
        *at = e->link.next;
        q->blob.examined = e->m->number;
        if (overtake_admit(q, e)) {
            q->overtaker = e->m->number > q->overtaker ? e->m->number : q->overtaker;
            return e;
        }
    }
    return NULL;
}

/* The list has a few ascending runs, so the search for a place goes on from the last one. */
void overtake_undo(struct send_queue *q)
{
    struct list sorted, *last = &sorted;
    list_init(&sorted);
    list_each_safe (at, &q->unsent) {
        const struct stream_message *m = entry_of(at)->m;
        if (!m || m->number > q->overtaker)
            break;
        if (last != &sorted && entry_of(last)->m->number > m->number)
            last = &sorted;
        while (last->next != &sorted && entry_of(last->next)->m->number < m->number)
            last = last->next;
        list_del(at);
        list_push_front(last, at);
        last = at;
    }
    list_splice(&sorted, &q->unsent);
    list_splice(&q->unsent, &sorted);
}
