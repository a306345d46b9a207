/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_RAFT_ELECTION_TIMER_H
#define COVEY_CLUSTER_RAFT_ELECTION_TIMER_H

/* A server's knowledge of its leader, and the election timeout that follows from it. */

#include <stdint.h>

struct election_timer {
    uint32_t usual_ms;
    uint64_t leader; /* the last one heard from in this term; 0 after its connection has closed */
    uint64_t heard_ms;
    bool is_leader_gone;       /* its connection has closed */
    bool has_leader_stood;     /* for an election, so it leads no more */
    uint32_t leaderless_terms; /* since the last word of a leader */
};

static inline void election_timer_on_leader(struct election_timer *t, uint64_t leader, uint64_t now_ms)
{
    *t = (struct election_timer){.usual_ms = t->usual_ms, .leader = leader, .heard_ms = now_ms};
}

static inline void election_timer_on_term(struct election_timer *t)
{
    *t = (struct election_timer){.usual_ms = t->usual_ms, .leaderless_terms = t->leaderless_terms + 1};
}

static inline void election_timer_on_disconnect(struct election_timer *t, uint64_t id)
{
    if (id && id == t->leader)
        *t = (struct election_timer){.usual_ms = t->usual_ms, .is_leader_gone = true};
}

/* 0: no leader was heard within the usual timeout. */
static inline uint64_t election_timer_leader(const struct election_timer *t, uint64_t now_ms)
{
    return now_ms - t->heard_ms < t->usual_ms ? t->leader : 0;
}

/* The server is alive. True: it is the leader, and counts as heard. */
static inline bool election_timer_on_contact(struct election_timer *t, uint64_t id, uint64_t now_ms)
{
    const bool is_leader = id && id == election_timer_leader(t, now_ms) && !t->has_leader_stood;
    t->heard_ms = is_leader ? now_ms : t->heard_ms;
    return is_leader;
}

/* A pre-vote disturbs nobody, so it is repeated quickly. */
static inline uint32_t election_timer_pre_vote_ms(const struct election_timer *t)
{
    return t->usual_ms / 5;
}

/* An election waits for the voters' disks. Its timeout doubles with each term that finds no leader, five
 * times at most, for voters that do not report the delay of their commits. */
static inline uint32_t election_timer_candidate_ms(const struct election_timer *t)
{
    return election_timer_pre_vote_ms(t) << (t->leaderless_terms < 5 ? t->leaderless_terms : 5);
}

static inline uint32_t election_timer_follower_ms(const struct election_timer *t)
{
    uint32_t election_ms = election_timer_candidate_ms(t);
    if (t->is_leader_gone)
        return election_timer_pre_vote_ms(t);
    return election_ms > t->usual_ms ? election_ms : t->usual_ms;
}

#endif
