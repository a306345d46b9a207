/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_parts.h"
#include "node/admin/command/api_request.h"
#include "node/admin/settings/setting_cost.h"
#include "node/users/device_call.h"
#include "node/users/device_command.h"
#include "node/users/device_import.h"
#include "node/users/device_undo.h"
#include "node/users/devices.h"
#include "node/users/switch_file.h"
#include "proto/base/clock.h"

/* `covey ctl devices`: the users of devices that are the same on all nodes. Passwords come as hashes, which
 * the command line makes. */

enum {
    LIST_PIECE = 1000,
    IMPORT_LOOK_MS = 20,
    IMPORT_PROGRESS_MS = 20000, /* covey ctl gives up on a node that is silent for a minute */
};

/* ---- list ----------------------------------------------------------------------------------------- */

static bool list_piece(struct call *c)
{
    const struct registry *r = devices_registry(c->env->api->devices);
    struct bytes like = bytes_str(c->args_n ? c->args[0] : "");
    uint32_t *at = &c->listing.place;
    for (uint32_t i = 0; i < LIST_PIECE && *at < registry_places(r, REGISTRY_USER); i++) {
        const struct registry_record *m = registry_at(r, REGISTRY_USER, (*at)++);
        if (m->is_gone || (like.n && !memmem(m->name.p, m->name.n, like.p, like.n)))
            continue;
        text_escaped(&c->out, m->name, "");
        text_add(&c->out, m->is_superuser ? " superuser=true\n" : "\n");
    }
    return *at < registry_places(r, REGISTRY_USER);
}

static void list(struct call *c)
{
    c->produce = list_piece;
}

/* ---- change --------------------------------------------------------------------------------------- */

static void changed_put(struct call *c, const struct api_call *result)
{
    c->then = device_users_unused_put;
    device_result_put(c, result);
}

static void add(struct call *c)
{
    static const struct api_wording wordings[] = {
        {"user_id: there is a user", "There is a user of this name."},
        {"user_id: a user name has at most 256", "a name has at most 256 bytes"},
        {"user_id: must have", "a user name has at most 1024 bytes"},
        {"user_id: a user name", "a user name{}"},
        {0}};
    const bool is_superuser = c->args_n > 2;
    if (is_superuser && strcmp(c->args[2], "superuser") != 0) {
        call_fail(c, "Behind the password stands superuser, or nothing.");
        return;
    }
    json_t *body = json_pack("{so so sb}", "user_id", api_request_word(c->args[0]), "password",
                             api_request_word(c->args[1]), "is_superuser", is_superuser);
    API_REQUEST(c, API_POST, "/authentication/{id}/users", .params = {DEVICE_DATABASE}, .body = body,
                .has_hashed_password = true, .query = device_command_query(c), .put = changed_put,
                .wordings = wordings);
}

static void passwd(struct call *c)
{
    json_t *body = json_pack("{so}", "password", api_request_word(c->args[1]));
    API_REQUEST(c, API_PUT, "/authentication/{id}/users/{user_id}", .params = {DEVICE_DATABASE, c->args[0]},
                .body = body, .has_hashed_password = true, .query = device_command_query(c),
                .put = changed_put);
}

static void del(struct call *c)
{
    API_REQUEST(c, API_DELETE, "/authentication/{id}/users/{user_id}",
                .params = {DEVICE_DATABASE, c->args[0]}, .query = device_command_query(c),
                .put = changed_put);
}

/* ---- import --------------------------------------------------------------------------------------- */

static void import_cost_reply(struct api_call *c)
{
    cost_reply(c, json_incref(json_array_get(c->body, 0)), json_incref(json_array_get(c->body, 1)));
}

/* Returns true if the answer is still to come. */
static bool import_cost_request(struct call *c, const struct device_change *change)
{
    static const struct api_route route = {.scope = API_HERE, .run = import_cost_reply};
    json_t *body = json_pack("[Oo]", change->candidate, device_change_json(change));
    api_request_run(c, &(struct api_request_conf){.route = &route, .body = body, .put = device_result_put});
    return c->api != NULL;
}

static bool import_produce(struct call *c)
{
    const struct device_import_state *s = device_import_state(c->state);
    if (!s->is_done) {
        if (mono_ms() - c->waiting.told_ms >= IMPORT_PROGRESS_MS) {
            c->waiting.told_ms = mono_ms();
            if (s->users && !s->change.candidate)
                text_printf(&c->out, "Imported so far: %u of %u\n", s->stored, s->users);
            else
                text_printf(&c->out, "Read so far: %u\n", device_import_read(c->state));
        }
        c->wait_ms = IMPORT_LOOK_MS;
        return true;
    }
    if (s->why.n) {
        text_printf(&c->out, "%.*s\n", (int)s->why.n, s->why.p);
    } else {
        c->status = 0;
        if (s->change.candidate)
            return import_cost_request(c, &s->change);
        c->changes = json_incref(s->change.list);
        text_printf(&c->out, "Users: %u\nok\n", s->users);
        device_users_unused_put(c);
    }
    return false;
}

static void import_end(void *state)
{
    device_import_free(state);
}

static void import(struct call *c)
{
    const struct device_import_conf conf = {.file = c->args[0],
                                            .hash = c->args_n > 1 ? c->args[1] : NULL,
                                            .keeps_superusers = true,
                                            .mode = call_is_dry_run(c) ? DEVICE_CHANGE_DRY_RUN
                                                                       : DEVICE_CHANGE_REAL};
    c->state = device_import_start(c->env->api, &conf);
    c->state_free = import_end;
    c->status = 1; /* until all are stored */
    c->waiting.told_ms = mono_ms();
    if (c->state)
        c->produce = import_produce;
    else
        call_fail(c, "Too many imports are under way: try again.");
}

/* ---- switches ---- */

static void device_switch_set(struct call *c)
{
    const bool is_on = strcmp(c->args[1], "on") == 0;
    if (switch_find(bytes_str(c->args[0])) == SWITCHES || (!is_on && strcmp(c->args[1], "off") != 0)) {
        call_fail(c, "Usage: devices switch " SWITCH_NAMES " on|off");
        return;
    }
    static const struct api_wording wordings[] = {{"It cannot be stored", "It cannot be stored{}"}, {0}};
    API_REQUEST(c, API_PUT, "/device_switches/{name}", .params = {c->args[0]},
                .query = device_command_query(c), .body = json_pack("{sb}", "enable", is_on),
                .put = device_result_put, .wordings = wordings);
}

/* ---- undo ---- */

static void logged_change_put(struct call *c, const json_t *row)
{
    text_printf(&c->out, "%s  ", json_str(row, "id"));
    text_shown(&c->out, json_bytes(row, "at"));
    text_add(&c->out, "\n");
    device_edits_put(&c->out, row);
}

static void logged_changes_list(struct call *c)
{
    API_REQUEST(c, API_GET, "/device_changes", .row_put = logged_change_put);
}

static void change_undo(struct call *c)
{
    API_REQUEST(c, API_POST, "/device_changes/{id}/undo",
                .params = {c->args_n ? c->args[0] : DEVICE_CHANGE_LATEST}, .query = device_command_query(c),
                .put = device_result_put);
}

const struct command commands_devices[] = {
    {"devices", "list", "[<part of the name>]", "List the users of devices that all nodes have", 0, 1,
     COMMAND_LOOKS, .run = list},
    {"devices", "add", "<name> [<password> [superuser]] [--dry-run]",
     "Add a user of devices; without a password, or with -, it is asked for", 2, 4,
     COMMAND_SECRET | COMMAND_DEVICE_PASSWORD | COMMAND_REPLICATES | COMMAND_COSTS, .run = add,
     .does = "add/Added {2} {0}|add/Added device user {0}"},
    {"devices", "passwd", "<name> [<password>] [--dry-run]", "Change the password of a user of devices", 2, 3,
     COMMAND_SECRET | COMMAND_DEVICE_PASSWORD | COMMAND_REPLICATES | COMMAND_COSTS, .run = passwd,
     .does = "change/Changed the password of {0}"},
    {"devices", "del", "<name> [--dry-run]", "Delete a user of devices, and disconnect its clients", 1, 2,
     COMMAND_CHANGES | COMMAND_REPLICATES | COMMAND_COSTS, .run = del,
     .does = "delete/Deleted the device user {0} on all nodes",
     COMMAND_ASKS("Connected clients of this user", "/clients", "clientid",
                  .query = {"conn_state=connected", "username={0}"})},
    {"devices", "import", "<file> [<hash>] [--dry-run]",
     "Add or change the users of a password file, or of CSV or JSON; hash: such as sha256-suffix", 1, 3,
     COMMAND_CHANGES | COMMAND_REPLICATES | COMMAND_COSTS, .run = import,
     .does = "import/Imported the users of {0}"},
    {"devices", "switch", "authentication|authorization on|off [--dry-run]",
     "Make all nodes use these users, or their ACL", 2, 3,
     COMMAND_CHANGES | COMMAND_REPLICATES | COMMAND_COSTS, .run = device_switch_set,
     .does = "turn/Turned {0} {1} for all nodes",
     COMMAND_ASKS("Connected clients that are shut out while it is on", "/clients", "clientid",
                  .query = {"shut_out_by={0}"})},
    {"devices", "changes", "", "List the latest changes of these users, their ACL and the switches", 0, 0,
     COMMAND_LOOKS, .run = logged_changes_list},
    {"devices", "undo", "[<id>] [--dry-run]", "Undo such a change on all nodes; without an id, the newest", 0,
     2, COMMAND_CHANGES | COMMAND_REPLICATES | COMMAND_COSTS, .run = change_undo,
     .does = "undo/Undid the change {0}|undo/Undid the newest change"},
    {0},
};
