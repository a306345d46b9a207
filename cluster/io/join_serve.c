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
    const struct secret_key *first = &cc->c->secret.keys[0];
    struct secret of_token;
    cluster_secret_check(cc->c); /* tokens are made from the file as it is now */
    join_secret_of_id(&of_token, first, handshake_key_id(cc->hs_in));
    cc->is_join = handshake_on_message(&cc->hs, &of_token, cc->hs_in, answer, answer_n) == HANDSHAKE_OK;
    memcpy(cc->key_id, first->id, sizeof first->id);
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

/* Returns the length, or 0 if the secret cannot be read, or has changed during the handshake. */
static uint32_t grant_make(const struct cconn *cc, bool is_expired, uint8_t out[JOIN_GRANT_MAX])
{
    struct cluster_io *c = cc->c;
    struct secret_text secret = {0};
    if (is_expired)
        return join_grant_put(out, &(struct join_grant){.is_expired = true});
    if (c->has_secret_file && secret_first_line_load(&secret, c->conf.secret_file, cc->key_id, c->log) != OK)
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

/* No log level hides the use of a token. */
static void join_record(struct cluster_io *c, const struct net_addr *from)
{
    char peer[NET_ADDR_TEXT_N];
    if (c->log)
        log_line(c->log, LOG_NOTICE, "cluster token accepted peer=%s", net_addr_text(peer, from));
    pthread_mutex_lock(&c->lock);
    if (c->joins.n < CLUSTER_JOINS_MAX)
        c->joins.from[c->joins.n++] = *from;
    pthread_mutex_unlock(&c->lock);
}

void join_serve(struct cconn *cc)
{
    struct cluster_io *c = cc->c;
    const bool is_expired = wall_ms() >= join_token_expiry_ms(handshake_key_id(cc->hs.hello));
    uint8_t *record = c->scratch;
    uint32_t n = grant_make(cc, is_expired, record + SEAL_LENGTH_N);
    handshake_keys(&cc->hs, &cc->tx, &cc->rx);
    n = n ? seal_put(&cc->tx, record, n) : 0;
    /* The socket's buffer is empty, and larger than the record. */
    const bool is_sent = n && send(cc->fd, record, n, MSG_NOSIGNAL) == (ssize_t)n;
    if (is_expired)
        cluster_count_fault(c, CLUSTER_FAULT_HANDSHAKE_KEY, &cc->addr, "the join token has expired");
    else if (is_sent)
        join_record(c, &cc->addr);
    sodium_memzero(record, SEAL_LENGTH_N + JOIN_GRANT_MAX);
    cconn_cut(cc);
}
