/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_REPLICATION_VIEW_H
#define COVEY_ADMIN_REPLICATION_VIEW_H

/* The state of replicated sessions, as a sentence, as JSON and as an alarm. With ops NULL, sessions are not
 * replicated and the functions add nothing. */

#include "node/admin/kit/alarms.h"
#include "node/admin/kit/json.h"
#include "node/admin/kit/text.h"
#include "node/core/partition/status.h"

/* The partitions in this state or a graver one. */
uint32_t replication_count(const struct replication_status *s, enum replication_state at_least);

/* The line that says whether the next loss would be survived, and a line with each node's share. */
void replication_text_put(struct text *out, const struct replication_ops *ops);
/* Adds the member "replication" to o. */
void replication_json_put(json_t *o, const struct replication_ops *ops);
/* The state in words, in `out` or static. */
const char *replication_sentence(char out[ALARM_MESSAGE_MAX], const struct replication_status *s);

#endif
