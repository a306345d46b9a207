/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_MOSQUITTO_DYNSEC_I_H
#define COVEY_IMPORT_MOSQUITTO_DYNSEC_I_H

/* An open dynamic-security.json, for the import of its clients and of its ACLs. */

#include "node/import/mosquitto_i.h"

#include <jansson.h>

struct dynsec {
    struct import *i;
    struct import_place at;
    json_t *root;
    const json_t *roles, *groups, *defaults;
    bool has_placeholders; /* version 2.1 wrote the file: %u and %c are names, not text */
    const struct access *access;
};

static inline const char *text(const json_t *o, const char *name)
{
    const char *s = json_string_value(json_object_get(o, name));
    return s ? s : "";
}

static inline bool default_allows(const struct dynsec *d, const char *type)
{
    return json_is_true(json_object_get(d->defaults, type));
}

/* Returns false, with the import failed, if the file is no JSON object. The caller releases d->root. */
bool dynsec_open(struct dynsec *d, struct import *i, const struct line *file);

#endif
