/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/check.h"

/* Brings the data integration of each release of EMQX 5 into the form that emqx_rules.c carries over. */

/* Up to EMQX 5.3, a bridge is a connector and its action in one. */
static const struct bridge_type {
    const char *theirs, *ours;
    const char *parameters; /* the keys that belong to the action */
} bridge_types[] = {
    {"webhook", "http", "body method max_retries"},
    {"kafka", "kafka", "kafka.*"},
    {"influxdb_api_v2", "influxdb", "write_syntax precision"},
    {"pgsql", "pgsql", "sql"},
    {"timescale", "pgsql", "sql"},
    {"mysql", "mysql", "sql"},
    {"redis_single", "redis", "command_template"},
};

static void bridge_split(struct emqx *e, const struct bridge_type *type, const char *under)
{
    const char *name = strrchr(under, '.') + 1;
    const char *connector = import_text(e->i, "connectors.%s.%s", type->ours, name);
    const char *action = import_text(e->i, "actions.%s.%s", type->ours, name);
    const struct import_place at = hocon_first(&e->conf, under)->at;
    if (hocon_first(&e->conf, connector) || hocon_first(&e->conf, action))
        return;
    for (struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++) {
        if (!hocon_is_within(item->path, under) || !item->path[strlen(under)])
            continue;
        const char *key = item->path + strlen(under) + 1;
        if (import_is_among(key, type->parameters))
            hocon_move(&e->conf, item,
                       import_text(e->i, "%s.parameters.%s", action,
                                   import_is_among(key, "kafka.*") ? key + strlen("kafka.") : key));
        else if (import_is_among(key, "enable local_topic resource_opts.*"))
            hocon_move(&e->conf, item, import_text(e->i, "%s.%s", action, key));
        else
            hocon_move(&e->conf, item, import_text(e->i, "%s.%s", connector, key));
    }
    hocon_put_text(&e->conf, at, import_text(e->i, "%s.connector", action), name);
}

/* EMQX fills placeholders in the URL of a connector, Covey only in the path of an action. */
static void url_split(struct emqx *e, const char *under)
{
    struct hocon_item *url = hocon_find(&e->conf, under, "url");
    const char *scheme = url ? strstr(url->value, "://") : NULL;
    const char *rest = scheme ? strchr(scheme + strlen("://"), '/') : NULL;
    if (!rest || !strstr(rest, "${"))
        return;
    const struct import_place at = url->at;
    const size_t path_n = strcspn(rest, "?");
    url->value = import_keep(e->i, url->value, (size_t)(rest - url->value));
    for (const char *const *action = hocon_members(&e->conf, "actions.http"); *action; action++) {
        const struct hocon_item *connector = hocon_find(&e->conf, *action, "connector");
        struct hocon_item *path = hocon_find(&e->conf, *action, "parameters.path");
        if (!connector || strcmp(connector->value, strrchr(under, '.') + 1) != 0)
            continue;
        if (!path)
            hocon_put_text(&e->conf, at, import_text(e->i, "%s.parameters.path", *action), rest);
        else if (!*path->value)
            path->value = rest;
        else
            path->value = import_text(e->i, "%.*s/%s%s", (int)path_n - (rest[path_n - 1] == '/'), rest,
                                      path->value + (path->value[0] == '/'), rest + path_n);
    }
}

/* EMQX 5.10 has a second name for most events. */
static void events_rename(struct emqx *e, struct hocon_item *sql)
{
    static const char *const names[][2] = {{"$events/message/delivery_", "$events/delivery_"},
                                           {"$events/message/", "$events/message_"},
                                           {"$events/client/", "$events/client_"},
                                           {"$events/auth/", "$events/client_"},
                                           {"$events/session/", "$events/session_"}};
    enum { RENAMES_MAX = 64 };
    const char *at;
    for (size_t k = 0; sql && k < array_len(names); k++)
        for (unsigned n = 0; n < RENAMES_MAX && (at = strstr(sql->value, names[k][0])); n++)
            sql->value = import_text(e->i, "%.*s%s%s", (int)(at - sql->value), sql->value, names[k][1],
                                     at + strlen(names[k][0]));
}

const char *emqx_action_id(struct import *i, const char *id)
{
    const char *name = id + strcspn(id, ":"), *type = import_keep(i, id, (size_t)(name - id));
    for (size_t k = 0; k < array_len(bridge_types); k++)
        if (strcmp(type, bridge_types[k].theirs) == 0)
            type = bridge_types[k].ours;
    return import_text(i, "%s%s", strcmp(type, "kafka_producer") == 0 ? "kafka" : type, name);
}

void emqx_records_update(struct emqx *e)
{
    static const char *const names[][2] = {{"connectors.kafka_producer.", "connectors.kafka."},
                                           {"actions.kafka_producer.", "actions.kafka."},
                                           {"connectors.timescale.", "connectors.pgsql."},
                                           {"actions.timescale.", "actions.pgsql."}};
    for (struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++) {
        const char *path = item->path, *inner = strstr(path, ".parameters.");
        if (inner && import_is_among(path, "connectors.redis.*"))
            hocon_move(&e->conf, item,
                       import_text(e->i, "%.*s%s", (int)(inner - path), path, inner + strlen(".parameters")));
        for (size_t k = 0; k < array_len(names); k++)
            if (strncmp(path, names[k][0], strlen(names[k][0])) == 0)
                hocon_move(&e->conf, item,
                           import_text(e->i, "%s%s", names[k][1], path + strlen(names[k][0])));
    }
    for (const struct bridge_type *t = bridge_types; t < bridge_types + array_len(bridge_types); t++)
        for (const char *const *under = hocon_members(&e->conf, import_text(e->i, "bridges.%s", t->theirs));
             *under; under++)
            bridge_split(e, t, *under);
    for (const char *const *under = hocon_members(&e->conf, "connectors.http"); *under; under++)
        url_split(e, *under);
    for (const char *const *under = hocon_members(&e->conf, "rule_engine.rules"); *under; under++)
        events_rename(e, hocon_find(&e->conf, *under, "sql"));
}
