/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/bridges.h"

#include "node/admin/kit/alarms.h"
#include "node/admin/metrics/exposition.h"
#include "node/io/io.h"
#include "node/watch/inspect.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <semaphore.h>

enum { GRACE_MS = 30000 }; /* a broker that merely restarts is back within this time */

void bridges_alarms_check(struct alarms *a, const struct bridge_manager *m, uint64_t wall_ms)
{
    struct bridge_status s;
    char alarm[ALARM_NAME_MAX];
    const char *name;
    for (size_t i = 0; (name = bridge_manager_status_at(m, i, &s)); i++) {
        if (!*s.problem || mono_ms() - s.since_ms < GRACE_MS)
            continue;
        const bool is_down = s.state == BRIDGE_DISCONNECTED;
        snprintf(alarm, sizeof alarm, "%s/%s", is_down ? "bridge_down" : "bridge_refused", name);
        alarm_on(a, wall_ms, alarm, "%s: %s", is_down ? "Messages wait on disk" : "A broker refuses",
                 s.problem);
    }
}

void bridges_metrics_put(struct text *out, const struct bridge_manager *m)
{
    static const struct exposition_column columns[] = {
        {"covey_bridge_connected", NULL, "1 while this node's bridge is connected to the other broker."},
        {"covey_bridge_out_messages_total", "success", "Messages for the other broker, by their outcome."},
        {NULL, "dropped", NULL},
        {"covey_bridge_in_messages_total", "success", "Messages from the other broker, by their outcome."},
        {NULL, "dropped", NULL},
        {"covey_bridge_retried_total", NULL, "Messages that were sent again after a refusal."},
    };
    struct exposition_table t = {.label = "bridge", .columns = columns, .columns_n = array_len(columns)};
    struct bridge_status s;
    const char *name;
    for (size_t i = 0; (name = bridge_manager_status_at(m, i, &s)); i++) {
        const struct relay_counts *c = &s.counts;
        const uint64_t v[] = {s.state == BRIDGE_CONNECTED || s.state == BRIDGE_SYNCING,
                              c->passed[SIDE_LOCAL],
                              c->dropped[SIDE_LOCAL],
                              c->passed[SIDE_REMOTE],
                              c->dropped[SIDE_REMOTE],
                              c->retried[SIDE_LOCAL] + c->retried[SIDE_REMOTE]};
        memcpy(exposition_row_add(&t, name), v, sizeof v);
    }
    exposition_table_put(out, &t);
}

struct queue_question {
    const char *client_id;
    uint32_t length;
    sem_t is_answered;
};

static void queue_measure(struct shard *sh, void *arg)
{
    struct queue_question *q = arg;
    struct inspect_buf buf = {0};
    size_t at = 0;
    (void)inspect_session(sh, bytes_str(q->client_id), &buf);
    const struct inspect_session *s = inspect_next(&buf, &at);
    q->length = s ? s->queued + s->inflight : 0;
    inspect_buf_fini(&buf);
    sem_post(&q->is_answered);
}

uint32_t bridges_queue_length(struct io *io, uint32_t worker, const char *client_id)
{
    struct queue_question q = {.client_id = client_id};
    sem_init(&q.is_answered, 0, 0);
    io_call(io, worker, queue_measure, &q);
    while (sem_wait(&q.is_answered) != 0)
        ;
    sem_destroy(&q.is_answered);
    return q.length;
}
