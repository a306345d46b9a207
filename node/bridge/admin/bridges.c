/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/admin/bridges.h"

#include "node/admin/env.h"
#include "node/admin/kit/alarms.h"
#include "node/admin/kit/json.h"
#include "node/admin/kit/ask.h"
#include "node/admin/metrics/exposition.h"
#include "node/core/settings.h"
#include "node/io/io.h"
#include "node/watch/inspect.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <semaphore.h>

enum { GRACE_MS = 30000 }; /* a broker that merely restarts is back within this time */

enum { ALARM_BRIDGE_DOWN, ALARM_BRIDGE_REFUSED, ALARM_BRIDGE_STALLED, ALARM_BRIDGE_ORPHANED };
const struct alarm_help bridge_alarms[] = {
    [ALARM_BRIDGE_DOWN] =
        {
            "Rules and bridges",
            "bridge_down/BRIDGE",
            LEVEL_WARNING,
            "A bridge has been disconnected for 30 seconds. Its outgoing messages wait on disk.",
            "Read the cause in `covey ctl bridges list`. Check the other broker, and the address and the "
            "credentials of the bridge.",
        },
    [ALARM_BRIDGE_REFUSED] =
        {
            "Rules and bridges",
            "bridge_refused/BRIDGE",
            LEVEL_WARNING,
            "A bridge is connected, but a broker has refused its subscriptions or messages for 30 seconds.",
            "Read the refusal in `covey ctl bridges list`. Allow the bridge's topics in the ACL of that "
            "broker, or correct the topics.",
        },
    [ALARM_BRIDGE_STALLED] =
        {
            "Rules and bridges",
            "bridge_stalled/BRIDGE",
            LEVEL_WARNING,
            "A bridge connects, but none of the messages that wait has crossed for 30 seconds.",
            "Read the last problem in the alarm. Check the log and the limits of the other broker.",
        },
    [ALARM_BRIDGE_ORPHANED] =
        {
            "Rules and bridges",
            "bridge_orphaned/BRIDGE",
            LEVEL_WARNING,
            "A bridge was removed or disabled while messages waited for it. They are deleted after "
            "mqtt.orphaned_queue_expiry.",
            "To send the messages, bring the bridge back, as with `covey ctl config undo bridges.BRIDGE`. To "
            "delete them now, run `covey ctl sessions discard '$bridge/BRIDGE'`.",
        },
    {0},
};

/* Returns for how long a side has finished none of the messages that wait for it. */
static uint64_t stalled_ms(const struct bridge_status *s, enum side to)
{
    const bool is_running = s->state != BRIDGE_STANDBY && s->state != BRIDGE_IDLE;
    return is_running && s->stalled_since_ms[to] ? mono_ms() - s->stalled_since_ms[to] : 0;
}

/* A bridge that reconnects all the time is never down for long, so its queue is watched as well. */
void bridges_alarms_check(struct alarms *a, const struct bridge_manager *m, uint64_t wall_ms)
{
    struct bridge_status s;
    const char *name;
    for (size_t i = 0; (name = bridge_manager_status_at(m, i, &s)); i++) {
        const bool is_down = s.state == BRIDGE_DISCONNECTED;
        if (*s.problem && mono_ms() - s.since_ms >= GRACE_MS) {
            alarm_on(a, wall_ms, &bridge_alarms[is_down ? ALARM_BRIDGE_DOWN : ALARM_BRIDGE_REFUSED], name,
                     "%s: %s", is_down ? "Messages wait on disk" : "A broker refuses", s.problem);
        } else if (stalled_ms(&s, SIDE_REMOTE) >= GRACE_MS || stalled_ms(&s, SIDE_LOCAL) >= GRACE_MS) {
            alarm_on(a, wall_ms, &bridge_alarms[ALARM_BRIDGE_STALLED], name,
                     "Messages wait, and none has crossed for half a minute: %s",
                     *s.last_problem ? s.last_problem : "no acknowledgement comes");
        }
    }
}

struct orphan_search {
    struct admin_env *env;
    uint64_t wall_ms;
};

/* A bridge that was removed while its node was stopped has not orphaned its queue. In a cluster, it differs
 * from a bridge in another node's file only in that nobody renews the session. */
static void on_queue(void *arg, const struct bridge_queue_info *q)
{
    enum { HOUR_MS = 3600000 };
    const struct orphan_search *s = arg;
    const struct admin_conf *conf = &s->env->conf;
    char name[BRIDGE_NAME_MAX + 1];
    if (q->is_connected || !q->messages || bridge_is_enabled(bridge_manager_record(conf->bridges, q->name)) ||
        (!q->is_orphaned && conf->cluster && q->offline_ms < 2ull * BRIDGE_SESSION_RENEW_MS))
        return;
    snprintf(name, sizeof name, "%.*s", (int)q->name.n, (const char *)q->name.p);
    alarm_on(&s->env->alarms, s->wall_ms, &bridge_alarms[ALARM_BRIDGE_ORPHANED], name,
             "%lld messages of a bridge that no node runs are deleted within %lld h", (long long)q->messages,
             (long long)(q->left_ms + HOUR_MS - 1) / HOUR_MS);
}

void bridges_orphans_check(struct admin_env *env, uint64_t wall_ms)
{
    bridge_queues_ask(env->conf.io, env->conf.node, on_queue, &(struct orphan_search){env, wall_ms});
}

json_t *bridges_why_part(const struct bridge_manager *m, struct bytes client_id)
{
    const size_t prefix_n = sizeof BRIDGE_ID_PREFIX - 1;
    struct bridge_status s;
    const char *name;
    for (size_t i = 0; client_id_is_bridge(client_id) && (name = bridge_manager_status_at(m, i, &s)); i++)
        if (bytes_eq(bytes_of(client_id.p + prefix_n, client_id.n - prefix_n), bytes_str(name)) &&
            (*s.problem || s.state == BRIDGE_IDLE || s.state == BRIDGE_PAUSED))
            return json_of_str(*s.problem                 ? s.problem
                               : s.state == BRIDGE_PAUSED ? "the bridge is paused"
                                                          : "the lazy bridge waits for more messages");
    return json_null();
}

void bridges_metrics_put(struct text *out, struct admin_env *env)
{
    static const struct exposition_column columns[] = {
        {"covey_bridge_connected", NULL, "1 while this node's bridge is connected to the other broker."},
        {"covey_bridge_out_messages_total", "success", "Messages for the other broker, by their outcome."},
        {NULL, "dropped", NULL},
        {"covey_bridge_in_messages_total", "success", "Messages from the other broker, by their outcome."},
        {NULL, "dropped", NULL},
        {"covey_bridge_retried_total", NULL, "Messages that were sent again after a refusal."},
        {"covey_bridge_throttled", NULL, "1 while a rate limit of the other broker slows the bridge."},
    };
    struct exposition_table t = {.label = "bridge", .columns = columns, .columns_n = array_len(columns)};
    struct bridge_status s;
    const char *name;
    for (size_t i = 0; (name = bridge_manager_status_at(env->conf.bridges, i, &s)); i++) {
        const struct relay_counts *c = &s.counts;
        const uint64_t v[] = {s.state == BRIDGE_CONNECTED || s.state == BRIDGE_SYNCING,
                              c->passed[SIDE_LOCAL],
                              c->dropped[SIDE_LOCAL],
                              c->passed[SIDE_REMOTE],
                              c->dropped[SIDE_REMOTE],
                              c->retried[SIDE_LOCAL] + c->retried[SIDE_REMOTE],
                              s.is_throttled};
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

uint32_t bridges_queue_length(struct io *io, const struct node *node, const char *client_id)
{
    struct queue_question q = {.client_id = client_id};
    sem_init(&q.is_answered, 0, 0);
    io_call(io, session_worker(io, node, bytes_str(client_id)), queue_measure, &q);
    while (sem_wait(&q.is_answered) != 0)
        ;
    sem_destroy(&q.is_answered);
    return q.length;
}

uint32_t bridges_queued_here(const struct admin_env *env, const char *name)
{
    char id[sizeof BRIDGE_ID_PREFIX + BRIDGE_NAME_MAX];
    snprintf(id, sizeof id, BRIDGE_ID_PREFIX "%s", name);
    return bridges_queue_length(env->conf.io, env->conf.node, id);
}
