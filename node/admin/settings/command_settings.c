/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command/api_request.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_change.h"
#include "node/admin/settings/setting_cost.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "node/admin/settings/setting_try.h"
#include "proto/topic/utf8.h"

static void setting_line_put(struct call *c, const struct admin_setting *m)
{
    const json_t *state = setting_state(c->env->stored_settings, m->key);
    text_printf(&c->out, "%s: ", m->key);
    text_shown(&c->out, bytes_str(*m->value ? m->value : "\"\""));
    text_add(&c->out, "  # ");
    text_shown(&c->out, bytes_str(m->from));
    if (setting_is_set(state) && strcmp(m->from, SETTING_ORIGIN) != 0) {
        text_add(&c->out, "; not in force: the cluster's ");
        text_shown(&c->out, bytes_str(setting_shown(state)));
    } else if (json_str(state, "why")) {
        text_add(&c->out, "; ");
        text_shown(&c->out, json_bytes(state, "why"));
    } else if (json_str(state, "default") && strcmp(m->from, "default") == 0) {
        text_add(&c->out, "; kept from an earlier release");
    }
    text_add(&c->out, "\n");
}

static void config_get(struct call *c)
{
    const struct admin_conf *conf = &c->env->conf;
    const size_t n = strlen(c->args[0]);
    for (const struct admin_setting *m = conf->settings; m < conf->settings + conf->settings_n; m++) {
        if (strncmp(m->key, c->args[0], n) != 0 || (m->key[n] && m->key[n] != '.'))
            continue;
        if (call_has(c, "--json"))
            call_row_put(c, json_pack("{ss so so}", "key", m->key, "value", json_of_str(m->value), "from",
                                      json_of_str(m->from)));
        else
            setting_line_put(c, m);
    }
    const json_t *state = setting_state(c->env->stored_settings, c->args[0]);
    json_t *section = !call_has(c, "--json") && !c->out.n ? setting_section_masked(state) : NULL;
    if (section)
        json_line_put(&c->out, section);
    else if (!call_has(c, "--json") && !c->out.n)
        call_fail(c, "There is no such key or section; \"covey config keys\" lists the keys.");
}

static void config_list(struct call *c)
{
    api_request_named(c, API_GET, "/cluster_settings", NULL, NULL);
}

static void setting_warnings_put(struct text *out, const json_t *answer)
{
    if (json_str(answer, "warning"))
        text_printf(out, SETTING_WARNING "%s\n", json_str(answer, "warning"));
    if (json_str(answer, "caution"))
        text_printf(out, SETTING_WARNING "%s\n", json_str(answer, "caution"));
}

/* An override is the operator's choice. A failure is not, and sets the status. */
void setting_outcome_put(struct call *c, const json_t *answer)
{
    const json_t *rows = json_object_get(answer, "not_in_force");
    setting_warnings_put(&c->out, answer);
    text_add(&c->out, json_array_size(rows) ? "stored\n" : "ok\n");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const struct bytes status = json_bytes(row, "status");
        text_add(&c->out, "Not in force on ");
        text_shown(&c->out, json_bytes(row, "node"));
        text_add(&c->out, bytes_eq(status, bytes_str("overridden")) ? ": overridden by " : ": ");
        text_shown(&c->out, json_bytes(row, "reason"));
        text_add(&c->out, "\n");
        c->status |= bytes_eq(status, bytes_str("failed"));
    }
}

/* Each item is a row or a string. */
static void cost_items_put(struct text *out, const char *prefix, const json_t *items)
{
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *item = json_array_get(items, i);
        text_add(out, prefix);
        text_shown(out, json_is_string(item) ? bytes_str(json_string_value(item)) : json_bytes(item, "text"));
        text_add(out, "\n");
    }
}

void cost_lines_put(struct text *out, const json_t *answer)
{
    const json_t *sample = json_object_get(answer, "sample");
    cost_items_put(out, SETTING_COST_UNKNOWN, json_object_get(answer, "unknown"));
    if (sample)
        text_printf(out, SETTING_COST_UNKNOWN "the counts are those of a sample, %lld of about %lld\n",
                    (long long)json_int(sample, "judged", 0), (long long)json_int(sample, "known", 0));
    cost_items_put(out, SETTING_COST, json_object_get(answer, "cost"));
    cost_items_put(out, "Too old to try its clients: ", json_object_get(answer, "too_old"));
    cost_items_put(out, "Not counted: ", json_object_get(answer, "not_counted"));
}

void setting_dry_run_put(struct call *c, const struct api_call *result)
{
    json_t *value = json_object_get(result->answer, "value");
    text_shown(&c->out, bytes_str(c->args[0]));
    text_add(&c->out, value ? " would be " : " would be removed");
    text_shown(&c->out, json_bytes(result->answer, "value"));
    if (json_is_object(value))
        json_line_put(&c->out, json_incref(value));
    else
        text_add(&c->out, "\n");
    setting_warnings_put(&c->out, result->answer);
    cost_lines_put(&c->out, result->answer);
}

/* `tail` follows the key in the route's path. Takes the body. */
static void change_request(struct call *c, enum api_method method, const char *tail, json_t *body)
{
    char path[48];
    const bool is_dry_run = call_is_dry_run(c);
    snprintf(path, sizeof path, "/cluster_settings/%s%s", is_dry_run ? "{key}" : "{}", tail);
    if (!is_dry_run) {
        api_request_named(c, method, path, body, setting_outcome_put);
    } else if (utf8_is_valid(bytes_str(c->args[0]))) {
        API_REQUEST(c, method, path, .params = {c->args[0]}, .query = json_pack("{sb}", "dry_run", true),
                    .body = body, .put = setting_dry_run_put);
    } else {
        call_misused(c);
        json_decref(body);
    }
}

static void config_set(struct call *c)
{
    if (utf8_is_valid(bytes_str(c->args[1])))
        change_request(c, API_PUT, "", json_pack("{ss}", "value", c->args[1]));
    else
        call_fail(c, "A value is a text in UTF-8.");
}

static void config_unset(struct call *c)
{
    change_request(c, API_DELETE, "", NULL);
}

static void config_undo(struct call *c)
{
    change_request(c, API_POST, "/undo", NULL);
}

static void drift_group_put(struct call *c, const json_t *group)
{
    const json_t *nodes = json_object_get(group, "nodes");
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        text_add(&c->out, i ? ", " : "  ");
        text_shown(&c->out, bytes_str(json_string_value(json_array_get(nodes, i))));
    }
    text_add(&c->out, ": ");
    text_shown(&c->out, json_bytes(group, "value").n ? json_bytes(group, "value") : bytes_str("\"\""));
    text_add(&c->out, "\n");
}

static void differences_put(struct call *c, const json_t *rows)
{
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i), *groups = json_object_get(row, "groups");
        const struct admin_setting *m = admin_setting_find(c->env, json_str(row, "key"));
        text_shown(&c->out, json_bytes(row, "key"));
        text_add(&c->out, m && m->files_n ? " (the contents)\n" : "\n");
        for (size_t g = 0; g < json_array_size(groups); g++)
            drift_group_put(c, json_array_get(groups, g));
    }
    c->status = json_array_size(rows) != 0;
}

static void config_diff_show(struct call *c)
{
    api_request_named(c, API_GET, "/configs/diff", NULL, differences_put);
}

const struct command commands_settings[] = {
    {"config", "list", "", "List the cluster settings, and their status on each node", 0, 0, COMMAND_LOOKS,
     .run = config_list},
    {"config", "get", "<key>", "Show the value of a key or section, and where it comes from", 1, 1,
     COMMAND_ROWS, .run = config_get},
    {"config", "set", "<key> <value> [--dry-run] [--yes]",
     "Set a key for all nodes; or, as JSON, a listener, bridge, shared group or login method", 2, 3,
     COMMAND_CHANGES | COMMAND_SECRET | COMMAND_REPLICATES | COMMAND_COSTS, .run = config_set,
     .does = "set/Set {0} for all nodes", .warning = SETTING_WARNING},
    {"config", "unset", "<key> [--dry-run] [--yes]", "Remove a cluster setting", 1, 2,
     COMMAND_CHANGES | COMMAND_REPLICATES | COMMAND_COSTS, .run = config_unset,
     .does = "remove/Removed the cluster setting {0}",
     COMMAND_ASKS("Cluster settings with this key", "/cluster_settings", "key", .is_whole = true,
                  .is_local = true)},
    {"config", "undo", "<key> [--dry-run] [--yes]", "Undo the last change of a cluster setting", 1, 2,
     COMMAND_CHANGES | COMMAND_REPLICATES | COMMAND_COSTS, .run = config_undo,
     .does = "undo/Undid the last change of {0}", .warning = SETTING_WARNING},
    {"config", "diff", "", "Show the keys and files in which the nodes differ; status 1 if there are any", 0,
     0, COMMAND_LOOKS, .run = config_diff_show},
    {0},
};
