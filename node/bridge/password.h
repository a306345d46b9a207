/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_PASSWORD_H
#define COVEY_BRIDGE_PASSWORD_H

/* The password of a bridge, from the key `password`, `password_file` or `password_env`. */

#include "node/rules/connectors/connector.h"

/* Returns the present password of a resolved bridge, or "" if the bridge has none. Returns NULL and fills
 * `error`, as "KEY: MESSAGE", if the file or the variable holds no password. */
char *bridge_password_new(const json_t *keys, char error[CONNECTOR_ERROR_MAX]);
void bridge_password_free(char *password); /* wipes it; accepts NULL */

#endif
