/* SPDX-License-Identifier: Apache-2.0 */
/* The functions of deliver.h that decide whether a queue takes one more message, and count a drop. */
#include "node/core/deliver.h"

#include "node/core/memory/pressure.h"
#include "node/core/note.h"
#include "node/core/queue/alarms.h"
#include "node/core/queue/long_queue.h"
#include "node/core/refusals.h"
#include "node/core/session/persist.h"

enum { QUEUE_DROP_ALARM_MS = 60000 };

bool deliver_lacks_memory(const struct session *s, uint64_t bytes, unsigned qos)
{
    if (!session_is_persistent(s))
        return !memory_admits(s->shard, bytes);
    return !qos && !memory_admits(s->shard, bytes - s->q->queued_bytes + s->q->transient_bytes);
}

/* The limit that the queue would exceed at this length and size. Nobody was promised a message with QoS 0,
 * and it would wait in memory. So it makes no queue long. */
static enum queue_limit limit_at(const struct session *s, const struct long_queue *watched, uint64_t len,
                                 uint64_t bytes, unsigned qos)
{
    const struct settings *set = s->shard->settings;
    const bool is_bridge = client_id_is_bridge(session_id(s));
    const uint64_t bytes_max = is_bridge ? set->bridge_queue_bytes_max : set->queue_bytes_max;
    const uint32_t len_max = is_bridge ? set->bridge_queue_len_max : set->queue_len_max;
    if (bytes_max && bytes > bytes_max)
        return QUEUE_LIMIT_BYTES;
    if (deliver_lacks_memory(s, bytes, qos))
        return QUEUE_LIMIT_MEMORY;
    if (!len_max || len <= len_max)
        return QUEUE_LIMIT_NONE;
    if (is_bridge || !qos || !set->is_queue_len_soft)
        return QUEUE_LIMIT_LEN;
    return long_queue_limit_at(s, watched, len, bytes);
}

static enum queue_limit limit_reached(const struct session *s, const struct long_queue *watched,
                                      const struct publication *p, unsigned qos)
{
    return limit_at(s, watched, s->q->queued + 1ull, s->q->queued_bytes + deliver_queued_size(p), qos);
}

bool deliver_queue_is_full(const struct session *s, const struct publication *p)
{
    return limit_reached(s, NULL, p, p->m.qos) != QUEUE_LIMIT_NONE;
}

bool deliver_queue_is_full_at(const struct session *s, uint64_t len, uint64_t bytes)
{
    return limit_at(s, NULL, len + 1, bytes + sizeof(struct msg), 1) != QUEUE_LIMIT_NONE;
}

/* Said once for a session; one message may find a great many queues full, and then not for all of them. */
void __attribute__((cold, noinline)) deliver_refuse_full(struct publication *p, struct session *s)
{
    struct shard *sh = s->shard;
    char id[LOG_ESCAPED_MAX];
    uint64_t n = ++sh->counters.v[C_DROPPED_QUEUE_FULL];
    if (!s->dropped++ && (n < 1000 || refusal_is_told(n)))
        LOG(sh->node->conf.log, LOG_NOTICE,
            "queue full client_id=\"%s\" messages=%u bytes=%llu what=\"new ones are dropped\"",
            log_escape(id, session_id(s)), s->q->queued, (unsigned long long)s->q->queued_bytes);
    note_drop(s, p, JOURNAL_QUEUE_FULL);
}

bool __attribute__((noinline)) deliver_features_refuse(struct publication *p, struct session *s, size_t bytes)
{
    struct told_enqueue t = {.session = s, .bytes = bytes};
    if (points_ask_enqueue(s->shard, &t) != ANSWER_REFUSED)
        return false;
    COUNT(s->shard, DROPPED_QUEUE_FULL);
    s->dropped++;
    TELL(s->shard, dropped, .why = JOURNAL_QUEUE_FULL, .session = s, .m = &p->m, .message = p,
         .text = t.text);
    return true;
}

static void client_drop_note(struct session *s, enum queue_limit limit)
{
    if (long_queue_is_active(s, long_queue_watch(s))) {
        queue_alarm_raise(s, limit == QUEUE_LIMIT_LEN ? QUEUE_ALARM_CAPPED : QUEUE_ALARM_FULL, limit,
                          QUEUE_DROP_ALARM_MS);
    } else if (!s->conn && session_is_persistent(s)) {
        s->is_dormant = 1;
        persist_session(s);
    }
}

bool deliver_limits_refuse(struct publication *p, struct session *s, unsigned qos)
{
    const bool is_watched = qos && !s->is_dormant && !client_id_is_bridge(session_id(s));
    enum queue_limit limit = limit_reached(s, is_watched ? long_queue_watch(s) : NULL, p, qos);
    if (limit != QUEUE_LIMIT_NONE && queue_make_room(s))
        limit = limit_reached(s, NULL, p, qos);
    if (limit == QUEUE_LIMIT_NONE) {
        if (is_watched)
            long_queue_count_in(s, deliver_queued_size(p));
        return false;
    }
    if (is_watched)
        client_drop_note(s, limit);
    deliver_refuse_full(p, s);
    return true;
}
