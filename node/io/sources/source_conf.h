/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_SOURCE_CONF_H
#define COVEY_IO_SOURCES_SOURCE_CONF_H

/* The records of the key user_sources: their table of keys, their validation, and their values. */

#include "node/auth/dialect/dialect.h"
#include "node/rights/acl.h"
#include "node/schema/schema_check.h"

enum { SOURCES_MAX = 16 };

struct source_conf {
    char name[ACL_SOURCE_NAME_MAX + 1];
    json_t *record; /* resolved, and owned; the texts of the dialect are in it */
    struct dialect dialect;
    bool has_users, has_acl;
    bool is_after_file;
    bool needs_password; /* the query for a user cannot be repeated without the client */
    uint32_t pool_size;
    uint64_t cache_ms, stale_ms, refresh_ms; /* 0: none */
};

struct source_confs {
    struct source_conf v[SOURCES_MAX]; /* the enabled ones, in their order */
    uint32_t n;
};

struct schema source_schema(void);
/* Reads the JSON of the key, which may be "". A record with a fatal problem is reported and left out. */
void source_confs_read(struct source_confs *out, const char *text, struct schema_report *report);
void source_confs_fini(struct source_confs *confs);

#endif
