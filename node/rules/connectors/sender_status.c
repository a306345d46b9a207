/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/sender_status.h"

#include "proto/base/clock.h"

#include <string.h>

enum { LOG_INTERVAL_MS = 10000 };

const char *connector_state_name(enum connector_state state)
{
    static const char *const names[] = {[CONNECTOR_CONNECTING] = "connecting",
                                        [CONNECTOR_CONNECTED] = "connected",
                                        [CONNECTOR_DISCONNECTED] = "disconnected",
                                        [CONNECTOR_STANDBY] = "standby"};
    return names[state];
}

void sender_monitor_state_set(struct sender_monitor *m, enum connector_state state, const char *error)
{
    pthread_mutex_lock(&m->lock);
    m->status.since_ms = state == m->status.state ? m->status.since_ms : mono_ms();
    m->status.state = state;
    snprintf(m->status.error, sizeof m->status.error, "%s", error);
    pthread_mutex_unlock(&m->lock);
}

void sender_monitor_renewal_set(struct sender_monitor *m, const char *error)
{
    pthread_mutex_lock(&m->lock);
    snprintf(m->status.renewal_error, sizeof m->status.renewal_error, "%s", error);
    pthread_mutex_unlock(&m->lock);
}

void sender_monitor_inflight_set(struct sender_monitor *m, uint32_t n)
{
    pthread_mutex_lock(&m->lock);
    m->status.inflight = n;
    pthread_mutex_unlock(&m->lock);
}

void sender_monitor_failure_add(struct sender_monitor *m, const struct send_job *job)
{
    const bool is_rejected = job->result == SEND_REJECTED;
    const struct bytes rule = job->request.rule;
    struct sender_failure *f = is_rejected ? m->status.failures : m->status.retries;
    uint32_t *n = is_rejected ? &m->status.failures_n : &m->status.retries_n;
    m->rejected_unlogged += is_rejected;
    pthread_mutex_lock(&m->lock);
    if (is_rejected || !*n || strcmp(f->error, job->error) != 0) {
        memmove(f + 1, f, sizeof *f * (SENDER_FAILURES_KEPT - 1));
        *n += *n < SENDER_FAILURES_KEPT;
    }
    f->at_ms = wall_ms();
    snprintf(f->error, sizeof f->error, "%s", job->error);
    snprintf(f->rule, sizeof f->rule, "%.*s", (int)rule.n, rule.n ? (const char *)rule.p : "");
    pthread_mutex_unlock(&m->lock);
}

void sender_monitor_get(struct sender_monitor *m, struct sender_status *out)
{
    pthread_mutex_lock(&m->lock);
    *out = m->status;
    pthread_mutex_unlock(&m->lock);
}

/* ---- the log ---------------------------------------------------------------------------------------- */

static void state_log(struct sender_monitor *m)
{
    char escaped[LOG_ESCAPED_MAX];
    const struct sender_status *s = &m->status;
    if (s->state != CONNECTOR_DISCONNECTED) {
        if (m->is_wait_logged)
            LOG(m->log, LOG_NOTICE, "action goes on action=%.*s", (int)m->action.n,
                (const char *)m->action.p);
        m->is_wait_logged = false;
        return;
    }
    if ((m->is_wait_logged && strcmp(m->logged_wait, s->error) == 0) || mono_ms() < m->next_wait_ms)
        return;
    LOG(m->log, LOG_WARNING, "action waits action=%.*s why=\"%s\"", (int)m->action.n,
        (const char *)m->action.p, log_escape(escaped, bytes_str(s->error)));
    memcpy(m->logged_wait, s->error, sizeof m->logged_wait);
    m->is_wait_logged = true;
    m->next_wait_ms = mono_ms() + LOG_INTERVAL_MS;
}

/* Logs the number of rejected requests with the reason of the latest. */
static void rejections_log(struct sender_monitor *m)
{
    char escaped[LOG_ESCAPED_MAX];
    if (!m->rejected_unlogged || mono_ms() < m->next_rejected_ms)
        return;
    LOG(m->log, LOG_WARNING, "action gives up action=%.*s messages=%llu why=\"%s\"", (int)m->action.n,
        (const char *)m->action.p, (unsigned long long)m->rejected_unlogged,
        log_escape(escaped, bytes_str(m->status.failures[0].error)));
    m->rejected_unlogged = 0;
    m->next_rejected_ms = mono_ms() + LOG_INTERVAL_MS;
}

void sender_monitor_log(struct sender_monitor *m)
{
    state_log(m);
    rejections_log(m);
}

/* ---- lifecycle -------------------------------------------------------------------------------------- */

void sender_monitor_init(struct sender_monitor *m, struct log_sink *log, struct bytes action)
{
    *m = (struct sender_monitor){.log = log, .action = action};
    pthread_mutex_init(&m->lock, NULL);
}

void sender_monitor_fini(struct sender_monitor *m)
{
    m->next_rejected_ms = 0;
    rejections_log(m);
    pthread_mutex_destroy(&m->lock);
}
