/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tables/tables_i.h"

#include <stdio.h>

/* Nodes that have been together merge their records. A node that joins a cluster in which it has never been
 * is a guest: it saves its records, gives them up, and takes the cluster's.
 *
 * A cluster is named after the dashboard user of its first start, also when that user has gone. A node that
 * knows no dashboard user has no id, and merges with any cluster. Of two clusters, the one with chosen users
 * wins; then the one with records; then the one with more nodes; then the one whose node has run for longer.
 *
 * Until somebody chooses users, nodes agree on the oldest first user, so an id may change while they meet.
 * A node therefore remembers the ids under which its records have been held, and passes them on with the
 * records. Otherwise a copy of the records could win against their owner.
 *
 *     "home": {"id", "first": nobody has chosen users, "nodes", "started_at", "past": [those ids]} */

/* Values of "nodes" that rank below any cluster with records, in earlier releases too. */
enum { NODES_WITHOUT_RECORDS = -1, NODES_OF_NEWCOMER = 0 };
/* In "past": the records were held by nodes without an id, each of which may have taken another one since. */
#define NO_ID "none"

static void id_copy(char out[TABLES_ID_N], const char *id)
{
    snprintf(out, TABLES_ID_N, "%s", id);
}

static const char *own_id(const struct identity *self)
{
    return self->stored.id[0] ? self->stored.id : self->first;
}

static const char *id_of(const json_t *message)
{
    const char *id = json_str(json_object_get(message, "home"), "id");
    return id ? id : "";
}

/* An id is printable ASCII. Anything else counts as none. */
static bool id_is_valid(const char *id)
{
    size_t n = 0;
    while (id[n] > ' ' && id[n] <= '~')
        n++;
    return n && n < TABLES_ID_N && !id[n];
}

static void identity_store(struct tables *t)
{
    t->conf.ops->identity_store(t->conf.ctx, &t->identity.stored);
}

/* ---- this node ---- */

static bool has_records(const struct tables *t)
{
    tables_each (table, t)
        if (table_count(table))
            return true;
    return t->conf.ops->has_other_records(t->conf.ctx);
}

static bool past_has(const struct identity *self, const char *id)
{
    for (uint32_t i = 0; i < self->past_n && i < IDENTITY_PAST_MAX; i++)
        if (strcmp(self->past[i], id) == 0)
            return true;
    return false;
}

static void past_add(struct identity *self, const char *id)
{
    if (id && id_is_valid(id) && !past_has(self, id))
        id_copy(self->past[self->past_n++ % IDENTITY_PAST_MAX], id);
}

static void first_set(struct tables *t, const char *id)
{
    struct identity *self = &t->identity;
    self->stored.id[0] = 0;
    if (strcmp(self->first, id) == 0)
        return;
    if (self->first[0] && !self->is_guest && has_records(t))
        past_add(self, self->first);
    self->is_guest = false;
    id_copy(self->first, id);
}

static void id_update(struct tables *t)
{
    struct identity *self = &t->identity;
    struct tables_origin origin = {0};
    t->conf.ops->origin(t->conf.ctx, &origin);
    if (origin.first_user[0]) {
        first_set(t, origin.first_user);
    } else if (!self->stored.id[0] && (self->first[0] || origin.oldest[0])) {
        id_copy(self->stored.id, self->first[0] ? self->first : origin.oldest);
        identity_store(t);
    }
}

/* An empty node goes on counting as empty while it is linked to another cluster: the records that it takes
 * from there must not let it win against their owner. */
void identity_update(struct tables *t)
{
    struct identity *self = &t->identity;
    uint32_t nodes = 1;
    bool has_stranger = false;
    id_update(t);
    list_each (l, &t->peers) {
        const struct tables_peer *p = tables_peer_of(l);
        nodes += p->is_linked && p->is_of_home;
        has_stranger |= p->is_linked && !p->is_of_home && !p->failures;
    }
    if (self->is_empty && !has_stranger)
        self->is_empty = !has_records(t);
    if (!self->is_empty && !*own_id(self))
        past_add(self, NO_ID);
    if (nodes <= self->stored.nodes)
        return;
    self->stored.nodes = nodes;
    if (self->stored.id[0])
        identity_store(t);
}

static int64_t nodes_of(const struct tables *t)
{
    if (t->identity.is_empty && !t->identity.stored.id[0])
        return NODES_WITHOUT_RECORDS;
    return t->startup.is_newcomer && !table_count(t->bulk) ? NODES_OF_NEWCOMER : t->identity.stored.nodes;
}

/* The start time is fixed when it is first sent, because both sides have to compare the same numbers. A clock
 * that the network sets is right by then. */
json_t *identity_item(struct tables *t)
{
    struct identity *self = &t->identity;
    json_t *item = json_object(), *past = json_array();
    if (!self->started_ms)
        self->started_ms = t->view.wall_ms - t->view.uptime_ms;
    for (uint32_t i = 0; i < self->past_n && i < IDENTITY_PAST_MAX; i++)
        json_push(past, json_string(self->past[i]));
    json_put(item, "id", json_string(own_id(self)));
    json_put(item, "first", json_boolean(!self->stored.id[0]));
    json_put(item, "nodes", json_integer(nodes_of(t)));
    json_put(item, "started_at", json_integer((json_int_t)self->started_ms));
    json_put(item, "past", past);
    return item;
}

/* ---- two clusters ---- */

static int field_compare(const json_t *a, const json_t *b, const char *name)
{
    const int64_t x = json_int(a, name, 0), y = json_int(b, name, 0);
    return (x > y) - (x < y);
}

/* Above 0: a wins. */
static int home_compare(const json_t *a, const json_t *b)
{
    int by = (int)json_bool(b, "first", false) - (int)json_bool(a, "first", false);
    if (!by)
        by = field_compare(a, b, "nodes");
    if (!by)
        by = field_compare(b, a, "started_at");
    return by ? by : strcmp(json_str(a, "id"), json_str(b, "id"));
}

/* Records pass only between nodes of one id. Otherwise two nodes could get the same records under different
 * ids, and one of them would give them up for the other's incomplete copy. */
enum identity_rank identity_rank(struct tables *t, const json_t *message)
{
    const char *ours = own_id(&t->identity), *theirs = id_of(message);
    if (!json_object_get(message, "home") || strcmp(ours, theirs) == 0)
        return IDENTITY_SAME;
    if (!*ours || !id_is_valid(theirs))
        return IDENTITY_PENDING;
    json_t *item = identity_item(t);
    const int by = home_compare(item, json_object_get(message, "home"));
    json_decref(item);
    return by > 0 ? IDENTITY_OURS : IDENTITY_THEIRS;
}

static bool has_had_id(const struct identity *self, const char *id)
{
    return id && (past_has(self, id) || strcmp(own_id(self), id) == 0);
}

static bool has_any(const struct table *table, const json_t *items)
{
    for (size_t i = 0; i < json_array_size(items); i++)
        if (table->has(table->ctx, json_array_get(items, i)))
            return true;
    return false;
}

/* Two nodes have been together if they have had the same id, or know the same change. */
static bool were_together(const struct tables *t, const json_t *message)
{
    const struct table *users = &t->conf.tables[0];
    const json_t *part = table_part(users, message);
    const json_t *past = json_object_get(json_object_get(message, "home"), "past");
    char digest[TABLE_DIGEST_N];
    for (size_t i = 0; i < json_array_size(past); i++)
        if (has_had_id(&t->identity, json_string_value(json_array_get(past, i))))
            return true;
    users->digest(users->ctx, digest);
    return has_had_id(&t->identity, id_of(message)) ||
           bytes_eq(json_bytes(part, "digest"), bytes_str(digest)) ||
           has_any(users, json_object_get(part, "items")) ||
           has_any(users, json_object_get(message, "items"));
}

/* Several messages may arrive before the node has given up all. It saves again only what has changed. */
static bool records_save(struct tables *t, const char *id)
{
    struct identity *self = &t->identity;
    const struct table *users = &t->conf.tables[0];
    char digest[TABLE_DIGEST_N] = "";
    if (self->stored.id[0])
        users->digest(users->ctx, digest);
    bool is_saved = strcmp(self->saved_for, id) == 0 && strcmp(self->saved_digest, digest) == 0;
    tables_each (table, t)
        is_saved &= table->crosses_clusters || table->sync == TABLE_SYNC_ALWAYS || !table_count(table);
    if (!is_saved && !t->conf.ops->save(t->conf.ctx))
        return false;
    id_copy(self->saved_for, id);
    memcpy(self->saved_digest, digest, sizeof digest);
    return true;
}

static void records_give_up(struct tables *t, const json_t *message)
{
    t->identity.is_guest = true;
    t->identity.past_n = 0;
    if (table_count(t->bulk))
        startup_fill_begin(t);
    tables_each (table, t)
        if (table->give_up && !table->crosses_clusters)
            table->give_up(table->ctx, json_object_get(table_part(table, message), "items"));
}

static void id_adopt(struct tables *t, const json_t *message)
{
    const json_t *theirs = json_object_get(message, "home");
    if (json_bool(theirs, "first", true) || !id_is_valid(id_of(message)))
        return;
    id_copy(t->identity.stored.id, id_of(message));
    t->identity.stored.nodes = (uint32_t)json_int(theirs, "nodes", 1);
    identity_store(t);
}

/* A node with chosen users can tell that it is a guest only from all users of the other side. */
static bool guest_join(struct tables *t, const json_t *message)
{
    struct identity *self = &t->identity;
    const struct table *users = &t->conf.tables[0];
    const bool has_all = json_object_get(table_part(users, message), "items") != NULL;
    if (self->stored.id[0] && !has_all)
        return false;
    if (!records_save(t, id_of(message)))
        return false;
    records_give_up(t, message);
    if (self->stored.id[0])
        users->give_up(users->ctx, NULL);
    if (strcmp(self->joined, id_of(message)) != 0) {
        id_copy(self->joined, id_of(message));
        tables_emit(t, TABLES_JOINED);
    }
    return true;
}

static bool is_from_empty_node(const json_t *message)
{
    return json_int(json_object_get(message, "home"), "nodes", 0) == NODES_WITHOUT_RECORDS;
}

static void past_learn(struct identity *self, const json_t *message)
{
    const json_t *past = json_object_get(json_object_get(message, "home"), "past");
    for (size_t i = 0; i < json_array_size(past) && i < IDENTITY_PAST_MAX; i++)
        past_add(self, json_string_value(json_array_get(past, i)));
    if (!is_from_empty_node(message))
        past_add(self, id_of(message));
}

bool identity_meet(struct tables *t, const json_t *message)
{
    id_update(t);
    const enum identity_rank rank = identity_rank(t, message);
    const bool has_id = *own_id(&t->identity) != 0;
    if (rank == IDENTITY_PENDING && has_id)
        return false;
    if (rank == IDENTITY_OURS && !were_together(t, message))
        return json_bool(json_object_get(message, "home"), "first", true);
    if (rank == IDENTITY_THEIRS && !is_from_empty_node(message) && !were_together(t, message) &&
        !guest_join(t, message))
        return false;
    if (rank == IDENTITY_THEIRS || !has_id)
        id_adopt(t, message);
    if (!t->identity.stored.id[0])
        past_learn(&t->identity, message);
    return true;
}
