/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/former_topics.h"

#include "proto/base/mem.h"

/* A recorded entry has the filter and the length of its prefix for each side, and then the QoS. */
#define ENTRY_FORMAT "[si si i]"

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
    for (const struct bridge_topic *t = c->topics; t < c->topics + c->topics_n; t++)
        if (t->is_read[from] && strcmp(t->filter[from], filter) == 0)
            return true;
    return false;
}

/* Returns false if the recorded entry is malformed, or if the bridge still has its filter. */
static bool former_entry_parse(struct bridge_topic *t, json_t *entry, const struct bridge_conf *c,
                               enum side from)
{
    const char *local, *remote;
    int local_n, remote_n, qos;
    if (json_unpack(entry, ENTRY_FORMAT, &local, &local_n, &remote, &remote_n, &qos) != 0 ||
        (size_t)local_n > strlen(local) || (size_t)remote_n > strlen(remote) ||
        is_present_filter(c, from, from == SIDE_LOCAL ? local : remote))
        return false;
    *t = (struct bridge_topic){.filter = {mem_text(local), mem_text(remote)},
                               .prefix_n = {(uint32_t)local_n, (uint32_t)remote_n},
                               .qos = (uint8_t)qos};
    t->is_read[from] = true;
    return true;
}

void former_topics_init(struct former_topics *f, const struct bridge_conf *c, enum side from,
                        const char *name, struct store *store, struct mqtt_filters *subscribed)
{
    json_t *entries = present_entries(c, from);
    uint32_t cap = 0;
    *f = (struct former_topics){0};
    mqtt_filters_init(&f->record, store, subscribed->writer, from == SIDE_LOCAL ? "bridge-out" : "bridge-in",
                      name);
    for (size_t i = 0; i < json_array_size(f->record.recorded) && f->n < BRIDGE_TOPICS_MAX; i++) {
        json_t *entry = json_array_get(f->record.recorded, i);
        struct bridge_topic t;
        if (!former_entry_parse(&t, entry, c, from))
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
