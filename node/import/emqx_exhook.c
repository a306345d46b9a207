/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/check.h"

#include <jansson.h>
#include <stdlib.h>

/* exhook.servers: a list in EMQX, a map by their names in Covey; the other keys are the same. */

static void text_put(json_t *to, const char *key, const char *value)
{
    if (value && json_object_set_new(to, key, json_string(value)) != 0)
        CHECK(!"a text of the configuration is no UTF-8");
}

static json_t *ssl_take(struct emqx *e, const char *under)
{
    static const char *const names[] = {"cacertfile", "certfile", "keyfile"};
    json_t *ssl = json_object();
    for (size_t k = 0; k < array_len(names); k++) {
        const struct hocon_item *item = hocon_take(&e->conf, under, names[k]);
        const char *file = item ? e->i->whole(e->i->ctx, item->at.file, emqx_file_of(e, item)) : NULL;
        text_put(ssl, names[k], file);
        if (item && !file)
            import_leave_out(e->i, item->at, item->name, "there is no such file; name it in plugins.exhook");
    }
    const char *name = hocon_take_value(&e->conf, under, "server_name_indication", "disable");
    text_put(ssl, "verify", hocon_take_value(&e->conf, under, "verify", "verify_none"));
    text_put(ssl, "server_name_indication", strcmp(name, "disable") != 0 ? name : NULL);
    return ssl;
}

static void server_take(struct emqx *e, json_t *servers, const char *under)
{
    static const char *const names[] = {"request_timeout", "failed_action", "auto_reconnect"};
    const struct import_place at = hocon_first(&e->conf, under)->at;
    const char *name = hocon_take_value(&e->conf, under, "name", NULL);
    const struct hocon_item *url = hocon_take(&e->conf, under, "url");
    bool is_off = emqx_is_off(e, under);
    e->has_exhook |= !is_off;
    if (!url || url->is_unsure) {
        import_doubt(e->i, url ? url->at : at, "a server of hooks without a known url");
        e->other_acl = at;
        return;
    }
    json_t *server = json_object();
    text_put(server, "url", url->value);
    text_put(server, "enable", is_off ? hocon_take_value(&e->conf, under, "enable", "false") : NULL);
    for (size_t k = 0; k < array_len(names); k++)
        text_put(server, names[k], hocon_take_value(&e->conf, under, names[k], NULL));
    if (import_is_among(url->value, "https:*"))
        json_object_set_new(server, "ssl", ssl_take(e, import_text(e->i, "%s.ssl", under)));
    const char *action = json_string_value(json_object_get(server, "failed_action"));
    if (!is_off && (!action || strcmp(action, "ignore") != 0))
        import_note_add(
            e->i, at,
            "while this server does not answer, Covey refuses the messages that it hooks, which EMQX 5 "
            "passed on; if the server only logs, set its failed_action to ignore");
    if (!name || json_object_get(servers, name))
        name = import_text(e->i, "server%zu", json_object_size(servers) + 1);
    json_object_set_new(servers, name, server);
}

void emqx_exhook(struct emqx *e)
{
    json_t *servers = json_object();
    for (const char *const *under = hocon_members(&e->conf, "exhook.servers"); *under; under++) {
        server_take(e, servers, *under);
        hocon_leave_out(&e->conf, *under, "the tuning of servers of hooks",
                        "Covey needs none; nothing to do");
    }
    char *text = json_object_size(servers) ? json_dumps(servers, 0) : NULL;
    if (text)
        import_set_map(e->i, "plugins.exhook", text);
    free(text);
    json_decref(servers);
}
