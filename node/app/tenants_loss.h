/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_TENANTS_LOSS_H
#define COVEY_APP_TENANTS_LOSS_H

/* Finds a listener that would lose its tenants by mistake. Only `client_attrs: {}` and the removal or undo of
 * a cluster setting turn tenants off. For the next start, the file `tenant_listeners` of the data directory
 * has the listeners with tenants: {ID: whether the node's own configuration gives them}. */

#include "node/app/config/config_load.h"

struct log_sink;

enum tenants_change {
    TENANTS_RELOAD, /* also an unset and an undo; settings from other nodes were checked there */
    TENANTS_SET,    /* a cluster setting gets a value */
    TENANTS_IMPORT, /* an import may not turn tenants off, even with {} */
};

/* Each returns why `next` is refused, in the arena of `next`, or NULL. */
const char *tenants_loss_check(const struct config *now, const struct config *next,
                               enum tenants_change change);
const char *tenants_loss_check_start(const struct config *next);
/* Whether an imported value turns tenants off on a node that follows the cluster settings `values`. This node
 * may lack the listener, or override the setting. */
bool tenants_loss_in_setting(const json_t *values, const char *key, const json_t *imported);

/* Updates the file for a configuration that has come into force, and logs a failure. */
void tenants_loss_note(const struct config *conf, struct log_sink *log);

#endif
