/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl limits`. */
#include "node/admin/command/api_request.h"

static void limits_usage(struct call *c)
{
    api_request_named(c, API_GET, "/limits/usage", NULL, NULL);
}

const struct command commands_limits[] = {
    {"limits", "usage", "", "List the users and addresses that are nearest to a limit", 0, 0, COMMAND_LOOKS,
     .run = limits_usage},
    {0},
};
