/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl shared_groups` and `covey ctl dead_letters`. */
#include "node/admin/command/api_request.h"

#include <stdio.h>
#include <string.h>

static void groups_list(struct call *c)
{
    api_request_named(c, API_GET, "/shared_groups", NULL, NULL);
}

static void group_members(struct call *c)
{
    api_request_named(c, API_GET, "/shared_groups/{}/members", NULL, NULL);
}

static void backlog_peek(struct call *c)
{
    api_request_named(c, API_GET, "/shared_groups/{}/backlog", NULL, NULL);
}

/* A call about all jobs of a list, or about the one that the second argument names. */
static void request_jobs(struct call *c, enum api_method method, const char *list, const char *action)
{
    const char *id = c->args_n > 1 ? c->args[1] : NULL;
    char path[96];
    if (id && (!*id || strlen(id) > 18 || id[strspn(id, "0123456789")])) {
        call_fail(c, "A job is named by its id, which is a number.");
        return;
    }
    snprintf(path, sizeof path, "/shared_groups/{}/%s%s%s%s", list, id ? "/" : "", id ? id : "", action);
    api_request_named(c, method, path, NULL, NULL);
}

static void backlog_purge(struct call *c)
{
    request_jobs(c, API_DELETE, "backlog", "");
}

static void dead_letters_list(struct call *c)
{
    request_jobs(c, API_GET, "dead_letters", "");
}

static void dead_letters_retry(struct call *c)
{
    request_jobs(c, API_POST, "dead_letters", "/retry");
}

static void dead_letters_delete(struct call *c)
{
    request_jobs(c, API_DELETE, "dead_letters", "");
}

const struct command commands_shared_groups[] = {
    {"shared_groups", "list", "", "List the shared subscriptions, with their members and backlogs", 0, 0,
     COMMAND_LOOKS, .run = groups_list},
    {"shared_groups", "members", "<subscription>", "List the connected members of $share/GROUP/FILTER", 1, 1,
     COMMAND_LOOKS, .run = group_members},
    {"shared_groups", "peek", "<subscription>", "Show the oldest 100 jobs that are not done", 1, 1,
     COMMAND_LOOKS, .run = backlog_peek},
    {"shared_groups", "purge", "<subscription> [<id>]", "Delete all jobs of a shared subscription, or one", 1,
     2, COMMAND_CHANGES, .run = backlog_purge, .does = "delete 1 job ({1}) of {0}|delete all jobs of {0}",
     COMMAND_ASKS("Jobs that are not done", "/shared_groups", "topic", .query = {"topic={0}"},
                  .sum = {"backlog", "inflight"})},
    {"dead_letters", "list", "<subscription>", "List the oldest 100 dead letters of $share/GROUP/FILTER", 1,
     1, COMMAND_LOOKS, .run = dead_letters_list},
    {"dead_letters", "show", "<subscription> <id>", "Show one dead letter, with its payload and properties",
     2, 2, COMMAND_LOOKS, .run = dead_letters_list, .unlisted = "[--json]",
     .local = COMMAND_LOCAL_DEAD_LETTER},
    {"dead_letters", "retry", "<subscription> [<id>]", "Move all dead letters back to the backlog, or one", 1,
     2, COMMAND_CHANGES, .run = dead_letters_retry,
     .does = "retry the dead letter {1} of {0}|retry all dead letters of {0}"},
    {"dead_letters", "del", "<subscription> [<id>]",
     "Delete all dead letters of a shared subscription, or one", 1, 2, COMMAND_CHANGES,
     .run = dead_letters_delete, .does = "delete 1 dead letter ({1}) of {0}|delete all dead letters of {0}",
     COMMAND_ASKS("Dead letters", "/shared_groups", "topic", .query = {"topic={0}"},
                  .sum = {"dead_letters"})},
    {0},
};
