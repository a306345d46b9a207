/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_SESSION_LOAD_H
#define COVEY_CORE_SESSION_LOAD_H

/* Reads stored sessions and their subscriptions, but no messages. */

#include <stdint.h>

#include "proto/base/err.h"
#include "storage/batch.h"

struct node;
struct partition;

/* The node's own, each into its home shard. Damaged records are skipped and logged. ERR_CORRUPT: the sessions
 * or their subscriptions cannot be read. */
MUST_USE enum err sessions_load(struct node *n, uint64_t *number_max);

/* How far the sessions of a partition are loaded. Begins as zeros. The rows must not change meanwhile. */
struct sessions_load {
    struct loaded_session *v; /* by number */
    uint32_t n, cap;
    uint8_t sub_key[STORE_KEY_MAX]; /* of the next subscription */
    uint32_t sub_key_n;             /* 0: there is none */
    bool is_after_damage;
    bool is_done;
};

/* Loads the next sessions of a replicated partition, until *work is used up. ERR_CORRUPT: a record is damaged
 * that may not be skipped. */
MUST_USE enum err sessions_load_slice(struct partition *p, struct sessions_load *load, int32_t *work);
/* The loaded session with this number, or NULL. */
struct session *sessions_load_find(const struct partition *p, const struct sessions_load *load,
                                   uint64_t number);
void sessions_load_fini(struct sessions_load *load);

#endif
