/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_OWN_TIME_H
#define COVEY_CORE_OWN_TIME_H

/* The node's own time: milliseconds since 1970, as the clock of the machine has them, until somebody sets
 * that clock. While the node runs its own time goes on with the monotonic clock, so a clock that is set ends
 * no session early and holds no will back. A shard's wall_ms is this time, and so are the times of sessions
 * and messages in the store.
 *
 * How far the machine's clock is ahead (less than 0: behind) is noted, and is in the store. At the next start
 * of the node its own time has gone on by the monotonic clock; and when the machine was started since, by the
 * machine's clock. What is shown, is read, or goes to others has the machine's time.
 *
 * In STORE_META, "clock": be64 own time when it was written | be64 ahead; "machine": be64 own time when the
 * machine was started | name of that start; "stamps": be64 by how much stamps (hlc.h) are ahead of the own
 * time. */

#include "proto/base/bytes.h"

struct node;
struct shard;
struct store_batch;
struct store_reader;

enum { OWN_TIME_RECORD_N = 16 };

static inline struct bytes own_time_key(void)
{
    return bytes_str("clock");
}

/* What the machine says. */
struct own_time_machine {
    uint64_t clock_ms;
    uint64_t mono_ms;   /* since its start */
    struct bytes start; /* a name of that start; n 0: not known */
};
enum { OWN_TIME_START_MAX = 40 };

/* At a start, by what the store has: the node's own time, and *ahead_ms. It never goes back, even if the
 * machine began with a clock that did. What the next start will want to know goes into b. */
uint64_t own_time_begin(struct store_reader *r, struct store_batch *b, const struct own_time_machine *m,
                        int64_t *ahead_ms);
void own_time_record(uint8_t out[OWN_TIME_RECORD_N], uint64_t own_ms, int64_t ahead_ms);

/* Before the shards run. */
void own_time_begun(struct node *n, int64_t ahead_ms);
/* Then stamps go on as before the start, by what the store has (n 0: nothing). */
static inline struct bytes own_time_stamps_key(void)
{
    return bytes_str("stamps");
}
void own_time_stamps_begin(struct node *n, struct bytes record);
/* How far the clock of the machine is ahead. */
int64_t own_time_ahead(const struct node *n);
void own_time_ahead_set(struct node *n, int64_t ahead_ms);
/* On shard 0, now and then: has the clock of the machine been set? */
void own_time_look(struct shard *sh, uint64_t machine_ms);

/* Any thread: a moment of the node's own time by the clock of the machine, and the other way; 0 stays 0. */
uint64_t own_time_shown(const struct node *n, uint64_t own_ms);
uint64_t own_time_of(const struct node *n, uint64_t machine_ms);
/* The stamp of a moment of the node's own time, and the moment of a change with this stamp, or a later one.
 */
uint64_t own_time_stamp(const struct node *n, uint64_t own_ms);
uint64_t own_time_changed(const struct node *n, uint64_t stamp);
/* What the clock of the machine says in this turn. */
uint64_t own_time_clock(const struct shard *sh);

#endif
