/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_TENANTS_H
#define COVEY_APP_CONFIG_TENANTS_H

/* Finds the tenants of the whole cluster: in this node's listeners, and in all nodes' records
 * (node/tenants/record.h). */

#include "node/app/config/config_load.h"

/* `attrs` is a map, or the text of one. */
bool config_attrs_name_tenant(const struct json_t *attrs);
/* Returns true if the value of a cluster setting, a listener or client_attrs, names a tenant or is lost. */
bool config_setting_gives_tenants(const struct json_t *value);
/* Returns the key from which the listener has its attributes. With l NULL, that is mqtt.client_attrs. */
const struct config_item *config_attrs_item(const struct config *conf, const struct config_listener *l);
/* Returns true if such a key is {}, which turns tenants off on purpose. */
bool config_attrs_are_off(const struct config_item *attrs);
/* Returns false for a default listener that nobody has completed, such as one for TLS without a certificate.
 */
bool config_listener_is_defined(const struct config *conf, const struct config_listener *l);

#endif
