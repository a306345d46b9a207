/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/enhanced.h"

#include "node/core/conn_i.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/points.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/core/access/vet.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>

struct enhanced {
    struct vet_scram *state;
    struct vet_reply reply; /* the last one */
    struct bytes said;      /* likewise of a feature; owned, p NULL: none */
    bool is_begun;
    uint32_t n;
    uint8_t body[]; /* of the CONNECT; none: it is re-authentication */
};

/* The client id of a connection that is OPEN or EDGE. */
static struct bytes conn_client_id(const struct conn *c)
{
    return session_id(c->session);
}

/* Does the server have the method itself? */
static bool is_own(const struct conn *c, struct bytes method)
{
    const struct vet_chain *chain = &c->settings->vet;
    bool is_offered = false;
    for (uint32_t i = 0; i < chain->n; i++)
        is_offered |= chain->step[i] == VET_PASSWORD_FILE;
    return is_offered && bytes_eq(method, bytes_str(VET_SCRAM));
}

bool enhanced_is_offered(const struct conn *c, struct bytes method)
{
    return is_own(c, method) || POINT_IS_ON(c->shard, exchange);
}

/* As its CONNECT has named it. */
static struct bytes method_of(const struct conn *c)
{
    const char *own = conn_extra(c)->auth_method;
    return bytes_str(own ? own : VET_SCRAM);
}

static struct bytes reply_of(const struct conn *c)
{
    const struct enhanced *x = conn_extra(c)->enhanced;
    return conn_extra(c)->auth_method ? x->said : bytes_of(x->reply.data, x->reply.n);
}

static void enhanced_new(struct conn *c, const uint8_t *body, uint32_t n)
{
    struct enhanced *x = mem_alloc(sizeof *x + n);
    *x = (struct enhanced){.n = n};
    bytes_put(x->body, bytes_of(body, n));
    CHECK(!conn_extra(c)->enhanced);
    conn_extra_get(c)->enhanced = x;
}

void enhanced_end(struct conn *c)
{
    struct enhanced *x = conn_extra(c)->enhanced;
    if (!x)
        return;
    c->extra->enhanced = NULL;
    c->extra->again_ms = 0;
    if (c->extra->exchange)
        c->extra->exchange->conn = NULL;
    c->extra->exchange = NULL;
    conn_extra_trim(c);
    free((void *)(uintptr_t)x->said.p);
    c->shard->node->conf.vet->scram_free(x->state);
    sodium_memzero(x, sizeof *x + x->n); /* there may be a password in the CONNECT */
    free(x);
}

void enhanced_connack(const struct conn *c, struct connack *a)
{
    if (!c->is_enhanced)
        return;
    a->auth_method = method_of(c);
    a->auth_data = reply_of(c);
}

/* ---- steps ---------------------------------------------------------------------------------------- */

static bool auth_send(struct conn *c, enum reason code)
{
    struct shard *sh = c->shard;
    struct bytes method = method_of(c), data = reply_of(c);
    uint8_t *b = outbuf_reserve(&c->out, &sh->outpool, ENCODE_SMALL_MAX + method.n + data.n);
    uint8_t *end = encode_auth(b, code, method, data, NULL, c->packet_size_max);
    outbuf_commit(&c->out, end);
    if (end > b) /* else it is as if it had been sent [MQTT-3.1.2-24] */
        conn_sent(c, bytes_of(b, (size_t)(end - b)));
    COUNT(sh, AUTH_SENT);
    return true;
}

/* A feature has the method, and answers by enhanced_on_said(). */
static void feature_ask(struct conn *c, struct bytes data)
{
    struct enhanced *x = conn_extra(c)->enhanced;
    struct told_exchange t = {.conn = c, .method = method_of(c), .data = data, .is_first = !x->is_begun};
    if (x->n) {
        struct connect k = connect_again(c->shard, x->body, x->n);
        t.client_id = k.client_id;
        t.username = k.has_username ? k.username : bytes_of(NULL, 0);
    }
    t.exchange = mem_alloc(sizeof *t.exchange);
    *t.exchange = (struct exchange){.conn = c};
    c->extra->exchange = t.exchange;
    x->is_begun = true;
    if (points_ask_exchange(c->shard, &t) == ANSWER_LATER)
        conn_pace(c);
    else /* it does not listen any more */
        enhanced_on_said(t.exchange, &(struct exchange_said){.code = RC_BAD_AUTHENTICATION_METHOD});
}

static enum vet_verdict step(struct conn *c, struct bytes data, struct vet_answer *a)
{
    const struct vet_ops *ops = c->shard->node->conf.vet;
    struct enhanced *x = conn_extra(c)->enhanced;
    struct vet_scram_ask q = {.data = data, .listener = c->settings->listener};
    if (c->state != CONN_NEW)
        q.username = bytes_str(c->username);
    a->code = RC_NOT_AUTHORIZED;
    a->verdict = ops->scram(ops->ctx, &q, &x->state, &x->reply, a);
    return a->verdict;
}

/* What was said about the exchange that the CONNECT began. */
static bool connect_go_on(struct conn *c, struct vet_answer *a)
{
    struct enhanced *x = conn_extra(c)->enhanced;
    if (a->verdict == VET_CONTINUE) {
        vet_answer_fini(a);
        return auth_send(c, RC_CONTINUE_AUTHENTICATION); /* [MQTT-4.12.0-2] */
    }
    struct connect k = connect_again(c->shard, x->body, x->n);
    bool go_on = vet_take(c, &k, x->body, x->n, a);
    if (c->state != CONN_NEW) /* else it waits for the cluster, and the CONNACK is still to come */
        enhanced_end(c);
    return go_on;
}

static bool connect_step(struct conn *c, struct bytes data)
{
    struct vet_answer a = {0};
    if (conn_extra(c)->auth_method) {
        feature_ask(c, data);
        return c->state != CONN_CLOSING;
    }
    step(c, data, &a);
    return connect_go_on(c, &a);
}

/* Of re-authentication. The user is who it was: the rights that were looked up for the name stay good. */
static bool again_go_on(struct conn *c, struct vet_answer *a)
{
    if (a->verdict == VET_CONTINUE) {
        vet_answer_fini(a);
        return auth_send(c, RC_CONTINUE_AUTHENTICATION);
    }
    vet_note(c, conn_client_id(c), bytes_str(c->username ? c->username : ""), a);
    vet_answer_fini(a);
    if (a->verdict == VET_REFUSE) /* [MQTT-4.12.1-2]; a DISCONNECT has no code for wrong passwords */
        return conn_fail(c, RC_NOT_AUTHORIZED, a->text);
    auth_send(c, RC_SUCCESS);
    enhanced_end(c);
    return true;
}

static bool again_step(struct conn *c, struct bytes data)
{
    struct vet_answer a = {0};
    if (conn_extra(c)->auth_method) {
        feature_ask(c, data);
        return c->state != CONN_CLOSING;
    }
    step(c, data, &a);
    return again_go_on(c, &a);
}

void enhanced_drop(struct exchange *e)
{
    if (e->conn)
        e->conn->extra->exchange = NULL;
    free(e);
}

void enhanced_on_said(struct exchange *e, const struct exchange_said *said)
{
    struct conn *c = e->conn;
    free(e);
    if (!c)
        return;
    struct enhanced *x = conn_extra(c)->enhanced;
    struct vet_answer a = {
        .verdict = said->verdict, .code = said->code, .text = said->text, .method = said->by};
    free((void *)(uintptr_t)x->said.p);
    x->said = said->data.p ? bytes_of(mem_dup(said->data.p, said->data.n), said->data.n) : said->data;
    c->extra->exchange = NULL;
    if (c->state == CONN_CLOSING)
        return;
    c->rx_ms = c->shard->now_ms; /* it was silent because nobody listened */
    if (said->username.p && c->state == CONN_NEW)
        a.username = mem_dup(said->username.p, said->username.n);
    if (c->state == CONN_NEW ? connect_go_on(c, &a) : again_go_on(c, &a))
        conn_pace(c);
}

static void again_begin(struct conn *c)
{
    enhanced_new(c, NULL, 0);
    c->extra->again_ms = c->shard->now_ms + c->settings->idle_timeout_ms;
    conn_timer_set(c, c->keep_alive_ms ? c->rx_ms + c->keep_alive_ms : 0);
}

bool enhanced_on_timer(struct conn *c)
{
    static const struct vet_answer late = {.verdict = VET_REFUSE,
                                           .code = RC_NOT_AUTHORIZED,
                                           .text = "The re-authentication was not finished in time",
                                           .method = "scram"};
    struct shard *sh = c->shard;
    uint64_t again_ms = conn_extra(c)->again_ms;
    if (!again_ms || sh->now_ms < again_ms)
        return true;
    if (c->read_paused || sh->now_ms < sh->patience_ms) { /* the client may have gone on, unheard */
        c->extra->again_ms = sh->now_ms + c->settings->idle_timeout_ms;
        return true;
    }
    vet_note(c, conn_client_id(c), bytes_str(c->username), &late);
    return conn_fail(c, late.code, late.text);
}

bool enhanced_begin(struct conn *c, const struct connect *k, const uint8_t *body, uint32_t n)
{
    c->is_enhanced = 1;
    c->review_round = c->shard->reviews.round;
    enhanced_new(c, body, n);
    if (!is_own(c, k->auth_method))
        c->extra->auth_method = mem_dup(k->auth_method.p, k->auth_method.n);
    return connect_step(c, k->auth_data);
}

/* ---- packets -------------------------------------------------------------------------------------- */

/* What is wrong with an AUTH of whoever has named the method; NULL: nothing. */
static const char *auth_judge(const struct conn *c, const struct auth *a)
{
    if (!bytes_eq(a->method, method_of(c))) /* [MQTT-4.12.0-5, MQTT-4.12.1-1] */
        return "AUTH with another Authentication Method than CONNECT";
    if (conn_extra(c)->enhanced && a->code != RC_CONTINUE_AUTHENTICATION) /* [MQTT-4.12.0-3] */
        return "An AUTH that answers must have the code Continue authentication";
    if (!conn_extra(c)->enhanced && a->code != RC_REAUTHENTICATE)
        return "An AUTH that begins must have the code Re-authenticate";
    return NULL;
}

bool enhanced_on_packet(struct conn *c, const struct frame *f, const uint8_t *body)
{
    struct auth a;
    struct disconnect d;
    struct fault fault;
    struct enhanced *x = conn_extra(c)->enhanced;
    connect_again(c->shard, x->body, x->n);
    if (!frame_check(f->first, c->version, &fault))
        return connect_refuse(c, fault.code, fault.text);
    switch (f->first >> 4) {
    case PACKET_AUTH: {
        COUNT(c->shard, AUTH_RECEIVED);
        if (!decode_auth(body, f->body_n, &a, &fault))
            return connect_refuse(c, fault.code, fault.text);
        const char *wrong = auth_judge(c, &a);
        return wrong ? connect_refuse(c, RC_PROTOCOL_ERROR, wrong) : connect_step(c, a.data);
    }
    case PACKET_DISCONNECT:
        COUNT(c->shard, DISCONNECT_RECEIVED);
        if (!decode_disconnect(body, f->body_n, c->version, &d, &fault))
            return connect_refuse(c, fault.code, fault.text);
        conn_on_lost(c, CONN_END_CLIENT);
        return false;
    }
    return connect_refuse(c, RC_PROTOCOL_ERROR,
                          "Only AUTH and DISCONNECT may come before the CONNACK"); /* [MQTT-3.1.2-30] */
}

bool on_auth(struct conn *c, const uint8_t *body, uint32_t n)
{
    struct auth a;
    struct fault f;
    if (!decode_auth(body, n, &a, &f))
        return conn_fault(c, &f);
    if (!c->is_enhanced)
        return conn_fail(c, RC_PROTOCOL_ERROR,
                         "AUTH without an Authentication Method in CONNECT"); /* [MQTT-4.12.0-7] */
    const char *wrong = auth_judge(c, &a);
    if (wrong)
        return conn_fail(c, RC_PROTOCOL_ERROR, wrong);
    if (!conn_extra(c)->enhanced)
        again_begin(c);
    return again_step(c, a.data);
}
