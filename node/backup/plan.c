/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/plan.h"

#include "proto/base/mem.h"

#include <stdlib.h>

enum { CLOCK_SKEW_MAX_S = 300 };

uint64_t plan_due_s(const struct backup_conf *conf, uint64_t now_s)
{
    const uint64_t interval_s = conf->interval_ms / 1000;
    if (!interval_s)
        return 0;
    const uint64_t since_s = (now_s + interval_s - conf->offset_ms / 1000 % interval_s) % interval_s;
    return now_s > since_s ? now_s - since_s : 0;
}

static uint64_t started_s_of(const json_t *row)
{
    return (uint64_t)json_int(row, "timestamp", 0);
}

static bool row_counts(const json_t *row, const char *kind, uint64_t now_s)
{
    return (!kind || bytes_eq(json_bytes(row, "kind"), bytes_str(kind))) &&
           started_s_of(row) <= now_s + CLOCK_SKEW_MAX_S;
}

/* All nodes come to the same order. */
static int newest_first(const void *a, const void *b)
{
    const json_t *x = *(const json_t *const *)a, *y = *(const json_t *const *)b;
    if (started_s_of(x) != started_s_of(y))
        return started_s_of(x) > started_s_of(y) ? -1 : 1;
    return bytes_cmp(json_bytes(x, "name"), json_bytes(y, "name"));
}

json_t *plan_rows(const json_t *reports)
{
    json_t *all = json_array(), *sorted = json_array(), *report;
    const char *node;
    json_object_foreach ((json_t *)(uintptr_t)reports, node, report)
        json_array_extend(all, json_object_get(report, "rows"));
    const size_t n = json_array_size(all);
    void **rows = mem_alloc((n + 1) * sizeof *rows);
    for (size_t i = 0; i < n; i++)
        rows[i] = json_array_get(all, i);
    qsort(rows, n, sizeof *rows, newest_first);
    for (size_t i = 0; i < n; i++)
        json_push(sorted, json_incref(rows[i]));
    free(rows);
    json_decref(all);
    return sorted;
}

uint64_t plan_last_s(const json_t *reports, const char *kind, uint64_t now_s)
{
    uint64_t last_s = 0;
    const char *node;
    json_t *report, *row;
    size_t i;
    json_object_foreach ((json_t *)(uintptr_t)reports, node, report) {
        json_array_foreach (json_object_get(report, "rows"), i, row)
            if (row_counts(row, kind, now_s) && started_s_of(row) > last_s)
                last_s = started_s_of(row);
    }
    return last_s;
}

/* The turn moves on with each due time, so that the loss of a machine takes only some of the backups. */
bool plan_is_turn_of(const json_t *reports, const char *node, const struct backup_conf *conf, uint64_t now_s)
{
    const uint64_t due_s = plan_due_s(conf, now_s);
    uint64_t ready_n = 0, before_n = 0;
    bool is_ready = false;
    const char *other;
    json_t *report;
    json_object_foreach ((json_t *)(uintptr_t)reports, other, report) {
        const int order = strcmp(other, node);
        if (order && json_bool(report, "is_busy", false))
            return false;
        if (!json_bool(report, "is_ready", false) || (uint64_t)json_int(report, "due", 0) != due_s)
            continue;
        ready_n++;
        before_n += order < 0;
        is_ready |= !order;
    }
    return due_s && is_ready && due_s / (conf->interval_ms / 1000) % ready_n == before_n;
}

json_t *plan_surplus(const json_t *reports, const char *node, const struct backup_conf *conf, uint64_t now_s)
{
    json_t *rows = plan_rows(reports), *names = json_array(), *row;
    uint64_t newer_n = 0;
    bool has_newer_of_all = false;
    size_t i;
    json_array_foreach (rows, i, row) {
        if (!row_counts(row, "scheduled", now_s))
            continue;
        const bool is_of_all = !json_array_size(json_object_get(row, "missing_nodes"));
        if (newer_n++ >= conf->keep && (has_newer_of_all || !is_of_all) &&
            bytes_eq(json_bytes(row, "node"), bytes_str(node)))
            json_push(names, json_of_bytes(json_bytes(row, "name")));
        has_newer_of_all |= is_of_all;
    }
    json_decref(rows);
    return names;
}
