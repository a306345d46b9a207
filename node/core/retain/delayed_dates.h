/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_DELAYED_DATES_H
#define COVEY_CORE_DELAYED_DATES_H

/* Applies a correction of the downtime (node/core/clock/date.h) to delayed messages: one from before the
 * node's start keeps its date, and a newer one its delay. Since a message's key is its time, it moves to
 * another key. Shard 0 remembers the original times while corrections are possible. */

#include "proto/base/bytes.h"

struct delayed;
struct shard;

void delayed_dates_load(struct shard *sh);
void delayed_dates_fini(struct delayed *d);
/* Any shard: it has put a message with this key. */
void delayed_dates_on_put(struct shard *sh, struct bytes key);
void delayed_dates_on_correction(struct shard *sh);
/* Moves some messages, but none that is being published. */
void delayed_dates_tick(struct shard *sh, bool (*is_under_way)(const struct delayed *d, struct bytes key));
/* Whether a message whose key is due has to wait all the same. */
bool delayed_dates_hold(const struct shard *sh, struct bytes key);

#endif
