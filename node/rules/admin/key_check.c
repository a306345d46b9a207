/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/key_check.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan.h"
#include "node/admin/module.h"
#include "node/admin/peers.h"
#include "node/admin/secrets/secret_binding.h"
#include "node/outbound/pem_files.h"
#include "node/rules/admin/own_keys.h"
#include "node/rules/admin/rule_registry.h"
#include "proto/base/mem.h"

#include <stdlib.h>

#define OWN_KEYS "own_keys"

struct key_check {
    struct api_call *call;
    json_t *connector;
    json_t *identities; /* of the keys of the nodes that have answered */
    size_t pending;
    bool has_older_node;
};

static json_t *local_keys_identify(const struct admin_env *env)
{
    return own_keys_identify(rule_registry_own_keys(env->conf.rule_registry));
}

bool key_check_serve(struct admin_env *env, const struct peer_request *r)
{
    if (!json_bool(r->json, OWN_KEYS, false))
        return false;
    json_t *answer = json_pack("{so}", OWN_KEYS, local_keys_identify(env));
    size_t n;
    char *text = json_text(answer, &n);
    r->done(r->arg, bytes_of(text, n));
    free(text);
    json_decref(answer);
    return true;
}

static const char *pem_field_find(const json_t *connector)
{
    for (size_t i = 0; i < PEM_FIELDS; i++)
        if (*option_text(json_object_get(connector, "ssl"), pem_fields[i].text, ""))
            return pem_fields[i].text;
    return NULL;
}

static void key_check_free(void *state)
{
    struct key_check *k = state;
    json_decref(k->connector);
    json_decref(k->identities);
    free(k);
}

/* An older node would connect without the texts, and show the key to administrators. */
static bool key_check_end(struct api_call *c)
{
    struct key_check *k = c->state;
    const char *file = json_bool(k->connector, FILES_GUARDED, false)
                           ? own_keys_field_find(k->identities, k->connector)
                           : NULL;
    const char *text = k->has_older_node ? pem_field_find(k->connector) : NULL;
    key_check_free(k);
    c->state = NULL;
    if (file)
        api_fail(c, 400, "BAD_REQUEST",
                 "ssl.%s: belongs to files of the machine that a node uses for itself: give the connector a "
                 "key of its own, or set it in the configuration file",
                 file);
    else if (text)
        api_fail(c, 400, "BAD_REQUEST", "ssl.%s: needs release 0.5.0 on all nodes; name a file until then",
                 text);
    else
        c->route->run(c);
    return c->step && c->step != key_check_end;
}

static void on_peer_keys(void *arg, enum err e, struct bytes text)
{
    struct key_check *k = arg;
    json_t *answer = e == OK ? json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
    json_t *identities = json_object_get(answer, OWN_KEYS);
    if (identities)
        json_object_update(k->identities, identities);
    k->has_older_node |= e == OK && !identities;
    json_decref(answer);
    if (--k->pending == 0 && k->call->is_waiting)
        api_call_wake(k->call);
}

bool key_check_passes(struct api_call *c, const json_t *connector)
{
    if (c->step == key_check_end ||
        (!json_bool(connector, FILES_GUARDED, false) && !pem_field_find(connector)))
        return true;
    json_t *nodes = c->api->peers ? fan_others(c->env) : NULL;
    struct key_check *k = mem_alloc(sizeof *k);
    *k = (struct key_check){.call = c,
                            .connector = json_deep_copy(connector),
                            .identities = local_keys_identify(c->env),
                            .pending = json_array_size(nodes)};
    c->state = k;
    c->state_free = key_check_free;
    c->step = key_check_end;
    for (size_t i = 0; i < json_array_size(nodes); i++)
        peers_ask(c->api->peers, json_string_value(json_array_get(nodes, i)),
                  bytes_str("{\"" OWN_KEYS "\": true}"), PEERS_REPEATABLE, on_peer_keys, k);
    c->is_waiting = k->pending > 0;
    json_decref(nodes);
    return false;
}
