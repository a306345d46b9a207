/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/io/channel.h"

#include "cluster/io/handshake.h"
#include "cluster/io/sockaddr.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/event.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sodium.h>
#include <stdlib.h>
#include <unistd.h>

enum { LENGTH_BYTES = 4, READS_A_TURN = 16 };

struct channel {
    struct channel_conf conf;
    int fd;
    struct event *readable, *writable;
    bool is_open;
    uint64_t heard_ms;
    struct handshake handshake;
    uint8_t key_id[SECRET_ID_N]; /* once it is open */
    struct seal tx, rx;
    struct evbuffer *out;    /* sealed */
    struct evbuffer *frames; /* opened, and not a whole frame yet */
    uint32_t in_n;
    uint8_t in[SEAL_RECORD_MAX]; /* the beginning of a record, or of a message of the handshake */
};

/* ---- writing ---- */

/* Errors are left to the reading side, which the same failure wakes. */
static void write_out(struct channel *c)
{
    while (evbuffer_get_length(c->out)) {
        struct evbuffer_iovec parts[8];
        int n = evbuffer_peek(c->out, -1, NULL, parts, array_len(parts));
        struct msghdr message = {.msg_iov = parts,
                                 .msg_iovlen = (size_t)n < array_len(parts) ? (size_t)n : array_len(parts)};
        ssize_t sent = sendmsg(c->fd, &message, MSG_NOSIGNAL);
        if (sent < 0 && (errno == EAGAIN || errno == EINTR)) {
            event_add(c->writable, NULL);
            return;
        }
        evbuffer_drain(c->out, sent < 0 ? evbuffer_get_length(c->out) : (size_t)sent);
    }
}

static void on_writable(evutil_socket_t fd, short what, void *arg)
{
    (void)fd;
    (void)what;
    write_out(arg);
}

void channel_send(struct channel *c, struct bytes head, struct bytes body)
{
    CHECK(c->is_open);
    uint8_t length[LENGTH_BYTES];
    be32_put(length, head.n + body.n);
    struct bytes parts[] = {bytes_of(length, sizeof length), head, body};
    for (size_t left = sizeof length + head.n + body.n; left;) {
        uint32_t n = left < SEAL_PLAIN_MAX ? (uint32_t)left : SEAL_PLAIN_MAX;
        struct evbuffer_iovec room;
        CHECK(evbuffer_reserve_space(c->out, SEAL_LENGTH_N + n + SEAL_TAG_N, &room, 1) == 1);
        uint8_t *to = (uint8_t *)room.iov_base + SEAL_LENGTH_N, *end = to + n;
        for (size_t i = 0; i < array_len(parts); i++) {
            uint32_t take = parts[i].n < end - to ? parts[i].n : (uint32_t)(end - to);
            to = bytes_put(to, bytes_of(parts[i].p, take));
            parts[i] = bytes_of(take ? parts[i].p + take : parts[i].p, parts[i].n - take);
        }
        room.iov_len = seal_put(&c->tx, room.iov_base, n);
        evbuffer_commit_space(c->out, &room, 1);
        left -= n;
    }
    if (!event_pending(c->writable, EV_WRITE, NULL))
        write_out(c);
}

size_t channel_backlog(const struct channel *c)
{
    return evbuffer_get_length(c->out);
}

/* ---- reading: each step returns why the channel has to close, or NULL ---- */

static const char *handshake_take(struct channel *c, uint32_t *used)
{
    uint8_t answer[HANDSHAKE_MESSAGE_MAX];
    const uint32_t prefix_n = c->handshake.state == HANDSHAKE_WAIT_HELLO;
    uint32_t answer_n, wanted = prefix_n + handshake_wants(&c->handshake);
    if (c->in_n < wanted)
        return NULL;
    if (handshake_on_message(&c->handshake, c->conf.secret, c->in + prefix_n, answer, &answer_n) !=
        HANDSHAKE_OK)
        return "the handshake has failed: is the cluster's secret the same?";
    *used = wanted;
    evbuffer_add(c->out, answer, answer_n);
    write_out(c);
    if (handshake_wants(&c->handshake))
        return NULL;
    handshake_keys(&c->handshake, &c->tx, &c->rx);
    memcpy(c->key_id, handshake_key_id(c->handshake.hello), SECRET_ID_N);
    handshake_fini(&c->handshake);
    c->is_open = true;
    c->conf.owner->on_open(c->conf.ctx);
    return NULL;
}

static const char *frames_take(struct channel *c)
{
    uint8_t length[LENGTH_BYTES];
    while (evbuffer_copyout(c->frames, length, sizeof length) == sizeof length) {
        uint32_t n = be32_get(length);
        if (n > c->conf.frame_bytes_max)
            return "a frame is too long";
        if (evbuffer_get_length(c->frames) < sizeof length + n)
            break;
        const uint8_t *p = evbuffer_pullup(c->frames, (ev_ssize_t)(sizeof length + n));
        if (!p || !c->conf.owner->on_frame(c->conf.ctx, bytes_of(p + sizeof length, n)))
            return "a frame is refused";
        evbuffer_drain(c->frames, sizeof length + n);
    }
    return NULL;
}

static const char *record_take(struct channel *c, uint32_t *used)
{
    struct bytes plain;
    uint32_t n;
    enum err e = seal_open(&c->rx, c->in, c->in_n, &plain, &n);
    if (e != OK)
        return e == ERR_AGAIN ? NULL : "a record does not open";
    *used = n;
    c->heard_ms = mono_ms();
    CHECK(evbuffer_add(c->frames, plain.p, plain.n) == 0);
    return frames_take(c);
}

static const char *read_in(struct channel *c)
{
    for (int reads = 0; reads < READS_A_TURN; reads++) {
        size_t room = sizeof c->in - c->in_n;
        ssize_t n = recv(c->fd, c->in + c->in_n, room, 0);
        if (n <= 0)
            return n == 0 ? "closed by the peer" : errno == EAGAIN || errno == EINTR ? NULL : strerror(errno);
        c->in_n += (uint32_t)n;
        for (uint32_t used = 1; used && c->in_n;) {
            used = 0;
            const char *reason = c->is_open ? record_take(c, &used) : handshake_take(c, &used);
            if (reason)
                return reason;
            memmove(c->in, c->in + used, c->in_n -= used);
        }
        if ((size_t)n < room)
            break;
    }
    return NULL;
}

static void on_readable(evutil_socket_t fd, short what, void *arg)
{
    struct channel *c = arg;
    const char *reason = read_in(c);
    (void)fd;
    (void)what;
    if (reason)
        c->conf.owner->on_close(c->conf.ctx, reason);
    else if (c->is_open && (c->in_n || evbuffer_get_length(c->frames)))
        c->conf.owner->on_partial(c->conf.ctx);
}

/* ---- life ---- */

static struct channel *channel_new(const struct channel_conf *conf, int fd)
{
    struct channel *c = mem_zalloc(sizeof *c);
    int on = 1;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    c->conf = *conf;
    c->fd = fd;
    c->heard_ms = mono_ms();
    c->readable = event_new(conf->base, fd, EV_READ | EV_PERSIST, on_readable, c);
    c->writable = event_new(conf->base, fd, EV_WRITE, on_writable, c);
    c->out = evbuffer_new();
    c->frames = evbuffer_new();
    CHECK(c->readable && c->writable && c->out && c->frames);
    event_add(c->readable, NULL);
    return c;
}

struct channel *channel_accept(const struct channel_conf *conf, int fd)
{
    uint8_t random[HANDSHAKE_RANDOM_N];
    struct channel *c = channel_new(conf, fd);
    randombytes_buf(random, sizeof random);
    handshake_accept(&c->handshake, random);
    return c;
}

struct channel *channel_dial(const struct channel_conf *conf, const struct net_addr *to)
{
    struct sockaddr_storage address;
    socklen_t n = sockaddr_of(&address, to, AF_UNSPEC);
    int fd = socket(address.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return NULL;
    if (connect(fd, (struct sockaddr *)&address, n) != 0 && errno != EINPROGRESS) {
        close(fd);
        return NULL;
    }
    uint8_t random[HANDSHAKE_RANDOM_N], hello[1 + HANDSHAKE_HELLO_N] = {HANDSHAKE_RAFT_PREFIX};
    struct channel *c = channel_new(conf, fd);
    randombytes_buf(random, sizeof random);
    handshake_dial(&c->handshake, conf->secret, random, hello + 1);
    evbuffer_add(c->out, hello, sizeof hello);
    event_add(c->writable, NULL);
    return c;
}

void channel_free(struct channel *c)
{
    if (!c)
        return;
    event_free(c->readable);
    event_free(c->writable);
    evbuffer_free(c->out);
    evbuffer_free(c->frames);
    close(c->fd);
    handshake_fini(&c->handshake);
    seal_fini(&c->tx);
    seal_fini(&c->rx);
    free(c);
}

bool channel_is_revoked(const struct channel *c)
{
    return c->is_open && !secret_find(c->conf.secret, c->key_id);
}

uint64_t channel_heard_ms(const struct channel *c)
{
    return c->heard_ms;
}
