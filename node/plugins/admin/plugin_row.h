/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_ADMIN_PLUGIN_ROW_H
#define COVEY_PLUGINS_ADMIN_PLUGIN_ROW_H

/* The JSON form of a plugin's status, which the API and `covey ctl plugins --json` share. */

#include <jansson.h>

struct plugin_info;

/* Returns a new object for the plugin, with its status on this node. */
json_t *plugin_row(const char *node, const struct plugin_info *p);

#endif
