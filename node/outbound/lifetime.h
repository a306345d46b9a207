/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_LIFETIME_H
#define COVEY_OUTBOUND_LIFETIME_H

/* Limits how long a connection to a database or a web server lives. After a failover only a new connection
 * finds the new server, and firewalls drop idle connections without a reset. A connection that has reached
 * its age serves on until a successor works: a server may refuse new connections and still serve old ones. */

#include "node/outbound/outbound.h"
#include "node/schema/schema.h"

/* clang-format off */
#define LIFETIME_KEYS \
    SCHEMA_KEY("connection_max_age", DURATION, "when a connection is replaced, so that it follows a failover", \
        .def = "1m", .flags = SCHEMA_NO_LIMIT, .min = 1000, .max = 365 * 86400000ll), \
    SCHEMA_KEY("connection_max_overdue", DURATION, "how much longer that connection is kept while no new one works", \
        .def = "1h", .min = 0, .max = 365 * 86400000ll), \
    SCHEMA_KEY("connection_max_idle", DURATION, "when a connection that is not used is closed", \
        .def = "30s", .flags = SCHEMA_NO_LIMIT, .min = 1000, .max = 365 * 86400000ll)
/* clang-format on */

struct lifetime {
    uint64_t opened_ms, used_ms; /* monotonic */
};
/* Returns true if the connection has reached its age, and needs a successor. */
bool lifetime_is_due(const struct lifetime *l, const json_t *record, uint64_t now_ms);
/* Returns true if the connection has to end even without a successor. */
bool lifetime_is_over(const struct lifetime *l, const json_t *record, uint64_t now_ms);
/* Returns when to try again after a successor has failed. The attempt has lasted from `began_ms` until now.
 */
uint64_t lifetime_retry_at_ms(const json_t *record, uint64_t began_ms, uint64_t now_ms);
/* Returns true if the record's table has LIFETIME_KEYS. MQTT has sessions and its own keep alive instead. */
bool lifetime_applies(const json_t *record);

enum { TCP_KEEPALIVE_IDLE_S = 15, TCP_KEEPALIVE_INTERVAL_S = 5, TCP_KEEPALIVE_PROBES = 3 };
/* Returns how long data may stay unacknowledged: the value of TCP_USER_TIMEOUT. */
int tcp_user_timeout_ms(const json_t *record);
/* Makes the kernel end a TCP connection whose peer has vanished. */
void tcp_keepalive_set(int fd, const json_t *record);

#endif
