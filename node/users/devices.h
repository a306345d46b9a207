/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_DEVICES_H
#define COVEY_USERS_DEVICES_H

/* Users of devices and their rules (node/io/devices/registry.h) as people change them: each change is stored,
 * in force, and told to the other nodes, as those of accounts.h are. The admin thread's. */

#include "node/admin/replica/change.h"
#include "node/io/devices/registry.h"

struct acl_file;
struct conflicts;
struct device_change;
struct devices;
struct event_base;
struct node;
struct writer;
struct io;

/* The parts that the table works with; all outlive it. */
struct devices_conf {
    struct registry *registry;
    struct node *node;
    struct writer *writer;
    struct acl_file *acl_file;
    struct io *io;
    struct log_sink *log;
    struct offload *offload;
    struct event_base *base;
    struct undo_log *undo_log;
    struct conflicts *conflicts;
};

enum { DEVICES_CHANGES_MAX = 10000 /* in one call */ };

struct devices *devices_new(const struct devices_conf *conf);
/* Nobody waits for rules any longer. */
void devices_stop(struct devices *d);
void devices_free(struct devices *d); /* NULL is fine; after the offload */
/* Sets the function that tells the other nodes of changes. */
void devices_teller_set(struct devices *d, change_teller_fn *tell, void *ctx);
struct registry *devices_registry(const struct devices *d);
/* Does a listener let these users in? */
bool devices_are_let_in(const struct devices *d);

/* Does the registry have room for the names among these n that are new? devices_put() drops the others. */
bool devices_have_room(const struct devices *d, const struct registry_record *v, uint32_t n);
#define DEVICES_FULL "There is no room: the limit is 1,000,000 names, deleted ones included."

/* Makes n changes, all or none; stamp and node of the records are set here. done is called in the loop when
 * they are stored, in force, and the nodes that can be reached have them, or when they cannot be stored, and
 * then nothing has changed. A dry run only adds the records to its candidate, and calls done likewise. */
void devices_put(struct devices *d, struct device_change *change, struct registry_record *v, uint32_t n,
                 void (*done)(void *arg, enum err result), void *arg);

/* {"kind": "device", "table", "name", "value", "superuser", "gone", "stamp", "node", "history"}. The item
 * that announces an edit also has "change", the id of its change, and "replaces", the stamp of the record
 * before it. */
json_t *device_item(const struct registry_record *m);
/* Items of another node; others than those of devices, and damaged ones, are passed over. */
void devices_merge(struct devices *d, const json_t *items);
/* Calls fn(arg) when the rules that this node has are in force: mostly at once. */
void devices_settle(struct devices *d, void (*fn)(void *arg), void *arg);
/* Reads the records that an import has stored, and brings them into force. */
void devices_load_imported(struct devices *d, struct device_change *change, struct store *store);
/* The node begins to fetch all records of its cluster. New clients have to try again, and connected ones keep
 * the ACL as it is now, until devices_catch_up_end() brings the fetched entries into force. */
void devices_fill_begin(struct devices *d);
void devices_catch_up_end(struct devices *d);
/* Drops all records, after devices_fill_begin(): the node takes those of the cluster that it has joined. */
void devices_forget(struct devices *d);

#endif
