/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api_parts.h"
#include "node/admin/command/api_request.h"
#include "node/users/device_call.h"
#include "node/users/device_command.h"
#include "node/users/device_import.h"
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
    (void)result;
    text_add(&c->out, "ok\n");
    device_users_unused_put(c);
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
                .has_hashed_password = true, .put = changed_put, .wordings = wordings);
}

static void passwd(struct call *c)
{
    json_t *body = json_pack("{so}", "password", api_request_word(c->args[1]));
    API_REQUEST(c, API_PUT, "/authentication/{id}/users/{user_id}", .params = {DEVICE_DATABASE, c->args[0]},
                .body = body, .has_hashed_password = true, .put = changed_put);
}

static void del(struct call *c)
{
    API_REQUEST(c, API_DELETE, "/authentication/{id}/users/{user_id}",
                .params = {DEVICE_DATABASE, c->args[0]}, .put = changed_put);
}

/* ---- import --------------------------------------------------------------------------------------- */

static bool import_produce(struct call *c)
{
    const struct device_import_state *s = device_import_state(c->state);
    if (!s->is_done) {
        if (mono_ms() - c->waiting.told_ms >= IMPORT_PROGRESS_MS) {
            c->waiting.told_ms = mono_ms();
            if (s->users)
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
    const struct device_import_conf conf = {
        .file = c->args[0], .hash = c->args_n > 1 ? c->args[1] : NULL, .keeps_superusers = true};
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
    api_request_named(c, API_PUT, "/device_switches/{}", json_pack("{sb}", "enable", is_on), NULL);
}

const struct command commands_devices[] = {
    {"devices", "list", "[<part of the name>]", "List the users of devices that all nodes have", 0, 1,
     COMMAND_LOOKS, .run = list},
    {"devices", "add", "<name> [<password> [superuser]]",
     "Add a user of devices; without a password, or with -, it is asked for", 2, 3,
     COMMAND_SECRET | COMMAND_DEVICE_PASSWORD | COMMAND_REPLICATES, .run = add,
     .does = "add/Added {2} {0}|add/Added device user {0}"},
    {"devices", "passwd", "<name> [<password>]", "Change the password of a user of devices", 2, 2,
     COMMAND_SECRET | COMMAND_DEVICE_PASSWORD | COMMAND_REPLICATES, .run = passwd,
     .does = "change/Changed the password of {0}"},
    {"devices", "del", "<name>", "Delete a user of devices, and disconnect its clients", 1, 1,
     COMMAND_CHANGES | COMMAND_REPLICATES, .run = del,
     .does = "delete/Deleted the device user {0} on all nodes",
     COMMAND_ASKS("Connected clients of this user", "/clients", "clientid",
                  .query = {"conn_state=connected", "username={0}"})},
    {"devices", "import", "<file> [<hash>]",
     "Add or change the users of a password file, or of CSV or JSON; hash: such as sha256-suffix", 1, 2,
     COMMAND_CHANGES | COMMAND_REPLICATES, .run = import, .does = "import/Imported the users of {0}"},
    {"devices", "switch", "authentication|authorization on|off",
     "Make all nodes use these users, or their ACL", 2, 2, COMMAND_CHANGES | COMMAND_REPLICATES,
     .run = device_switch_set, .does = "turn/Turned {0} {1} on all nodes",
     COMMAND_ASKS("Connected clients that are shut out while it is on", "/clients", "clientid",
                  .query = {"shut_out_by={0}"})},
    {0},
};
