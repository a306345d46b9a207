/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CONFIG_LIBRARIES_H
#define COVEY_CONFIG_LIBRARIES_H

/* Loads the client libraries that user sources and connectors need. A node starts without them, so only
 * check-config and the importer call this. */

enum library_need {
    LIBRARY_FOR_LOGINS,
    LIBRARY_FOR_CONNECTOR,
    LIBRARY_FOR_DISABLED_CONNECTOR,
};

/* `path` is that of the record, and `error` names the package. */
typedef void library_missing_fn(void *ctx, enum library_need need, const char *path, const char *error);

/* Takes the JSON of user_sources and of rule_engine.connectors; each may be NULL. */
void config_libraries_check(const char *user_sources, const char *connectors, library_missing_fn *on_missing,
                            void *ctx);

#endif
