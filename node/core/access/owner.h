/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_OWNER_H
#define COVEY_CORE_OWNER_H

/* Whose a session is. A client id is no secret, so it proves nothing: a session belongs to the user, or to
 * the name of the certificate, that was authenticated when it was made or last used, and a CONNECT of
 * somebody else with its client id is refused before anything of it is touched. Where nobody is authenticated
 * clients are who they say they are. */

#include "proto/record/record.h"

struct conn;
struct connect;
struct mount;
struct session;

extern const char owner_is_other[]; /* the reason string of that refusal */

/* A session never passes from one kind of owner to another. The numbers travel between nodes. */
enum owner_kind {
    OWNER_KIND_UNKNOWN, /* the client of a node before 0.5.0 */
    OWNER_KIND_CLIENT,  /* without a tenant */
    OWNER_KIND_TENANT,
    OWNER_KIND_HISTORY,
    OWNER_KINDS
};

struct owner {
    enum owner_kind kind;
    enum owner_proof proof;
    bool is_free; /* nobody is authenticated at its listener */
    struct bytes username;
    struct bytes cert_name;
    struct bytes mountpoint;
};

/* Who sends this CONNECT, which the listener's methods have let in; views of c, k and mount. Before
 * c->username is what the client only says. */
struct owner owner_of_client(const struct conn *c, const struct connect *k, const struct mount *mount);
/* The owner of a stored session; views of r. */
struct owner owner_of_record(const struct record_session *r);
/* An owner for another node: a byte each for proof and is_free, then the three names, each behind its length
 * of four bytes, and a byte for the kind. owner_put() writes owner_size() bytes. owner_read() gives views of
 * packed; false: it is damaged. */
size_t owner_size(const struct owner *o);
void owner_put(uint8_t *out, const struct owner *o);
bool owner_read(struct owner *o, struct bytes packed);
/* May who have this session? */
bool owner_lets(const struct session *s, const struct owner *who);
/* Returns true if `who` is a tenant's client or a history, and the session's client has only chosen that id.
 */
bool owner_displaces(const struct session *s, const struct owner *who);
/* Returns true if the session's user has been deleted, and `who`, the client of c, is somebody else. That
 * client may have the client id, and gets nothing of the session. */
bool owner_is_replaced(const struct session *s, const struct conn *c, const struct owner *who);
/* Logs that the session is discarded for that reason. */
void owner_log_replaced(const struct session *s, const struct conn *c, const struct connect *k,
                        const struct owner *who);
/* who has the session from now on; its user name and mountpoint are set by the caller. */
void owner_set(struct session *s, const struct owner *who);

#endif
