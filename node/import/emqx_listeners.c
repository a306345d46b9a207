/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "node/import/container/mounts.h"
#include "proto/base/check.h"

/* Listeners of EMQX as those of Covey. A listener with a setting that is not understood, or that would admit
 * others than before, is disabled. Who may log in is left to emqx_authn.c. */

static const struct kind {
    const char *name;
    unsigned port;
    bool has_tls, has_websocket;
} kinds[] = {{"tcp", 1883, false, false},
             {"ws", 8083, false, true},
             {"ssl", 8883, true, false},
             {"wss", 8084, true, true}};

/* Keys that Covey has too, and that keep no client out: a value that Covey refuses is only named. */
static const char limits[] =
    "max_connections max_conn_rate messages_rate bytes_rate proxy_protocol_timeout "
    "tcp_options.backlog tcp_options.nodelay ssl_options.versions ssl_options.ciphers "
    "ssl_options.handshake_timeout websocket.mqtt_path websocket.mqtt_piggyback "
    "websocket.max_frame_size websocket.fail_if_no_subprotocol";

/* Keys that keep no client out, and that Covey does not have; the second half is of version 4. */
static const char tunings[] =
    "acceptors peer_cert_as_* limiter* max_conn_burst messages_burst bytes_burst parse_unit tcp_backend "
    "tcp_options.* "
    "websocket.compress websocket.deflate_opts.* websocket.idle_timeout websocket.supported_subprotocols "
    "websocket.proxy_* websocket.validate_utf8 websocket.check_origins websocket.allow_origin_absence "
    "ssl_options.depth ssl_options.reuse_sessions ssl_options.secure_renegotiate ssl_options.honor_* "
    "ssl_options.client_renegotiation ssl_options.gc_after_handshake ssl_options.hibernate_after "
    "ssl_options.log_level ssl_options.dhfile ssl_options.ocsp.* ssl_options.partial_chain "
    "ssl_options.password "
    "ssl_options.user_lookup_fun ssl_options.cacerts ssl_options.cacertfile ssl_options.fail_if_no_peer_cert "
    "ssl_options.enable_crl_check ssl_options.session_tickets ssl_options.middlebox_comp_mode "
    "active_n send_timeout* recbuf sndbuf buffer tune_buffer high_watermark reuseaddr keepalive depth dhfile "
    "secure_renegotiate reuse_sessions honor_cipher_order hibernate_after key_password psk_ciphers compress "
    "deflate_opts.* idle_timeout supported_subprotocols proxy_address_header proxy_port_header rate_limit "
    "verify_protocol_header enable_ocsp_stapling ocsp_* crl_cache_* client_renegotiation partial_chain";

static void set(struct emqx *e, const struct import_listener *l, const char *name, const char *value)
{
    import_set(e->i, import_listener_key(e->i, l, name), "%s", value);
}

/* Sets the key of an item, or disables the listener. */
static void set_or_close(struct emqx *e, struct import_listener *l, struct hocon_item item, const char *name)
{
    const char *why = NULL;
    if (!emqx_value_set(e, &item, import_listener_key(e->i, l, name), &why))
        import_listener_close(
            e->i, l, item.at,
            import_text(e->i, "%s is left out: %s", item.name, why ? why : "it has no place here"));
}

/* ---- zones ---------------------------------------------------------------------------------------- */

const struct hocon_item *emqx_zone_take(struct emqx *e, const struct import_listener *l, const char *name)
{
    const struct hocon_item *named = hocon_find(&e->conf, l->under, "zone");
    const char *zone = named ? named->value : e->is_4 ? "" : "default";
    const char *under =
        e->is_4 ? import_text(e->i, "zone.%s", zone) : import_text(e->i, "zones.%s.mqtt", zone);
    const struct hocon_item *item = e->is_4 ? hocon_take(&e->conf, l->under, name) : NULL;
    if (!item)
        item = hocon_take(&e->conf, under, name);
    if (!item)
        item = hocon_take(
            &e->conf, e->is_4 && import_is_among(name, "allow_anonymous acl_nomatch") ? "" : "mqtt", name);
    return item;
}

bool emqx_skips_acl(struct emqx *e, const struct import_listener *l)
{
    const struct hocon_item *enable = e->is_4 ? emqx_zone_take(e, l, "enable_acl") : NULL;
    return enable && import_is_among(enable->value, "off false");
}

/* A key of the zone, unless it has the value that turns it off. */
static const struct hocon_item *zone_take_unless(struct emqx *e, const struct import_listener *l,
                                                 const char *name, const char *off)
{
    const struct hocon_item *item = emqx_zone_take(e, l, name);
    return item && strcmp(item->value, off) != 0 ? item : NULL;
}

static void ids_leave_out(struct emqx *e, const struct hocon_item *item)
{
    e->has_other_ids = true;
    import_break(e->i, item->at,
                 "clients keep the ids that they send; Covey takes an id only from the user name, or from "
                 "the cn or dn of a certificate");
    import_widen(e->i, item->at,
                 "%s is left out; clients choose their ids here, so the ACL allows nothing by client id, but "
                 "${clientid} in the ACL of a token or a server's answer is the id that the client chose",
                 item->name);
}

/* In EMQX, clientid_override wins over the user name, and that over the certificate. */
static void ids_take(struct emqx *e, const struct import_listener *l, bool has_tls)
{
    const struct hocon_item *verify = hocon_find(&e->conf, l->under, "ssl_options.verify");
    const bool has_certificates = has_tls && verify && strcmp(verify->value, "verify_none") != 0;
    const bool has_proxy = emqx_is_on(hocon_find(&e->conf, l->under, "proxy_protocol"));
    const struct hocon_item *override = zone_take_unless(e, l, "clientid_override", "disabled");
    const struct hocon_item *name = zone_take_unless(e, l, "use_username_as_clientid", "false");
    const struct hocon_item *cert =
        has_certificates || has_proxy ? zone_take_unless(e, l, "peer_cert_as_clientid", "disabled") : NULL;
    if (override) {
        ids_leave_out(e, override);
    } else if (name && emqx_is_on(name)) {
        set(e, l, "use_username_as_clientid", "true");
        import_remind(e->i, name->at,
                      "clients without a user name are refused; EMQX let them in under another id");
    } else if (!name && cert && has_certificates && import_is_among(cert->value, "cn dn")) {
        set(e, l, "ssl_options.peer_cert_as_clientid", cert->value);
        if (!emqx_is_on(hocon_find(&e->conf, l->under, "ssl_options.fail_if_no_peer_cert")))
            import_remind(e->i, cert->at,
                          "clients without a certificate are refused; EMQX let them choose their ids");
    } else if (name || cert) {
        ids_leave_out(e, name ? name : cert);
    }
}

/* ---- addresses ------------------------------------------------------------------------------------ */

static void bind_take(struct emqx *e, struct import_listener *l, const struct kind *kind)
{
    const struct hocon_item *bind = hocon_take(&e->conf, l->under, "bind");
    if (!bind && !strstr(l->id, ":default"))
        import_listener_close(e->i, l, l->place, "it has no address");
    if (!bind) {
        set(e, l, "bind", import_text(e->i, "0.0.0.0:%u", kind->port));
        return;
    }
    struct hocon_item item = *bind;
    const char *colon = strrchr(item.value, ':');
    if (colon && colon != strchr(item.value, ':') && item.value[0] != '[') /* ":::8883" */
        item.value = import_text(e->i, "[%.*s]%s", (int)(colon - item.value), item.value, colon);
    set(e, l, "bind", import_text(e->i, "127.0.0.1:%u", kind->port)); /* if the value is refused */
    set_or_close(e, l, item, "bind");
}

static bool is_access_rule(struct emqx *e, const char *rule)
{
    const char *who = import_is_among(rule, "allow* deny*") ? strchr(rule, ' ') : NULL;
    who = who ? who + strspn(who, " ") : "";
    return strcmp(who, "all") == 0 || import_is_address(e->i, bytes_str(who));
}

/* Version 4 has a key for each element: access.1, access.2. */
static void access_take(struct emqx *e, struct import_listener *l)
{
    const struct hocon_item *list = hocon_take(&e->conf, l->under, "access_rules");
    struct hocon_item all = list ? *list : (struct hocon_item){.value = ""};
    for (const char *const *one = hocon_members(&e->conf, import_listener_key(e->i, l, "access")); *one;
         one++) {
        const struct hocon_item *item = hocon_take(&e->conf, "", *one);
        const char *before = all.value;
        if (!item)
            continue;
        all = *item;
        all.value = import_text(e->i, "%s%s%s", before, *before ? "\n" : "", item->value);
    }
    for (const char *p = all.value; *(p += strspn(p, ",\n ")); p += strcspn(p, ",\n")) {
        if (!is_access_rule(e, import_keep(e->i, p, strcspn(p, ",\n")))) {
            import_listener_close(e->i, l, all.at, "an access rule is not allow|deny ADDRESS[/BITS]|all");
            return;
        }
    }
    all.is_list = true;
    if (*all.value)
        set_or_close(e, l, all, "access_rules");
}

/* EMQX believes the PROXY header of everybody. */
static bool proxy_take(struct emqx *e, const struct import_listener *l)
{
    if (!emqx_is_on(hocon_take(&e->conf, l->under, "proxy_protocol")))
        return false;
    set(e, l, "proxy_protocol", "true");
    set(e, l, "proxy_protocol_trusted", "[all]");
    return true;
}

/* ---- TLS ------------------------------------------------------------------------------------------ */

/* False: the file is not named, or not there. */
static bool file_take(struct emqx *e, struct import_listener *l, const char *name, const char *why_needed)
{
    const char *key = import_text(e->i, "ssl_options.%s", name);
    const struct hocon_item *item = hocon_take(&e->conf, l->under, key);
    if (item && emqx_is_shipped(e, item->value, "etc/certs/cert.pem etc/certs/key.pem")) {
        import_listener_close(e->i, l, (struct import_place){item->at.file, 0},
                              "it has EMQX's trial certificate, whose key everybody has");
        return false;
    }
    if (item && !import_is_among(item->value, EMQX_HOME "etc/* " EMQX_HOME "data/*") &&
        import_volume_trust(e->i, item->at, item->value)) {
        set(e, l, key, item->value);
        return true;
    }
    const char *whole = item ? e->i->whole(e->i->ctx, item->at.file, emqx_file_of(e, item)) : NULL;
    if (whole)
        set(e, l, key, whole);
    else if (item && strstr(item->value, "-----BEGIN")) /* an export has the text of the file */
        import_listener_close(e->i, l, item->at,
                              import_text(e->i, "save its %s as a file, and name that", key));
    else if (item)
        import_listener_close(e->i, l, item->at,
                              import_text(e->i, "%s is not there; name the file in %s", item->value, key));
    else if (why_needed)
        import_listener_close(e->i, l, l->place, why_needed);
    return whole != NULL;
}

/* The list that EMQX 4 is shipped with has some twenty suites that OpenSSL no longer offers. */
static void ciphers_take(struct emqx *e, const struct import_listener *l)
{
    const struct hocon_item *item = hocon_take(&e->conf, l->under, "ssl_options.ciphers");
    if (!item)
        return;
    for (const char *p = item->value; *(p += strspn(p, ",\n ")); p += strcspn(p, ",\n ")) {
        const char *suite = import_keep(e->i, p, strcspn(p, ",\n "));
        if (import_is_among(suite, "ECDH-* DHE-DSS-*") || strstr(suite, "DES-CBC3") || strpbrk(suite, "[]$"))
            import_leave_out(e->i, item->at, suite, "OpenSSL has no such cipher suite; nothing to do");
        else
            import_add(e->i, import_listener_key(e->i, l, "ssl_options.ciphers"), suite);
    }
}

static void tls_take(struct emqx *e, struct import_listener *l)
{
    const char *no_certificate =
        "it has no certificate of its own, and everybody has the key of EMQX's; make one "
        "with deploy/make-certs and set its ssl_options.certfile";
    const struct hocon_item *verify = hocon_take(&e->conf, l->under, "ssl_options.verify"), *crl;
    const char *port = import_bind_port(import_get(e->i, import_listener_key(e->i, l, "bind")));
    const bool is_trial = emqx_trial_listener_close(e, l, port);
    const bool has_certificate = !is_trial && file_take(e, l, "certfile", no_certificate);
    if (!is_trial)
        file_take(e, l, "keyfile", has_certificate ? "it has no keyfile" : NULL);
    if (!has_certificate && emqx_is_published(e, port))
        import_break(e->i, e->i->service.place,
                     "the published port %s has no certificate; name your own, or remove the port if no "
                     "client uses it",
                     port);
    if (is_trial)
        return;
    ciphers_take(e, l);
    if (!verify || strcmp(verify->value, "verify_none") == 0)
        return;
    const struct hocon_item *required = hocon_take(&e->conf, l->under, "ssl_options.fail_if_no_peer_cert");
    const struct hocon_item *name = emqx_zone_take(e, l, "peer_cert_as_username");
    set_or_close(e, l, *verify, "ssl_options.verify");
    file_take(e, l, "cacertfile",
              "it names no CA for the certificates of clients; set its ssl_options.cacertfile");
    if (required)
        set_or_close(e, l, *required, "ssl_options.fail_if_no_peer_cert");
    if (name && strcmp(name->value, "disabled") != 0)
        set_or_close(e, l, *name, "ssl_options.peer_cert_as_username");
    crl = hocon_take(&e->conf, l->under, "ssl_options.enable_crl_check");
    if (crl && strcmp(crl->value, "false") != 0)
        import_widen(e->i, crl->at,
                     "lists of revoked certificates are not fetched; name one in ssl_options.crlfile");
}

/* ---- one listener --------------------------------------------------------------------------------- */

static void websocket_take(struct emqx *e, struct import_listener *l)
{
    const struct hocon_item *check = hocon_take(&e->conf, l->under, "websocket.check_origin_enable");
    set(e, l, "websocket.max_frame_size", "infinity");
    if (!check || strcmp(check->value, "false") == 0) {
        set(e, l, "websocket.allowed_origins", "[all]");
        return;
    }
    const struct hocon_item *origins = hocon_take(&e->conf, l->under, "websocket.check_origins");
    set(e, l, "websocket.allowed_origins", "[]");
    if (origins)
        set_or_close(e, l, *origins, "websocket.allowed_origins");
    import_widen(e->i, check->at, "pages of this machine, and clients that name no origin, may connect too");
}

static void mountpoint_take(struct emqx *e, struct import_listener *l)
{
    const struct hocon_item *item =
        e->is_4 ? emqx_zone_take(e, l, "mountpoint") : hocon_take(&e->conf, l->under, "mountpoint");
    if (!item || !*item->value)
        return;
    struct hocon_item fitted = *item;
    fitted.value = emqx_placeholders_fit(e, bytes_str(item->value));
    if (fitted.value && !strpbrk(fitted.value, "+#") && !strstr(fitted.value, "${cert"))
        set_or_close(e, l, fitted, "mountpoint");
    else
        import_listener_close(e->i, l, item->at,
                              "its mountpoint would mean something else here; choose another");
}

/* Leaves authentication and the zone's keys of version 4 to the later steps. */
static void rest_take(struct emqx *e, struct import_listener *l)
{
    for (struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++) {
        if (item->is_done || !hocon_is_within(item->path, l->under))
            continue;
        const char *name = item->path + strlen(l->under) + (item->path[strlen(l->under)] != 0), *why = NULL;
        if (import_is_among(name, "authentication authentication.* enable_authn"))
            continue;
        item->is_done = true;
        if (import_is_among(name, limits) && emqx_value_set(e, item, item->path, &why))
            continue;
        if (why)
            import_note_add(e->i, item->at, "%s is left out; %s", item->name, why);
        else if (strcmp(name, "zone") == 0)
            import_leave_out(
                e->i, item->at, item->name,
                "Covey has no zones; what they say about access is carried over for each listener");
        else if (import_is_among(name, tunings) || import_is_among(name, limits))
            import_leave_out(e->i, item->at, item->name,
                             "it tunes a listener, and Covey needs no such setting");
        else
            import_listener_close(e->i, l, item->at,
                                  import_text(e->i, "the importer does not understand %s", item->name));
    }
}

/* Behind a proxy EMQX takes the name of a certificate from the PROXY header. */
static void listener_take(struct emqx *e, struct import_listener *l, const struct kind *kind)
{
    const struct hocon_item *name = proxy_take(e, l) ? emqx_zone_take(e, l, "peer_cert_as_username") : NULL;
    if (name && strcmp(name->value, "disabled") != 0)
        import_listener_close(e->i, l, name->at, "Covey takes no user name from the PROXY header");
    bind_take(e, l, kind);
    access_take(e, l);
    if (kind->has_tls)
        tls_take(e, l);
    if (kind->has_websocket)
        websocket_take(e, l);
    mountpoint_take(e, l);
    rest_take(e, l);
}

/* ---- all ------------------------------------------------------------------------------------------ */

static void listener_add(struct emqx *e, const struct kind *kind, const char *under)
{
    const struct hocon_item *first = hocon_first(&e->conf, under), *whole = hocon_find(&e->conf, "", under);
    const char *name = strrchr(under, '.') + 1, *enable = import_text(e->i, "%s.enable", under), *why;
    bool is_default = strcmp(name, "default") == 0;
    /* Version 4 opens only the listeners that its file has. "marked_for_deletion" is the value of a listener.
     */
    bool is_off = emqx_is_off(e, under) || whole || (e->is_4 && !hocon_find(&e->conf, under, "bind"));
    if (is_off && is_default)
        import_set(e->i, enable, "false");
    if (is_off || !e->i->fit(e->i->ctx, enable, "true", false, &why)) {
        (is_off ? hocon_leave_out : hocon_lose)(
            &e->conf, under, under, is_off ? "the listener is off" : "Covey cannot have such a name");
        return;
    }
    import_listener_add(e->i, first ? first->at : (struct import_place){e->main, 0}, kind->name, name);
}

static const struct kind *kind_of(const struct import_listener *l)
{
    size_t n = strcspn(l->id, ":"), k = 0;
    while (strlen(kinds[k].name) != n || strncmp(kinds[k].name, l->id, n) != 0)
        k++;
    return &kinds[k];
}

void emqx_listeners(struct emqx *e)
{
    struct import *i = e->i;
    for (size_t k = 0; e->main && k < array_len(kinds); k++) {
        const char *section = import_text(i, "listeners.%s", kinds[k].name);
        const char *standard = import_text(i, "%s.default", section);
        listener_add(e, &kinds[k], standard);
        for (const char *const *under = hocon_members(&e->conf, section); *under; under++)
            if (strcmp(*under, standard) != 0)
                listener_add(e, &kinds[k], *under);
    }
    for (const char *const *under = hocon_members(&e->conf, "listeners.quic"); *under; under++)
        (emqx_is_off(e, *under) ? hocon_leave_out : hocon_lose)(&e->conf, *under, "listeners.quic",
                                                                "Covey does not speak MQTT over QUIC");
    for (unsigned n = 0; n < i->listeners_n; n++) /* first for all, since one ACL serves them */
        ids_take(e, &i->listeners[n], kind_of(&i->listeners[n])->has_tls);
    for (unsigned n = 0; n < i->listeners_n; n++)
        listener_take(e, &i->listeners[n], kind_of(&i->listeners[n]));
}
