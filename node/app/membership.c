/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/membership.h"

#include "proto/base/check.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

/* The process keeps its directory, its socket and its pid file, whatever the file says by now. */
static struct config *conf_load(const struct config *running, const char *const *env,
                                struct config_report *report)
{
    const struct config_pin pins[] = {{"node.data_dir", running->node.data_dir},
                                      {"node.ctl_socket", running->node.ctl_socket},
                                      {"node.pid_file", running->node.pid_file}};
    return config_load(&(struct config_source){.file = running->file,
                                               .env = env,
                                               .is_root = geteuid() == 0,
                                               .files = CONFIG_FILES_CHECKED,
                                               .reads_files = true,
                                               .pins = pins,
                                               .pins_n = array_len(pins)},
                       report);
}

struct config *membership_begin(const struct config *running, const char *const *env, const json_t *values,
                                struct bytes secret, char **fault)
{
    struct config_report report;
    struct config *conf = NULL;
    size_t n;
    config_report_init(&report);
    if (config_membership_write(running->node.data_dir, values, secret))
        conf = conf_load(running, env, &report);
    else
        config_report_add(&report, CONFIG_ERROR, running->node.data_dir, "", "cannot be written: %s",
                          strerror(errno));
    if (conf && !conf->cluster.enable) {
        config_report_add(&report, CONFIG_ERROR, config_item_find(conf, "cluster.enable")->where,
                          "cluster.enable", "is false: remove the key");
        config_free(conf);
        conf = NULL;
    }
    if (!conf) {
        config_membership_remove(running->node.data_dir);
        FILE *out = open_memstream(fault, &n);
        CHECK(out);
        config_report_print(&report, out);
        CHECK(fclose(out) == 0);
    }
    config_report_fini(&report);
    return conf;
}

struct config *membership_undo(const struct config *running, const char *const *env)
{
    struct config_report report;
    config_membership_remove(running->node.data_dir);
    config_report_init(&report);
    struct config *conf = conf_load(running, env, &report);
    config_report_fini(&report);
    return conf;
}
