/* SPDX-License-Identifier: Apache-2.0 */
/* The module of the topic tree, and of the latest messages of a topic. */
#include "node/admin/kit/route.h"
#include "node/admin/module.h"

extern const struct api_route api_routes_topic_messages[], api_routes_topic_tree[];

const struct admin_module topics_module = {
    .routes = {api_routes_topic_messages, api_routes_topic_tree},
};
