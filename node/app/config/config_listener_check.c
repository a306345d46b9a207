/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_build.h"

#include "node/app/config/config_section.h"
#include "node/app/config/config_stored.h"
#include "node/app/config/settings.h"
#include "node/core/mount.h"
#include "node/io/access.h"
#include "node/io/tls/certs.h"
#include "node/io/unix_socket.h"
#include "node/io/ws_origin.h"
#include "proto/base/textfile.h"

#include <stdlib.h>
#include <string.h>

/* Checks a listener of MQTT clients: its address, its access rules, and its TLS and WebSocket options. */

static const char *section_of(struct config_build *b, const struct config_listener *l)
{
    return config_arena_printf(b->report->arena, "listeners.%s.%s", config_listener_kind_name(l->kind),
                               l->name);
}

/* A start and a reload fail on TLS options that cannot be used. Those of cluster settings must fail here
 * already, where they are left out. A certificate that is out of date is refused only when it is set. */
static void ssl_texts_check(struct config_build *b, size_t at)
{
    const struct config_listener *l = &b->conf->listeners[at];
    const struct config_ssl *s = &l->ssl;
    const char *path = section_of(b, l);
    const char *options = config_arena_printf(b->report->arena, "%s.ssl_options", path);
    const bool has_files = *s->certfile || *s->cacertfile || *s->crlfile || *s->psk_file;
    struct config_strings held;
    struct io_listener_conf conf;
    struct file_fault fault;
    if ((*s->cert && *s->certfile) || (*s->key && !*s->cert) || (*s->cacert && *s->cacertfile) ||
        (*s->crl && *s->crlfile))
        config_report_add(b->report, CONFIG_ERROR, "", options, "%s",
                          *s->key && !*s->cert ? "has a key without a cert"
                                               : "has a certificate both as text and as a file");
    if (b->report->errors || l->is_incomplete || !(l->is_stored || *s->cert) ||
        (has_files && b->source->files != CONFIG_FILES_CHECKED))
        return;
    listener_conf_of(&conf, l, &(struct settings){0}, &held);
    const enum certs_verdict verdict = certs_judge(&conf.tls, &fault);
    if (verdict == CERTS_UNUSABLE ||
        (verdict == CERTS_OUT_OF_DATE && *s->cert && config_build_tries(b, path)))
        config_report_add(b->report, CONFIG_ERROR, "", options, "%s", fault.text);
    free(held.ciphers);
    free(held.ciphersuites);
}

/* The key `certificate` is checked without the listener's files, which not every caller may read. */
static void certificate_check(struct config_build *b, size_t at)
{
    const struct config_item *item = config_build_listener_item(b, at, "certificate");
    const struct config_item *replaced = config_build_listener_item(b, at, "ssl_options.cert");
    const char *text = b->conf->listeners[at].ssl.certificate;
    struct file_fault fault;
    if (!*text)
        return;
    const enum certs_verdict verdict = certs_judge(&(struct io_tls_conf){.cert = text, .key = text}, &fault);
    if (verdict == CERTS_UNUSABLE || (verdict == CERTS_OUT_OF_DATE && config_build_tries(b, item->path)))
        config_build_note(b, CONFIG_ERROR, item, fault.text);
    if (replaced->origin == CONFIG_FROM_CLUSTER)
        config_section_override(b, replaced->path, item->path);
}

static void ssl_check(struct config_build *b, size_t at)
{
    const struct config_listener *l = &b->conf->listeners[at];
    const struct config_item *certfile = config_build_listener_item(b, at, "ssl_options.certfile");
    const struct config_item *keyfile = config_build_listener_item(b, at, "ssl_options.keyfile");
    const struct config_item *cacertfile = config_build_listener_item(b, at, "ssl_options.cacertfile");
    const struct config_item *crlfile = config_build_listener_item(b, at, "ssl_options.crlfile");
    if (!config_has_tls_identity(&l->ssl) && l->is_stored)
        config_build_note(b, CONFIG_ERROR, config_build_listener_item(b, at, "ssl_options.cert"),
                          "must be given for a listener with TLS");
    else if (!config_has_tls_identity(&l->ssl))
        config_build_note(b, CONFIG_ERROR, certfile,
                          "must be given, or psk_file, since the listener is enabled");
    else if (*certfile->text && *keyfile->text == 0)
        config_build_note(b, CONFIG_ERROR, keyfile, "must be given with ssl_options.certfile");
    config_build_file_check(b, certfile);
    config_build_file_check(b, keyfile);
    config_build_file_check(b, cacertfile);
    config_build_file_check(b, crlfile);
    config_build_file_check(b, config_build_listener_item(b, at, "ssl_options.psk_file"));
    if (l->ssl.verify == VERIFY_PEER && *cacertfile->text == 0 && !*l->ssl.cacert)
        config_stored_need(
            b, l->is_stored ? config_build_listener_item(b, at, "ssl_options.cacert") : cacertfile,
            "must be given with ssl_options.verify verify_peer");
    if (l->ssl.verify == VERIFY_NONE && (*crlfile->text || *l->ssl.crl))
        config_stored_need(b, *l->ssl.crl ? config_build_listener_item(b, at, "ssl_options.crl") : crlfile,
                           "needs ssl_options.verify verify_peer");
    if (l->ssl.verify == VERIFY_NONE && l->ssl.peer_cert_as_username != CERT_NAME_DISABLED)
        config_stored_need(b, config_build_listener_item(b, at, "ssl_options.peer_cert_as_username"),
                           "needs ssl_options.verify verify_peer");
    if (l->ssl.verify == VERIFY_NONE && l->ssl.peer_cert_as_clientid != CERT_NAME_DISABLED)
        config_stored_need(b, config_build_listener_item(b, at, "ssl_options.peer_cert_as_clientid"),
                           "needs ssl_options.verify verify_peer");
    if (l->ssl.verify == VERIFY_NONE && l->ssl.fail_if_no_peer_cert)
        config_stored_need(b, config_build_listener_item(b, at, "ssl_options.fail_if_no_peer_cert"),
                           "needs ssl_options.verify verify_peer");
    certificate_check(b, at);
    ssl_texts_check(b, at);
}

/* Whether anything of the listener was set by the user. */
static bool is_touched(struct config_build *b, size_t at)
{
    for (size_t i = 0; i < b->conf->items_n; i++) {
        if (b->conf->items[i].listener == at && b->conf->items[i].origin != CONFIG_FROM_DEFAULT)
            return true;
    }
    return false;
}

static void list_judge(struct config_build *b, size_t at, const char *key, const struct config_list *list,
                       const char *(*judge)(const char *text))
{
    for (size_t i = 0; i < list->n; i++) {
        const char *fault = judge(list->v[i]);
        if (fault)
            config_build_note(b, CONFIG_ERROR, config_build_listener_item(b, at, key),
                              config_arena_printf(b->report->arena, "\"%s\" %s", list->v[i], fault));
    }
}

static void access_check(struct config_build *b, size_t at)
{
    const struct config_listener *l = &b->conf->listeners[at];
    list_judge(b, at, "access_rules", &l->access_rules, access_rule_judge);
    list_judge(b, at, "proxy_protocol_trusted", &l->proxy_protocol_trusted, access_net_judge);
    if (l->proxy_protocol && !l->proxy_protocol_trusted.n)
        config_stored_need(b, config_build_listener_item(b, at, "proxy_protocol_trusted"),
                           "must be given with proxy_protocol: who else could say whose connection it is");
}

static void path_taken(struct config_build *b, size_t at, const char *by)
{
    config_build_note(
        b, CONFIG_ERROR, config_build_listener_item(b, at, "bind"),
        config_arena_printf(b->report->arena, "%s is taken by %s", b->conf->listeners[at].path, by));
}

static void unix_check(struct config_build *b, size_t at)
{
    const struct config_listener *l = &b->conf->listeners[at];
    gid_t group;
    if (strlen(l->mode_text) != 4 || l->mode_text[0] != '0' || strspn(l->mode_text, "01234567") != 4)
        config_build_note(b, CONFIG_ERROR, config_build_listener_item(b, at, "mode"),
                          "must be an octal number of four digits such as 0660");
    if (*l->group && b->source->files == CONFIG_FILES_CHECKED && !unix_socket_group(l->group, &group))
        config_build_note(b, CONFIG_ERROR, config_build_listener_item(b, at, "group"),
                          config_arena_printf(b->report->arena, "there is no group %s", l->group));
    config_socket_path_check(b, config_build_listener_item(b, at, "bind"));
    if (strcmp(l->path, b->conf->node.ctl_socket) == 0)
        path_taken(b, at, "node.ctl_socket");
    for (size_t i = 0; i < at; i++) {
        const struct config_listener *other = &b->conf->listeners[i];
        if (other->enable && other->path && strcmp(other->path, l->path) == 0)
            path_taken(b, at, config_arena_printf(b->report->arena, "the listener %s", other->id));
    }
}

static void ws_check(struct config_build *b, size_t at)
{
    const struct config_listener *l = &b->conf->listeners[at];
    const struct config_list *origins = &l->ws.allowed_origins;
    if (l->ws.max_frame_size < l->max_packet_size)
        config_build_note(
            b, CONFIG_WARNING, config_build_listener_item(b, at, "websocket.max_frame_size"),
            "is less than max_packet_size: clients must split large packets into several frames");
    for (size_t i = 0; i < origins->n; i++)
        if (strcmp(origins->v[i], "all") != 0 && strcmp(origins->v[i], "auto") != 0 &&
            !ws_origin_is_valid(origins->v[i]))
            config_build_note(
                b, CONFIG_ERROR, config_build_listener_item(b, at, "websocket.allowed_origins"),
                config_arena_printf(b->report->arena,
                                    "%s is no origin: https://app.example.com is one, without a path",
                                    origins->v[i]));
}

static void address_taken(struct config_build *b, size_t at, const char *by, const char *by_address)
{
    config_build_note(b, CONFIG_ERROR, config_build_listener_item(b, at, "bind"),
                      config_arena_printf(b->report->arena, "%s is taken by %s on %s",
                                          b->conf->listeners[at].bind_text, by, by_address));
}

bool config_listener_blame(struct config_build *b, size_t at, const char *by, const char *by_address)
{
    if (b->conf->listeners[at].is_stored)
        address_taken(b, at, by, by_address);
    return b->conf->listeners[at].is_stored;
}

/* If two listeners have one address, the error names the one that is being changed, or else the later one. */
static void clashes_check(struct config_build *b, size_t at)
{
    const struct config_listener *all = b->conf->listeners;
    for (size_t i = 0; all[at].enable && i < at; i++) {
        if (!all[i].enable || !all[i].bind.len || !config_addr_collides(&all[i].bind, &all[at].bind))
            continue;
        const size_t blamed = config_build_tries(b, section_of(b, &all[i])) ? i : at;
        const struct config_listener *other = &all[blamed == i ? at : i];
        address_taken(b, blamed, config_arena_printf(b->report->arena, "the listener %s", other->id),
                      other->bind_text);
    }
}

void config_listener_check(struct config_build *b, size_t at)
{
    const struct config_listener *l = &b->conf->listeners[at];
    const struct config_item *bind = config_build_listener_item(b, at, "bind");
    bool has_ssl = l->kind == LISTENER_SSL || l->kind == LISTENER_WSS;
    bool has_ws = l->kind == LISTENER_WS || l->kind == LISTENER_WSS;
    const char *fault;
    if (!l->enable && !l->is_stored) { /* the workers get a stored one also while it is disabled */
        if (has_ssl && is_touched(b, at) && config_build_listener_item(b, at, "enable")->is_auto)
            config_build_note(
                b, CONFIG_WARNING, config_build_listener_item(b, at, "enable"),
                "the listener is not enabled, since neither ssl_options.certfile nor psk_file is given");
        return;
    }
    if (l->path ? !*l->path : l->bind.len == 0) {
        config_stored_need(b, bind, "must be given: the address that the listener listens on");
        return;
    }
    if ((fault = mount_judge(l->mountpoint)))
        config_build_note(b, CONFIG_ERROR, config_build_listener_item(b, at, "mountpoint"), fault);
    config_build_file_check(b, config_build_listener_item(b, at, "password_file"));
    if (l->path) {
        unix_check(b, at);
        return;
    }
    access_check(b, at);
    clashes_check(b, at);
    if (has_ssl)
        ssl_check(b, at);
    if (has_ws)
        ws_check(b, at);
    if (!l->is_loopback && !l->allow_anonymous && !l->vet.n && !l->is_incomplete)
        config_build_note(
            b, CONFIG_WARNING, bind,
            "can be reached from other machines, and no authentication is configured: clients are refused; "
            "set authentication.password_file, see \"covey passwd --help\"");
    if (!l->is_loopback && l->allow_anonymous && !(has_ssl && l->ssl.fail_if_no_peer_cert))
        config_build_note(b, CONFIG_WARNING, config_build_listener_item(b, at, "allow_anonymous"),
                          "anybody who can reach the listener may publish and subscribe");
}
