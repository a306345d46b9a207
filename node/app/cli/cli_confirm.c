/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_confirm.h"

#include "node/admin/command.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/prompt.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* A command that asks first, and the list of the HTTP API that has what it hits. */
struct question {
    const char *group, *verb;
    size_t words_min;
    const char *path, *field; /* a few values of the field are shown */
    void (*filter_add)(json_t *query, const char *const *words, size_t n);
    const char *effect, *counted;
    const char *count_fields[2]; /* of the first row, added up; NULL: the rows are counted */
    size_t words_max;            /* with more words it hits one thing, and does not ask; 0: any number */
};

static void retained_filter(json_t *query, const char *const *words, size_t n)
{
    ctl_parameter_add(query, "topic", n > 2 ? words[2] : NULL);
}

static void ban_filter(json_t *query, const char *const *words, size_t n)
{
    (void)n;
    ctl_parameter_add(query, "conn_state", "connected");
    ctl_parameter_add(query, "ban_as", words[2]);
    ctl_parameter_add(query, "ban_who", words[3]);
}

static void away_filter(json_t *query, const char *const *words, size_t n)
{
    uint64_t ms, now_ms = wall_ms();
    (void)n;
    const bool is_time = duration_read(words[3], &ms) && ms < now_ms;
    json_push(query,
              json_sprintf("lte_disconnected_at=%llu", (unsigned long long)(is_time ? now_ms - ms : 0)));
    ctl_parameter_add(query, "holds_queue", "false");
}

static void user_filter(json_t *query, const char *const *words, size_t n)
{
    (void)n;
    ctl_parameter_add(query, "conn_state", "connected");
    ctl_parameter_add(query, "username", words[2]);
}

static void switch_filter(json_t *query, const char *const *words, size_t n)
{
    (void)n;
    ctl_parameter_add(query, "shut_out_by", words[2]);
}

static void group_filter(json_t *query, const char *const *words, size_t n)
{
    (void)n;
    ctl_parameter_add(query, "topic", words[2]);
}

static const struct question questions[] = {
    {"shared_groups",
     "purge",
     3,
     "/shared_groups",
     "topic",
     group_filter,
     "This deletes all jobs of the shared subscription.",
     "Jobs that are not done",
     {"backlog", "inflight"},
     3},
    {"dead_letters",
     "del",
     3,
     "/shared_groups",
     "topic",
     group_filter,
     "This deletes all dead letters of the shared subscription.",
     "Dead letters",
     {"dead_letters"},
     3},
    {"devices",
     "switch",
     4,
     "/clients",
     "clientid",
     switch_filter,
     "This changes which clients all nodes admit, or what clients may do.",
     "Connected clients that are shut out while it is on",
     {NULL},
     0},
    {"retainer",
     "clean",
     2,
     "/mqtt/retainer/messages",
     "topic",
     retained_filter,
     "This deletes retained messages, on all nodes.",
     "Messages that match",
     {NULL},
     0},
    {"ban",
     "add",
     4,
     "/clients",
     "clientid",
     ban_filter,
     "This disconnects every client that fits, on all nodes, and keeps it out.",
     "Connected clients that fit",
     {NULL},
     0},
    {"sessions",
     "discard",
     4,
     "/clients",
     "clientid",
     away_filter,
     "This deletes sessions with their messages, on all nodes.",
     "Sessions that are away for so long",
     {NULL},
     0},
    {"devices",
     "del",
     3,
     "/clients",
     "clientid",
     user_filter,
     "This deletes the user and disconnects its clients, on all nodes.",
     "Connected clients of this user",
     {NULL},
     0},
};

static bool is_at_terminal(void)
{
    return isatty(STDIN_FILENO) && isatty(STDERR_FILENO);
}

/* A node that cannot count, such as one of an earlier release, leaves the question without a number. */
static void count_print(const struct config *conf, const struct question *q, const char *const *words,
                        size_t n)
{
    struct ctl_rows answer;
    struct text t = {0};
    json_t *query = json_pack("[sss]", "api", q->path, "limit=3"), *row;
    size_t i;
    ctl_parameter_add(query, "sort", q->field);
    q->filter_add(query, words, n);
    if (ctl_rows_ask(&answer, conf, query)) {
        const json_t *page = json_array_get(answer.values, 0);
        const int64_t rows = json_int(json_object_get(page, "meta"), "count", 0);
        int64_t count = q->count_fields[0] ? 0 : rows;
        for (i = 0; i < array_len(q->count_fields) && q->count_fields[i]; i++)
            count += json_int(json_array_get(json_object_get(page, "data"), 0), q->count_fields[i], 0);
        text_printf(&t, "%s: %lld", q->counted, (long long)count);
        json_array_foreach (json_object_get(page, "data"), i, row) {
            text_add(&t, i ? ", " : " (");
            text_escaped(&t, json_bytes(row, q->field), ",()");
        }
        text_add(&t, !i ? "" : rows > (int64_t)i ? ", ...)" : ")");
        json_array_foreach (answer.missing, i, row)
            text_printf(&t, "; %s did not answer", json_string_value(row));
        fprintf(stderr, "%.*s.\n", (int)t.n, t.p);
    }
    text_fini(&t);
    ctl_rows_fini(&answer);
}

bool cli_ask(const char *what)
{
    char line[16];
    if (!is_at_terminal())
        return true;
    fprintf(stderr, "%s Go on? [y/N] ", what);
    if (prompt_line(stdin, line, sizeof line) > 0 && (strcmp(line, "y") == 0 || strcmp(line, "yes") == 0))
        return true;
    fprintf(stderr, "Nothing was changed.\n");
    return false;
}

bool cli_confirm(const struct config *conf, const char *const *words, size_t *n)
{
    for (const struct question *q = questions; q < questions + array_len(questions); q++) {
        if (*n < q->words_min || strcmp(words[0], q->group) != 0 || strcmp(words[1], q->verb) != 0)
            continue;
        if (*n > q->words_min && strcmp(words[*n - 1], "--yes") == 0 &&
            strcmp(words[*n - 2], "--reason") != 0) {
            --*n;
            return true;
        }
        if (!is_at_terminal() || (q->words_max && *n > q->words_max) ||
            command_is_misused(words, (uint32_t)*n))
            return true;
        count_print(conf, q, words, *n);
        return cli_ask(q->effect);
    }
    return true;
}
