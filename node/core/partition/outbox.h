/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_OUTBOX_H
#define COVEY_CORE_PARTITION_OUTBOX_H

/* The outbox of a source: the messages of its streams that it has stored, until their destinations have
 * answered.
 *
 *     STORE_HANDOFF  key    be64 number of the message | be64 a number of the record's own
 *                    value  be64 partitions, a bit each | u8 count, be64 members | be32 pick |
 *                           be16 length, filter | be16 length, group | a message record
 *
 * The members are the nodes whose local sessions get the message. A local source has the same values in the
 * node's own STORE_META, and "outbox/" | u8 shard | be64 incarnation in front of the key. */

#include "node/core/partition/state.h"

struct msg;

struct destinations {
    uint64_t partitions; /* a bit each */
    uint64_t peers;      /* whose local sessions get it, a bit each */
    bool is_here;        /* this node's local sessions get it */
};

/* The member of a shared subscription that a message is for. */
struct pick {
    struct bytes filter;
    struct bytes group; /* empty: the message is for plain subscribers */
    uint32_t member;    /* its place among those of the destination */
};

/* A numbered message, which all lines of its source share. */
struct stream_message {
    uint32_t refs;
    uint64_t number;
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

/* Puts a record into the next batch. The caller holds its only reference. */
struct outbox_record *outbox_put(struct source *s, const struct stream_message *m,
                                 const struct destinations *to);
/* With the last reference the record is deleted from the outbox of s; s NULL: only its memory is freed. */
void outbox_unref(struct source *s, struct outbox_record *r);

static inline bool outbox_is_committed(const struct source *s, const struct outbox_record *r)
{
    return s->partition ? r->batch <= s->partition->batches_stored : !r->batch || r->own <= s->stored;
}

/* Calls fn for each record, oldest first; fn takes references of its own. Dead nodes are left out. */
typedef void outbox_fn(struct source *source, struct stream_message *m, const struct destinations *to,
                       struct outbox_record *r);
MUST_USE enum err outbox_load(struct source *s, struct store_reader *reader, outbox_fn *fn);

#endif
