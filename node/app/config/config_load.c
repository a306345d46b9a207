/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_load.h"

#include "node/app/config/config_build.h"
#include "node/app/config/config_files.h"
#include "node/app/config/config_stored.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

char *config_file_read(const char *file, size_t *n, struct config_report *report)
{
    struct stat st;
    char *text = NULL;
    size_t got = 0;
    /* Opening a FIFO must not wait for a writer. */
    int fd = open(file, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 || fstat(fd, &st) != 0) {
        config_report_add(report, CONFIG_ERROR, file, "", "cannot be read: %s", strerror(errno));
        goto out;
    }
    if (!S_ISREG(st.st_mode)) {
        config_report_add(report, CONFIG_ERROR, file, "", "cannot be read: not a file");
        goto out;
    }
    text = mem_alloc(CONFIG_FILE_BYTES_MAX + 1);
    while (got <= CONFIG_FILE_BYTES_MAX) {
        ssize_t r = read(fd, text + got, CONFIG_FILE_BYTES_MAX + 1 - got);
        if (r == 0)
            break;
        if (r > 0)
            got += (size_t)r;
        else if (errno != EINTR) {
            config_report_add(report, CONFIG_ERROR, file, "", "cannot be read: %s", strerror(errno));
            free(text);
            text = NULL;
            goto out;
        }
    }
    if (got > CONFIG_FILE_BYTES_MAX) {
        config_report_add(report, CONFIG_ERROR, file, "", "is larger than %d bytes", CONFIG_FILE_BYTES_MAX);
        free(text);
        text = NULL;
        goto out;
    }
    text[got] = 0;
out:
    if (fd >= 0)
        close(fd);
    *n = got;
    return text;
}

static void file_text_take(struct config_build *b, const char *text, size_t n)
{
    b->conf->file_text = config_arena_dup(b->conf->arena, text, n);
    b->conf->file_text_n = n;
    config_yaml_read(b, text, n);
}

static void file_load(struct config_build *b)
{
    const char *file = b->source->file, *text = b->source->text;
    char *owned = NULL;
    size_t n = b->source->text_n;
    const char *slash = strrchr(file, '/');
    b->conf->file = config_arena_str(b->conf->arena, file);
    b->file_dir = b->work_dir;
    if (slash && *file == '/')
        b->file_dir = config_arena_dup(b->conf->arena, file, slash == file ? 1 : (size_t)(slash - file));
    else if (slash)
        b->file_dir = config_arena_printf(b->conf->arena, "%s/%.*s", b->work_dir, (int)(slash - file), file);
    if (!text)
        text = owned = config_file_read(file, &n, b->report);
    if (text && n > CONFIG_FILE_BYTES_MAX)
        config_report_add(b->report, CONFIG_ERROR, file, "", "is larger than %d bytes",
                          CONFIG_FILE_BYTES_MAX);
    else if (text)
        file_text_take(b, text, n);
    free(owned);
}

/* The file that is read when none is named is that of the node which the package runs. Who gives another data
 * directory by the environment means another node: the places of the first one's socket, pid file and log are
 * not this one's. */
static void node_places_follow(struct config_build *b)
{
    static const char *const places[] = {"node.ctl_socket", "node.pid_file", "log.file"};
    if (!b->source->is_default_file || config_build_item(b, "node.data_dir")->origin != CONFIG_FROM_ENV)
        return;
    for (size_t i = 0; i < array_len(places); i++)
        if (config_build_item(b, places[i])->origin == CONFIG_FROM_FILE)
            config_build_set(b, CONFIG_FROM_ENV, "COVEY_NODE__DATA_DIR", places[i], "auto");
}

static bool has_tilde(const struct config_item *item, struct config_arena *arena)
{
    struct config_value v;
    bool has_one = item->key->type == CONFIG_PATH && item->given[0] == '~';
    if (item->key->flags & CONFIG_F_PATHS && config_value_parse(&v, item->key, item->given, arena))
        for (size_t i = 0; i < v.list.n; i++)
            has_one |= v.list.v[i][0] == '~';
    return has_one;
}

/* No shell is here to know the folder: it would be one with that name. */
static void tildes_refuse(struct config_build *b)
{
    char escaped[LOG_ESCAPED_MAX];
    for (size_t i = 0; i < b->conf->items_n; i++) {
        const struct config_item *item = &b->conf->items[i];
        if (item->origin != CONFIG_FROM_DEFAULT && has_tilde(item, b->report->arena))
            config_report_add(b->report, CONFIG_ERROR, item->where, item->path,
                              "\"%s\": ~ stands for no folder here, write the whole path",
                              log_escape(escaped, bytes_str(item->given)));
    }
}

struct config *config_load(const struct config_source *source, struct config_report *report)
{
    struct config_build b;
    const size_t notes_before = report->n;
    config_build_init(&b, source, report);
    char *cwd = getcwd(NULL, 0);
    b.work_dir = config_arena_str(b.conf->arena, cwd ? cwd : "/");
    free(cwd);
    if (source->file)
        file_load(&b);
    config_env_read(&b);
    node_places_follow(&b);
    tildes_refuse(&b);
    for (size_t i = 0; i < source->pins_n; i++)
        config_build_set(&b, CONFIG_FROM_PIN, "kept", source->pins[i].path, source->pins[i].text);
    bool goes_on = source->files == CONFIG_ERRORS_IGNORED;
    /* Checks of values with each other would only repeat what is wrong with one of them. */
    if (report->errors == 0 || goes_on)
        config_resolve(&b);
    if (report->errors == 0)
        config_check(&b);
    if (report->errors == 0 && source->reads_files)
        config_files_judge(b.conf, report);
    struct config *conf = b.conf;
    if (report->errors && !goes_on) {
        config_free(conf);
        conf = NULL;
    }
    if (!conf && !source->is_all_or_nothing && (json_object_size(b.stored) || b.is_stored_damaged)) {
        report->n = notes_before;
        report->errors = 0; /* with earlier errors, the cluster settings are not read */
        conf = config_stored_salvage(source, b.stored, report);
    }
    if (conf && !goes_on)
        config_tenants_resolve(conf, b.stored);
    json_decref(b.stored);
    return conf;
}

void config_free(struct config *conf)
{
    if (!conf)
        return;
    for (const struct config_section *s = conf->sections; s->of; s++)
        if (s->parsed)
            s->of->free(s->parsed);
    config_arena_free(conf->arena);
    json_decref(conf->setting_faults);
    json_decref(conf->setting_overrides);
    json_decref(conf->incomplete_listeners);
    free(conf->items);
    free(conf->listeners);
    free(conf);
}

const struct config_item *config_item_find(const struct config *conf, const char *path)
{
    for (size_t i = 0; i < conf->items_n; i++) {
        if (strcmp(conf->items[i].path, path) == 0)
            return &conf->items[i];
    }
    return NULL;
}

const struct config_item *config_item_match(const struct config *conf, const struct config *other,
                                            const struct config_item *item)
{
    const size_t at = (size_t)(item - other->items);
    if (at < conf->items_n && strcmp(conf->items[at].path, item->path) == 0)
        return &conf->items[at];
    return config_item_find(conf, item->path);
}

const struct config_listener *config_listener_find(const struct config *conf, const char *id)
{
    for (size_t i = 0; i < conf->listeners_n; i++)
        if (strcmp(conf->listeners[i].id, id) == 0)
            return &conf->listeners[i];
    return NULL;
}

bool config_change_is_live(const struct config_item *before, const struct config_item *after)
{
    if ((before && before->is_dynamic) || (after && after->is_dynamic))
        return true;
    return before && after && before->key->flags & CONFIG_F_RELOAD;
}

bool config_item_is_soft(const struct config_item *item)
{
    return item->key->flags & CONFIG_F_SOFT && item->origin == CONFIG_FROM_DEFAULT;
}

void config_diff(const struct config *before, const struct config *after,
                 void (*fn)(void *ctx, const struct config_item *before, const struct config_item *after),
                 void *ctx)
{
    for (size_t i = 0; i < before->items_n; i++) {
        const struct config_item *old = &before->items[i];
        const struct config_item *new = config_item_match(after, before, old);
        if (!new || strcmp(old->text, new->text) != 0 || config_item_is_soft(old) != config_item_is_soft(new))
            fn(ctx, old, new);
    }
    for (size_t i = 0; i < after->items_n; i++) {
        if (!config_item_match(before, after, &after->items[i]))
            fn(ctx, NULL, &after->items[i]);
    }
}
