/* SPDX-License-Identifier: Apache-2.0 */
/* The route and the command that replace a listener's certificate and key, and nothing else of it. */
#include "node/admin/api_parts.h"
#include "node/admin/command/api_request.h"
#include "node/admin/routes.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_change.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/settings/setting_status.h"
#include "node/admin/settings/setting_table.h"
#include "node/io/tls/certs.h"
#include "node/outbound/pem_text.h"
#include "proto/base/textfile.h"

#include <stdlib.h>

static const struct admin_setting *listener_setting_find(const struct admin_env *env, const char *section,
                                                         const char *name)
{
    char key[2 * SETTING_KEY_MAX];
    snprintf(key, sizeof key, "%s.%s", section, name);
    return admin_setting_find(env, key);
}

/* Writes the key of the cluster setting that gets the certificate. That is the listener's section if the
 * present certificate is there, since all releases read that. Else it is the key `certificate`, which
 * outranks the nodes' files. Returns false if this node has no such listener for TLS. */
static bool certificate_key_find(const struct admin_env *env, const char *id, char key[SETTING_KEY_MAX + 1])
{
    if (!strchr(id, ':'))
        return false;
    setting_listener_key(key, id);
    const struct admin_setting *own = listener_setting_find(env, key, "certificate"),
                               *text = listener_setting_find(env, key, "ssl_options.cert"),
                               *enable = listener_setting_find(env, key, "enable");
    const bool is_in_section = text && strcmp(text->from, SETTING_ORIGIN) == 0;
    if (!own || !enable || (!is_in_section && strcmp(enable->value, "false") == 0))
        return false;
    if (!is_in_section || setting_is_set(setting_state(env->stored_settings, own->key)))
        snprintf(key, SETTING_KEY_MAX + 1, "%s", own->key);
    return true;
}

/* A section has a key either in the map ssl_options, or under its dotted name. */
static void ssl_option_replace(json_t *section, const char *path, json_t *value)
{
    if (json_object_get(section, path))
        json_object_set(section, path, value);
    json_object_set(json_object_get(section, "ssl_options"), strchr(path, '.') + 1, value);
}

/* Returns the next state of the section. NULL: the call has failed. */
static json_t *section_with_certificate(struct api_call *c, const char *key)
{
    json_t *section = setting_section_masked(setting_state(c->api->settings, key));
    ssl_option_replace(section, "ssl_options.cert", json_object_get(c->body, "cert"));
    ssl_option_replace(section, "ssl_options.key", json_object_get(c->body, "key"));
    json_object_set_new(c->body, "value", section);
    json_t *state = setting_section_of_call(c, key);
    json_object_del(c->body, "value");
    return state;
}

static json_t *bundle_state_new(const struct io_tls_conf *pair)
{
    char *bundle = pem_text_bundle(pair->cert, pair->key);
    json_t *state = json_pack("{so}", "secret", json_of_str(bundle));
    free(bundle);
    return state;
}

static void certificate_replace(struct api_call *c)
{
    static const char *const part[] = {"ssl_options.cert", "ssl_options.certfile", "ssl_options.key",
                                       "ssl_options.keyfile", NULL};
    const struct io_tls_conf pair = {.cert = json_str(c->body, "cert"), .key = json_str(c->body, "key")};
    char key[SETTING_KEY_MAX + 1];
    struct file_fault fault = {"cert: is empty"};
    json_t *state = NULL;
    if (!certificate_key_find(c->env, api_param(c, 0), key))
        api_fail(c, 404, "NOT_FOUND", "This node has no listener for TLS with this id, such as ssl:default.");
    else if (!*pair.cert || certs_judge(&pair, &fault) != CERTS_GOOD)
        api_fail(c, 400, "UPDATE_FAILED", "%s", fault.text);
    else
        state = setting_section_kind(key) == SECTION_LISTENER ? section_with_certificate(c, key)
                                                              : bundle_state_new(&pair);
    if (state)
        setting_change_part(c, key, state, part);
}

API_SHAPE(certificate_body, "listener_certificate",
          API_HAS("cert", STRING, "The certificate, followed by its chain, as PEM"),
          API_HAS("key", STRING, "Its private key as PEM, without a passphrase"));
static const struct api_field certificate_query[] = {
    API_MAY("dry_run", BOOL, "true: check the certificate, but change nothing"), {0}};

const struct api_route api_routes_certificate[] = {
    {.method = API_PUT,
     .path = "/listeners/{id}/certificate",
     .role = API_ADMIN,
     .run = certificate_replace,
     .query = certificate_query,
     .body = &certificate_body,
     .body_form = API_ONE,
     .answer = API_ONE,
     .shape = &setting_outcome_shape,
     .tag = "Listeners",
     .summary = "Replace a listener's certificate and key on all nodes, and keep its other keys",
     .refusals = "400 UPDATE_FAILED, 404 NOT_FOUND, 503 SERVICE_UNAVAILABLE"},
    {0},
};

/* ---- the command ---- */

static void certificate_outcome_put(struct call *c, const struct api_call *result)
{
    char key[SETTING_KEY_MAX + 1];
    if (call_is_dry_run(c))
        text_printf(&c->out, "Would replace the certificate of %s\n", c->args[0]);
    else
        setting_outcome_put(c, result->answer);
    if (!call_is_dry_run(c) && certificate_key_find(c->env, c->args[0], key))
        text_printf(&c->out, "To undo it: covey ctl config undo %s\n", key);
}

/* The command line has put the texts of the files in place of their names. */
static void certificate_command(struct call *c)
{
    API_REQUEST(c, API_PUT, "/listeners/{id}/certificate", .params = {c->args[0]},
                .query = json_pack("{sb}", "dry_run", call_is_dry_run(c)),
                .body = json_pack("{so so}", "cert", json_of_str(c->args[1]), "key", json_of_str(c->args[2])),
                .put = certificate_outcome_put);
}

const struct command commands_certificate[] = {
    {"listeners", "certificate", "<id> <certfile> <keyfile> [--dry-run]",
     "Replace a listener's certificate and key on all nodes, and keep its other keys", 3, 4,
     COMMAND_CHANGES | COMMAND_SECRET | COMMAND_REPLICATES | COMMAND_COSTS | COMMAND_SENDS_PEM,
     .run = certificate_command, .does = "replace/Replaced the certificate of {0}"},
    {0},
};
