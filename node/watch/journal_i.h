/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_WATCH_JOURNAL_I_H
#define COVEY_WATCH_JOURNAL_I_H

/* Between the files of the journal. */

#include "node/watch/journal.h"
#include "node/core/shard_i.h"

enum { JOURNAL_AGAIN_N = 256 /* a power of two */ };

struct journal_bytes {
    uint8_t *p;
    uint64_t first; /* of the oldest record, counted from the beginning of time */
    uint64_t next;  /* where the next one goes */
};

struct journal_seen {
    uint64_t hash;
    uint64_t at;
};

struct journal_watch;

/* Of a shard. What the rings take is allocated when the first record comes. */
struct journal {
    uint64_t bytes; /* as it is made; follows settings.journal_bytes */
    uint64_t cap;   /* of a ring, a power of two */
    struct journal_bytes rings[JOURNAL_RINGS];
    struct journal_seen *seen; /* the latest records, by hash */
    uint64_t last;             /* where the record stands that was written or counted last */
    /* For what may come as often as messages do: a hash of what happens stands for its record, so that
     * counting it again costs a few instructions. */
    struct journal_seen again[JOURNAL_AGAIN_N];
    /* The connection whose credentials have just been rejected, and the user name that it gave. */
    const struct conn *rejected;
    char rejected_username[JOURNAL_ORIGIN_MAX + 1];
    uint32_t watches_n;
    struct journal_watch *watches[JOURNAL_WATCHES_MAX];
};

static inline struct journal *journal_of(const struct shard *sh)
{
    return sh->points.state[FEATURE_JOURNAL];
}

struct journal_note {
    enum journal_what what;
    struct bytes client;
    struct bytes topic;
    struct bytes address, username;
    struct bytes edge; /* see journal_edge_of() */
    const char *text;  /* NULL: the event's own */
    uint64_t peers;
    uint32_t detail;
    unsigned qos;
};
/* The node of a connection that comes through a tunnel; else empty. c may be NULL. */
struct bytes journal_edge_of(const struct conn *c);
void journal_put(struct shard *sh, const struct journal_note *n);

#endif
