/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_RESOURCES_I_H
#define COVEY_RULES_ADMIN_RESOURCES_I_H

/* Internal interface between the files that serve the HTTP routes of rules and resources. A resource is a
 * connector, an action or a source. */

#include "node/admin/api_call.h"

/* Tells from the route whether the call is about connectors, actions or sources. */
enum account_kind resource_kind(const struct api_call *c);
/* Returns all resources of a kind as {"TYPE:NAME": record}, borrowed. */
const json_t *resources_all(const struct api_call *c, enum account_kind kind);
/* Returns the resource that the path names. Replies 404 and returns NULL if there is none. */
const json_t *resource_from_path(struct api_call *c);
/* Returns the request body as a new, normalized record. Masked secrets are taken from `before`, which may be
 * NULL. */
json_t *resource_from_body(const struct api_call *c, const json_t *before);
/* Replies 400 and returns false if the record is invalid, or would take a secret to another address
 * (secret_binding.h). A bad value that `before` has too is let through; `before` may be NULL. Marks a
 * connector that names key files, and also returns false while key_check.h asks about them. */
bool resource_validate(struct api_call *c, json_t *record, const json_t *before);
/* Returns a copy of a record whose "enable" is the path's second parameter. Replies 400 and returns NULL if
 * that is neither true nor false. */
json_t *record_switched(struct api_call *c, const json_t *before);

/* ---- resource_json.c -------------------------------------------------------------------------------- */
json_t *resource_json(const struct api_call *c, enum account_kind kind, const char *id, const json_t *record);
void resource_status_aggregate(json_t *resource);
json_t *resources_join(const struct api_call *c);

/* ---- handlers in resource_calls.c ------------------------------------------------------------------- */
void resource_start(struct api_call *c);
void resource_probe(struct api_call *c);
void resource_metrics(struct api_call *c);
void resource_metrics_reset(struct api_call *c);
void resource_types(struct api_call *c);
void resource_summary(struct api_call *c);
/* GET and PUT /rule_engine. */
void engine_show(struct api_call *c);
void engine_set(struct api_call *c);

/* POST /rules/{id}/test (rule_test.c). */
void rule_test(struct api_call *c);

/* Merges {"node", "metrics"} of each node into {"id", "metrics": the sums, "node_metrics"} (api_rules.c). */
void rule_metrics_merge(struct api_call *c);

#endif
