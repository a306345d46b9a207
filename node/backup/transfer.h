/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_TRANSFER_H
#define COVEY_BACKUP_TRANSFER_H

/* Entries of a dump (dump.h), checked and put into a node that runs. */

#include "node/admin/command/dump.h"
#include "node/admin/kit/text.h"
#include "node/backup/check.h"
#include "node/io/io.h"
#include "proto/mqtt/reason.h"

#include <jansson.h>

struct export_secrets;

struct transfer_counts {
    uint64_t of[DUMP_TYPES]; /* of BANS each ban counts */
    uint64_t over;           /* messages and bans whose time is over */
    uint64_t refused;        /* by a limit of this node */
    struct backup_tally tally;
};

static inline unsigned long long transfer_sessions(const struct transfer_counts *n)
{
    return n->of[DUMP_SESSION] - n->tally.backlogs - n->tally.histories;
}

/* Is it what its type says? Adds what is in it to counts. */
bool transfer_check(enum dump_type type, struct bytes entry, struct transfer_counts *counts);

/* One line that begins with the verb. */
void transfer_counts_put(struct text *out, const char *verb, const struct transfer_counts *n);

static inline bool transfer_has_secrets(enum dump_type type)
{
    return type == DUMP_CONNECTOR || type == DUMP_ACTION || type == DUMP_SETTING;
}
/* Appends a checked entry of such a type as a node keeps it. Passwords that it lacks are taken from the
 * record of its name in `here`, which may be NULL. False: the passphrase does not open them. */
bool transfer_secrets_open(struct export_secrets *s, enum dump_type type, struct bytes entry,
                           const json_t *here, struct text *out);
/* Puts a checked entry of a shared table into a batch; ignores the other types. */
void transfer_record_put(struct store_batch *batch, enum dump_type type, struct bytes entry, uint64_t stamp,
                         uint64_t tag);

/* Entries that are put together. Begins as zeros; text_fini() of kept ends it. */
struct transfer_batch {
    struct text kept;
    uint32_t n;
    struct transfer_counts counts;
};
/* Takes a copy. False: it is time for transfer_apply(). */
bool transfer_add(struct transfer_batch *b, enum dump_type type, struct bytes entry);
/* Puts them, by shard 0, and returns when they are stored: RC_SUCCESS, or why not. Empties the batch. */
enum reason transfer_apply(struct transfer_batch *b, struct io *io);

#endif
