/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command.h"
#include "node/core/partition/status.h"
#include "node/admin/kit/heap.h"
#include "node/admin/kit/process.h"
#include "node/io/tls/certs.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <stdlib.h>

/* The commands about the node as a whole. */

enum { FIGURE_WIDTH = 30 };

/* Writes a line for each field, with its name padded to `width`, or with --json the row itself. Takes `row`.
 */
static void row_put(struct call *c, int width, json_t *row)
{
    const char *name;
    json_t *v;
    if (call_has(c, "--json")) {
        call_row_put(c, row);
        return;
    }
    json_object_foreach (row, name, v) {
        text_printf(&c->out, "%-*s: ", width, name);
        if (json_is_string(v))
            text_printf(&c->out, "%s\n", json_string_value(v));
        else if (json_is_real(v))
            text_printf(&c->out, "%.2f\n", json_real_value(v));
        else
            text_printf(&c->out, "%lld\n", (long long)json_integer_value(v));
    }
    json_decref(row);
}

static void ping(struct call *c)
{
    text_add(&c->out, "pong\n");
}

static void status(struct call *c)
{
    const struct node_conf *nc = node_conf(c->env->conf.node);
    if (call_has(c, "--json"))
        call_row_put(c, json_pack("{ss ss}", "version", nc->version, "state", "started"));
    else
        text_printf(&c->out, "Node '%s' %s is started\n", nc->name, nc->version);
}

/* ---- broker --------------------------------------------------------------------------------------- */

static void broker(struct call *c)
{
    char uptime[SYS_TEXT_MAX], datetime[SYS_TEXT_MAX];
    row_put(c, 10,
            json_pack("{ss ss ss ss}", "sysdescr", SYS_DESCRIPTION, "version",
                      node_conf(c->env->conf.node)->version, "uptime",
                      sys_uptime_text(uptime, admin_uptime_ms(c->env)), "datetime",
                      sys_datetime_text(datetime, wall_ms())));
}

static int figure_cmp(const void *a, const void *b)
{
    return strcmp(((const struct sys_figure *)a)->name, ((const struct sys_figure *)b)->name);
}

static void put_figure(json_t *row, const char *name, uint64_t value)
{
    json_put(row, name, json_of_u64(value));
}

/* v is the gathered list itself, which $SYS wants in its own order: it is gathered again each time. */
static void put_sorted(struct call *c, struct sys_figure *v, uint32_t n, const char *prefix)
{
    json_t *row = json_object();
    qsort(v, n, sizeof *v, figure_cmp);
    for (uint32_t i = 0; i < n; i++)
        if (strncmp(v[i].name, prefix, strlen(prefix)) == 0)
            put_figure(row, v[i].name, v[i].value);
    row_put(c, FIGURE_WIDTH, row);
}

static void broker_stats(struct call *c)
{
    figures_gather(&c->env->figures);
    put_sorted(c, c->env->figures.stats, c->env->figures.stats_n, "");
}

void figures_put(struct call *c, const char *prefix)
{
    figures_gather(&c->env->figures);
    put_sorted(c, c->env->figures.metrics, c->env->figures.metrics_n, prefix);
}

static void broker_metrics(struct call *c)
{
    figures_put(c, "");
}

/* ---- process and store ---------------------------------------------------------------------------- */

static void vm(struct call *c)
{
    struct process_info p;
    json_t *row = json_object();
    process_info(&p);
    put_figure(row, "memory.resident", p.resident_bytes);
    put_figure(row, "memory.virtual", p.virtual_bytes);
    put_figure(row, "threads", p.threads);
    put_figure(row, "fds", p.fds);
    put_figure(row, "fds.max", p.fds_max);
    json_put(row, "load1", json_real(p.load[0]));
    json_put(row, "load5", json_real(p.load[1]));
    json_put(row, "load15", json_real(p.load[2]));
    row_put(c, FIGURE_WIDTH, row);
}

static void vm_heap(struct call *c)
{
    const struct heap_info h = heap_info();
    json_t *row = json_object();
    json_put(row, "allocator", json_string(h.allocator));
    put_figure(row, "heap.allocated", h.allocated_bytes);
    put_figure(row, "heap.free", h.free_bytes);
    row_put(c, FIGURE_WIDTH, row);
}

static void replicated_put(json_t *row, const struct replication_ops *ops)
{
    uint64_t used = 0, max;
    if (!ops)
        return;
    struct store *file = ops->file_begin(ops->ctx);
    if (file)
        store_usage(file, &used, &max);
    put_figure(row, "replicated.bytes.used", used);
    put_figure(row, "replicated.bytes.file", file ? store_file_bytes(file) : 0);
    ops->file_end(ops->ctx);
}

static void storage(struct call *c)
{
    static const char *const names[] = {
        [STORE_META] = "records.meta",         [STORE_SESSIONS] = "records.sessions",
        [STORE_SUBS] = "records.subs",         [STORE_QUEUE] = "records.queue",
        [STORE_STATE] = "records.state",       [STORE_RETAINED] = "records.retained",
        [STORE_HANDOFF] = "records.handoff",   [STORE_RETAINED_META] = "records.retained.stamps",
        [STORE_SEEN] = "records.seen",         [STORE_PARCELS] = "records.parcels",
        [STORE_BANS] = "records.bans",         [STORE_DELAYED] = "records.delayed",
        [STORE_REQUESTS] = "records.requests", [STORE_GOT] = "records.got",
    };
    _Static_assert(array_len(names) == STORE_BLOBS, "every table of format 1 has a name");
    struct writer_stats w;
    uint64_t used, max;
    json_t *row = json_object();
    store_usage(c->env->conf.store, &used, &max);
    figures_writer(&c->env->figures, &w);
    put_figure(row, "bytes.used", used);
    put_figure(row, "bytes.max", max);
    put_figure(row, "commits", w.commits);
    put_figure(row, "commits.failed", w.commits_failed);
    put_figure(row, "operations", w.ops);
    put_figure(row, "commit_us.last", w.commit_us_last);
    put_figure(row, "commit_us.max", w.commit_us_max);
    for (int i = 0; i < STORE_BLOBS; i++)
        put_figure(row, names[i], store_count(c->env->conf.store, (enum store_table)i));
    put_figure(row, "bytes.file", store_file_bytes(c->env->conf.store));
    replicated_put(row, c->env->conf.replication);
    row_put(c, FIGURE_WIDTH, row);
}

/* ---- log, certificates, the rest ------------------------------------------------------------------- */

static void log_level_show(struct call *c)
{
    const struct log_sink *log = c->env->conf.log;
    int level = log ? __atomic_load_n(&log->level, __ATOMIC_RELAXED) : LOG_ERROR;
    if (call_has(c, "--json"))
        call_row_put(c, json_pack("{ss}", "level", log_level_name((enum log_level)level)));
    else
        text_printf(&c->out, "%s\n", log_level_name((enum log_level)level));
}

static void log_level_set(struct call *c)
{
    struct log_sink *log = c->env->conf.log;
    enum log_level level;
    if (c->args_n == 0) {
        log_level_show(c);
        return;
    }
    if (!log || !log_level_find(c->args[0], &level)) {
        call_fail(c, "The level must be debug, info, notice, warning or error.");
        return;
    }
    __atomic_store_n(&log->level, (int)level, __ATOMIC_RELAXED);
    log_level_show(c);
}

static void log_handlers(struct call *c)
{
    const struct log_sink *log = c->env->conf.log;
    if (strcmp(c->args[0], "list") != 0) {
        call_fail(c, "Usage: log handlers list");
        return;
    }
    if (!log || !log->destination)
        return;
    int level = __atomic_load_n(&log->level, __ATOMIC_RELAXED);
    const char *state = __atomic_load_n(&log->is_failing, __ATOMIC_RELAXED) ? "failing" : "started";
    const uint64_t lost = __atomic_load_n(&log->lost, __ATOMIC_RELAXED);
    if (call_has(c, "--json")) {
        call_row_put(c, json_pack("{ss ss so ss so}", "id", "default", "level",
                                  log_level_name((enum log_level)level), "destination",
                                  json_of_str(log->destination), "status", state, "lost", json_of_u64(lost)));
        return;
    }
    text_printf(&c->out,
                "LogHandler(id=default, level=%s, destination=", log_level_name((enum log_level)level));
    text_escaped(&c->out, bytes_str(log->destination), ",()");
    text_printf(&c->out, ", status=%s, lost=%llu)\n", state, (unsigned long long)lost);
}

static void pem_cache_clean(struct call *c)
{
    io_certs_check(c->env->conf.io);
    if (c->env->https_certs)
        certs_check(c->env->https_certs);
    text_add(&c->out, "ok\n");
}

static void telemetry(struct call *c)
{
    text_add(&c->out, "This broker sends nothing.\n");
}

const struct command commands_node[] = {
    {"ping", NULL, "", "Answer pong: the node runs", 0, 0, COMMAND_LOOKS, .run = ping},
    {"status", NULL, "", "Show whether the node runs", 0, 0, COMMAND_ROWS, .run = status},
    {"broker", NULL, "", "Show version, uptime and time", 0, 0, COMMAND_ROWS, .run = broker},
    {"broker", "stats", "", "Show how many connections, sessions, subscriptions and messages there are", 0, 0,
     COMMAND_LOOKS, .run = broker_stats},
    {"broker", "metrics", "", "Show everything that was counted since the start", 0, 0, COMMAND_LOOKS,
     .run = broker_metrics},
    {"vm", NULL, "", "Show memory, threads and open files of the process", 0, 0, COMMAND_ROWS, .run = vm},
    {"vm", "memory", "", "Same as vm", 0, 0, COMMAND_ROWS, .run = vm},
    {"vm", "heap", "", "Show how much memory is allocated, and how much the allocator keeps free", 0, 0,
     COMMAND_ROWS, .run = vm_heap},
    {"memory", NULL, "", "Same as vm", 0, 0, COMMAND_ROWS, .run = vm},
    {"storage", NULL, "", "Show the size of the store, and how long its commits take", 0, 0, COMMAND_ROWS,
     .run = storage},
    {"storage", "compact", "", "Shrink this node's store files; its commits wait meanwhile", 0, 0,
     COMMAND_CHANGES, .run = command_storage_compact, .does = "compact/Compacted this node's store"},
    {"storage", "damage", "", "List the damaged records that the nodes have found in their own stores", 0, 0,
     COMMAND_LOOKS, .run = command_storage_damage},
    {"storage", "drop-damaged", "", "Delete this node's damaged records, and accept their loss", 0, 0,
     COMMAND_CHANGES, .run = command_storage_drop_damaged, .does = "delete this node's damaged records",
     COMMAND_ASKS("Damaged records", "/storage/damage", "table", .is_whole = true, .is_local = true)},
    {"log", "level", "", "Show the log level", 0, 0, COMMAND_ROWS, .run = log_level_show},
    {"log", "set-level", "<level>", "Set the log level until the node stops", 1, 1, COMMAND_CHANGES,
     .run = log_level_set, .does = "set/Set this node's log level to {0}"},
    {"log", "primary-level", "[<level>]", "Show or set the log level", 0, 1, COMMAND_CHANGES,
     .run = log_level_set, .does = "set/Set this node's log level to {0}|show the log level"},
    {"log", "handlers", "list", "Show where the log goes, and how many lines were lost", 1, 1, COMMAND_ROWS,
     .run = log_handlers},
    {"pem_cache", "clean", "[all|node]", "Read changed certificates now, instead of within seconds", 0, 1,
     COMMAND_CHANGES, .run = pem_cache_clean, .does = "reload/Reloaded the certificates"},
    {"telemetry", NULL, "[<anything>]", "Answer that nothing is reported to anybody", 0, 1, COMMAND_LOOKS,
     .run = telemetry},
    {0},
};
