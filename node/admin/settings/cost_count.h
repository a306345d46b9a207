/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_COST_COUNT_H
#define COVEY_ADMIN_SETTINGS_COST_COUNT_H

/* Counts what other cluster settings would cost on this node. admin_conf.settings_losses says what would end,
 * or returns NULL if the node's configuration has an error:
 *
 *     {"listeners": {ID: {"closes", "ends_tenants", "limits": [each key that gets stricter]}},
 *      "counts": those of the sections and of reserved client ids,
 *      "addresses": {ID: {"bind": an address that the listener would open, "fault": why it could not}}} */

#include "node/admin/env.h"
#include "node/admin/kit/json.h"

enum cost_kind {
    COST_LISTENER_CLOSED,
    COST_CLIENTS_DISCONNECTED,
    COST_CLIENTS_REFUSED,
    COST_CLIENTS_LIMITED,
    COST_SESSIONS_LEFT_BEHIND,
    COST_TENANTS_ENDED,
    COST_CLIENT_ID_RESERVED,
    COST_KINDS
};
#define COST_KIND_WORDS                                     \
    "listener_closed|clients_disconnected|clients_refused|" \
    "clients_limited|"                                      \
    "sessions_left_behind|tenants_ended|"                   \
    "client_id_reserved"
const char *cost_kind_name(enum cost_kind kind);

/* Adds to counts, which are {KIND: {NAME: a number above 0}}. */
void cost_add(json_t *counts, enum cost_kind kind, struct bytes name, uint64_t n);
/* Returns the counts for these values (setting_values()), with "addresses" as above, and with
 * the reports of the sections. NULL: this node cannot tell. `trial` may be
 * NULL. */
json_t *cost_count(const struct admin_env *env, const json_t *values, const json_t *trial);
/* Adds the rows of a trial (cost/census.h) that have one of these kinds. */
void cost_trial_add(json_t *counts, const json_t *trial);

#endif
