/* SPDX-License-Identifier: Apache-2.0 */
#include "node/topics/topic_tree.h"

#include "node/admin/kit/ask.h"
#include "node/kit/memory_budget.h"
#include "node/topics/module.h"
#include "node/core/clock/own_time.h"
#include "node/watch/topic_tally.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"
#include "proto/mqtt/msg.h"

#include <event2/event.h>
#include <stdlib.h>

enum {
    TICK_MS = 250,
    SEED_MS = 20 /* of a tick, for retained messages */,
    OVERHEAD_BYTES = 32 /* of an allocation */
};

/* ---- levels --------------------------------------------------------------------------------------- */

enum creation { ONLY_FIND, MAY_CREATE };

static bool bytes_take(struct topic_tree *t, size_t n)
{
    const bool has_room = t->bytes + n + OVERHEAD_BYTES <= memory_budget(TOPIC_TREE_BYTES_MAX);
    t->bytes += has_room ? n + OVERHEAD_BYTES : 0;
    t->is_incomplete |= !has_room;
    return has_room;
}

static struct topic_level *child_get(struct topic_tree *t, struct topic_level *parent, struct bytes name,
                                     enum creation creation)
{
    const uint32_t hash =
        (uint32_t)hash_bytes(name.p, name.n, node_conf(t->env->conf.node)->seed + (uintptr_t)parent);
    struct topic_level *l;
    for (uint32_t at = 0; (l = ptrslots_probe(ptrtab_slots(&t->levels), hash, &at));)
        if (l->parent == parent && bytes_eq(bytes_of(l->name, l->name_n), name))
            return l;
    if (creation == ONLY_FIND || !bytes_take(t, sizeof *l + name.n))
        return NULL;
    l = mem_alloc(sizeof *l + name.n);
    *l = (struct topic_level){
        .hash = hash, .parent = parent, .sibling = parent->child, .name_n = (uint16_t)name.n};
    bytes_put(l->name, name);
    parent->child = l;
    ptrtab_add(&t->levels, l);
    return l;
}

static struct topic_level *level_get(struct topic_tree *t, struct bytes topic, enum creation creation)
{
    struct topic_level *l = t->root;
    for (uint32_t depth = 1; l; depth++) {
        const uint8_t *slash = depth < TOPIC_TREE_DEPTH_MAX ? memchr(topic.p, '/', topic.n) : NULL;
        if (!slash)
            return child_get(t, l, topic, creation);
        const struct bytes name = bytes_of(topic.p, (size_t)(slash - topic.p));
        l = child_get(t, l, name, creation);
        topic = bytes_of(slash + 1, topic.n - name.n - 1);
    }
    return NULL;
}

const struct topic_level *topic_tree_find(struct topic_tree *t, struct bytes topic)
{
    return level_get(t, topic, ONLY_FIND);
}

void topic_level_write(const struct topic_level *l, struct text *out)
{
    if (l->parent->parent) {
        topic_level_write(l->parent, out);
        text_add(out, "/");
    }
    if (l->name_n)
        text_append(out, bytes_of(l->name, l->name_n));
}

/* `head` lacks payload_n and the payload. */
static void value_set(struct topic_tree *t, struct topic_level *l, const struct topic_value *head,
                      const uint8_t *payload)
{
    const uint32_t n =
        head->payload_size < TOPIC_TALLY_PAYLOAD_MAX ? head->payload_size : TOPIC_TALLY_PAYLOAD_MAX;
    if (!l->value && !bytes_take(t, sizeof *head + TOPIC_TALLY_PAYLOAD_MAX))
        return;
    for (struct topic_level *up = l; !l->value && up; up = up->parent)
        up->topics_n++;
    l->value = mem_realloc(l->value, sizeof *head + n);
    *l->value = *head;
    l->value->payload_n = (uint16_t)n;
    bytes_put(l->value->payload, bytes_of(payload, n));
}

/* ---- growing -------------------------------------------------------------------------------------- */

static void on_tallied(void *arg, const struct tallied *r)
{
    struct topic_tree *t = arg;
    struct topic_level *l = level_get(t, bytes_of(r->topic, r->topic_n), MAY_CREATE);
    if (l)
        value_set(
            t, l,
            &(struct topic_value){
                .at_ms = t->now_wall_ms, .payload_size = r->payload_size, .qos = r->qos, .retain = r->retain},
            r->payload);
    for (; l; l = l->parent) {
        l->messages += r->count;
        traffic_advance(&l->traffic, t->now_ms);
        l->traffic.current[TRAFFIC_IN] += r->count;
    }
}

static bool on_retained(void *arg, struct bytes topic, struct bytes record)
{
    struct topic_tree *t = arg;
    const struct node *node = t->env->conf.node;
    struct message_in m;
    uint64_t origin, created_ms;
    if (!msg_record_view(record, own_time_of(node, t->now_wall_ms), &m, &origin) ||
        (m.has_expiry && !m.expiry_s) || !msg_record_created(record, &created_ms))
        return true;
    struct topic_level *l = level_get(t, topic, MAY_CREATE);
    if (l && !l->value)
        value_set(t, l,
                  &(struct topic_value){.at_ms = own_time_shown(node, created_ms),
                                        .payload_size = m.payload.n,
                                        .qos = m.qos,
                                        .retain = true},
                  m.payload.p);
    return true;
}

static void grow(struct topic_tree *t)
{
    struct io *io = t->env->conf.io;
    t->now_ms = mono_ms();
    t->now_wall_ms = wall_ms();
    for (uint32_t i = 0; i < io_workers(io); i++) {
        shard_ask(io, i, topic_tally_swap, &t->spare);
        if (!t->spare)
            t->spare = topic_tally_new();
        else if (!topic_tally_drain(t->spare, on_tallied, t))
            t->is_incomplete = true;
    }
    for (const uint64_t until_ms = mono_ms() + SEED_MS; t->is_seeding && mono_ms() < until_ms;)
        t->is_seeding = retained_walk_piece(&t->retained, bytes_of(NULL, 0), on_retained, t);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct topic_tree *t = arg;
    (void)fd;
    (void)what;
    if (mono_ms() - t->looked_ms >= TOPIC_TREE_IDLE_MS)
        topic_tree_stop(t->env);
    else
        grow(t);
}

/* ---- life ----------------------------------------------------------------------------------------- */

struct topic_tree *topic_tree_look(struct admin_env *env)
{
    static const struct timeval every = {0, TICK_MS * 1000};
    struct topic_tree *t = topics_state_of(env)->tree;
    if (!t) {
        t = topics_state_of(env)->tree = mem_zalloc(sizeof *t);
        t->env = env;
        t->started_ms = mono_ms();
        t->root = mem_zalloc(sizeof *t->root);
        t->spare = topic_tally_new();
        ptrtab_init(&t->levels, offsetof(struct topic_level, hash), NULL);
        writer_flush(env->conf.writer);
        t->is_seeding = retained_walk_begin(&t->retained, env->conf.store) == OK;
        t->is_incomplete = !t->is_seeding;
        t->tick = event_new(env->base, -1, EV_PERSIST, on_tick, t);
        CHECK(t->tick && event_add(t->tick, &every) == 0);
        grow(t);
    }
    t->looked_ms = mono_ms();
    return t;
}

void topic_tree_stop(struct admin_env *env)
{
    struct topic_tree *t = topics_state_of(env)->tree;
    struct topic_level *l;
    if (!t)
        return;
    for (uint32_t i = 0; i < io_workers(env->conf.io); i++) {
        struct topic_tally *tally = NULL;
        shard_ask(env->conf.io, i, topic_tally_swap, &tally);
        topic_tally_free(tally);
    }
    for (uint32_t at = 0; (l = ptrtab_next(&t->levels, &at));) {
        free(l->value);
        free(l);
    }
    ptrtab_fini(&t->levels);
    topic_tally_free(t->spare);
    retained_walk_end(&t->retained);
    event_free(t->tick);
    free(t->root);
    free(t);
    topics_state_of(env)->tree = NULL;
}
