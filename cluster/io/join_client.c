/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/join_client.h"

#include "cluster/io/handshake.h"
#include "cluster/io/sockaddr.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <poll.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

struct join_client {
    int fd;
    int error;
    enum join_progress progress;
    struct secret secret; /* of the token */
    struct handshake hs;
    struct seal tx, rx;
    struct join_grant grant;
    uint32_t in_n;
    uint8_t in[SEAL_LENGTH_N + JOIN_GRANT_MAX + SEAL_TAG_N];
};

struct join_client *join_client_new(const struct join_token *t)
{
    struct join_client *j = mem_zalloc(sizeof *j);
    struct sockaddr_storage sa;
    const socklen_t n = sockaddr_of(&sa, &t->addr, AF_UNSPEC);
    join_secret_of_token(&j->secret, t);
    j->fd = socket(sa.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (j->fd < 0 || (connect(j->fd, (struct sockaddr *)&sa, n) != 0 && errno != EINPROGRESS)) {
        j->error = errno;
        j->progress = JOIN_UNREACHABLE;
    }
    return j;
}

void join_client_free(struct join_client *j)
{
    if (!j)
        return;
    if (j->fd >= 0)
        close(j->fd);
    seal_fini(&j->tx);
    seal_fini(&j->rx);
    sodium_memzero(j, sizeof *j);
    free(j);
}

static enum join_progress message_send(const struct join_client *j, const uint8_t *message, uint32_t n)
{
    return send(j->fd, message, n, MSG_NOSIGNAL) == (ssize_t)n ? JOIN_TALKING : JOIN_REFUSED;
}

static enum join_progress hello_send(struct join_client *j)
{
    uint8_t random[HANDSHAKE_RANDOM_N], hello[HANDSHAKE_HELLO_N];
    socklen_t n = sizeof j->error;
    if (poll(&(struct pollfd){.fd = j->fd, .events = POLLOUT}, 1, 0) <= 0)
        return JOIN_CONNECTING;
    if (getsockopt(j->fd, SOL_SOCKET, SO_ERROR, &j->error, &n) != 0 || j->error)
        return JOIN_UNREACHABLE;
    randombytes_buf(random, sizeof random);
    handshake_dial(&j->hs, &j->secret, random, hello);
    return message_send(j, hello, sizeof hello);
}

static enum join_progress reply_take(struct join_client *j)
{
    uint8_t proof[HANDSHAKE_MESSAGE_MAX];
    uint32_t proof_n;
    if (!handshake_may_become(j->in, j->in_n))
        return JOIN_REFUSED;
    if (j->in_n < handshake_wants(&j->hs))
        return JOIN_TALKING;
    j->in_n = 0;
    if (handshake_on_message(&j->hs, &j->secret, j->in, proof, &proof_n) != HANDSHAKE_OK)
        return JOIN_REFUSED;
    handshake_keys(&j->hs, &j->tx, &j->rx);
    return message_send(j, proof, proof_n);
}

static enum join_progress grant_take(struct join_client *j)
{
    struct bytes plain;
    uint32_t used;
    const enum err e = seal_open(&j->rx, j->in, j->in_n, &plain, &used);
    if (e == ERR_AGAIN && used <= sizeof j->in)
        return JOIN_TALKING;
    return e == OK && join_grant_read(&j->grant, plain) ? JOIN_ANSWERED : JOIN_NO_GRANT;
}

static enum join_progress answer_read(struct join_client *j)
{
    const uint32_t wanted = handshake_wants(&j->hs);
    const ssize_t n = recv(j->fd, j->in + j->in_n, (wanted ? wanted : sizeof j->in) - j->in_n, 0);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        return JOIN_TALKING;
    if (n <= 0)
        return wanted ? JOIN_REFUSED : JOIN_NO_GRANT;
    j->in_n += (uint32_t)n;
    return wanted ? reply_take(j) : grant_take(j);
}

enum join_progress join_client_step(struct join_client *j)
{
    if (j->progress == JOIN_CONNECTING)
        j->progress = hello_send(j);
    else if (j->progress == JOIN_TALKING)
        j->progress = answer_read(j);
    return j->progress;
}

int join_client_errno(const struct join_client *j)
{
    return j->error;
}

const struct join_grant *join_client_grant(const struct join_client *j)
{
    return &j->grant;
}
