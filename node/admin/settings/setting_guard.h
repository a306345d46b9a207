/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SETTING_GUARD_H
#define COVEY_ADMIN_SETTINGS_SETTING_GUARD_H

/* Release 0.3.0 leaves out a cluster setting that it does not know, and refuses all clients only if the key
 * is one of access control. So a setting that it must not ignore is also stored and sent under a guard key,
 * which begins with "authentication.". This release ignores guard keys when it reads (decision 115). */

#include "proto/base/bytes.h"

#define SETTING_GUARD_PREFIX "authentication.needs_0_4."

/* Returns the guard key of a key, or NULL if it needs none. */
static inline const char *setting_guard_find(struct bytes key)
{
    if (bytes_eq(key, bytes_str("mqtt.client_attrs")))
        return SETTING_GUARD_PREFIX "client_attrs";
    return bytes_eq(key, bytes_str("mqtt.publisher_properties")) ? SETTING_GUARD_PREFIX "publisher_properties"
                                                                 : NULL;
}

static inline bool setting_is_guard(struct bytes key)
{
    return bytes_starts(key, bytes_str(SETTING_GUARD_PREFIX));
}

#endif
