/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command.h"

#include "cluster/io/join_token.h"
#include "node/admin/kit/when.h"
#include "node/admin/presence.h"
#include "node/admin/accounts/accounts.h"
#include "node/admin/everywhere.h"
#include "node/admin/timeline/change_list.h"
#include "node/admin/timeline/timeline.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/units.h"

#include <stdarg.h>
#include <stdlib.h>
#include <stdio.h>

enum { CHANGE_LOOK_MS = 20 };

bool duration_read(const char *text, uint64_t *out_ms)
{
    const uint64_t second_us = 1000000, most_us = DURATION_MS_MAX * 1000;
    uint64_t us = 0;
    bool is_duration = units_parse_duration(text, second_us, &us);
    *out_ms = us / 1000;
    return is_duration && us >= second_us && us <= most_us;
}

void call_missing_put(struct call *c, const json_t *nodes)
{
    size_t i;
    json_t *name;
    json_array_foreach ((json_t *)(uintptr_t)nodes, i, name)
        json_line_put(&c->out, json_pack("{s:O, s:s}", "node", name, "error", "no answer"));
}

void call_row_put(struct call *c, json_t *row)
{
    json_put(row, "node", json_of_str(node_conf(c->env->conf.node)->name));
    json_line_put(&c->out, row);
}

const char *call_option(const struct call *c, const char *option)
{
    return arguments_option(&c->parsed, option);
}

bool call_has(const struct call *c, const char *option)
{
    return call_option(c, option) != NULL;
}

void call_misused(struct call *c)
{
    const struct command *m = c->command;
    char name[COMMAND_NAME_MAX];
    if (m->refuse)
        m->refuse(c);
    else if (m->misuse)
        call_fail(c, m->misuse);
    else if (c->parsed.fault == ARGUMENTS_NEEDS_VALUE)
        call_failf(c, "%s needs a value.", c->parsed.word);
    else
        call_failf(c, "Usage: %s %s", command_name(name, m), m->args);
}

void call_fail(struct call *c, const char *line)
{
    c->status = 1;
    text_add(&c->out, line);
    text_add(&c->out, "\n");
}

void call_failf(struct call *c, const char *format, ...)
{
    char *line;
    va_list args;
    va_start(args, format);
    CHECK(vasprintf(&line, format, args) >= 0);
    va_end(args);
    call_fail(c, line);
    free(line);
}

void call_not_found(struct call *c)
{
    c->is_not_found = true;
    call_fail(c, "Not Found.");
}

void call_run_here(struct call *c)
{
    const bool has_client = c->command->flags & COMMAND_CLIENT;
    c->presence = has_client ? presence_get(c->env, bytes_str(c->args[0])) : PRESENCE_CERTAIN;
    c->command->run(c);
    if (has_client && c->is_not_found)
        c->presence = presence_confirm(c->env, bytes_str(c->args[0]), c->presence);
}

/* How many of the first n words stand before a join token, which is never written down. */
static uint32_t words_before_token(const char *const *words, uint32_t n)
{
    uint32_t i = 0;
    while (i < n && !strstr(words[i], JOIN_TOKEN_PREFIX))
        i++;
    return i;
}

bool call_is_dry_run(const struct call *c)
{
    return c->parsed.is_dry_run;
}

/* Who reads the log is to see what was done by hand, at any log level. */
static void call_log(const struct call *c, const struct command *m)
{
    struct log_sink *log = c->env->conf.log;
    struct text args = {0};
    const uint32_t own = m->verb ? 2 : 1;
    const char *const *shown = m->flags & COMMAND_SECRET ? c->args : c->words + own;
    uint32_t n = words_before_token(shown, m->flags & COMMAND_SECRET ? c->args_n > 0 : c->words_n - own);
    if (!(m->flags & (COMMAND_CHANGES | COMMAND_SECRET)) || !log || call_is_dry_run(c))
        return;
    for (uint32_t i = 0; i < n; i++) {
        text_add(&args, " ");
        text_escaped(&args, bytes_str(shown[i]), " ");
    }
    log_line(log, LOG_NOTICE, "ctl run command=\"%s%s%s%.*s\"", m->group, m->verb ? " " : "",
             m->verb ? m->verb : "", (int)args.n, args.n ? args.p : "");
    text_fini(&args);
}

/* Only a change that has succeeded is recorded. Of passwords and of rules, whose actions may hold secrets,
 * the timeline gets only the name. */
static void call_record(const struct call *c)
{
    const struct command *m = c->command;
    struct text words = {0}, changes = {0};
    if (!c->env->timeline || !m || !(m->flags & (COMMAND_CHANGES | COMMAND_SECRET)) || c->is_remote ||
        c->status || call_is_dry_run(c))
        return;
    const bool has_secrets = m->flags & COMMAND_SECRET || strcmp(m->group, "rules") == 0;
    const uint32_t n =
        words_before_token(c->words, has_secrets && c->args_n ? (m->verb ? 3u : 2u) : c->words_n);
    for (uint32_t i = 0; i < n; i++)
        text_printf(&words, "%s%c", c->words[i], i + 1 < n ? ' ' : 0);
    char route[COMMAND_NAME_MAX];
    const bool has_changes = json_array_size(c->changes) > 0;
    if (has_changes)
        change_list_write(&changes, c->changes);
    timeline_add(c->env->timeline, &(struct timeline_event){
                                       .kind = strcmp(m->group, "ban") == 0 ? TIMELINE_BAN : TIMELINE_CHANGE,
                                       .event = "ctl",
                                       .route = command_name(route, m),
                                       .subject = words.p,
                                       .text = changes.p,
                                       .has_changes = has_changes});
    text_fini(&changes);
    text_fini(&words);
}

/* ---- for commands ---------------------------------------------------------------------------------- */

bool call_shards_go_on(struct call *c, enum inspect result)
{
    struct listing *l = &c->listing;
    if (result == INSPECT_END) {
        l->shard++;
        l->place = 0;
        l->sub_place = (struct inspect_place){0};
    }
    return l->shard < io_workers(c->env->conf.io);
}

/* It is being stored, and told to the other nodes. */
struct call_change {
    bool is_done;
    bool is_left; /* the call has ended */
    enum err result;
};

static bool change_produce(struct call *c)
{
    if (!c->change->is_done) {
        c->wait_ms = CHANGE_LOOK_MS;
        return true;
    }
    if (c->change->result == OK) {
        text_add(&c->out, "ok\n");
        if (c->then)
            c->then(c);
    } else {
        call_fail(c, "It could not be stored; nothing has changed.");
    }
    return false;
}

struct call_change *call_change(struct call *c)
{
    c->change = mem_zalloc(sizeof *c->change);
    c->produce = change_produce;
    return c->change;
}

void call_change_end(void *change, enum err result)
{
    struct call_change *a = change;
    a->is_done = true;
    a->result = result;
    if (a->is_left)
        free(a);
}

static void change_leave(struct call_change *a)
{
    if (a && a->is_done)
        free(a);
    else if (a)
        a->is_left = true;
}

void call_account_put(struct call *c, enum account_kind kind, const char *name, json_t *record)
{
    account_put(c->env->accounts, kind, name, record, call_change_end, call_change(c));
}

/* ---- a call ---------------------------------------------------------------------------------------- */

static void call_run(struct call *c)
{
    if (command_asks_for_help(c->words, c->words_n)) {
        c->status = !command_help_put(&c->out, c->words, c->words_n);
        return;
    }
    const struct command *m = command_find(c->words, c->words_n);
    if (!m || command_is_misused(c->words, c->words_n)) {
        c->status = 1;
        command_misuse_put(&c->out, c->words, c->words_n, command_usage_put);
        return;
    }
    command_arguments_parse(&c->parsed, m, c->words, c->words_n);
    c->args = c->parsed.values;
    c->args_n = c->parsed.values_n;
    if (c->is_remote && !(m->flags & (COMMAND_LISTS | COMMAND_FINDS | COMMAND_NODES))) {
        call_fail(c, "Not a command for other nodes.");
        return;
    }
    c->command = m;
    if (!c->is_remote && !admin_has_http(&c->env->conf) && m->flags == COMMAND_LISTS)
        c->of_node = node_conf(c->env->conf.node)->name;
    if (!c->listing.place) /* else it goes on with what it was asked before */
        call_log(c, m);
    if (c->parsed.fault) {
        call_misused(c);
        return;
    }
    call_run_here(c);
    if (!call_is_dry_run(c)) /* a node of an earlier release could take the option for a value */
        everywhere_follow(c);
}

void call_init(struct call *c, struct admin_env *env, const char *const *words, uint32_t words_n)
{
    *c = (struct call){.env = env, .words = words, .words_n = words_n};
    call_run(c);
}

void call_init_remote(struct call *c, struct admin_env *env, const char *const *words, uint32_t words_n,
                      struct listing at, const char *of_node)
{
    *c = (struct call){
        .env = env, .words = words, .words_n = words_n, .is_remote = true, .of_node = of_node, .listing = at};
    call_run(c);
}

bool call_lists(const struct call *c, struct bytes node)
{
    return !c->of_node || bytes_eq(node, bytes_str(c->of_node));
}

void call_fini(struct call *c)
{
    call_record(c);
    inspect_buf_fini(&c->listing.buf);
    retained_walk_end(&c->listing.retained);
    if (c->state_free)
        c->state_free(c->state);
    api_request_end(c->api);
    everywhere_free(c->everywhere);
    change_leave(c->change);
    json_decref(c->changes);
    text_fini(&c->out);
}
