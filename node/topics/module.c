/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the topic tree, and of the latest messages of a topic. */
#include "node/topics/module.h"

#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/topics/topic_tree.h"
#include "node/topics/topic_view.h"
#include "proto/base/mem.h"

#include <stdlib.h>

extern const struct api_route api_routes_topic_messages[], api_routes_topic_tree[];
extern const struct admin_module topics_module;

struct topics_state *topics_state_of(const struct admin_env *env)
{
    return module_state(env, &topics_module);
}

static void *topics_start(struct admin_env *env)
{
    (void)env;
    return mem_zalloc(sizeof(struct topics_state));
}

static void topics_free(struct admin_env *env)
{
    topic_tree_stop(env);
    topic_views_stop(env);
    free(topics_state_of(env));
}

const struct admin_module topics_module = {
    .routes = {api_routes_topic_messages, api_routes_topic_tree},
    .start = topics_start,
    .free = topics_free,
};
