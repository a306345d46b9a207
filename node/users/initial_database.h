/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_USERS_INITIAL_DATABASE_H
#define COVEY_USERS_INITIAL_DATABASE_H

/* Brings the file of authentication.initial_database (initial_file.h) into the built-in database, once for
 * the whole cluster (docs/internals/decisions/0164-initial-database.md). Admin thread only.
 *
 * The file's records are merged like those of a peer. Their stamp is the file's time in milliseconds, which
 * ranks below every change by a person. The record REGISTRY_INITIAL_MARK has that stamp too, and the time as
 * its value. A file enters only if it ranks above the mark, which a restore stamps anew. */

struct admin_env;

struct initial_database {
    bool has_failed; /* the last attempt; that is logged */
    bool is_untold;  /* the other nodes have not been asked to compare */
};

bool initial_database_is_named(const struct admin_env *env);
/* Closes the node to clients, unless a file has entered before. */
void initial_database_await(struct admin_env *env);
/* Call whenever the node has got the records of its cluster, or has started without one. */
void initial_database_enter(struct initial_database *s, struct admin_env *env);
/* Repeats an attempt that has failed. */
void initial_database_tick(struct initial_database *s, struct admin_env *env);

#endif
