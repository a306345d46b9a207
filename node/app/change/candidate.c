/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/change/candidate.h"

#include "node/app/config/settled_file.h"
#include "node/app/tenants_loss.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <unistd.h>

static struct config_source node_source(const struct config *running, const char *const *env)
{
    return (struct config_source){.file = running->file, .env = env, .is_root = geteuid() == 0};
}

struct pinning {
    const struct candidate_request *request;
    struct config_pin *pins;
    size_t n;
};

static void on_pinned(void *ctx, const struct config_item *before, const struct config_item *after,
                      const char *kept)
{
    struct pinning *p = ctx;
    if (kept) {
        p->pins = mem_realloc(p->pins, (p->n + 1) * sizeof *p->pins);
        p->pins[p->n++] = (struct config_pin){(before ? before : after)->path, kept};
    }
    if (p->request->on_restart)
        p->request->on_restart(p->request->ctx, before, after, kept);
}

/* Takes `written`, and returns it with the values in force for all keys that need a restart. A setting that a
 * broken file has made fail is taken too, since the node may have that file in force. */
static struct config *restart_keys_pin(const struct candidate_request *request, struct config_source source,
                                       struct config *written, struct config_report *report)
{
    struct pinning p = {.request = request};
    restart_diff(request->boot, request->now, written, on_pinned, &p);
    if (!p.n && !written->setting_faults)
        return written;
    source.files = CONFIG_FILES_IGNORED;
    source.pins = p.pins;
    source.pins_n = p.n;
    struct config *conf = config_load(&source, report);
    free(p.pins);
    config_free(written);
    return conf;
}

/* A change need not repair the other settings. */
static char *new_fault_find(const struct candidate_request *request, const struct config *conf)
{
    const char *key;
    json_t *fault;
    json_object_foreach (conf->setting_faults, key, fault)
        if (json_object_get(request->keys, key) || !json_object_get(request->now->setting_faults, key))
            return mem_text(json_string_value(fault));
    return NULL;
}

struct candidate candidate_build(const struct candidate_request *request)
{
    const struct config *now = request->now;
    struct config_source source = node_source(now, request->env);
    struct settled_file file = {0};
    struct config_report report;
    struct candidate c = {0};
    config_report_init(&report);
    if (request->files == CANDIDATE_IN_FORCE || settled_file_read(now->file, &file, &report)) {
        source.text = file.text ? file.text : now->file_text;
        source.text_n = file.text ? file.n : now->file_text_n;
        source.files = request->files == CANDIDATE_ON_DISK ? CONFIG_FILES_CHECKED : CONFIG_FILES_IGNORED;
        source.running = now;
        source.stored = request->stored;
        source.switches = request->switches;
        source.tried = request->tries_keys ? request->keys : NULL;
        c.conf = config_load(&source, &report);
    }
    if (c.conf) {
        c.fault = new_fault_find(request, c.conf);
        c.conf = restart_keys_pin(request, source, c.conf, &report);
    }
    if (!c.conf) {
        free(c.fault);
        c.fault = config_report_text(&report);
    }
    free(file.text);
    config_report_fini(&report);
    return c;
}

static bool is_reloadable(const struct config *now, const struct candidate *c)
{
    return !c->fault && !tenants_loss_check(now, c->conf, TENANTS_RELOAD);
}

struct candidate candidate_of_change(struct candidate_request request)
{
    struct candidate c = candidate_build(&request);
    if (is_reloadable(request.now, &c))
        return c;
    struct candidate unchanged = candidate_build(
        &(struct candidate_request){.boot = request.boot, .now = request.now, .env = request.env});
    if (!is_reloadable(request.now, &unchanged)) {
        candidate_fini(&c);
        request.files = CANDIDATE_IN_FORCE;
        c = candidate_build(&request);
    }
    candidate_fini(&unchanged);
    return c;
}

void candidate_fini(struct candidate *c)
{
    config_free(c->conf);
    free(c->fault);
}

/* The process keeps its directory, its socket and its pid file, whatever the file says by now. */
struct config *candidate_of_restart(const struct config *running, const char *const *env,
                                    struct config_report *report)
{
    const struct config_pin pins[] = {{"node.data_dir", running->node.data_dir},
                                      {"node.ctl_socket", running->node.ctl_socket},
                                      {"node.pid_file", running->node.pid_file}};
    struct config_source source = node_source(running, env);
    source.reads_files = true;
    source.pins = pins;
    source.pins_n = array_len(pins);
    return config_load(&source, report);
}
