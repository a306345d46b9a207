/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_SENDER_STATUS_H
#define COVEY_RULES_CONNECTORS_SENDER_STATUS_H

/* The state and the latest failures of a sender, for the API and the log. The sender's thread writes them,
 * and any thread may read them. */

#include "node/rules/connectors/connector.h"
#include "node/rules/engine/rule.h"
#include "proto/base/log.h"

#include <pthread.h>

enum { SENDER_FAILURES_KEPT = 10 };

enum connector_state {
    CONNECTOR_CONNECTING,
    CONNECTOR_CONNECTED,
    CONNECTOR_DISCONNECTED,
    CONNECTOR_STANDBY, /* only for a source: another node of the cluster runs it */
};
const char *connector_state_name(enum connector_state state);

struct sender_failure {
    uint64_t at_ms; /* wall clock */
    char error[CONNECTOR_ERROR_MAX];
    char rule[RULE_ID_MAX + 1]; /* the rule that made the request; empty for the request of a fallback */
};
struct sender_status {
    enum connector_state state;
    uint64_t since_ms;                       /* monotonic time of the last change of `state` */
    char error[CONNECTOR_ERROR_MAX];         /* the reason for CONNECTOR_DISCONNECTED */
    char renewal_error[CONNECTOR_ERROR_MAX]; /* see struct renewal */
    uint32_t inflight;
    struct sender_failure failures[SENDER_FAILURES_KEPT]; /* the latest rejections, newest first */
    uint32_t failures_n;
    /* The latest reasons for a retry, newest first. A reason that repeats only gets a new time. */
    struct sender_failure retries[SENDER_FAILURES_KEPT];
    uint32_t retries_n;
};

struct sender_monitor {
    pthread_mutex_t lock; /* guards `status` */
    struct sender_status status;
    struct log_sink *log;
    struct bytes action;                     /* the id; borrowed */
    char logged_wait[CONNECTOR_ERROR_MAX];   /* the reason in the last line "action waits" */
    bool is_wait_logged;                     /* no line "action goes on" has followed that line */
    uint64_t rejected_unlogged;              /* rejections since the last line "action gives up" */
    uint64_t next_wait_ms, next_rejected_ms; /* monotonic; the earliest times of the next such lines */
};
void sender_monitor_init(struct sender_monitor *m, struct log_sink *log, struct bytes action);
void sender_monitor_fini(struct sender_monitor *m); /* logs the remaining rejections */
void sender_monitor_state_set(struct sender_monitor *m, enum connector_state state, const char *error);
void sender_monitor_renewal_set(struct sender_monitor *m, const char *error);
void sender_monitor_inflight_set(struct sender_monitor *m, uint32_t n);
/* Adds a rejected job to status.failures, and any other to status.retries. */
void sender_monitor_failure_add(struct sender_monitor *m, const struct send_job *job);
/* Logs what has changed, each kind of line at most every ten seconds. Call about once a second or more. */
void sender_monitor_log(struct sender_monitor *m);
void sender_monitor_get(struct sender_monitor *m, struct sender_status *out);

#endif
