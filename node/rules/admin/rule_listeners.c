/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/rule_listeners.h"

#include "node/rules/admin/rule_registry.h"
#include "node/rules/engine/samples.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

/* Returns the statement for the filters, or NULL if one is no string. */
static json_t *statement_of(json_t *filters)
{
    struct arena a = {0};
    struct writer w = {.arena = &a};
    json_t *filter;
    size_t i;
    write_str(&w, "SELECT timestamp, topic, clientid, username, peerhost, qos, flags, "
                  "base64_encode(payload) AS payload_base64 FROM ");
    json_array_foreach (filters, i, filter) {
        if (!json_is_string(filter))
            break;
        write_str(&w, i ? ", '" : "'");
        for (const char *c = json_string_value(filter); *c; c++)
            write_bytes(&w, *c == '\'' ? bytes_str("''") : bytes_of(c, 1));
        write_str(&w, "'");
    }
    write_str(&w, " WHERE bytesize(payload) <= 65536");
    json_t *sql = i && i == json_array_size(filters) ? json_of_bytes(writer_bytes(&w)) : NULL;
    arena_fini(&a);
    return sql;
}

static struct rule *sampler_new(const char *id, json_t *filters, uint32_t shards, char error[RULE_ERROR_MAX])
{
    json_t *sql = statement_of(filters);
    if (!sql) {
        snprintf(error, RULE_ERROR_MAX, "filters: must be a list of topic filters");
        return NULL;
    }
    json_t *record = json_pack("{so}", "sql", sql);
    struct rule *r = rule_from_record(id, record, shards, NULL, error);
    json_decref(record);
    if (r)
        r->samples = mem_zalloc(sizeof *r->samples);
    else if (rule_id_is_valid(bytes_str(id))) /* the place in the hidden statement would not help */
        snprintf(error, RULE_ERROR_MAX, "filters: must be a list of topic filters");
    return r;
}

static json_t *messages_take(struct rule_samples *samples)
{
    json_t *all = json_array();
    for (uint32_t i = 0; i < RULE_SAMPLES_MAX; i++) {
        char *text = rule_samples_take(samples, i);
        json_t *message = text ? json_loads(text, 0, NULL) : NULL, *v;
        const char *name;
        void *next;
        json_object_foreach_safe (message, next, name, v)
            if (json_is_null(v))
                json_object_del(message, name);
        if (message)
            json_push(all, message);
        free(text);
    }
    return all;
}

static void listener_fini(struct rule_listener *one)
{
    rule_unref(one->rule);
    json_decref(one->filters);
}

json_t *rule_listeners_poll(struct rule_listeners *l, const char *id, json_t *filters, uint32_t shards,
                            char error[RULE_ERROR_MAX])
{
    uint32_t at = 0;
    while (at < l->n && !bytes_eq(l->v[at].rule->id, bytes_str(id)))
        at++;
    if (at == RULE_LISTENERS_MAX) {
        snprintf(error, RULE_ERROR_MAX, "%d editors listen already.", RULE_LISTENERS_MAX);
        return NULL;
    }
    if (at == l->n || !json_equal(l->v[at].filters, filters)) {
        struct rule *r = sampler_new(id, filters, shards, error);
        if (!r)
            return NULL;
        if (at < l->n)
            listener_fini(&l->v[at]);
        l->n += at == l->n;
        l->v[at] = (struct rule_listener){.rule = r, .filters = json_incref(filters)};
        l->is_changed = true;
    }
    l->v[at].polled_ms = mono_ms();
    return messages_take(l->v[at].rule->samples);
}

void rule_listeners_expire(struct rule_listeners *l)
{
    for (uint32_t i = l->n; i-- > 0;) {
        if (mono_ms() - l->v[i].polled_ms < RULE_LISTENER_IDLE_MS)
            continue;
        listener_fini(&l->v[i]);
        l->v[i] = l->v[--l->n];
        l->is_changed = true;
    }
}

void rule_listeners_fini(struct rule_listeners *l)
{
    for (uint32_t i = 0; i < l->n; i++)
        listener_fini(&l->v[i]);
}
