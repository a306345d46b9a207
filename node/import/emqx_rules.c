/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/check.h"
#include "proto/topic/utf8.h"

#include <stdlib.h>

/* Connectors, actions, sources and rules of EMQX 5. Covey has nearly the same keys, so each record is offered
 * to Covey's own validation: a key that Covey lacks is left out, and any other problem leaves the record out.
 */

struct section {
    const char *theirs; /* the path in EMQX */
    const char *ours;   /* the key in Covey */
    const char *noun;
    json_t *made; /* by type and name; rules by their ids */
};

struct rules {
    struct emqx *e;
    struct section connectors, actions, sources, rules;
    const char *connectors_text;
};

static const char *json_text(struct import *i, const json_t *json, size_t flags)
{
    char *text = json_dumps(json, flags);
    CHECK(text != NULL);
    const char *kept = import_keep(i, text, strlen(text));
    free(text);
    return kept;
}

/* ---- what a record needs before the check --------------------------------------------------------- */

/* NULL, or why the connector cannot be used. */
static const char *ssl_settle(struct emqx *e, const char *under)
{
    static const char *const names[] = {"cacertfile", "certfile", "keyfile"};
    const char *ssl = import_text(e->i, "%s.ssl", under);
    const struct hocon_item *url = hocon_find(&e->conf, under, "url");
    const struct hocon_item *enable = hocon_find(&e->conf, ssl, "enable");
    if (enable && enable->is_unsure)
        return "its ssl.enable refers to a variable or another setting";
    if (!emqx_is_on(enable) && !(url && import_is_among(url->value, "https:*")))
        hocon_leave_out(&e->conf, ssl, "the ssl of a connector", "TLS is off there; nothing to do");
    for (size_t k = 0; k < array_len(names); k++) {
        struct hocon_item *item = hocon_find(&e->conf, ssl, names[k]);
        if (!item || item->is_done || !*item->value)
            continue;
        const char *whole = e->i->whole(e->i->ctx, item->at.file, emqx_file_of(e, item));
        if (!whole || !utf8_is_valid(bytes_str(whole)))
            return import_text(e->i, "its %s is not there", names[k]);
        item->value = whole;
    }
    return NULL;
}

/* NULL, or why Covey cannot know a value of the record. */
static const char *values_check(struct emqx *e, const char *under)
{
    hocon_each (item, &e->conf, under) {
        if (item->is_done)
            continue;
        if (item->is_unsure)
            return import_text(e->i, "%s refers to a variable or another setting", item->name);
        if (import_is_among(item->value, "file://*"))
            return import_text(e->i, "%s is in a file, and Covey needs the value itself", item->name);
    }
    return NULL;
}

/* Keeps those actions of a rule that are carried over. */
static void actions_settle(struct rules *r, json_t *rule, const char *under)
{
    struct import *i = r->e->i;
    json_t *actions = json_object_get(rule, "actions");
    for (size_t n = json_array_size(actions); n-- > 0;) {
        const char *id = json_string_value(json_array_get(actions, n));
        if (!id)
            continue;
        id = emqx_action_id(i, id);
        const char *type = import_keep(i, id, strcspn(id, ":")),
                   *name = id + strlen(type) + (id[strlen(type)] != 0);
        if (json_object_get(json_object_get(r->actions.made, type), name)) {
            json_array_set_new(actions, n, json_string(id));
            continue;
        }
        import_break(i, hocon_first(&r->e->conf, import_text(i, "%s.actions", under))->at,
                     "the rule %s does without the action %s, which is left out", strrchr(under, '.') + 1,
                     id);
        json_array_remove(actions, n);
    }
}

/* ---- records -------------------------------------------------------------------------------------- */

/* "rules.a.actions[1].x" is the item "rules.a.actions.1.x". False: there is no such item. */
static bool key_leave_out(struct emqx *e, const char *under, const char *problem_path)
{
    char *path = import_keep(e->i, problem_path, strlen(problem_path)), *out = path;
    bool has_some = false;
    for (const char *p = problem_path; *p; p++)
        if (*p != ']')
            *out++ = *p == '[' ? '.' : *p;
    *out = 0;
    hocon_each (item, &e->conf, path)
        has_some |= !item->is_done;
    if (!has_some || !hocon_is_within(path, under) || !path[strlen(under)])
        return false;
    (strstr(path, ".local_topic") ? hocon_lose : hocon_leave_out)(
        &e->conf, path, path + strlen(under) + 1,
        "rules, connectors and actions of Covey have no such key; see docs/guide/connectors.md");
    return true;
}

/* The record that Covey accepts; NULL: *why says why there is none. type NULL: a rule. */
static json_t *record_make(struct rules *r, const struct section *s, const char *type, const char *under,
                           const char **why)
{
    struct emqx *e = r->e;
    const char *name = strrchr(under, '.') + 1;
    struct import_problem problem;
    do {
        json_t *record = hocon_json(&e->conf, under);
        if (!json_is_object(record)) {
            json_decref(record);
            *why = "it has no keys that Covey knows";
            return NULL;
        }
        json_t *one = type ? json_pack("{s:{s:O}}", type, name, record) : json_pack("{s:O}", name, record);
        bool is_valid =
            e->i->check(e->i->ctx, s->theirs, json_text(e->i, one, 0), r->connectors_text, &problem);
        json_decref(one);
        if (is_valid)
            return record;
        json_decref(record);
    } while (problem.is_unknown_key && key_leave_out(e, under, problem.path));
    *why = import_text(e->i, "%s: %s", problem.path, problem.message);
    return NULL;
}

static void record_take(struct rules *r, struct section *s, const char *type, const char *under)
{
    struct emqx *e = r->e;
    const struct import_place at = hocon_first(&e->conf, under)->at;
    const char *name = strrchr(under, '.') + 1, *why = s == &r->connectors ? ssl_settle(e, under) : NULL;
    const char *title = import_text(e->i, "the %s %s%s%s", s->noun, type ? type : "", type ? ":" : "", name);
    hocon_leave_out(&e->conf, import_text(e->i, "%s.fallback_actions", under), "fallback_actions",
                    "Covey names them by their ids; see docs/guide/connectors.md");
    why = why ? why : values_check(e, under);
    json_t *record = why ? NULL : record_make(r, s, type, under, &why);
    if (!record) {
        (emqx_is_off(e, under) ? hocon_leave_out : hocon_lose)(&e->conf, under, title, why);
        return;
    }
    if (s == &r->rules)
        actions_settle(r, record, under);
    if (s == &r->connectors && !e->i->service.name) { /* a service replaces EMQX, and never runs beside it */
        const struct hocon_item *enable = hocon_find(&e->conf, under, "enable");
        json_object_set_new(record, "enable", json_false());
        import_note_add(
            e->i, enable ? enable->at : at,
            "%s is switched off; beside EMQX it would send messages twice; when EMQX has stopped, "
            "set enable to true in rule_engine.connectors",
            title);
    }
    if (type && !json_object_get(s->made, type))
        json_object_set_new(s->made, type, json_object());
    json_object_set_new(type ? json_object_get(s->made, type) : s->made, name, record);
    hocon_take_all(&e->conf, under);
}

static void section_take(struct rules *r, struct section *s)
{
    struct emqx *e = r->e;
    s->made = json_object();
    for (const char *const *outer = hocon_members(&e->conf, s->theirs); *outer; outer++) {
        if (s == &r->rules)
            record_take(r, s, NULL, *outer);
        else
            for (const char *const *under = hocon_members(&e->conf, *outer); *under; under++)
                record_take(r, s, strrchr(*outer, '.') + 1, *under);
    }
    if (json_object_size(s->made))
        import_set_map(e->i, s->ours, json_text(e->i, s->made, JSON_INDENT(2)));
}

void emqx_rules(struct emqx *e)
{
    struct rules r = {.e = e,
                      .connectors = {"connectors", "rule_engine.connectors", "connector", NULL},
                      .actions = {"actions", "rule_engine.actions", "action", NULL},
                      .sources = {"sources", "rule_engine.sources", "source", NULL},
                      .rules = {"rule_engine.rules", "rule_engine.rules", "rule", NULL},
                      .connectors_text = ""};
    emqx_records_update(e);
    section_take(&r, &r.connectors);
    r.connectors_text = json_text(e->i, r.connectors.made, 0);
    section_take(&r, &r.actions);
    section_take(&r, &r.sources);
    section_take(&r, &r.rules);
    json_decref(r.connectors.made);
    json_decref(r.actions.made);
    json_decref(r.sources.made);
    json_decref(r.rules.made);
}
