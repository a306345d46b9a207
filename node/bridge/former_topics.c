/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/former_topics.h"

#include "proto/base/mem.h"

/* A recorded entry has the filter and the length of its prefix for each side, and then the QoS. A shared one
 * ends with the stamp of the change that removed it. */
#define ENTRY_FORMAT "[si si i]"

enum { SHARED_BYTES_MAX = 16384 }; /* of one side's entries in a cluster setting */

static json_t *present_entries(const struct bridge_conf *c, enum side from)
{
    json_t *entries = json_array();
    for (const struct bridge_topic *t = c->topics; t < c->topics + c->topics_n; t++)
        if (t->is_read[from])
            json_array_append_new(entries,
                                  json_pack(ENTRY_FORMAT, t->filter[SIDE_LOCAL], (int)t->prefix_n[SIDE_LOCAL],
                                            t->filter[SIDE_REMOTE], (int)t->prefix_n[SIDE_REMOTE], t->qos));
    return entries;
}

static bool is_present_filter(const struct bridge_conf *c, enum side from, const char *filter)
{
    for (uint32_t i = 0; i < c->topics_n; i++)
        if (c->topics[i].is_read[from] && strcmp(c->topics[i].filter[from], filter) == 0)
            return true;
    return false;
}

/* Returns false if the recorded entry is malformed. */
static bool former_entry_parse(struct bridge_topic *t, json_t *entry, enum side from)
{
    const char *local, *remote;
    int local_n, remote_n, qos;
    if (json_unpack(entry, ENTRY_FORMAT, &local, &local_n, &remote, &remote_n, &qos) != 0 ||
        (size_t)local_n > strlen(local) || (size_t)remote_n > strlen(remote) || (unsigned)qos > 2)
        return false;
    *t = (struct bridge_topic){.filter = {mem_text(local), mem_text(remote)},
                               .prefix_n = {(uint32_t)local_n, (uint32_t)remote_n},
                               .qos = (uint8_t)qos};
    t->is_read[from] = true;
    return true;
}

/* Returns the first entries that the bridge no longer has, with one for each filter. Takes `entries`. */
static json_t *former_entries_select(json_t *entries, const struct bridge_conf *c, enum side from,
                                     size_t bytes_max)
{
    json_t *selected = json_array(), *filters = json_object();
    for (size_t i = 0; i < json_array_size(entries) && json_array_size(selected) < BRIDGE_TOPICS_MAX; i++) {
        json_t *entry = json_array_get(entries, i);
        const char *filter = json_string_value(json_array_get(entry, from == SIDE_LOCAL ? 0 : 2));
        const size_t bytes = json_dumpb(entry, NULL, 0, JSON_COMPACT);
        if (!filter || bytes > bytes_max || json_object_get(filters, filter) ||
            is_present_filter(c, from, filter))
            continue;
        bytes_max -= bytes;
        json_object_set_new(filters, filter, json_true());
        json_array_append(selected, entry);
    }
    json_decref(filters);
    json_decref(entries);
    return selected;
}

json_t *former_topics_after_change(const json_t *shared, const json_t *before, const json_t *after,
                                   uint64_t stamp)
{
    struct bridge_conf old = {0}, next = {0};
    json_t *sides = json_array();
    size_t n = 0;
    if (before)
        bridge_conf_init(&old, before);
    if (after)
        bridge_conf_init(&next, after);
    for (enum side s = 0; s < SIDES; s++) {
        json_t *entries = old.topics_n ? present_entries(&old, s) : json_array();
        for (size_t i = 0; i < json_array_size(entries); i++)
            json_array_append_new(json_array_get(entries, i), json_integer((json_int_t)stamp));
        json_array_extend(entries, json_array_get(shared, s));
        json_array_append_new(sides, former_entries_select(entries, &next, s, SHARED_BYTES_MAX));
        n += json_array_size(json_array_get(sides, s));
    }
    bridge_conf_fini(&next);
    bridge_conf_fini(&old);
    if (!n)
        json_decref(sides);
    return n ? sides : NULL;
}

/* A node takes each shared entry only once, so that former_topics_forget() outlasts a restart. */
static json_t *unseen_entries(const json_t *shared, const json_t *seen)
{
    json_t *unseen = json_array();
    for (size_t i = 0; i < json_array_size(shared); i++) {
        bool is_seen = false;
        for (size_t k = 0; k < json_array_size(seen) && !is_seen; k++)
            is_seen = json_equal(json_array_get(shared, i), json_array_get(seen, k));
        if (!is_seen)
            json_array_append(unseen, json_array_get(shared, i));
    }
    return unseen;
}

void former_topics_init(struct former_topics *f, const struct bridge_conf *c, enum side from,
                        const char *name, struct store *store, struct mqtt_filters *subscribed)
{
    const json_t *shared = json_array_get(c->shared_former, from);
    json_t *entries = present_entries(c, from);
    struct mqtt_filters seen;
    uint32_t cap = 0;
    *f = (struct former_topics){0};
    mqtt_filters_init(&f->record, store, subscribed->writer, from == SIDE_LOCAL ? "bridge-out" : "bridge-in",
                      name);
    mqtt_filters_init(&seen, store, subscribed->writer, from == SIDE_LOCAL ? "seen-out" : "seen-in", name);
    json_t *former = unseen_entries(shared, seen.recorded);
    json_array_extend(former, f->record.recorded);
    former = former_entries_select(former, c, from, SIZE_MAX);
    for (size_t i = 0; i < json_array_size(former); i++) {
        json_t *entry = json_array_get(former, i);
        struct bridge_topic t;
        if (!former_entry_parse(&t, entry, from))
            continue;
        f->v = mem_room(f->v, f->n, &cap, sizeof *f->v);
        f->v[f->n++] = t;
        json_array_append(entries, entry);
        if (!subscribed->recorded)
            subscribed->recorded = json_array();
        if (!mqtt_filters_has(subscribed->recorded, t.filter[from]))
            json_array_append_new(subscribed->recorded, json_string(t.filter[from]));
    }
    mqtt_filters_record(&f->record, entries);
    if (shared)
        mqtt_filters_record(&seen, shared);
    mqtt_filters_fini(&seen);
    json_decref(former);
    json_decref(entries);
}

void former_topics_fini(struct former_topics *f)
{
    bridge_topics_free(f->v, f->n);
    mqtt_filters_fini(&f->record);
}

void former_topics_forget(struct former_topics *f, const struct bridge_conf *c, enum side from)
{
    json_t *entries = present_entries(c, from);
    bridge_topics_free(f->v, f->n);
    f->v = NULL;
    f->n = 0;
    mqtt_filters_record(&f->record, entries);
    json_decref(entries);
}
