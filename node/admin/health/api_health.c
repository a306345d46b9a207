/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_call.h"
#include "node/admin/health/alarm_help.h"
#include "node/admin/health/health.h"
#include "node/admin/routes.h"

/* The report of `covey ctl health`, as JSON. */

static void run(struct api_call *c)
{
    api_reply(c, 200, json_pack("[o]", health_report(c->env)));
}

API_SHAPE(problem_shape, "health_problem", API_HAS("name", STRING, "The name of the alarm, or not ready"),
          API_HAS("message", STRING, "What is wrong"), ALARM_HELP_FIELDS);
API_SHAPE(health_shape, "node_health", API_HAS("node", STRING, "Name of the node"),
          API_HAS("healthy", BOOL, "Whether it has no problem"),
          API_HAS_OF("problems", ARRAY, problem_shape, "Its alarms, and why it is not ready"),
          API_MAY_OF("notices", ARRAY, problem_shape, "Its alarms about set-ups that may be meant"));

const struct api_route api_routes_health[] = {
    {.method = API_GET,
     .path = "/health",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = run,
     .answer = API_LIST,
     .shape = &health_shape,
     .tag = "Nodes",
     .summary = "What is wrong on each node that answers, and what to do"},
    {0},
};
