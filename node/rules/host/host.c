/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/host/host.h"

#include "node/rules/host/jq_client.h"
#include "node/rules/host/jq_process.h"
#include "node/rules/host/zone_files.h"

const struct rule_host rule_host_system = {
    .zone_offset = zone_files_offset, .jq_run = jq_client_run, .jq_version = jq_library_version};

bool rule_host_validate(const struct rule_sql *sql, struct sql_error *error)
{
    if (!sql->jq_calls)
        return true;
    const bool is_valid = sql_jq_validate(sql, &rule_host_system, error);
    jq_client_stop();
    return is_valid;
}
