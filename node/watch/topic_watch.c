/* SPDX-License-Identifier: Apache-2.0 */
#include "node/watch/topic_watch.h"

#include "node/auth/jwt.h"
#include "node/core/clock/own_time.h"
#include "node/core/publication.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/watch/topic_metrics.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static size_t size_of(const struct seen_message *m)
{
    return sizeof *m + m->client_id.n + m->username.n + m->payload.n;
}

struct seen_message *seen_message_new(const struct seen_message *from)
{
    struct seen_message *m = mem_alloc(size_of(from));
    *m = *from;
    m->client_id.p = m->text;
    m->username.p = m->client_id.p + m->client_id.n;
    m->payload.p = m->username.p + m->username.n;
    bytes_put(bytes_put(bytes_put(m->text, from->client_id), from->username), from->payload);
    return m;
}

struct seen_message *recent_messages_pop(struct recent_messages *h)
{
    struct seen_message *m = h->first;
    if (!m)
        return NULL;
    h->first = m->next;
    h->last = h->first ? h->last : NULL;
    h->n--;
    h->bytes -= size_of(m);
    return m;
}

void recent_messages_push(struct recent_messages *h, struct seen_message *m)
{
    while (h->first && (h->n == RECENT_MESSAGES_MAX || h->bytes + size_of(m) > RECENT_BYTES_MAX))
        free(recent_messages_pop(h));
    m->next = NULL;
    *(h->last ? &h->last->next : &h->first) = m;
    h->last = m;
    h->n++;
    h->bytes += size_of(m);
    h->pushed++;
}

void recent_messages_fini(struct recent_messages *h)
{
    while (h->first)
        free(recent_messages_pop(h));
}

void topic_watch_offer(const struct shard *sh, struct topic_watch *first, const struct publication *p)
{
    struct topic_watch *w = first;
    while (w && !bytes_eq(w->topic, p->m.topic))
        w = w->next;
    if (!w)
        return;
    struct seen_message m = {.at_ms = own_time_clock(sh),
                             .payload_size = p->m.payload.n,
                             .payload = p->m.payload,
                             .qos = p->m.qos,
                             .retain = p->m.retain};
    if (m.payload.n > RECENT_PAYLOAD_MAX)
        m.payload.n = RECENT_PAYLOAD_MAX;
    if (p->by) {
        m.client_id = session_id(p->by);
        m.username = jwt_name_shown(bytes_str(p->by->username));
    }
    recent_messages_push(&w->recent, seen_message_new(&m));
}

void topic_watch_attach(struct shard *sh, void *watch)
{
    struct topic_watch *w = watch, **first = &topic_metrics_loans(sh)->watches;
    w->next = *first;
    *first = w;
    topic_metrics_listen(sh);
}

void topic_watch_detach(struct shard *sh, void *watch)
{
    struct topic_watch **at = &topic_metrics_loans(sh)->watches;
    while (*at != watch)
        at = &(*at)->next;
    *at = (*at)->next;
    topic_metrics_listen(sh);
}
