/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/command.h"
#include "node/io/access/authn.h"
#include "proto/base/textfile.h"

/* The commands about who may come in and what they may do. */

static void auth_reload(struct call *c)
{
    struct file_fault fault = {""};
    if (authn_reload(c->env->conf.authn, &fault) == OK) {
        text_add(&c->out, "ok\n");
        return;
    }
    c->status = 1;
    text_printf(&c->out, "%s\nNot reloaded: what was in force stays so.\n", fault.text);
}

static void auth_status(struct call *c)
{
    figures_put(c, "auth");
}

const struct command commands_auth[] = {
    {"auth", NULL, "", "Show how many clients were let in and refused, and how much the ACL denied", 0, 0,
     COMMAND_ROWS, .run = auth_status},
    {"auth", "reload", "", "Read users and passwords again", 0, 0, COMMAND_CHANGES, .run = auth_reload,
     .does = "reload/Reloaded the users and passwords"},
    {"auth", "sources", "", "List the databases with users and ACLs, and whether they answer", 0, 0,
     COMMAND_LOOKS, .run = command_auth_sources},
    {"auth", "test", "<user> [--client <id>] [--password <password>] [--address <ip>] [--cert <name>]",
     "Try a login against the user sources, and show each step", 1, 9, COMMAND_SECRET,
     .run = command_auth_test,
     .misuse = "Usage: auth test USER [--client ID] [--password PASSWORD] [--address IP] [--cert NAME]"},
    {"auth", "refresh", "[<user>]",
     "Read the rows of clients and sessions from the user sources again, on all nodes", 0, 1, COMMAND_CHANGES,
     .run = command_auth_refresh,
     .does = "start/Started a refresh of {0} from the user sources|start/Started a refresh of all users from "
             "the user sources"},
    {0},
};
