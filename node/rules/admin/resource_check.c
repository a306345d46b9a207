/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/secrets/redact.h"
#include "node/admin/secrets/secret_binding.h"
#include "node/rules/admin/key_check.h"
#include "node/rules/admin/records.h"
#include "node/rules/admin/resources_i.h"
#include "node/rules/connectors/action_record.h"
#include "node/rules/engine/rule.h"

#include <stdio.h>

/* Decides whether the HTTP API accepts a connector, an action or a source. */

/* A field that the body leaves out keeps its secrets, as if it had been sent back masked. */
static bool own_secrets_check(const struct api_call *c, const struct schema *schema, const json_t *record,
                              const json_t *before, struct text *why)
{
    json_t *request = redact(before, SECRETS_BY_NAME);
    json_object_update(request, c->body);
    const bool is_good = binding_check("", schema, before, request, record, why);
    json_decref(request);
    return is_good;
}

/* The secrets of an action go to the address of its connector. */
static void action_secrets_check(const struct api_call *c, const struct schema *schema,
                                 const json_t *connector, const json_t *before, struct text *why)
{
    json_t *old = schema_resolve(schema, before), *now = schema_resolve(schema, connector), *action;
    const bool has_moved = binding_has_moved(old, now);
    const char *id;
    json_decref(old);
    json_decref(now);
    json_object_foreach ((json_t *)(uintptr_t)resources_all(c, ACCOUNT_ACTION), id, action) {
        char used[2 * ACCOUNT_NAME_MAX];
        snprintf(used, sizeof used, "%.*s:%.60s", (int)strcspn(id, ":"), id,
                 json_str(action, "connector") ? json_str(action, "connector") : "");
        if (!has_moved || why->n || strcmp(used, api_param(c, 0)) != 0)
            continue;
        json_t *masked = redact(action, SECRETS_BY_NAME);
        if (!json_equal(masked, action))
            text_printf(why,
                        "The action %s has a secret for the old address. Make a new connector, and move the "
                        "action there with its secret.",
                        id);
        json_decref(masked);
    }
}

static bool binding_validate(struct api_call *c, const json_t *record, const json_t *before)
{
    const enum record_kind kind = record_kind_of(resource_kind(c));
    const struct schema schema = record_schema(kind, json_str(record, "type"));
    const bool changes_connector = kind == RECORD_CONNECTOR && c->route->method == API_PUT;
    struct text why = {0};
    if (before && own_secrets_check(c, &schema, record, before, &why) && changes_connector)
        action_secrets_check(c, &schema, record, before, &why);
    const bool is_good = !why.n;
    if (!is_good)
        api_fail(c, 400, "BAD_REQUEST", "%.*s", (int)why.n, why.p);
    text_fini(&why);
    return is_good;
}

bool resource_validate(struct api_call *c, json_t *record, const json_t *before)
{
    struct schema_report report = {.refuses_from = SCHEMA_BAD_VALUE, .previous = before};
    enum record_kind kind = record_kind_of(resource_kind(c));
    char id[ACTION_ID_MAX + 1];
    if (kind == RECORD_CONNECTOR)
        binding_files_mark(record, before);
    if (record_is_switched_off(record, before) && c->route->run != resource_probe)
        return true;
    record_validate(kind, NULL, record, resources_all(c, ACCOUNT_CONNECTOR), &report);
    for (size_t i = 0; kind == RECORD_ACTION && action_fallback_id(record, i, id); i++)
        if (!json_object_get(resources_all(c, ACCOUNT_ACTION), id))
            schema_report_add(&report, SCHEMA_FATAL, "fallback_actions", "there is no %s", id);
    if (*report.refusal)
        api_fail(c, 400, "BAD_REQUEST", "%s", report.refusal);
    return !*report.refusal && binding_validate(c, record, before) &&
           (kind != RECORD_CONNECTOR || key_check_passes(c, record));
}
