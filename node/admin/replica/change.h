/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICA_CHANGE_H
#define COVEY_ADMIN_REPLICA_CHANGE_H

/* A change of a table that all nodes have. It is in force at once, and then stored. One that was made here is
 * told to the other nodes when it is stored, and who has made it hears of its end; where it cannot be stored,
 * what was before counts again. What came from another node stays in memory, and is asked for again by the
 * next start. */

#include "node/admin/kit/json.h"
#include "node/admin/kit/offload.h"
#include "storage/writer.h"

/* Tells the other nodes of items, an array that it takes. True: done(arg) is called in a later turn of the
 * loop, when they have them or are not waited for any longer; false: it is not called. */
typedef bool change_teller_fn(void *ctx, json_t *items, void (*done)(void *arg), void *arg);

/* State that the changes of one table share; it outlives them. */
struct changes {
    const char *name; /* the table's name, for the log */
    struct log_sink *log;
    struct writer *writer;
    struct offload *offload;
    change_teller_fn *tell; /* NULL: there are no others */
    void *tell_ctx;
    /* An item could not be stored; before: JSON's null where there was nothing. */
    void (*revert)(void *ctx, const json_t *now, const json_t *before);
    /* Called when an item is stored; may be NULL. */
    void (*stored)(void *ctx, const json_t *now, const json_t *before);
    void *ctx;
};

struct change {
    struct changes *of;
    struct store_batch batch; /* the caller's to fill */
    json_t *now, *before;     /* items, of one length; of another node: none */
    enum err result;
    void (*done)(void *arg, enum err result);
    void *arg;
};

struct change *change_new(struct changes *of);
/* An item that is made here; takes both, before NULL: there was nothing. */
void change_add(struct change *c, json_t *now, json_t *before);
/* Takes the change. done(arg, result) is called in a later turn of the loop; it may be NULL. */
void change_submit(struct change *c, void (*done)(void *arg, enum err result), void *arg);

#endif
