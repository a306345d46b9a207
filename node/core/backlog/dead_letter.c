/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/dead_letter.h"

#include <stdlib.h>

#include "node/core/backlog/backlog.h"
#include "node/core/publication_route.h"
#include "node/core/refusals.h"
#include "proto/base/mem.h"

static void job_drop(struct group_backlog *b, const struct msg *job, uint32_t attempts)
{
    struct shard *sh = b->shard;
    char id[LOG_ESCAPED_MAX], topic[LOG_ESCAPED_MAX];
    if (refusal_is_told(++sh->counters.v[C_DROPPED_ATTEMPTS]))
        LOG(sh->node->conf.log, LOG_WARNING, "job dropped backlog=\"%s\" topic=\"%s\" attempts=%u",
            log_escape(id, backlog_id(b)), log_escape(topic, msg_topic(job)), attempts);
}

/* A job that is a dead letter itself is dropped: it could fail without end. */
void dead_letter_publish(struct group_backlog *b, const struct msg *job, const struct group_settings *set,
                         uint32_t attempts)
{
    struct shard *sh = b->shard;
    const struct bytes prefix = bytes_str(set->dead_letter_topic);
    struct publication p = {.m = msg_view(job, sh->wall_ms), .by = b->session};
    const size_t n = (size_t)prefix.n + 1 + p.m.topic.n;
    uint8_t *topic = mem_alloc(n), *at = bytes_put(topic, prefix);
    enum topic_verdict verdict;
    *at++ = '/';
    bytes_put(at, p.m.topic);
    const bool is_dead_letter = bytes_starts(p.m.topic, bytes_of(topic, prefix.n + 1));
    p.m.topic = bytes_of(topic, (uint32_t)n);
    p.m.retain = p.m.has_expiry = false;
    const struct match *match =
        prefix.n && n <= UINT16_MAX && !is_dead_letter ? subs_match(&sh->subs, p.m.topic, &verdict) : NULL;
    if (match) {
        COUNT(sh, JOBS_DEAD_LETTERED);
        publication_route(sh, &p, match);
    } else {
        job_drop(b, job, attempts);
    }
    publication_fini(sh, &p);
    free(topic);
}
