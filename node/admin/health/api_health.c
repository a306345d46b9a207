/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_call.h"
#include "node/admin/health/alarm_help.h"
#include "node/admin/health/health.h"
#include "node/admin/routes.h"

/* The report of `covey ctl health`, as JSON. */

static void problem_add(void *problems, const char *name, const char *message)
{
    json_push(problems, json_pack("{so so ss*}", "name", json_of_str(name), "message", json_of_str(message),
                                  "advice", alarm_advice(name)));
}

static void run(struct api_call *c)
{
    json_t *problems = json_array();
    health_each_problem(c->env, problem_add, problems);
    api_reply(c, 200,
              json_pack("[{so sb so}]", "node", json_of_str(api_node_name(c)), "healthy",
                        json_array_size(problems) == 0, "problems", problems));
}

API_SHAPE(problem_shape, "health_problem", API_HAS("name", STRING, "The name of the alarm, or not ready"),
          API_HAS("message", STRING, "What is wrong"), API_MAY("advice", STRING, "What to do"));
API_SHAPE(health_shape, "node_health", API_HAS("node", STRING, "Name of the node"),
          API_HAS("healthy", BOOL, "Whether it has no problem"),
          API_HAS_OF("problems", ARRAY, problem_shape, "Its alarms, and why it is not ready"));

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
