/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_EMQX_USERS_I_H
#define COVEY_IMPORT_EMQX_USERS_I_H

/* Shared by the files that read exported users. */

#include "node/import/emqx_i.h"

#include <jansson.h>
#include <sodium.h>

static inline bool hex_read(const char *text, uint8_t *out, size_t cap, size_t *n)
{
    const char *end;
    return sodium_hex2bin(out, cap, text, strlen(text), NULL, n, &end) == 0 && *end == 0;
}

static inline const char *member(struct import *i, const json_t *o, const char *name)
{
    const json_t *v = json_object_get(o, name);
    if (json_is_boolean(v))
        return json_is_true(v) ? "true" : "false";
    if (json_is_integer(v))
        return import_text(i, "%lld", json_integer_value(v));
    return json_is_string(v) ? import_text(i, "%s", json_string_value(v)) : NULL;
}

/* One user as exported; NULL: there is no such column. */
struct emqx_user_row {
    const char *id, *hash, *salt, *password, *superuser;
};
void emqx_user_take(struct import *i, struct import_place at, const struct emqx_user_row *r,
                    const struct emqx_hash *h);

/* Imports one member of the object that `emqx_ctl data export` writes. */
void emqx_data_export_take(struct emqx *e, struct import_place at, const char *name, json_t *part);

#endif
