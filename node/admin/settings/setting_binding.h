/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_BINDING_H
#define COVEY_ADMIN_SETTINGS_SETTING_BINDING_H

/* A secret and its address (secrets/secret_binding.h) may come from different sources: from two cluster
 * settings, such as authentication.http and authentication.http.url, or from a cluster setting and a node's
 * file. */

#include "node/admin/kit/json.h"
#include "node/schema/change_plan.h"

struct setting_change_view {
    const char *key;
    const struct config_change *whole; /* the change that `key` is a part of */
    const json_t *before, *after;      /* all values, see setting_values() */
    bool (*is_secret)(const char *path);
};

/* Returns why the change would take the secret of one setting to the address of another, from malloc(), or
 * NULL. */
char *setting_binding_check(const struct setting_change_view *change);
/* Whether the change gives the key an address that it did not have. */
bool setting_binding_has_moved(const struct setting_change_view *change);

#endif
