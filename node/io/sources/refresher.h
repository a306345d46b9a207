/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_REFRESHER_H
#define COVEY_IO_SOURCES_REFRESHER_H

/* Reads the rows of connected clients again: at intervals, after a denial, and on request. One thread does
 * it, for one client after the other, so it never takes more than one connection from a database. It mails a
 * change to the client's shard. During an outage, clients keep what they have.
 *
 *     new --start--> waiting --due, denied or asked for--> urgent --> being read --> waiting
 *
 * The thread also probes the sources that are away. */

#include "node/core/access/own_acl.h"
#include "node/io/sources/source_set.h"

struct mailbag;
struct refresher;

/* `sets` outlives the refresher. */
struct refresher *refresher_new(struct hook_pools *sets);
/* Starts the thread unless it runs. ERR_LIMIT: there is none to be had. The owner's thread, as the next two.
 */
MUST_USE enum err refresher_start(struct refresher *r,
                                  void (*post)(void *ctx, uint32_t shard, struct mailbag *bag),
                                  void *post_ctx);
void refresher_stop(struct refresher *r);
void refresher_free(struct refresher *r); /* all watches have ended */

/* Has the clients of a user read again soon, or all clients if its p is NULL. Returns their number. */
uint32_t refresher_ask(struct refresher *r, struct bytes username);

/* The login data of a connected client. */
struct watched_login {
    uint32_t shard;
    struct login login;    /* with the name that the client has given; the password is not kept */
    struct bytes username; /* the name that it has now */
    const char *home;      /* the name of the source that has admitted it, or "" */
    bool is_superuser;     /* by its user's row */
};
/* Copies the login. The watch is for a vet_answer, and is idle until rights_watch_start(). */
struct own_acl_watch *rights_watch_new(struct refresher *r, const struct watched_login *login);
const struct watched_login *rights_watch_login(const struct own_acl_watch *w);
/* Begins to compare with these rights. `of_token` may be NULL; the watch takes a reference of its own. */
void rights_watch_start(struct own_acl_watch *w, struct acl *of_token, const struct source_rights *rights);

#endif
