/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_WAVE_H
#define COVEY_CORE_WAVE_H

/* What concerns a great many sessions of a shard, done piece by piece, so that its other clients do not wait:
 * a message to sessions that are away, the end of sessions whose time is over, the subscriptions of a
 * client that had thousands.
 *
 * Pieces follow as fast as the store takes what they leave to be written, and no faster, so that its batches
 * stay small. A message that comes meanwhile for the same topic goes behind: the order is kept
 * [MQTT-4.6.0-5]. Who publishes more of them than the shard has out is not read for a while.
 *
 * A publisher waits for its acknowledgement until all have the message. One whose packet id is stored with it
 * does not, since after a crash it would not send it again for those that are left: the message is stored as
 * a handoff (handoff.h) of the shard to itself, with who has it, and goes on after the next start. */

#include <stdint.h>

struct match;
struct publication;
struct session;
struct shard;
struct waves;

/* Subscribers of a filter, and sessions that are away: with fewer all are served at once. */
enum { WAVE_MIN = 4000 };
enum { WAVE_NUMBER_MAX = 1 << 30 /* numbers begin anew soon */ };

void waves_init(struct waves *w);
void waves_fini(struct shard *sh);

/* True: the message goes to this shard's plain subscribers in pieces, and counts as received. */
bool wave_takes(struct shard *sh, struct publication *p, const struct match *match);
/* Its publisher has to wait when messages to very many wait in one of these shards. */
void waves_pace(struct shard *sh, const struct publication *p, uint64_t shards);
/* The session is about to be imported: it gets at once what is on its way to it. */
void waves_give(struct session *s);
/* Ends the subscriptions of a session that ends: now, or from now on. None of them gets anything more. */
void wave_subs_end(struct session *s);
/* Works off the timers of sessions that are due. */
void wave_timers(struct shard *sh);
/* The store has taken what was there: on with it. */
void waves_on_sealed(struct shard *sh);

#endif
