/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COST_ROWS_H
#define COVEY_ADMIN_COST_ROWS_H

/* The findings of a trial (state.h): counted on each node, added up, and put into words. */

#include "node/admin/kit/json.h"

/* The names of the last three kinds end in "unknown": they say what a trial cannot judge. */
enum row_kind {
    ROW_DISCONNECTED,
    ROW_REFUSED,
    ROW_LEFT_BEHIND,
    ROW_STRANGERS,
    ROW_TOPICS_LOST,
    ROW_QUEUED_DENIED,
    ROW_RIGHTS_LOST,
    ROW_TOPICS_GAINED,
    ROW_ADMITTED,
    ROW_REMOUNTED,
    ROW_SUBSCRIPTION_TRAFFIC,
    ROW_RULE_TRAFFIC,
    ROW_BRIDGE_TRAFFIC,
    ROW_HISTORY_TRAFFIC,
    ROW_GROUP_TRAFFIC,
    ROW_RETAINED_HIDDEN,
    ROW_LOGIN_UNKNOWN,
    ROW_RIGHTS_UNKNOWN,
    ROW_SESSIONS_UNKNOWN,
    ROW_KINDS,
};
#define ROW_KIND_WORDS                                                                                  \
    "strangers_admitted|topics_lost|queued_messages_denied|rights_lost|topics_gained|clients_admitted|" \
    "clients_remounted|subscription_traffic_lost|rule_traffic_lost|bridge_traffic_lost|"                \
    "history_traffic_lost|group_traffic_lost|retained_hidden|login_unknown|rights_unknown|sessions_unknown"

enum { ROW_CLIENTS_MAX = 50, ROW_TOPICS_MAX = 30 /* of one kind; further ones have the name "..." */ };

struct row_key {
    enum row_kind kind;
    struct bytes name;
    struct bytes detail; /* the action, the stranger or the topic, if the kind has one */
};

/* Initialize it with zeros. */
struct trial_rows {
    struct trial_row *first[ROW_KINDS];
    struct bytes client; /* who is being judged; p NULL: no known client */
    uint64_t turn;
};

/* Until the next call, each row counts once, and names this client. */
void trial_rows_turn(struct trial_rows *rows, struct bytes client);
void trial_rows_add(struct trial_rows *rows, struct row_key key, uint64_t n);
/* Returns true if the row has counted in this turn. */
bool trial_rows_have(struct trial_rows *rows, struct row_key key);
/* Returns [{"kind", "name", "count", "text", "clients", and the detail}] of the kinds from `from` to before
 * `to`. */
json_t *trial_rows_json(const struct trial_rows *rows, enum row_kind from, enum row_kind to);
/* Adds such an array of another node. */
void trial_rows_merge(struct trial_rows *rows, const json_t *theirs);
void trial_rows_fini(struct trial_rows *rows);

#endif
