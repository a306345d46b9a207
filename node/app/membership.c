/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/membership.h"

#include "node/app/change/candidate.h"

#include <errno.h>
#include <stdlib.h>

struct config *membership_begin(const struct config *running, const char *const *env, const json_t *values,
                                struct bytes secret, char **fault)
{
    struct config_report report;
    struct config *conf = NULL;
    config_report_init(&report);
    if (config_membership_write(running->node.data_dir, values, secret))
        conf = candidate_of_restart(running, env, &report);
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
        *fault = config_report_text(&report);
    }
    config_report_fini(&report);
    return conf;
}

struct config *membership_undo(const struct config *running, const char *const *env)
{
    struct config_report report;
    config_membership_remove(running->node.data_dir);
    config_report_init(&report);
    struct config *conf = candidate_of_restart(running, env, &report);
    config_report_fini(&report);
    return conf;
}
