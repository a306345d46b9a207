/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_plugins.h"

#include "node/plugins/hooks/plugins.h"
#include "node/rights/identity.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

struct asking {
    struct vet_answer *out;
    void (*done)(void *arg, enum vet_verdict v);
    void *arg;
};

static uint32_t asking_n; /* atomic */

uint32_t authn_plugins_waiting(void)
{
    return __atomic_load_n(&asking_n, __ATOMIC_RELAXED);
}

enum vet_verdict authn_plugins(const struct plugin_ops *ops, struct vet_answer *out)
{
    if (ops && ops->checks_clients(ops->ctx))
        return VET_WAIT;
    out->idle = 1;
    return VET_NEXT;
}

static void on_said(struct plugin_call *p)
{
    struct asking a = *(struct asking *)p->waiter;
    enum vet_verdict v = p->verdict == PLUGIN_ALLOW ? VET_ACCEPT : VET_NEXT;
    free(p->waiter);
    __atomic_sub_fetch(&asking_n, 1, __ATOMIC_RELAXED);
    a.out->method = "plugins";
    if (p->verdict == PLUGIN_DENY || p->verdict == PLUGIN_DISCONNECT) {
        a.out->code = p->code;
        a.out->text = p->code == RC_SERVER_UNAVAILABLE ? "A plugin does not answer" : "Refused by a plugin";
        v = VET_REFUSE;
    }
    if (v == VET_ACCEPT && p->changed & PLUGIN_CHANGED_USERNAME && p->q.client.username.p)
        a.out->username = mem_dup(p->q.client.username.p, p->q.client.username.n);
    plugin_call_free(p);
    a.done(a.arg, v);
}

/* To plugins a password is text: one with a NUL in it would be another one. */
void authn_plugins_ask(const struct plugin_ops *ops, const struct vet_ask *q, struct vet_answer *out,
                       const uint32_t *is_gone, void (*done)(void *arg, enum vet_verdict v), void *arg)
{
    bool is_text = !q->password.p || !memchr(q->password.p, 0, q->password.n);
    struct plugin_call *p = plugin_call_new(
        &(struct plugin_request){
            .events = is_text ? PLUGIN_BIT(PLUGIN_EVT_AUTH) : 0,
            .client = {.id = q->client_id,
                       .username = q->username,
                       .address = q->peerhost,
                       .cert_name = q->identity ? q->identity->cert_name : bytes_of("", 0),
                       .certificate = q->identity ? q->identity->certificate : bytes_of(NULL, 0),
                       .port = q->peerport,
                       .sockport = q->settings->port,
                       .keep_alive_s = q->keep_alive_s,
                       .version = q->version,
                       .is_clean = q->is_clean},
            .password = q->password,
        },
        q->shard);
    struct asking *a = mem_alloc(sizeof *a);
    *a = (struct asking){out, done, arg};
    __atomic_add_fetch(&asking_n, 1, __ATOMIC_RELAXED);
    p->waiter = a;
    p->is_gone = is_gone;
    p->done = on_said;
    const uint32_t shard = q->shard; /* another thread may finish the call and free q at once */
    ops->call(ops->ctx, p);
    ops->flush(ops->ctx, shard);
}
