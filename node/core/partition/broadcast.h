/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_BROADCAST_H
#define COVEY_CORE_PARTITION_BROADCAST_H

/* A broadcast is a message for more subscribers of a partition than one slice serves (slices.h). Each session
 * gets it as if it had been delivered at once: a session catches up on all broadcasts before it gets a later
 * message, and before its subscriptions change. So other messages need not wait for a broadcast.
 *
 * With QoS 1 and 2 the message is stored as a row, and its publisher waits for that commit only. Each batch
 * lists the sessions that it gives the message to, so the next leader serves exactly the others. A session
 * that is listed for one broadcast has had the earlier ones too.
 *
 *     STORE_META  "broadcast/" | be64 number                     u8 1 if it is a repeat | the message
 *                 "broadcast/" | be64 number | be64 a later one  be64 numbers of sessions that are served */

#include "proto/base/err.h"

#include <stdint.h>

#define BROADCAST_PREFIX "broadcast/"

struct partition;
struct pick;
struct publication;
struct session;
struct sessions_load;

/* To the sessions of a partition that this shard leads: the member that the pick names, or the plain
 * subscribers, at once or as a broadcast. */
void deliver_to_partition(struct partition *to, struct publication *p, const struct pick *pick);
/* Gives a session, local or not, the broadcasts that it has yet to get. */
void broadcasts_catch_up(struct session *s);

/* Whether broadcasts_step() has something to do now. */
bool broadcasts_are_due(const struct partition *p);
void broadcasts_step(struct partition *p);
/* Adds the lists of served sessions to the batch that is about to be sealed. */
void broadcasts_seal(struct partition *p);

/* Stores those with QoS 0 too, for a handover. */
void broadcasts_spill(struct partition *p);
/* Whether the next leader could go on with all of them. */
bool broadcasts_are_stored(const struct partition *p);
/* Whether one is unfinished that came at time_ms (monotonic) or before. */
bool broadcasts_have_older(const struct partition *p, uint64_t time_ms);

/* The last row that was loaded. Begins as zeros. */
struct broadcasts_load {
    uint64_t number, list;
    bool is_done;
};
/* Loads the next rows, after all sessions, until *work is used up. */
MUST_USE enum err broadcasts_load_slice(struct partition *p, struct broadcasts_load *load,
                                        const struct sessions_load *sessions, int32_t *work);
/* Frees them; their rows stay. */
void broadcasts_drop(struct partition *p);

#endif
