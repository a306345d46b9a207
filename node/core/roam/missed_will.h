/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ROAM_MISSED_WILL_H
#define COVEY_CORE_ROAM_MISSED_WILL_H

/* A link drops its frames when one of its nodes takes the other for dead. If the link is back before the
 * keeper has published its copy of a will, the clean subscribers behind it get neither the will nor the copy.
 *
 * So a node keeps a published will in memory until each member has confirmed its notice (notice.h), for a
 * minute at most. It sends the will again to a member whose link has dropped frames meanwhile. Like any late
 * will, that one follows an inquiry, and has a notice. What rules republish from the will, or from the
 * disconnect event, goes with it. */

#include "proto/base/bytes.h"

struct publication;
struct query_mail;
struct session;
struct shard;

void missed_wills_init(struct shard *sh);
void missed_wills_fini(struct shard *sh);
void missed_wills_tick(struct shard *sh);

/* The end of this local session's connection is about to be reported. */
void missed_will_begin(const struct session *s);
/* Keeps a message of that report, which has just been routed. Does nothing if no report has begun. */
void missed_will_keep(struct shard *sh, struct bytes client_id, struct publication *p);
/* The will of this client is not to be sent again. */
void missed_will_forget(struct shard *sh, struct bytes client_id);

/* A member has confirmed a notice, or has answered an inquiry. */
void missed_will_on_noted(struct shard *sh, const struct query_mail *answer);
void missed_will_on_answer(struct shard *sh, const struct query_mail *answer);

#endif
