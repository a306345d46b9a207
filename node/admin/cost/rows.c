/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/cost/rows.h"

#include "proto/base/mem.h"

#include <stdlib.h>

struct trial_row {
    struct trial_row *next;
    struct row_key key; /* views of `text` */
    uint64_t count, turn;
    json_t *clients;
    uint8_t text[];
};

static const struct {
    const char *name, *detail;
    bool names_topic;
} row_kinds[ROW_KINDS] = {
    [ROW_DISCONNECTED] = {.name = "clients_disconnected"},
    [ROW_REFUSED] = {.name = "clients_refused"},
    [ROW_LEFT_BEHIND] = {.name = "sessions_left_behind"},
    [ROW_STRANGERS] = {"strangers_admitted", "stranger", false},
    [ROW_TOPICS_LOST] = {"topics_lost", "action", true},
    [ROW_QUEUED_DENIED] = {.name = "queued_messages_denied"},
    [ROW_RIGHTS_LOST] = {"rights_lost", "action", true},
    [ROW_TOPICS_GAINED] = {"topics_gained", "action", true},
    [ROW_ADMITTED] = {.name = "clients_admitted"},
    [ROW_REMOUNTED] = {.name = "clients_remounted"},
    [ROW_SUBSCRIPTION_TRAFFIC] = {"subscription_traffic_lost", NULL, true},
    [ROW_RULE_TRAFFIC] = {"rule_traffic_lost", "topic", false},
    [ROW_BRIDGE_TRAFFIC] = {"bridge_traffic_lost", "topic", false},
    [ROW_HISTORY_TRAFFIC] = {"history_traffic_lost", "topic", false},
    [ROW_GROUP_TRAFFIC] = {"group_traffic_lost", "topic", false},
    [ROW_RETAINED_HIDDEN] = {.name = "retained_hidden"},
    [ROW_LOGIN_UNKNOWN] = {.name = "login_unknown"},
    [ROW_RIGHTS_UNKNOWN] = {.name = "rights_unknown"},
    [ROW_SESSIONS_UNKNOWN] = {.name = "sessions_unknown"},
};

/* ---- counting ---- */

/* Returns the link to the row, or the end of its list. Gives *key the name "..." if the list is full. */
static struct trial_row **row_find(struct trial_rows *rows, struct row_key *key)
{
    struct trial_row **at = &rows->first[key->kind];
    for (uint32_t n = 1;
         *at && !(bytes_eq((*at)->key.name, key->name) && bytes_eq((*at)->key.detail, key->detail)); n++) {
        at = &(*at)->next;
        if (n == ROW_TOPICS_MAX && row_kinds[key->kind].names_topic)
            key->name = bytes_str("...");
    }
    return at;
}

static struct trial_row *row_get(struct trial_rows *rows, struct row_key key)
{
    struct trial_row **at = row_find(rows, &key);
    if (*at)
        return *at;
    struct trial_row *r = *at = mem_zalloc(sizeof *r + key.name.n + key.detail.n);
    uint8_t *text = r->text;
    key.name = bytes_keep(&text, key.name);
    key.detail = bytes_keep(&text, key.detail);
    r->key = key;
    r->clients = json_array();
    return r;
}

void trial_rows_turn(struct trial_rows *rows, struct bytes client)
{
    rows->client = client;
    rows->turn++;
}

void trial_rows_add(struct trial_rows *rows, struct row_key key, uint64_t n)
{
    struct trial_row *r = n ? row_get(rows, key) : NULL;
    if (!r || (r->count && r->turn == rows->turn))
        return;
    r->turn = rows->turn;
    r->count += n;
    if (rows->client.p && json_array_size(r->clients) < ROW_CLIENTS_MAX)
        json_push(r->clients, json_of_bytes(rows->client));
}

bool trial_rows_have(struct trial_rows *rows, struct row_key key)
{
    const struct trial_row *r = *row_find(rows, &key);
    return r && r->turn == rows->turn;
}

static void row_merge(struct trial_rows *rows, enum row_kind kind, const json_t *theirs)
{
    const json_t *clients = json_object_get(theirs, "clients");
    const uint64_t n = (uint64_t)json_int(theirs, "count", 0);
    struct trial_row *r = row_get(
        rows, (struct row_key){kind, json_bytes(theirs, "name"), json_bytes(theirs, row_kinds[kind].detail)});
    if (kind != ROW_RETAINED_HIDDEN)
        r->count += n;
    else if (n > r->count) /* every node has all retained messages */
        r->count = n;
    for (size_t i = 0; i < json_array_size(clients) && json_array_size(r->clients) < ROW_CLIENTS_MAX; i++)
        json_push(r->clients, json_incref(json_array_get(clients, i)));
}

void trial_rows_merge(struct trial_rows *rows, const json_t *theirs)
{
    for (size_t i = 0; i < json_array_size(theirs); i++)
        for (enum row_kind kind = 0; kind < ROW_KINDS; kind++)
            if (bytes_eq(json_bytes(json_array_get(theirs, i), "kind"), bytes_str(row_kinds[kind].name)))
                row_merge(rows, kind, json_array_get(theirs, i));
}

void trial_rows_fini(struct trial_rows *rows)
{
    for (enum row_kind kind = 0; kind < ROW_KINDS; kind++)
        for (struct trial_row *r; (r = rows->first[kind]); free(r)) {
            rows->first[kind] = r->next;
            json_decref(r->clients);
        }
}

/* ---- words ---- */

static json_t *stranger_text(const char *listener, const char *stranger)
{
    if (strcmp(stranger, "anonymous") == 0)
        return json_sprintf("clients without a user name could connect to %s", listener);
    if (strcmp(stranger, "unknown_user") == 0)
        return json_sprintf("clients with any user name and password could connect to %s", listener);
    if (strcmp(stranger, "no_certificate") == 0)
        return json_sprintf("clients without a certificate could connect to %s", listener);
    if (strcmp(stranger, "other_certificate") == 0)
        return json_sprintf("certificates that are refused now may be accepted by %s", listener);
    if (strcmp(stranger, "unlisted_user") == 0)
        return json_sprintf("all users could log in at %s, and not only its allowed_users", listener);
    if (strcmp(stranger, "denied_address") == 0)
        return json_sprintf("clients from addresses that are denied now could connect to %s", listener);
    if (strcmp(stranger, "no_tenant") == 0)
        return json_sprintf("clients without a tenant could connect to %s", listener);
    if (strcmp(stranger, "other_tenant") == 0)
        return json_sprintf("clients of %s could reach the topics of any tenant", listener);
    return json_sprintf("any client of %s could use topics that no ACL entry names", listener);
}

static json_t *topic_text(enum row_kind kind, const char *topic, const char *action, long long n)
{
    const bool publishes = strcmp(action, "publish") == 0;
    if (kind == ROW_TOPICS_GAINED)
        return publishes ? json_sprintf("clients that gain the right to publish to %s: %lld", topic, n)
                         : json_sprintf("clients that gain the right to subscribe to %s: %lld", topic, n);
    if (kind == ROW_RIGHTS_LOST)
        return publishes ? json_sprintf("clients that lose the right to publish to %s: %lld", topic, n)
                         : json_sprintf("clients that lose the right to subscribe to %s: %lld", topic, n);
    if (strcmp(action, "will") == 0)
        return json_sprintf("clients that lose their will on %s: %lld", topic, n);
    return publishes ? json_sprintf("clients that publish to %s and lose it: at least %lld", topic, n)
                     : json_sprintf("clients that subscribe to %s and lose it: %lld", topic, n);
}

/* Returns NULL for the kinds before ROW_STRANGERS, which older nodes count too: see settings/setting_cost.c.
 */
static json_t *row_text(enum row_kind kind, const char *name, const char *detail, long long n)
{
    switch ((int)kind) {
    case ROW_STRANGERS:
        return stranger_text(name, detail);
    case ROW_TOPICS_LOST:
    case ROW_RIGHTS_LOST:
    case ROW_TOPICS_GAINED:
        return topic_text(kind, name, detail, n);
    case ROW_QUEUED_DENIED:
        return json_sprintf("queued messages that may be dropped, as clients of %s lose a subscription: %lld",
                            name, n);
    case ROW_ADMITTED:
        return json_sprintf("clients of the listener %s that could log in again: %lld", name, n);
    case ROW_REMOUNTED:
        return json_sprintf("sessions of the listener %s whose clients get another mountpoint: %lld", name,
                            n);
    case ROW_SUBSCRIPTION_TRAFFIC:
        return json_sprintf(
            "subscribers of %s that get nothing more from clients with a new mountpoint: %lld", name, n);
    case ROW_RULE_TRAFFIC:
        return json_sprintf("the rule %s no longer gets %s from clients with a new mountpoint", name, detail);
    case ROW_BRIDGE_TRAFFIC:
        return json_sprintf("the bridge %s no longer gets %s from clients with a new mountpoint", name,
                            detail);
    case ROW_HISTORY_TRAFFIC:
        return json_sprintf("the history %s no longer gets %s from clients with a new mountpoint", name,
                            detail);
    case ROW_GROUP_TRAFFIC:
        return json_sprintf("the work queue %s no longer gets %s from clients with a new mountpoint", name,
                            detail);
    case ROW_RETAINED_HIDDEN:
        return json_sprintf("retained messages that clients of the listener %s no longer see: %lld", name, n);
    case ROW_LOGIN_UNKNOWN:
        return json_sprintf(
            "clients of %s whose next login depends on a password, token, certificate or server: %lld", name,
            n);
    case ROW_RIGHTS_UNKNOWN:
        return json_sprintf("clients of %s whose topics depend on a server, or are too many to try: %lld",
                            name, n);
    case ROW_SESSIONS_UNKNOWN:
        return json_sprintf("partitions without a steady leader, whose sessions may be miscounted: %lld", n);
    default:
        return NULL;
    }
}

static json_t *trial_row_json(const struct trial_row *r)
{
    const enum row_kind kind = r->key.kind;
    json_t *name = json_of_bytes(r->key.name), *detail = json_of_bytes(r->key.detail);
    json_t *text = row_text(kind, json_string_value(name), json_string_value(detail), (long long)r->count);
    json_t *row = json_pack("{ss so so so* sO*}", "kind", row_kinds[kind].name, "name", name, "count",
                            json_of_u64(r->count), "text", text, "clients",
                            json_array_size(r->clients) ? r->clients : NULL);
    if (row_kinds[kind].detail)
        json_put(row, row_kinds[kind].detail, json_incref(detail));
    json_decref(detail);
    return row;
}

json_t *trial_rows_json(const struct trial_rows *rows, enum row_kind from, enum row_kind to)
{
    json_t *all = json_array();
    for (enum row_kind kind = from; kind < to; kind++)
        for (const struct trial_row *r = rows->first[kind]; r; r = r->next)
            json_push(all, trial_row_json(r));
    return all;
}
