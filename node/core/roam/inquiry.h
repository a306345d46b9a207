/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_INQUIRY_H
#define COVEY_CORE_ROAM_INQUIRY_H

/* Before a node reports the end of a local session's connection, by a will or an event, it has to know that
 * the client has not connected elsewhere. Normally it does: the other node would have claimed the id. After a
 * start, a stall or a change of a link it may have missed that claim, and so it asks all nodes
 * (docs/internals/wills.md). The session stays meanwhile, with `is_in_doubt`, and its will stays on disk. */

#include "proto/base/bytes.h"

struct conn;
struct session;
struct shard;
struct told_disconnected;

/* The hook `departed` follows `disconnected`, for features that report the end to the outside. In a cluster
 * it may come later, and not at all if the client has a newer connection. Then conn is a copy with only the
 * peer, the version, the end, the keep alive, the identity, the attributes, and the listener's name and port.
 */
struct told_departed {
    struct session *session;
    const struct conn *conn;
    uint64_t connected_ms;
};

/* The longest wait for a node that does not count as dead. */
enum { INQUIRY_MS = 3000 };

void inquiries_init(struct shard *sh);
void inquiries_fini(struct shard *sh);
void inquiries_tick(struct shard *sh);

/* Whether a living node may have claimed the id of this local session unheard. */
bool inquiry_is_needed(const struct session *s);
/* Asks, and later calls session_settle(). end is copied; NULL: no connection has ended just now. */
void inquiry_begin(struct session *s, const struct told_disconnected *end);
/* For a session in doubt: the copy of `end`, or NULL. It is valid until inquiry_end(). */
const struct told_disconnected *inquiry_subject(const struct session *s);
void inquiry_end(struct session *s);

/* Whether this node has a connection of the client that is newer than the one with this stamp. */
bool connection_is_replaced(struct shard *sh, struct bytes client_id, uint64_t stamp);

/* By MAIL_CALL; both take a struct query_mail. */
void inquiry_on_question(struct shard *sh, void *mail);
void inquiry_on_answer(struct shard *sh, void *mail);

#endif
