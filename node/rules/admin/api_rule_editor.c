/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_call.h"
#include "node/admin/routes.h"
#include "node/rules/admin/rules_env.h"
#include "node/rules/editor/editor.h"
#include "node/rules/sql/json_read.h"
#include "proto/base/check.h"

#include <stdlib.h>

/* The language of rules, for editors: node/rules/editor/editor.h answers. */

static void ask(struct api_call *c)
{
    struct arena arena = {0};
    struct rule_env env = rules_env();
    struct value body = value_undefined();
    struct bytes answer;
    size_t n = 0;
    char *text = c->body ? json_text(c->body, &n) : NULL;
    if (text && !json_read(&arena, bytes_of(text, n), &body)) {
        api_fail(c, 400, "BAD_REQUEST", "The body is nested deeper than %d levels.", JSON_DEPTH_MAX);
    } else {
        int status = editor_call(&arena, bytes_str(c->route->path + 1), &body, &env, &answer);
        json_t *v = rules_json_load(&arena, answer);
        if (v)
            api_reply(c, status, v);
        else
            api_fail(c, 400, "BAD_REQUEST", "The answer is larger than JSON can be here.");
    }
    free(text);
    arena_fini(&arena);
}

/* ---- the table ------------------------------------------------------------------------------------ */

#define SQL_FIELD                                                                                   \
    {                                                                                               \
        .name = "sql", .type = API_STRING, .flags = API_REQUIRED, .help = "The statement of a rule" \
    }
static const struct api_shape anything = {"anything", (const struct api_field[]){{0}}, API_OPEN_REST,
                                          API_ANY};
API_SHAPE(parse_body, "rule_parse", API_MAY("sql", STRING, "A statement"),
          API_MAY("tree", OBJECT, "Or the tree of one"));
API_SHAPE(parsed, "rule_parsed", API_HAS("sql", STRING, "The statement"),
          API_HAS("tree", OBJECT,
                  "What it is made of; `from` and `to` of each part count its characters from 0"));
API_SHAPE(test_body, "rule_test", SQL_FIELD,
          API_MAY("context", OBJECT,
                  "The event: event_type, as message_publish, and its fields; others are as in the example "
                  "of /rule_events"));
API_SHAPE(template, "rule_template", API_HAS("text", STRING, "A text with ${..}"),
          API_HAS_WORD("as", "text|url|header|json|form|payload", "What the values have to be escaped for"));
API_SHAPE(explain_body, "rule_explain", SQL_FIELD,
          API_HAS_OF("messages", ARRAY, anything, "Events, as the context of /rule_test; at most 100"),
          API_MAY_OF("templates", ARRAY, template, "Texts to fill for each result"));
API_SHAPE(explained, "rule_explained",
          API_HAS_OF("outcomes", ARRAY, anything,
                     "Of each event: outcome (matched, filtered, failed, source), the result, the texts, and "
                     "the conditions with what they compared"),
          API_MAY("tree", OBJECT, "The statement, as of /rule_parse"),
          API_MAY("problem", OBJECT, "What is wrong with the statement; there are no outcomes then"));
API_SHAPE(both_shape, "both_languages", API_HAS("en", STRING, "English"), API_HAS("zh", STRING, "Chinese"));
API_SHAPE(event_shape, "rule_event", API_HAS("event", STRING, "What stands in FROM"),
          API_HAS_OF("title", OBJECT, both_shape, "Its name"),
          API_HAS_OF("description", OBJECT, both_shape, "When it happens"),
          API_HAS("columns", ARRAY, "Names of its fields"),
          API_HAS("test_columns", OBJECT, "Of each field an example, and what it is"),
          API_HAS("sql_example", STRING, "A statement about it"));
API_SHAPE(function_shape, "rule_function", API_HAS("name", STRING, "Name"),
          API_HAS("group", STRING, "What it is about"), API_HAS("usage", STRING, "With its arguments"),
          API_HAS("description", STRING, "What it gives"));

const struct api_route api_routes_rule_editor[] = {
    {.method = API_POST,
     .path = "/rule_parse",
     .role = API_VIEWER,
     .run = ask,
     .body = &parse_body,
     .body_form = API_ONE,
     .answer = API_ONE,
     .shape = &parsed,
     .is_unaudited = true,
     .tag = "Rules",
     .summary = "Parse the SQL of a rule into a tree, or write a tree as SQL"},
    {.method = API_POST,
     .path = "/rule_test",
     .role = API_VIEWER,
     .run = ask,
     .body = &test_body,
     .body_form = API_ONE,
     .answer = API_LIST,
     .also_one = true,
     .shape = &anything,
     .is_unaudited = true,
     .tag = "Rules",
     .summary = "Run SQL on an event; FOREACH gives a list",
     .refusals = "412 NOT_MATCH"},
    {.method = API_POST,
     .path = "/rule_explain",
     .role = API_VIEWER,
     .run = ask,
     .body = &explain_body,
     .body_form = API_ONE,
     .answer = API_ONE,
     .shape = &explained,
     .is_unaudited = true,
     .tag = "Rules",
     .summary = "Run a rule on events, and explain each step"},
    {.method = API_GET,
     .path = "/rule_events",
     .role = API_VIEWER,
     .run = ask,
     .answer = API_LIST,
     .shape = &event_shape,
     .tag = "Rules",
     .summary = "The events that rules can select from"},
    {.method = API_GET,
     .path = "/rule_functions",
     .role = API_VIEWER,
     .run = ask,
     .answer = API_LIST,
     .shape = &function_shape,
     .tag = "Rules",
     .summary = "The SQL functions"},
    {0},
};
