/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_OUTBOX_H
#define COVEY_CORE_PARTITION_OUTBOX_H

/* The outbox of a source: the messages of its streams that it has stored, until their destinations have
 * answered.
 *
 *     STORE_HANDOFF  key    be64 number of the message | be64 a number of the record's own
 *                    value  be64 partitions, a bit each | u8 count, be64 members | be32 pick |
 *                           be16 length, filter | be16 length, group | a message record |
 *                           be64 the id of a delayed message that has one | u8 1, unless the message may
 *                           have been sent without a high-water mark
 *
 * The members are the nodes whose local sessions get the message. A local source has the same values in the
 * node's own STORE_META, and "outbox/" | u8 shard | be64 incarnation in front of the key. */

#include "node/core/partition/state.h"
#include "storage/walk.h"

#define OUTBOX_LOCAL_PREFIX "outbox/"

struct msg;

struct destinations {
    uint64_t partitions; /* a bit each */
    uint64_t peers;      /* whose local sessions get it, a bit each */
    bool is_here;        /* this node's local sessions get it */
};

enum pick_kind {
    PICK_MEMBER,   /* the number is the member's place among those of the destination */
    PICK_BACKLOG,  /* a new job for the group's backlog; the number is for the strategy */
    PICK_REQUEUED, /* the same for a job that has been acknowledged */
    PICK_CONSUMER, /* a QoS 2 job from the backlog; the number is a member_address() */
};
enum { PICK_KIND_SHIFT = 30, PICK_NUMBER_MAX = (1 << PICK_KIND_SHIFT) - 1 };

/* Whom of a shared subscription a message is for. */
struct pick {
    struct bytes filter;
    struct bytes group; /* empty: the message is for plain subscribers */
    uint32_t member;    /* the number */
    enum pick_kind kind;
};

/* Kind and number in one word. */
static inline uint32_t pick_word(const struct pick *pick)
{
    return (uint32_t)pick->kind << PICK_KIND_SHIFT | (pick->member & PICK_NUMBER_MAX);
}
static inline struct pick pick_of(struct bytes filter, struct bytes group, uint32_t word)
{
    return (struct pick){filter, group, word & PICK_NUMBER_MAX,
                         group.n ? word >> PICK_KIND_SHIFT : PICK_MEMBER};
}

/* The stored form: be32 word | be16 length, filter | be16 length, group. */
size_t pick_size(const struct pick *pick);
uint8_t *pick_put(uint8_t *at, const struct pick *pick);
bool pick_take(struct cursor *c, struct pick *out);

/* A numbered message, which all send queues of its source share. */
struct stream_message {
    uint32_t refs;
    bool is_repeat;  /* an earlier leader, or start, may have sent it without a high-water mark */
    bool is_loaded;  /* from the outbox */
    bool is_patient; /* a delayed message: its source is not told of a failure, however long it waits */
    bool is_large;   /* see blob_is_large() */
    uint64_t number;
    uint64_t delayed_id;   /* see receipts.h; 0: none */
    uint64_t payload_hash; /* see blob_hash(); 0: no blob has needed it yet */
    struct msg *msg;
    struct pick pick; /* views of text */
    uint8_t text[];
};

struct outbox_record {
    uint32_t refs;
    uint64_t number, own;
    uint64_t batch; /* of a partition: the one that puts it; 0: it was loaded */
};

/* Takes a reference of msg. The caller holds the only reference of the result. */
struct stream_message *stream_message_new(uint64_t number, struct msg *msg, const struct pick *pick);
void stream_message_unref(struct stream_message *m);

/* Puts a record into the next batch. The caller holds its only reference. was_sent: a destination may have
 * the message already, without a high-water mark. */
struct outbox_record *outbox_put(struct source *s, const struct stream_message *m,
                                 const struct destinations *to, bool was_sent);
/* With the last reference the record is deleted from the outbox. r may be NULL. */
void outbox_unref(struct source *s, struct outbox_record *r);
/* As outbox_unref(), but the record stays in the store. True: this was the last reference. */
bool outbox_forget(struct source *s, struct outbox_record *r);
static inline bool outbox_is_committed(const struct source *s, const struct outbox_record *r)
{
    return s->partition ? r->batch <= s->partition->batches_stored : !r->batch || r->own <= s->stored;
}

/* A draft is a record of a partition's outbox whose payload is stored in parts, before its message is
 * published. It is a row in pieces (storage/pieces.h): the fields before the payload, the payload, and the
 * fields behind it. Until outbox_put() replaces the first piece, the record has no destination, so a later
 * leader of any release deletes it. A source has one draft at most. Begins as zeros. */
struct outbox_draft {
    uint64_t number;      /* that its message will get; it is ahead of the source's numbers */
    struct bytes payload; /* a view */
    uint32_t written;
    bool is_stored;  /* the caller sets it while all parts are committed and the view is valid */
    bool is_claimed; /* by outbox_number_take() */
};

/* False: the source can have no draft now. The other functions do nothing with a draft that is not open. */
bool outbox_draft_open(struct source *s, struct outbox_draft *d, struct bytes payload);
/* All parts but the last are multiples of BLOB_PIECE_BYTES. */
void outbox_draft_append(struct source *s, struct outbox_draft *d, struct bytes part);
/* Call it after the commit of the last part that was appended. */
void outbox_draft_delete(struct source *s, struct outbox_draft *d);
/* Returns the number for a message that outbox_put() gets next: that of the draft if it has this payload. */
uint64_t outbox_number_take(struct source *s, const struct msg *msg, const struct pick *pick);

/* Calls fn for each record of a local source, oldest first; fn takes references of its own. Dead nodes are
 * left out. */
typedef void outbox_fn(struct source *source, struct stream_message *m, const struct destinations *to,
                       struct outbox_record *r);
MUST_USE enum err outbox_load(struct source *s, struct store_reader *reader, outbox_fn *fn);

/* The last record of a partition's outbox that was loaded. Begins as zeros. */
struct outbox_place {
    uint64_t number, own;
    bool is_done;
};
/* As outbox_load(), for the next records of a partition, until *work is used up. */
MUST_USE enum err outbox_load_slice(struct source *s, struct outbox_place *at, int32_t *work, outbox_fn *fn);

/* Reads the records for one partition again, whose references were freed while they stayed in the outbox. */
struct outbox_cursor {
    struct source *source;
    uint32_t partition;
    uint64_t next, last;    /* the numbers of the messages to read */
    struct store_walk walk; /* the caller sets its reader */

    /* The caller holds the only reference of each. */
    struct stream_message *message;
    struct outbox_record *record;
};

/* Skips damaged records. False: there are no more. */
bool outbox_cursor_next(struct outbox_cursor *c);

#endif
