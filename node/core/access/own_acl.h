/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_OWN_ACL_H
#define COVEY_CORE_ACCESS_OWN_ACL_H

/* The rights that a connection has from user sources, and their changes while it lasts. Everything here runs
 * on the client's own node, on the shard of its connection. */

#include <stdbool.h>

struct acl;
struct conn;

/* Whoever reads a connection's rights again embeds this, and hands it over in a vet_answer. */
struct own_acl_watch {
    struct conn *conn;                          /* set by the core; NULL before and after the connection */
    void (*on_denied)(struct own_acl_watch *w); /* a PUBLISH or SUBSCRIBE was denied */
    void (*on_end)(struct own_acl_watch *w);    /* the core's last use of it */
};

/* Returns false while the connection has had no CONNACK, and once it is closing. */
bool own_acl_may_change(const struct own_acl_watch *w);
/* Disconnects a client that has no rights any more. */
void own_acl_revoke(struct conn *c, const char *why);
/* Replaces the connection's own ACL and its superuser flag, for all packets and deliveries from now on. The
 * caller keeps its reference to `acl`, which may be NULL. A client whose session is at a partition's leader
 * is disconnected instead, so that it logs in again. */
void own_acl_replace(struct conn *c, struct acl *acl, bool is_superuser);

void own_acl_on_denied(const struct conn *c);    /* NULL is fine */
void own_acl_watch_end(struct own_acl_watch *w); /* NULL is fine */

#endif
