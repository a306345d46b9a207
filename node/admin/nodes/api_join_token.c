/* SPDX-License-Identifier: Apache-2.0 */
/* Join tokens (cluster/io/join_token.h). */
#include "cluster/io/join_token.h"
#include "node/admin/api_call.h"
#include "node/admin/routes.h"
#include "node/backup/missing_access.h"

#include <sodium.h>
#include <stdlib.h>

enum { TTL_DEFAULT_S = 3600 };

static json_t *token_json(const struct join_token *t)
{
    char text[JOIN_TOKEN_TEXT_N], addr[NET_ADDR_TEXT_N];
    json_t *o = json_object();
    json_put(o, "token", json_of_str(join_token_text(text, t)));
    json_put(o, "command", json_pack("s+", "covey cluster join ", text));
    json_put(o, "expires_at", json_of_time(join_token_expiry_ms(t->id)));
    json_put(o, "address", json_of_str(net_addr_text(addr, &t->addr)));
    json_put(o, "is_loopback", json_boolean(net_addr_is_loopback(&t->addr)));
    return o;
}

static void token_make(struct api_call *c)
{
    const struct admin_conf *conf = &c->env->conf;
    const uint64_t expiry_s = (wall_ms() + 999) / 1000 + (uint64_t)json_int(c->body, "ttl", TTL_DEFAULT_S);
    struct mesh_info info;
    struct secret secret;
    struct join_token token;
    const bool is_clustered = cluster_view_info(conf->cluster, &info);
    free(info.peers);
    if (!is_clustered) {
        api_fail(c, 409, "NOT_CLUSTERED",
                 "This node is not part of a cluster. Run covey cluster init on it.");
    } else if (missing_access_is_awaited(c->env)) {
        api_fail(c, 503, "SERVICE_UNAVAILABLE",
                 "This restored node lacks the access control of its backup. Set the keys that covey ctl "
                 "health names first.");
    } else if (secret_of_node(&secret, conf->secret_file, conf->cluster_name, conf->log) != OK) {
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "The cluster secret cannot be read. The log says why.");
    } else {
        join_token_make(&token, &secret, &info.self.addr, (uint32_t)expiry_s, randombytes_random());
        secret_fini(&secret);
        api_reply(c, 200, token_json(&token));
    }
}

API_SHAPE(token_body, "join_token_new",
          {"ttl", API_INT, 0, 1, JOIN_TOKEN_TTL_MAX_S, NULL, NULL,
           "Seconds until it expires; 3600 by default"});
API_SHAPE(token_shape, "join_token", API_HAS("token", STRING, "Any number of nodes can join with it"),
          API_HAS("command", STRING, "What to run on the new node's machine"),
          API_HAS("expires_at", TIME, "When the cluster stops accepting it"),
          API_HAS("address", STRING, "Where new nodes reach this one"),
          API_HAS("is_loopback", BOOL, "Whether only nodes on this machine can reach that address"));

const struct api_route api_routes_join_token[] = {
    {.method = API_POST,
     .path = "/cluster/tokens",
     .role = API_ADMIN,
     .run = token_make,
     .body = &token_body,
     .body_form = API_ONE,
     .answer = API_ONE,
     .shape = &token_shape,
     .tag = "Nodes",
     .summary = "Make a token with which new nodes join the cluster; it is in this answer only",
     .refusals = "409 NOT_CLUSTERED, 503 SERVICE_UNAVAILABLE"},
    {0},
};
