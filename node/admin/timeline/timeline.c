/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/timeline/timeline.h"

#include "node/admin/kit/text.h"
#include "node/file/file_replace.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

enum { FAILED_LOGIN_EVERY_MS = 60000, GROUP_NAME_MAX = 160 };

struct timeline {
    char path[PATH_MAX];
    const char *node;
    struct log_sink *log;
    json_t *rows[TIMELINE_KINDS]; /* as their lines of the file: an object takes many small blocks */
    json_t *groups;               /* the same rows, as an array for each group */
    uint32_t dropped;             /* rows that the file still has */
    bool is_torn;                 /* the file may end within a line */
    bool is_failing;              /* the log has said so */
    uint64_t crash_end_ms;
    uint64_t failed_login_ms; /* monotonic; 0: there was none */
};

const char *timeline_kind_name(enum timeline_kind kind)
{
    static const char *const names[TIMELINE_KINDS] = {"login", "change", "ban", "reload", "node", "alarm"};
    return names[kind];
}

static const char *group_of(char out[GROUP_NAME_MAX], const json_t *row)
{
    const char *route = json_str(row, "route");
    snprintf(out, GROUP_NAME_MAX, "%d%d %.10s %.30s %s", !json_str(row, "subject"), !json_str(row, "text"),
             json_str(row, "kind"), json_str(row, "event"), route ? route : "");
    return out;
}

static void row_keep(struct timeline *t, enum timeline_kind kind, json_t *row)
{
    struct text line = {0};
    char name[GROUP_NAME_MAX];
    json_t *rows = t->rows[kind], *group = json_object_get(t->groups, group_of(name, row));
    if (!group)
        CHECK(json_object_set_new_nocheck(t->groups, name, group = json_array()) == 0);
    json_put(row, "node", json_of_str(t->node));
    json_line_put(&line, json_incref(row));
    json_t *kept = json_stringn_nocheck(line.p, line.n);
    text_fini(&line);
    json_push(rows, kept);
    json_push(group, json_incref(kept));
    if (json_array_size(rows) <= TIMELINE_EVENTS_MAX || json_array_size(group) <= TIMELINE_GROUP_MIN)
        return;
    size_t oldest = 0;
    while (json_array_get(rows, oldest) != json_array_get(group, 0))
        oldest++;
    json_array_remove(rows, oldest);
    json_array_remove(group, 0);
    t->dropped++;
}

static void line_load(struct timeline *t, const char *line, size_t n)
{
    json_t *row = json_loadb(line, n, 0, NULL);
    for (enum timeline_kind kind = 0; kind < TIMELINE_KINDS; kind++)
        if (bytes_eq(json_bytes(row, "kind"), bytes_str(timeline_kind_name(kind))) && json_str(row, "at") &&
            json_str(row, "event"))
            row_keep(t, kind, row);
    json_decref(row);
}

static void file_load(struct timeline *t)
{
    FILE *file = fopen(t->path, "re");
    char *line = NULL;
    size_t size = 0;
    if (!file)
        return;
    for (ssize_t n; (n = getline(&line, &size, file)) > 0;) {
        line_load(t, line, (size_t)n);
        t->is_torn = line[n - 1] != '\n';
    }
    free(line);
    fclose(file);
}

static bool file_rewrite(struct timeline *t)
{
    struct text all = {0};
    for (int kind = 0; kind < TIMELINE_KINDS; kind++)
        for (size_t i = 0; i < json_array_size(t->rows[kind]); i++)
            text_add(&all, json_string_value(json_array_get(t->rows[kind], i)));
    const bool is_written = file_replace(t->path, bytes_of(all.p, all.n), 0600);
    text_fini(&all);
    if (is_written)
        t->dropped = 0;
    return is_written;
}

/* Does not wait for the disk: a power cut may lose the last events. */
static bool file_append(struct timeline *t, json_t *row)
{
    struct text line = {0};
    const int fd = open(t->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return false;
    if (t->is_torn)
        text_add(&line, "\n");
    json_line_put(&line, json_incref(row));
    const bool is_written = write(fd, line.p, line.n) == (ssize_t)line.n;
    close(fd);
    text_fini(&line);
    return is_written;
}

static void text_put(json_t *row, const char *name, const char *text, size_t max)
{
    size_t n = text ? strnlen(text, max) : 0;
    while (n && (text[n] & 0xc0) == 0x80) /* within a character */
        n--;
    if (n)
        json_put(row, name, json_of_bytes(bytes_of(text, n)));
}

void timeline_add(struct timeline *t, const struct timeline_event *e)
{
    if (!t)
        return;
    const size_t max = e->has_changes ? TIMELINE_CHANGES_MAX : TIMELINE_TEXT_MAX;
    json_t *row = json_object();
    json_put(row, "at", json_of_time(wall_ms()));
    text_put(row, "kind", timeline_kind_name(e->kind), TIMELINE_TEXT_MAX);
    text_put(row, "event", e->event, TIMELINE_TEXT_MAX);
    text_put(row, "route", e->route, TIMELINE_TEXT_MAX);
    text_put(row, "by", e->by, TIMELINE_TEXT_MAX);
    text_put(row, "address", e->address, TIMELINE_TEXT_MAX);
    text_put(row, "subject", e->subject, max);
    text_put(row, "text", e->text, max);
    row_keep(t, e->kind, row);
    const bool is_written = t->dropped >= TIMELINE_EVENTS_MAX ? file_rewrite(t) : file_append(t, row);
    if (!is_written && !t->is_failing)
        LOG(t->log, LOG_WARNING, "timeline not written path=%s error=\"%s\"", t->path, strerror(errno));
    t->is_failing = t->is_torn = !is_written;
    json_decref(row);
}

json_t *timeline_rows(const struct timeline *t, enum timeline_kind kind)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < json_array_size(t->rows[kind]); i++)
        json_array_append_new(rows, json_loads(json_string_value(json_array_get(t->rows[kind], i)), 0, NULL));
    return rows;
}

bool timeline_takes_failed_login(struct timeline *t)
{
    if (t->failed_login_ms && mono_ms() - t->failed_login_ms < FAILED_LOGIN_EVERY_MS)
        return false;
    t->failed_login_ms = mono_ms();
    return true;
}

/* Was the node's last event of its own a start? */
static bool has_crashed(const struct timeline *t)
{
    json_t *rows = timeline_rows(t, TIMELINE_NODE);
    size_t i = json_array_size(rows);
    while (i && bytes_starts(json_bytes(json_array_get(rows, i - 1), "event"), bytes_str("alarm")))
        i--;
    const bool was_start =
        i && !bytes_eq(json_bytes(json_array_get(rows, i - 1), "event"), bytes_str("stopped"));
    json_decref(rows);
    return was_start;
}

static struct timeline *timeline_load(const char *data_dir, const char *node, struct log_sink *log)
{
    struct timeline *t = mem_zalloc(sizeof *t);
    snprintf(t->path, sizeof t->path, "%s/timeline", data_dir);
    t->node = node;
    t->log = log;
    for (int kind = 0; kind < TIMELINE_KINDS; kind++)
        t->rows[kind] = json_array();
    t->groups = json_object();
    file_load(t);
    return t;
}

static void timeline_unload(struct timeline *t)
{
    for (int kind = 0; kind < TIMELINE_KINDS; kind++)
        json_decref(t->rows[kind]);
    json_decref(t->groups);
    free(t);
}

char *timeline_last_version(const char *data_dir)
{
    struct timeline *t = timeline_load(data_dir, "", NULL);
    json_t *rows = timeline_rows(t, TIMELINE_NODE);
    size_t i = json_array_size(rows);
    while (i && !bytes_starts(json_bytes(json_array_get(rows, i - 1), "event"), bytes_str("started")))
        i--;
    const char *subject = i ? json_str(json_array_get(rows, i - 1), "subject") : NULL;
    char *version = subject ? mem_text(subject) : NULL;
    json_decref(rows);
    timeline_unload(t);
    return version;
}

struct timeline *timeline_new(const char *data_dir, const char *node, const char *version,
                              struct log_sink *log)
{
    struct timeline *t = timeline_load(data_dir, node, log);
    t->crash_end_ms = has_crashed(t) ? wall_ms() : 0;
    timeline_add(t, &(struct timeline_event){.kind = TIMELINE_NODE,
                                             .event = t->crash_end_ms ? "started_after_crash" : "started",
                                             .subject = version});
    return t;
}

uint64_t timeline_crash_end_ms(const struct timeline *t)
{
    return t ? t->crash_end_ms : 0;
}

void timeline_free(struct timeline *t)
{
    if (!t)
        return;
    timeline_add(t, &(struct timeline_event){.kind = TIMELINE_NODE, .event = "stopped"});
    timeline_unload(t);
}
