/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/tls/certs.h"
#include "node/io/io_private.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <stdlib.h>

/* What listeners do with connections, changed while they run. Workers find it by a pointer that is exchanged;
 * what it pointed at before lives on until no connection has it. */

struct change {
    struct listener *listener;
    struct listener_conf *conf; /* NULL: the listener is new */
    SSL_CTX *ctx;               /* of listeners with TLS; NULL: as before */
};

struct io_reload {
    struct io *io;
    uint32_t n;
    struct change changes[];
};

static bool tls_admits_same(const struct io_tls_conf *a, const struct io_tls_conf *b)
{
    return a->verify == b->verify && a->versions == b->versions && a->has_psk_plugins == b->has_psk_plugins &&
           bytes_eq(bytes_str(a->ca), bytes_str(b->ca)) && bytes_eq(bytes_str(a->crl), bytes_str(b->crl));
}

static bool change_make(struct change *c, struct io *io, const struct io_listener_conf *conf,
                        struct file_fault *fault)
{
    struct listener *l = io_listener_find(io, conf->name);

    if (!l) {
        *c = (struct change){.listener = listener_new(io, conf)};
        if (!c->listener)
            file_fault_set(fault, conf->name, 0, "its certificates cannot be used");
        return c->listener;
    }
    const struct io_listener_conf *before = &listener_conf(l)->c;
    *c = (struct change){.listener = l, .conf = listener_conf_new(conf)};
    if (!conf->is_dynamic && !before->is_dynamic) {
        c->conf->c.file = before->file;
        c->conf->c.addr = before->addr;
        c->conf->c.is_enabled = before->is_enabled;
    }
    if (!l->certs || (c->ctx = certs_try(l->certs, &c->conf->c.tls, fault)))
        return true;
    /* The context in use must not admit clients that the configuration no longer does. */
    c->conf->c.is_stopped |= before->is_stopped || !tls_admits_same(&before->tls, &conf->tls);
    return false;
}

enum err io_reload_new(struct io_reload **out, struct io *io, const struct io_listener_conf *confs,
                       uint32_t n, bool keeps_certs, struct file_fault *fault)
{
    struct io_reload *r = mem_zalloc(sizeof *r + n * sizeof r->changes[0]);

    r->io = io;
    for (uint32_t i = 0; i < n; i++) {
        if (!confs[i].is_dynamic && !io_listener_find(io, confs[i].name))
            continue;
        if (!change_make(&r->changes[r->n++], io, &confs[i], fault) && !keeps_certs) {
            io_reload_free(r);
            return ERR_INVALID;
        }
        if (!r->changes[r->n - 1].listener)
            r->n--;
    }
    *out = r;
    return OK;
}

void io_reload_free(struct io_reload *r)
{
    if (!r)
        return;
    for (struct change *c = r->changes; c < r->changes + r->n; c++) {
        if (!c->conf)
            listener_free(c->listener);
        listener_conf_free(c->conf);
        SSL_CTX_free(c->ctx);
    }
    free(r);
}

/* Nobody begins with one of the past any more, so that none of them gets more users. */
static void past_sweep(struct listener *l)
{
    struct listener_conf **at = &l->past;

    while (*at) {
        struct listener_conf *lc = *at;
        if (atomic_load_explicit(&lc->users, memory_order_acquire)) {
            at = &lc->next;
        } else {
            *at = lc->next;
            listener_conf_free(lc);
        }
    }
}

static bool is_in_reload(const struct io_reload *r, const struct listener *l)
{
    for (uint32_t i = 0; i < r->n; i++)
        if (r->changes[i].listener == l)
            return true;
    return false;
}

static bool lists_differ(const char *const *a, size_t a_n, const char *const *b, size_t b_n)
{
    for (size_t i = 0; a_n == b_n && i < a_n; i++)
        if (strcmp(a[i], b[i]) != 0)
            return true;
    return a_n != b_n;
}

/* Such rules may be meant for the new address alone: anonymous clients on loopback, for example. */
static bool may_admit_more(const struct io_listener_conf *was, const struct io_listener_conf *now)
{
    return (now->settings->anonymous_allowed && !was->settings->anonymous_allowed) ||
           now->tls.verify < was->tls.verify ||
           (was->access_rules_n &&
            lists_differ(was->access_rules, was->access_rules_n, now->access_rules, now->access_rules_n)) ||
           (was->proxies_n && lists_differ(was->proxies, was->proxies_n, now->proxies, now->proxies_n));
}

static void address_await(struct listener *l)
{
    l->awaits_address = true;
    l->bind_error = 0;
}

/* A listener that was stopped or started on this node alone stays so, until its configuration opens or closes
 * it. */
static void sockets_plan(struct io *io, struct listener *l, const struct io_listener_conf *was,
                         const struct io_listener_conf *now)
{
    const bool moves = (was->is_dynamic || now->is_dynamic) &&
                       (memcmp(&was->addr, &now->addr, sizeof now->addr) != 0 ||
                        was->backlog != now->backlog || was->has_nagle != now->has_nagle);
    const bool is_switched = io_listener_opens(was) != io_listener_opens(now);
    const bool runs = is_switched ? io_listener_opens(now)
                                  : (l->is_running || l->awaits_address) && (now->is_enabled || !moves);

    if (!runs || ((moves || l->awaits_address) && may_admit_more(was, now)))
        listener_stop(io, l);
    if (runs && (moves || (!l->is_running && !l->awaits_address)))
        address_await(l);
    if (!l->is_running && now->is_enabled)
        listener_address_format(l->bind, now);
}

static void change_apply(struct io *io, struct change *c)
{
    struct listener *l = c->listener;
    struct listener_conf *before = listener_conf(l);
    const struct io_listener_conf *now = &c->conf->c;

    sockets_plan(io, l, &before->c, now);
    if (l->certs)
        certs_set(l->certs, &now->tls, c->ctx);
    atomic_store_explicit(&l->conf, c->conf, memory_order_release);
    before->next = l->past;
    l->past = before;
}

/* Sockets open last, so that no new address has the old rules. */
void io_reload_apply(struct io_reload *r)
{
    struct io *io = r->io;

    pthread_mutex_lock(&io->listener_lock);
    for (uint32_t i = io->listeners_n; i--;)
        if (listener_conf(io->listeners[i])->c.is_dynamic && !is_in_reload(r, io->listeners[i]))
            listener_set_remove(io, io->listeners[i]);
    for (struct change *c = r->changes; c < r->changes + r->n; c++) {
        if (c->conf) {
            change_apply(io, c);
            continue;
        }
        listener_set_add(io, c->listener);
        if (io_listener_opens(&listener_conf(c->listener)->c))
            address_await(c->listener);
    }
    io_follow(io);
    listeners_open_awaited(io);
    pthread_mutex_unlock(&io->listener_lock);
    free(r);
}

static bool has_settings(struct listener *l, const struct settings *settings)
{
    bool is_used = listener_conf(l)->c.settings == settings;

    past_sweep(l);
    for (const struct listener_conf *lc = l->past; lc; lc = lc->next)
        is_used |= lc->c.settings == settings;
    return is_used;
}

bool io_settings_used(struct io *io, const struct settings *settings)
{
    bool is_used = false;

    for (uint32_t i = 0; i < io->listeners_n; i++)
        is_used |= has_settings(io->listeners[i], settings);
    for (struct listener *l = io->removed; l; l = l->next)
        is_used |= has_settings(l, settings);
    return is_used;
}
