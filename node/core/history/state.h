/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_STATE_H
#define COVEY_CORE_HISTORY_STATE_H

/* A history is the queue of a session with the id $history/NAME, which no client can use. Each message has
 * its position in the place of two Subscription Identifiers. Positions rise along the queue.
 * docs/internals/histories.md has the design. */

#include "node/core/history/date.h"
#include "node/core/history/definition.h"
#include "node/core/history/holes.h"
#include "node/core/partition/endpoint.h"
#include "node/core/session/session.h"
#include "proto/base/buffer.h"
#include "proto/record/record.h"

/* It lives as long as its session. */
struct history {
    struct list link;
    struct session *session;
    struct record_history stored;
    struct buffer holes;          /* the memory of stored.holes */
    uint64_t serial;              /* no other history of this shard has had it */
    uint64_t newest;              /* the position of the last message or hole */
    uint64_t recorded, newest_ms; /* the position and the created_ms of the last message */
    uint32_t offset; /* of its first position in each millisecond, which tells it from other histories */
    struct history_date newest_date;
    uint64_t committed; /* the position of the last message in the store */
    uint64_t unstored_bytes;
    uint64_t flush_ms;             /* when messages that nobody waits for need a commit; 0: there are none */
    uint64_t space_bytes;          /* what the store's free space allows it to have */
    uint64_t told_bytes;           /* its size as the other histories know it */
    struct endpoint deleter;       /* waits until retention has dropped all messages; id 0: nobody does */
    uint64_t batch_bytes;          /* of the messages that it has dropped in `batch` */
    uint8_t batch;                 /* as in struct persist */
    uint64_t future_seen_ms;       /* see oldest_ages_from() in retention.c */
    uint64_t begun_ms;             /* when it began to run here; 0: not yet */
    struct tenant_shares *tenants; /* see tenant_shares.h; may be NULL */
    bool is_retention_due;
    bool is_after_crash; /* the hole for what the crash may have lost is not noted yet */
    bool is_closing;
    enum { HISTORY_UNANNOUNCED, HISTORY_ANNOUNCING, HISTORY_OPEN } stage;
};

/* What a shard remembers for a while about a history, which it need not run. */
enum history_fact {
    HISTORY_FACT_TRIMMED,    /* it has dropped messages for lack of space */
    HISTORY_FACT_INCOMPLETE, /* it has failed to record messages that nobody waited for */
    HISTORY_FACT_SIZE,
    HISTORY_FACTS,
};
struct history_note {
    char name[HISTORY_NAME_MAX + 1];
    uint64_t until_ms[HISTORY_FACTS];
    uint64_t bytes; /* with HISTORY_FACT_SIZE */
};

struct session_readers {
    struct session *session;
    struct history_reader *first;
    uint32_t n;
    uint32_t hash; /* of the session */
};

/* The part of one shard. Times are monotonic. */
struct histories {
    struct list all; /* the histories that it runs */
    uint64_t serial;
    uint64_t look_ms;
    uint32_t link_changes; /* as in struct peers, at the last tick */
    bool is_retention_called;
    struct history_note *notes;
    uint32_t notes_n, notes_cap;
    struct {
        struct list held;  /* until a commit */
        struct list ready; /* for a scan */
        uint32_t n, scanning;
        uint64_t pass_ms; /* the last pass over the held ones */
        bool is_pass_due;
    } reads; /* that it serves, see serve.h */
    struct {
        struct endpoints sent;
        struct list unsent;
        uint32_t replays[PARTITIONS_MAX];   /* by the place of their history: sent reads that do not wait */
    } requests;                             /* see request.h */
    struct list readers, connected_readers; /* see reader.h */
    uint32_t readers_n;
    struct ptrtab by_session;   /* of struct session_readers */
    struct buffer row_filter;   /* see history_reader_record() */
    struct buffer topic, props; /* of the message that a reader is being given */
};

enum { HISTORY_PREFIX_N = sizeof HISTORY_PREFIX - 1, HISTORY_ID_MAX = HISTORY_PREFIX_N + HISTORY_NAME_MAX };

/* Makes sh->histories if there is none. */
struct histories *histories_get(struct shard *sh);
/* The history of a session with is_history. */
struct history *history_of(const struct session *s);
/* p NULL: among the local sessions. NULL: there is none. */
struct history *history_find(struct shard *sh, const struct partition *p, struct bytes name);

struct bytes history_id_put(uint8_t out[HISTORY_ID_MAX], struct bytes name);
struct bytes history_name(const struct history *h);
/* Empty while an import has yet to bring the subscription. */
struct bytes history_topic(const struct history *h);
/* The partition of the history with this name, or the shard of a local one. */
uint32_t history_place(const struct shard *sh, struct bytes name);
/* Whether this shard is to run that history. *p is its partition, or NULL for a local one. */
bool history_belongs_here(const struct shard *sh, struct bytes name, struct partition **p);
/* False while its partition loads or closes, and for a local history that waits for its import. */
bool history_is_running(const struct history *h);
/* Adds a hole to h->stored. The caller has the session's record written. */
void history_hole_add(struct history *h, struct history_hole hole);

/* Notes a fact for a minute. The result lasts until the next call. */
struct history_note *history_note(struct shard *sh, struct bytes name, enum history_fact fact);
bool history_is_noted(const struct shard *sh, struct bytes name, enum history_fact fact);

static inline void slot_position_set(struct slot *slot, uint64_t position)
{
    slot_ids_set(slot, (const uint32_t[]){(uint32_t)(position >> 32), (uint32_t)position}, 2);
}

static inline uint64_t slot_position(const struct slot *slot)
{
    return slot->ids_n == 2 ? (uint64_t)slot_ids(slot)[0] << 32 | slot_ids(slot)[1] : 0;
}

static inline bool members_lack_histories(const struct shard *sh)
{
    return peers_get(&sh->node->peers.maybe_before_0_4) != 0;
}

#endif
