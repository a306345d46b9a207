/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/replica/newcomer.h"

#include "node/admin/replica/replica.h"
#include "node/io/access/acl_file.h"
#include "node/mesh/mesh.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

/* A peer that has given so many answers without tables runs without HTTP, and is not merely starting. */
enum { NO_TABLES_ANSWERS = 4 };

static const char key[] = "http/newcomer";

static bool mark_load(struct store *store)
{
    struct store_reader *r;
    struct bytes value;
    if (store_look_begin(&r, store) != OK)
        return true;
    const bool is_marked = store_get(r, STORE_META, bytes_str(key), &value) != ERR_NOTFOUND;
    store_look_end(r);
    return is_marked;
}

static void on_stored(void *ctx, struct store_batch *batch, enum err result)
{
    (void)ctx, (void)result; /* the writer raises the alarm */
    store_batch_fini(batch);
    free(batch);
}

static void mark_set(struct newcomer *n, struct writer *writer, bool is_marked)
{
    if (n->is_marked == is_marked)
        return;
    struct store_batch *batch = mem_zalloc(sizeof *batch);
    store_batch_init(batch);
    if (is_marked)
        store_batch_put(batch, STORE_META, bytes_str(key), bytes_of(NULL, 0));
    else
        store_batch_del(batch, STORE_META, bytes_str(key));
    writer_submit(writer, batch, on_stored, NULL);
    n->is_marked = is_marked;
}

void newcomer_begin(struct newcomer *n, struct admin_env *env, const struct devices *d)
{
    n->is_new = acl_has_made(env->conf.acl_file) || devices_are_let_in(d);
    if (n->is_new)
        mark_set(n, env->conf.writer, true);
}

void newcomer_init(struct newcomer *n, struct admin_env *env, const struct devices *d)
{
    *n = (struct newcomer){0};
    if (registry_state(env->conf.registry) == REGISTRY_CURRENT)
        return;
    n->is_marked = mark_load(env->conf.store);
    if (n->is_marked || (!env->conf.had_members && !registry_places_all(env->conf.registry)))
        newcomer_begin(n, env, d);
}

uint32_t newcomer_nodes_expected(const struct cluster_view_ops *view)
{
    struct cluster_io_stats stats;
    struct mesh_info info = {0};
    const bool is_running = cluster_view_info(view, &info); /* first: by then the seeds are counted */
    view->io_stats(view->ctx, &stats);
    free(info.peers);
    const uint32_t seeds = stats.seeds > info.seeds_own ? stats.seeds - info.seeds_own : 0;
    return !is_running ? UINT32_MAX : seeds > info.peers_n ? seeds : info.peers_n;
}

bool newcomer_waits(struct newcomer *n, struct admin_env *env, const struct list *others)
{
    uint32_t answered = 0;
    list_each (l, others) {
        const struct other *o = container_of(l, struct other, link);
        answered += o->is_linked && (o->is_fetched || (o->failures >= NO_TABLES_ANSWERS && !o->is_silent));
        if (o->is_fetched && !o->is_newcomer)
            n->is_new = false;
    }
    const uint32_t expected = n->is_new ? newcomer_nodes_expected(env->conf.cluster) : 0;
    n->is_new = answered < expected;
    if (!n->is_new) {
        mark_set(n, env->conf.writer, false);
    } else if (!n->has_warned && admin_uptime_ms(env) >= REPLICA_HEAR_MS) {
        n->has_warned = true;
        LOG(env->conf.log, LOG_WARNING,
            "cluster records missing answered=%u expected=%u why=\"this node is new, and refuses "
            "clients that need the cluster's users or ACL; start the other nodes, or start the first "
            "node without seeds\"",
            answered, expected);
    }
    return n->is_new;
}
