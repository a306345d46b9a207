/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TENANTS_RECORD_H
#define COVEY_TENANTS_RECORD_H

/* Each node that has tenants says so in the table of cluster settings (decision 140). Its record has the
 * form of a kept default, whose value is the JSON text of {LISTENER: entry}. An entry has:
 *
 *     root     the levels before a tenant's name in topics
 *     logins   {a method and a hash of its file or CA: true}
 *     setting  the cluster setting that gives the tenants, if any. The entry is void once that gives none */

#include "node/admin/settings/setting_table.h"

#define TENANT_RECORD_PREFIX "tenants."
#define TENANT_RECORD_SINGLE TENANT_RECORD_PREFIX "single_node" /* the key of a node without a cluster */
#define TENANT_RECORD_EMPTY  "{}"

/* Writes the key of a member's record, such as tenants.covey-10.0.0.1-5f3a91c2, and returns `out`. */
const char *tenant_record_key(char out[SETTING_KEY_MAX + 1], const char *node_name);

struct tenant_record_writer {
    uint32_t pause_ticks; /* after the store has failed, since each attempt reloads the configuration */
};
/* Stores this node's record if the table has another one. Call it at each tick. */
void tenant_record_update(struct tenant_record_writer *w, struct admin_env *env);

#endif
