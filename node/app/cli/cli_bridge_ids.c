/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_bridge_ids.h"

#include "node/app/cli/cli_confirm.h"
#include "node/app/cli/ctl_rows.h"

#include <stdio.h>

static const char warning[] =
    "Warning: in a cluster, these bridges get a new client id, and miss what the other broker has queued.\n"
    "That is not so if this node has the restored backup of a cluster: they then get their old id back.\n"
    "To prevent the loss, add this key to each of them first:\n";

bool cli_bridge_ids_confirm(const struct config *conf, bool is_confirmed)
{
    struct ctl_rows answer;
    ctl_rows_ask(&answer, conf, json_pack("[sss]", "api", "/bridges", "limit=1000"));
    const json_t *rows = json_object_get(json_array_get(answer.values, 0), "data");
    size_t n = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        const char *id = json_str(row, "default_clientid");
        if (id && json_array_size(json_object_get(row, "topics_in")))
            fprintf(stderr, "%s  bridges.%s: clientid: %s\n", n++ ? "" : warning, json_str(row, "name"), id);
    }
    ctl_rows_fini(&answer);
    if (!n || is_confirmed || !cli_is_at_terminal())
        return true;
    fputs("Go on without it? [y/N] ", stderr);
    return cli_answer_is_yes();
}
