/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command.h"

#include "cluster/io/join_token.h"
#include "node/admin/module.h"
#include "node/admin/presence.h"
#include "node/admin/accounts/accounts.h"
#include "node/admin/everywhere.h"
#include "node/admin/timeline/timeline.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/spelling.h"
#include "proto/base/units.h"

#include <stdarg.h>
#include <stdlib.h>
#include <stdio.h>

enum { CHANGE_LOOK_MS = 20 };

const struct command *command_at(size_t i)
{
    modules_each (module)
        for (size_t t = 0; t < MODULE_TABLES_MAX && module->commands[t]; t++)
            for (const struct command *m = module->commands[t]; m->group; m++)
                if (i-- == 0)
                    return m;
    return NULL;
}

bool duration_read(const char *text, uint64_t *out_ms)
{
    const uint64_t second_us = 1000000, most_us = 100000000 * 86400ull * second_us;
    uint64_t us = 0;
    bool is_duration = units_parse_duration(text, second_us, &us);
    *out_ms = us / 1000;
    return is_duration && us >= second_us && us <= most_us;
}

void command_usage_put(struct text *out, const struct command *m)
{
    char left[160];
    snprintf(left, sizeof left, "%s%s%s%s%s", m->group, m->verb ? " " : "", m->verb ? m->verb : "",
             m->args[0] ? " " : "", m->args);
    text_printf(out, "%-46s # %s\n", left, m->help);
}

/* One line a command of the group, or of all groups when it is NULL. */
static bool usage_put(struct call *c, const char *group)
{
    bool found = false;
    const struct command *m;
    for (size_t i = 0; (m = command_at(i)); i++) {
        if (group && strcmp(m->group, group) != 0)
            continue;
        command_usage_put(&c->out, m);
        found = true;
    }
    return found;
}

/* Whether the word begins as the name does, or is the name with a slip of the fingers. */
static bool is_near(const char *name, const char *word)
{
    const size_t n = strlen(name), word_n = strlen(word);
    const unsigned slips = n > 5 ? 2 : 1;
    return word_n > 0 && (strncmp(name, word, n < word_n ? n : word_n) == 0 ||
                          spelling_distance(bytes_str(name), bytes_str(word), slips) <= slips);
}

/* Whether the word is near the group's name, or is another name of what the group is about. */
static bool is_meant(const char *group, const char *word)
{
    static const char *const others[][2] = {
        {"user", "devices"},       {"user", "admins"},       {"password", "devices"}, {"password", "admins"},
        {"connection", "clients"}, {"retained", "retainer"}, {"authz", "acl"},        {"key", "api_keys"},
        {"metrics", "broker"},     {"stats", "broker"}};
    bool is = is_near(group, word);
    for (size_t i = 0; i < array_len(others) && !is; i++)
        is = strcmp(others[i][1], group) == 0 && strncmp(word, others[i][0], strlen(others[i][0])) == 0;
    return is;
}

/* What is wrong, behind the commands that may have been meant: all of them are longer than a terminal. */
static void unknown_put(struct call *c, const char *word)
{
    const struct command *m;
    const char *last = "";
    struct text meant = {0};
    for (size_t i = 0; (m = command_at(i)); i++) {
        if (strcmp(m->group, last) != 0 && is_meant(m->group, word)) {
            usage_put(c, m->group);
            text_printf(&meant, "%s\"%s\"", meant.n ? " or " : "; did you mean ", m->group);
        }
        last = m->group;
    }
    text_add(&c->out, "There is no command \"");
    text_escaped(&c->out, bytes_str(word), "");
    if (meant.n)
        text_printf(&c->out, "\"%.*s?\n", (int)meant.n, meant.p);
    else
        text_add(&c->out, "\". \"covey ctl help\" lists all.\n");
    text_fini(&meant);
}

static void usage_fail(struct call *c, const char *group)
{
    c->status = 1;
    if (!group)
        usage_put(c, NULL);
    else if (!usage_put(c, group))
        unknown_put(c, group);
}

/* Names the word that is wrong in a call of a known group. m: the command that the words name, or NULL. */
static void wrong_word_put(struct call *c, const struct command *m)
{
    const uint32_t at = m ? (m->verb ? 2u : 1u) + m->args_max : 1;
    const struct command *other, *meant = NULL;
    if (at >= c->words_n) {
        text_add(&c->out, "A word is missing.\n");
        return;
    }
    for (size_t i = 0; at == 1 && !meant && (other = command_at(i)); i++)
        if (other->verb && strcmp(other->group, c->words[0]) == 0 && is_near(other->verb, c->words[1]))
            meant = other;
    text_add(&c->out, "The word \"");
    text_escaped(&c->out, bytes_str(c->words[at]), "");
    text_add(&c->out, "\" is not known here");
    if (meant)
        text_printf(&c->out, "; did you mean \"%s %s\"?\n", meant->group, meant->verb);
    else
        text_add(&c->out, ".\n");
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

bool call_has(const struct call *c, const char *option)
{
    for (uint32_t i = 0; i < c->args_n; i++)
        if (strcmp(c->args[i], option) == 0)
            return true;
    return false;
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

/* The command that the words name: one with their second word as its verb, else one without verb. Of two with
 * one verb the later one wants more words. */
const struct command *command_find(const char *const *words, uint32_t n)
{
    const struct command *bare = NULL, *named = NULL, *m;
    for (size_t i = 0; (m = command_at(i)); i++) {
        if (strcmp(m->group, words[0]) != 0)
            continue;
        if (!m->verb)
            bare = m;
        else if (n > 1 && strcmp(m->verb, words[1]) == 0 && (!named || n - 2 >= m->args_min))
            named = m;
    }
    return named ? named : bare;
}

static bool is_help(const char *word)
{
    return strcmp(word, "help") == 0 || strcmp(word, "--help") == 0 || strcmp(word, "-h") == 0;
}

bool command_asks_for_help(const char *const *words, uint32_t n)
{
    return n == 0 || is_help(words[0]) || (n == 2 && is_help(words[1]));
}

bool command_is_misused(const char *const *words, uint32_t n)
{
    if (command_asks_for_help(words, n))
        return false;
    const struct command *m = command_find(words, n);
    if (!m)
        return true;
    uint32_t args_n = n - (m->verb ? 2 : 1);
    if (m->flags & COMMAND_JSON && args_n >= 2 && strcmp(words[n - 2], "--json") == 0 &&
        strcmp(words[n - 1], "--all-nodes") == 0)
        args_n -= 2;
    return args_n < m->args_min || args_n > m->args_max;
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
    return c->command && c->command->flags & COMMAND_COSTS && c->args_n > c->command->args_min &&
           strcmp(c->args[c->args_n - 1], "--dry-run") == 0;
}

/* Who reads the log is to see what was done by hand, at any log level. */
static void call_log(const struct call *c, const struct command *m)
{
    struct log_sink *log = c->env->conf.log;
    struct text args = {0};
    uint32_t n = words_before_token(c->args, (m->flags & COMMAND_SECRET) && c->args_n ? 1 : c->args_n);
    if (!(m->flags & (COMMAND_CHANGES | COMMAND_SECRET)) || !log || call_is_dry_run(c))
        return;
    for (uint32_t i = 0; i < n; i++) {
        text_add(&args, " ");
        text_escaped(&args, bytes_str(c->args[i]), " ");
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
    struct text words = {0};
    if (!c->env->timeline || !m || !(m->flags & (COMMAND_CHANGES | COMMAND_SECRET)) || c->is_remote ||
        c->status || call_is_dry_run(c))
        return;
    const bool has_secrets = m->flags & COMMAND_SECRET || strcmp(m->group, "rules") == 0;
    const uint32_t n =
        words_before_token(c->words, has_secrets && c->args_n ? c->words_n - c->args_n + 1 : c->words_n);
    for (uint32_t i = 0; i < n; i++)
        text_printf(&words, "%s%c", c->words[i], i + 1 < n ? ' ' : 0);
    char route[64];
    snprintf(route, sizeof route, "%s%s%s", m->group, m->verb ? " " : "", m->verb ? m->verb : "");
    timeline_add(c->env->timeline, &(struct timeline_event){
                                       .kind = strcmp(m->group, "ban") == 0 ? TIMELINE_BAN : TIMELINE_CHANGE,
                                       .event = "ctl",
                                       .route = route,
                                       .subject = words.p});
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
    if (c->words_n == 0) {
        usage_fail(c, NULL);
        return;
    }
    if (is_help(c->words[0])) {
        const char *group = c->words_n > 1 ? c->words[1] : NULL;
        if (!usage_put(c, group))
            usage_fail(c, group);
        return;
    }
    if (c->words_n == 2 && is_help(c->words[1])) {
        if (!usage_put(c, c->words[0]))
            usage_fail(c, c->words[0]);
        return;
    }
    const struct command *m = command_find(c->words, c->words_n);
    if (!m || command_is_misused(c->words, c->words_n)) {
        c->status = 1;
        if (usage_put(c, c->words[0]))
            wrong_word_put(c, m);
        else
            unknown_put(c, c->words[0]);
        return;
    }
    uint32_t own = m->verb ? 2 : 1;
    c->args = c->words + own;
    c->args_n = c->words_n - own;
    if (c->is_remote && !(m->flags & (COMMAND_LISTS | COMMAND_FINDS | COMMAND_NODES))) {
        call_fail(c, "Not a command for other nodes.");
        return;
    }
    c->command = m;
    if (!c->is_remote && !admin_has_http(&c->env->conf) && m->flags == COMMAND_LISTS)
        c->of_node = node_conf(c->env->conf.node)->name;
    if (!c->listing.place) /* else it goes on with what it was asked before */
        call_log(c, m);
    call_run_here(c);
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
    text_fini(&c->out);
}
