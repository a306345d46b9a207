/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_OWN_TIME_H
#define COVEY_CORE_OWN_TIME_H

/* The node's own time: milliseconds since 1970, as the clock of the machine has them, until somebody sets
 * that clock. While the node runs its own time goes on with the monotonic clock, so a clock that is set ends
 * no session early and holds no will back. A shard's wall_ms is this time, and so are the times of sessions
 * and messages in the store.
 *
 * What is shown or read has the date (date.h). How far that is ahead (less than 0: behind) is in the store.
 * At the next start of the node its own time has gone on by the monotonic clock; and when the machine was
 * started since, by the machine's clock.
 *
 * In STORE_META, "clock": be64 own time when it was written | be64 ahead; "machine": be64 own time when the
 * machine was started | name of that start; "stamps": be64 by how much stamps (hlc.h) are ahead of the own
 * time; "downtime": be64 doubt_ms | be64 back_ms | be64 behind_ms, see state.h. */

#include "node/core/clock/state.h"
#include "proto/base/bytes.h"

struct node;
struct shard;
struct store_batch;
struct store_reader;

enum { OWN_TIME_RECORD_N = 16, DOWNTIME_RECORD_N = 24 };

static inline struct bytes own_time_key(void)
{
    return bytes_str("clock");
}

static inline struct bytes own_time_downtime_key(void)
{
    return bytes_str("downtime");
}

static inline struct bytes own_time_stamps_key(void)
{
    return bytes_str("stamps");
}

/* What the machine says. */
struct own_time_machine {
    uint64_t clock_ms;
    uint64_t mono_ms;   /* since its start */
    struct bytes start; /* a name of that start; n 0: not known */
};
enum { OWN_TIME_START_MAX = 40 };

/* At a start. The own time is never before the last confirmed one, even if the machine's clock is. What the
 * next start will want to know goes into b. */
struct own_time_start own_time_begin(struct store_reader *r, struct store_batch *b,
                                     const struct own_time_machine *m);
void own_time_record(uint8_t out[OWN_TIME_RECORD_N], uint64_t own_ms, int64_t ahead_ms);
void own_time_downtime_record(uint8_t out[DOWNTIME_RECORD_N], const struct time_correction *c,
                              int64_t behind_ms);

/* Gives the node the result of own_time_begin(). Call it before the store is loaded. */
void own_time_begun(struct node *n, const struct own_time_start *start);
/* Then stamps go on as before the start, by what the store has (n 0: nothing). */
void own_time_stamps_begin(struct node *n, struct bytes record);
/* On shard 0, now and then: has the clock of the machine been set? */
void own_time_look(struct shard *sh, uint64_t machine_ms);
/* On shard 0: notes when the node stops, so that its idle time does not count as downtime. */
void own_time_on_stop(struct shard *sh);

/* Any thread: how far the date is ahead, how far the machine's clock is, and how far the own time has gone
 * back since the start. */
int64_t own_time_ahead(const struct node *n);
int64_t own_time_machine_ahead(const struct node *n);
uint64_t own_time_back(const struct node *n);

/* Any thread: the date of a moment of the node's own time, and the other way; 0 stays 0. */
uint64_t own_time_shown(const struct node *n, uint64_t own_ms);
uint64_t own_time_of(const struct node *n, uint64_t date_ms);
/* The stamp of a moment of the node's own time, and the moment of a change with this stamp, or a later one.
 */
uint64_t own_time_stamp(const struct node *n, uint64_t own_ms);
uint64_t own_time_changed(const struct node *n, uint64_t stamp);
/* The date in this turn. */
uint64_t own_time_clock(const struct shard *sh);

#endif
