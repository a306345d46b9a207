/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/shard_i.h"
#include "node/mesh/mesh_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Commands for plugins: each that one here has taken goes to every peer, in order, so that all know the same.
 */

static struct command_mail *copy(struct bytes body)
{
    struct command_mail *c = mem_alloc(sizeof *c + body.n);
    c->n = body.n;
    bytes_put(c->body, body);
    return c;
}

void commands_tell(struct mesh *m, struct command_mail *mail)
{
    for (uint32_t i = 0; i < m->peers_end; i++) {
        struct peer *p = m->peers[i];
        if (peer_is_live(p) && p->features & RPC_FEATURE_COMMANDS)
            peer_send(m, p, RPC_COMMAND, bytes_of(mail->body, mail->n));
    }
    free(mail);
}

static void arrive(struct shard *sh, void *arg)
{
    struct command_mail *c = arg;
    TELL(sh, command, .body = bytes_of(c->body, c->n));
    free(c);
}

void commands_on_reset(struct mesh *m, const struct peer *p)
{
    if (p->features & RPC_FEATURE_COMMANDS)
        mesh_call(m, 0, arrive, free, copy(bytes_of("", 0)));
}

bool commands_on_frame(struct mesh *m, struct bytes body)
{
    struct rpc_command c;
    if (!rpc_command_read(&c, body, m->arena))
        return false;
    if (body.n) /* else the peer counts no commands; to a shard, an empty body is a reset, which it answers */
        mesh_call(m, 0, arrive, free, copy(body));
    return true;
}
