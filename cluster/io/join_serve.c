/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/join_serve.h"

#include "cluster/io/join_grant.h"
#include "cluster/io/join_token.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>
#include <sys/socket.h>

bool join_hello_take(struct cconn *cc, uint8_t *answer, uint32_t *answer_n)
{
    const struct secret *own = &cc->c->secret;
    struct secret of_token;
    for (uint32_t i = 0; i < own->n && !cc->is_join; i++) {
        join_secret_of_id(&of_token, &own->keys[i], handshake_key_id(cc->hs_in));
        cc->is_join = handshake_on_message(&cc->hs, &of_token, cc->hs_in, answer, answer_n) == HANDSHAKE_OK;
    }
    secret_fini(&of_token);
    return cc->is_join;
}

/* From malloc(). */
static uint8_t *members_list(struct mesh *m, uint32_t *n)
{
    struct mesh_info info;
    mesh_info(m, &info);
    uint8_t *list = mem_alloc(((size_t)info.peers_n + 1) * JOIN_MEMBER_MAX);
    uint8_t *p = join_member_put(list, &info.self);
    for (uint32_t i = 0; i < info.peers_n; i++)
        if (info.peers[i].member.state <= MEMBER_SUSPECT && info.peers[i].member.name[0])
            p = join_member_put(p, &info.peers[i].member);
    free(info.peers);
    *n = (uint32_t)(p - list);
    return list;
}

/* Returns the length, or 0 if the secret cannot be read. */
static uint32_t grant_make(struct cluster_io *c, bool is_expired, uint8_t out[JOIN_GRANT_MAX])
{
    struct secret_text secret = {0};
    if (is_expired)
        return join_grant_put(out, &(struct join_grant){.is_expired = true});
    if (c->has_secret_file && secret_text_load(&secret, c->conf.secret_file, c->log) != OK)
        return 0;
    uint32_t members_n;
    uint8_t *members = members_list(c->mesh, &members_n);
    const uint32_t n =
        join_grant_put(out, &(struct join_grant){.cluster = bytes_str(c->conf.mesh.cluster),
                                                 .without_majority = bytes_str(c->conf.without_majority),
                                                 .secret = bytes_of(secret.b, secret.n),
                                                 .members = bytes_of(members, members_n)});
    free(members);
    sodium_memzero(&secret, sizeof secret);
    return n;
}

void join_serve(struct cconn *cc)
{
    struct cluster_io *c = cc->c;
    char peer[NET_ADDR_TEXT_N];
    const bool is_expired = wall_ms() >= join_token_expiry_ms(handshake_key_id(cc->hs.hello));
    uint8_t *record = c->scratch;
    uint32_t n = grant_make(c, is_expired, record + SEAL_LENGTH_N);
    handshake_keys(&cc->hs, &cc->tx, &cc->rx);
    n = n ? seal_put(&cc->tx, record, n) : 0;
    /* The socket's buffer is empty, and larger than the record. */
    const bool is_sent = n && send(cc->fd, record, n, MSG_NOSIGNAL) == (ssize_t)n;
    if (is_expired)
        cluster_count_fault(c, CLUSTER_FAULT_HANDSHAKE_KEY, &cc->addr, "the join token has expired");
    else if (is_sent)
        LOG(c->log, LOG_NOTICE, "cluster token accepted peer=%s", net_addr_text(peer, &cc->addr));
    sodium_memzero(record, SEAL_LENGTH_N + JOIN_GRANT_MAX);
    cconn_cut(cc);
}
