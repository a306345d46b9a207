/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/lifetime.h"

#include <limits.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

enum {
    RETRY_PAUSE_MS = 5000,
    RETRY_FACTOR = 10, /* times the duration of an attempt, which holds up the other work of its thread */
};

static bool limit_is_reached(const json_t *record, const char *key, uint64_t since_ms, uint64_t now_ms)
{
    const uint64_t max_ms = (uint64_t)option_int(record, key);
    return max_ms && now_ms >= since_ms + max_ms;
}

bool lifetime_is_due(const struct lifetime *l, const json_t *record, uint64_t now_ms)
{
    return limit_is_reached(record, "connection_max_age", l->opened_ms, now_ms);
}

bool lifetime_is_over(const struct lifetime *l, const json_t *record, uint64_t now_ms)
{
    const uint64_t overdue_ms = (uint64_t)option_int(record, "connection_max_overdue");
    return limit_is_reached(record, "connection_max_age", l->opened_ms + overdue_ms, now_ms) ||
           limit_is_reached(record, "connection_max_idle", l->used_ms, now_ms);
}

uint64_t lifetime_retry_at_ms(const json_t *record, uint64_t began_ms, uint64_t now_ms)
{
    const uint64_t age_ms = (uint64_t)option_int(record, "connection_max_age");
    return now_ms + (age_ms && age_ms < RETRY_PAUSE_MS ? age_ms : RETRY_PAUSE_MS) +
           RETRY_FACTOR * (now_ms - began_ms);
}

bool lifetime_applies(const json_t *record)
{
    return json_object_get(record, "connection_max_age") != NULL;
}

/* The timeout also runs while a busy server reads nothing, so it is never below the request timeout. */
int tcp_user_timeout_ms(const json_t *record)
{
    const uint32_t least_ms = 1000 * (TCP_KEEPALIVE_IDLE_S + TCP_KEEPALIVE_PROBES * TCP_KEEPALIVE_INTERVAL_S);
    const uint32_t request_ms = option_request_ms(record);
    return (int)(request_ms < least_ms ? least_ms : request_ms < INT_MAX ? request_ms : INT_MAX);
}

void tcp_keepalive_set(int fd, const json_t *record)
{
    const struct {
        int level, name, value;
    } options[] = {{SOL_SOCKET, SO_KEEPALIVE, 1},
                   {IPPROTO_TCP, TCP_KEEPIDLE, TCP_KEEPALIVE_IDLE_S},
                   {IPPROTO_TCP, TCP_KEEPINTVL, TCP_KEEPALIVE_INTERVAL_S},
                   {IPPROTO_TCP, TCP_KEEPCNT, TCP_KEEPALIVE_PROBES},
                   {IPPROTO_TCP, TCP_USER_TIMEOUT, tcp_user_timeout_ms(record)}};
    for (size_t i = 0; i < sizeof options / sizeof options[0]; i++)
        (void)setsockopt(fd, options[i].level, options[i].name, &options[i].value, sizeof options[i].value);
}
