/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/acl_follower.h"

#include "node/admin/kit/json.h"
#include "node/admin/peers.h"
#include "node/admin/replica/newcomer.h"
#include "node/admin/replica/replica.h"
#include "node/admin/serve.h"
#include "node/io/access/acl_file.h"
#include "node/io/devices/registry.h"
#include "node/mesh/mesh.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <event2/event.h>
#include <stdlib.h>

enum {
    TICK_MS = 500,
    NO_TABLES_POLL_MS = 5000,
    EMPTY_ANSWERS = 8, /* a peer that has given so many has no API, and is not merely starting */
};

/* The stored record is one of these bytes, and after STORED_COPY the text. */
enum { STORED_NEW = 'n', STORED_COPY = 'c' };
static const char key[] = "http/acl_copy";

struct peer_state {
    struct list link;
    struct acl_follower *follower;
    char name[MEMBER_NAME_MAX];
    uint64_t ask_ms; /* monotonic: not before */
    uint32_t empty_answers;
    bool is_linked, is_asked, has_no_tables;
};

struct acl_follower {
    struct admin_env *env;
    struct peers *peers;
    struct event *tick;
    struct list states;
    const struct peer_state *source; /* the only peer that is asked while it answers; or NULL */
    int64_t version;                 /* the source's version of the text in force */
    bool is_polling;                 /* the shared entries are, or have been, in effect */
    bool is_new, is_waiting, has_warned;
};

/* ---- the store -------------------------------------------------------------------------------------- */

static void on_stored(void *ctx, struct store_batch *batch, enum err result)
{
    (void)ctx, (void)result; /* the writer raises the alarm */
    store_batch_fini(batch);
    free(batch);
}

static void record_store(const struct acl_follower *f, uint8_t kind, struct bytes text)
{
    struct store_batch *batch = mem_zalloc(sizeof *batch);
    store_batch_init(batch);
    uint8_t *p = store_batch_reserve(batch, STORE_META, bytes_str(key), 1 + text.n);
    *p = kind;
    bytes_put(p + 1, text);
    writer_submit(f->env->conf.writer, batch, on_stored, NULL);
}

static bool text_apply(const struct acl_follower *f, struct bytes text)
{
    struct acl_fault fault;
    if (acl_made_set(f->env->conf.acl_file, mem_dup(text.p, text.n), text.n, &fault))
        return true;
    LOG(f->env->conf.log, LOG_ERROR, "cluster acl not understood");
    return false;
}

/* A record that cannot be read makes the node new. */
static void record_load(struct acl_follower *f)
{
    struct store_reader *r = NULL;
    struct bytes v = {0};
    enum err e = store_look_begin(&r, f->env->conf.store);
    const bool is_open = e == OK;
    if (is_open)
        e = store_get(r, STORE_META, bytes_str(key), &v);
    const bool has_copy =
        e == OK && v.n && *v.p == STORED_COPY && (v.n == 1 || text_apply(f, bytes_of(v.p + 1, v.n - 1)));
    f->is_new = e == ERR_NOTFOUND ? !f->env->conf.had_members : !has_copy;
    f->is_waiting = f->is_new || (has_copy && v.n > 1);
    if (is_open)
        store_look_end(r);
}

/* ---- asking ----------------------------------------------------------------------------------------- */

static void wait_end(struct acl_follower *f)
{
    if (!f->is_waiting)
        return;
    f->is_new = f->is_waiting = false;
    acl_made_incomplete_set(f->env->conf.acl_file, false);
    LOG(f->env->conf.log, LOG_INFO, "cluster acl no longer awaited");
}

static bool text_take(struct acl_follower *f, struct bytes text)
{
    size_t n;
    uint64_t version = 0;
    char *old = acl_made_get(f->env->conf.acl_file, &version, &n);
    const bool is_same = bytes_eq(bytes_of(old, n), text);
    free(old);
    if (!is_same && !text_apply(f, text))
        return false;
    if (!is_same || f->is_new)
        record_store(f, STORED_COPY, text);
    wait_end(f);
    return true;
}

static void wait_check(struct acl_follower *f)
{
    if (!f->is_waiting)
        return;
    uint32_t answered = 0;
    list_each (l, &f->states) {
        const struct peer_state *s = container_of(l, struct peer_state, link);
        answered += s->is_linked && s->has_no_tables;
    }
    const uint32_t expected = newcomer_nodes_expected(f->env->conf.cluster);
    const bool is_late = admin_uptime_ms(f->env) >= REPLICA_HEAR_MS;
    if (answered >= expected && f->is_new)
        record_store(f, STORED_COPY, bytes_str(""));
    if (answered >= expected || (is_late && !f->is_new)) {
        wait_end(f);
    } else if (is_late && !f->has_warned) {
        f->has_warned = true;
        LOG(f->env->conf.log, LOG_WARNING,
            "cluster records missing answered=%u expected=%u why=\"this node is new, and refuses clients "
            "until it "
            "has the cluster's ACL; start the other nodes, or start the first node without seeds\"",
            answered, expected);
    }
}

/* An older version with tables answers 501, and counts as a peer without them. */
static void on_answer(void *arg, enum err e, struct bytes bytes)
{
    struct peer_state *s = arg;
    struct acl_follower *f = s->follower;
    int status = 0;
    json_t *answer = e == OK ? serve_answer_read(bytes, &status) : NULL;
    s->is_asked = false;
    s->empty_answers = e == OK && !bytes.n ? s->empty_answers + 1 : 0;
    s->has_no_tables = status == 204 || status == 501 || s->empty_answers >= EMPTY_ANSWERS;
    s->ask_ms = s->has_no_tables ? mono_ms() + NO_TABLES_POLL_MS : 0;
    if (status != 200 && f->source == s) {
        f->source = NULL;
    } else if (status == 200 && (!f->source || f->source == s) && json_object_get(answer, "text") &&
               text_take(f, json_bytes(answer, "text"))) {
        f->source = s;
        f->version = json_int(answer, "version", 0);
    }
    json_decref(answer);
    if (e == OK)
        wait_check(f);
}

static struct peer_state *state_get(struct acl_follower *f, const char *name)
{
    list_each (l, &f->states) {
        struct peer_state *s = container_of(l, struct peer_state, link);
        if (strcmp(s->name, name) == 0)
            return s;
    }
    struct peer_state *s = mem_zalloc(sizeof *s);
    s->follower = f;
    snprintf(s->name, sizeof s->name, "%s", name);
    list_push(&f->states, &s->link);
    return s;
}

static void links_look(struct acl_follower *f)
{
    struct mesh_info info = {0};
    list_each (l, &f->states)
        container_of(l, struct peer_state, link)->is_linked = false;
    cluster_view_info(f->env->conf.cluster, &info);
    for (uint32_t i = 0; i < info.peers_n; i++)
        if (info.peers[i].is_linked)
            state_get(f, info.peers[i].member.name)->is_linked = true;
    free(info.peers);
    if (f->source && !f->source->is_linked)
        f->source = NULL;
}

static void peers_poll(struct acl_follower *f)
{
    char request[40];
    links_look(f);
    list_each_safe (l, &f->states) {
        struct peer_state *s = container_of(l, struct peer_state, link);
        if (s->is_linked && !s->is_asked && mono_ms() >= s->ask_ms && (!f->source || f->source == s)) {
            snprintf(request, sizeof request, "{\"acl\": %lld}", f->source ? (long long)f->version : 0);
            s->is_asked = true;
            peers_ask(f->peers, s->name, bytes_str(request), PEERS_REPEATABLE, on_answer, s);
        }
    }
    wait_check(f);
    list_each_safe (l, &f->states) {
        struct peer_state *s = container_of(l, struct peer_state, link);
        if (s->is_asked || s->is_linked)
            continue;
        list_del(l);
        free(s);
    }
}

/* The source may have restarted, and then counts its versions anew. */
void acl_follower_on_link(struct acl_follower *f)
{
    f->version = 0;
    if (f->is_polling)
        peers_poll(f);
}

/* ---- answering -------------------------------------------------------------------------------------- */

static void answer_send(int status, json_t *answer, void (*done)(void *arg, struct bytes answer), void *arg)
{
    size_t n;
    char *text = serve_answer_write(status, answer, &n);
    done(arg, bytes_of(text, n));
    free(text);
    json_decref(answer);
}

void acl_follower_serve(const struct admin_env *env, const json_t *request,
                        void (*done)(void *arg, struct bytes answer), void *arg)
{
    if (!env->api) {
        answer_send(204, NULL, done, arg);
        return;
    }
    if (registry_state(env->conf.registry) != REGISTRY_CURRENT) {
        answer_send(503, NULL, done, arg);
        return;
    }
    size_t n;
    uint64_t version = (uint64_t)json_int(request, "acl", 0);
    char *text = acl_made_get(env->conf.acl_file, &version, &n);
    json_t *answer = json_object();
    json_put(answer, "version", json_integer((json_int_t)version));
    if (text)
        json_put(answer, "text", json_of_bytes(bytes_of(text, n)));
    free(text);
    answer_send(200, answer, done, arg);
}

/* ---- life ------------------------------------------------------------------------------------------- */

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct acl_follower *f = arg;
    (void)fd, (void)what;
    f->is_polling = f->is_polling || acl_has_made(f->env->conf.acl_file);
    if (f->is_polling)
        peers_poll(f);
}

struct acl_follower *acl_follower_new(struct admin_env *env, struct peers *peers)
{
    static const struct timeval every = {0, TICK_MS * 1000L};
    struct acl_follower *f = mem_zalloc(sizeof *f);
    f->env = env;
    f->peers = peers;
    list_init(&f->states);
    if (acl_has_made(env->conf.acl_file))
        record_load(f);
    if (f->is_new)
        record_store(f, STORED_NEW, bytes_str(""));
    if (f->is_waiting)
        LOG(env->conf.log, LOG_INFO, "cluster acl awaited");
    acl_made_incomplete_set(env->conf.acl_file, f->is_waiting);
    f->tick = event_new(env->base, -1, EV_PERSIST, on_tick, f);
    CHECK(f->tick && event_add(f->tick, &every) == 0);
    on_tick(-1, 0, f);
    return f;
}

void acl_follower_free(struct acl_follower *f)
{
    if (!f)
        return;
    event_free(f->tick);
    list_each_safe (l, &f->states)
        free(container_of(l, struct peer_state, link));
    free(f);
}
