/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SIM_CLIENT_H
#define COVEY_SIM_CLIENT_H

/* Simulated clients that follow the protocol, and the promises they are judged by: each message that was
 * acknowledged reaches every session that had confirmed a matching subscription before it was
 * sent; QoS 2 never twice; the order of a publisher's messages on a topic; nothing that no subscription asked
 * for. */

#include "tests/sim/world.h"

enum { CLIENTS = 5, TOPICS = 4, FILTERS = 6, OPEN_MAX = 12 };

/* What the judge lets pass because of a clean start. */
enum excuse {
    EXCUSED_STORED_SESSION,
    EXCUSED_DEATH,
    EXCUSED_DOUBLE,
    UNJUDGED_NO_CONNACK,
    UNJUDGED_DISCARDED,
    UNJUDGED_ENDED,
    EXCUSES
};

struct sim_totals {
    uint64_t acked;
    uint64_t judged;       /* pairs of an acknowledged message and a subscriber */
    uint64_t clean_starts; /* with a CONNACK */
    uint64_t excused[EXCUSES];
};

struct sim;

struct sim *sim_new(uint64_t seed, struct world_size size);
void sim_free(struct sim *s);
struct world *sim_world(struct sim *s);

/* Commits fail with this chance in per cent, until the drain. */
void sim_faults(struct sim *s, unsigned commit_percent);
/* Until the nodes are linked, without clients. */
void sim_gather(struct sim *s);
/* One step: every client does something at random, the world moves on. */
void sim_step(struct sim *s);
/* No more faults and no new messages; all persistent clients return and everything flows until nothing moves.
 */
void sim_drain(struct sim *s);
/* NULL: every promise was kept. Otherwise which one was not. */
const char *sim_verdict(const struct sim *s);
/* The node crashes; clients find their connections gone. */
void sim_crash(struct sim *s, uint32_t node, uint32_t shards);
/* Every client reads what has come. */
void sim_read_all(struct sim *s);
/* Call it before a node dies. A leader loses the rows that it has applied but not synced, and for a moment no
 * replica shows a deletion that is committed. */
void judge_note_discards(struct sim *s);
/* A random fault of a cluster, or the end of one (trouble.c). */
void sim_trouble(struct sim *s);
/* Everybody is up again, everything heals. */
void sim_trouble_end(struct sim *s);
/* Sessions of MQTT 5 live so long without a connection; a client that is away for half of it starts clean. */
void sim_expiry(struct sim *s, uint32_t expiry_s);
/* Up to three clients connect without a client id. Those that return to their session use the assigned one.
 */
void sim_drop_ids(struct sim *s);
/* Faults with a beginning and an end, by their names: a list with commas (plan.c). False: no such name. */
bool sim_plan(struct sim *s, const char *names);
void sim_totals_add(struct sim_totals *sum, const struct sim *s);
void sim_totals_print(const struct sim_totals *t);
uint64_t sim_acked(const struct sim *s);
uint64_t sim_delivered(const struct sim *s);

#endif
