/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_libraries.h"

#include "node/io/sources/driver.h"
#include "node/io/sources/source_conf.h"
#include "node/outbound/library.h"
#include "node/rules/admin/records.h"
#include "node/rules/connectors/connector.h"

#include <stdio.h>

void config_libraries_check(const char *user_sources, const char *connectors, library_missing_fn *on_missing,
                            void *ctx)
{
    char error[CONNECTOR_ERROR_MAX], path[256];
    struct source_confs sources;
    source_confs_read(&sources, user_sources ? user_sources : "",
                      &(struct schema_report){.refuses_from = SCHEMA_FATAL});
    for (const struct source_conf *s = sources.v; s < sources.v + sources.n; s++) {
        struct library *library = driver_find(s->dialect.type)->library;
        snprintf(path, sizeof path, "user_sources.%.200s", s->name);
        if (library && !library_load(library, error))
            on_missing(ctx, LIBRARY_FOR_LOGINS, path, error);
    }
    source_confs_fini(&sources);

    json_t *all = records_parse(RECORD_CONNECTOR, connectors), *record;
    const char *id;
    json_object_foreach (all, id, record) {
        const struct connector_type *type = connector_type_find(option_text(record, "type", ""));
        if (!type || !type->library || library_load(type->library, error))
            continue;
        snprintf(path, sizeof path, "rule_engine.connectors.%s.%s", type->name, strchr(id, ':') + 1);
        on_missing(
            ctx, option_bool(record, "enable", true) ? LIBRARY_FOR_CONNECTOR : LIBRARY_FOR_DISABLED_CONNECTOR,
            path, error);
    }
    json_decref(all);
}
