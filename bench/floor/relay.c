/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/floor/relay.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>

void *relay_alloc(void *old, size_t size)
{
    void *p = realloc(old, size);
    if (!p)
        abort();
    return p;
}

void conn_mark(struct relay_conn *c)
{
    if (c->is_dirty)
        return;
    c->is_dirty = true;
    c->dirty_next = c->relay->dirty;
    c->relay->dirty = c;
}

static void conn_append(struct relay_conn *c, const uint8_t *data, size_t len)
{
    if (c->out_len + len > c->out_cap) {
        size_t cap = c->out_cap ? c->out_cap : 512;
        while (cap < c->out_len + len)
            cap *= 2;
        c->out = relay_alloc(c->out, cap);
        c->out_cap = (uint32_t)cap;
    }
    memcpy(c->out + c->out_len, data, len);
    c->out_len += (uint32_t)len;
    conn_mark(c);
}

void conn_kill(struct relay_conn *c)
{
    c->is_dead = true;
    conn_mark(c);
}

static void conn_on_publish(struct relay_conn *c, const uint8_t *frame, size_t len, const uint8_t *body,
                            size_t n)
{
    size_t topic_len = n < 2 ? SIZE_MAX : (size_t)body[0] << 8 | body[1];
    if (topic_len > n - 2 || n < 2) {
        conn_kill(c);
        return;
    }
    const struct topic *t = topics_find(&c->relay->topics, body + 2, topic_len);
    if (!t)
        return;
    for (uint32_t i = 0; i < t->listener_count; i++)
        conn_append(t->listeners[i], frame, len);
}

static void conn_on_subscribe(struct relay_conn *c, const uint8_t *body, size_t n)
{
    size_t filter_len = n < 5 ? SIZE_MAX : (size_t)body[2] << 8 | body[3];
    if (n < 5 || filter_len != n - 5) { /* one filter, MQTT 3.1.1 */
        conn_kill(c);
        return;
    }
    const uint8_t suback[] = {0x90, 3, body[0], body[1], 0};
    topics_add(&c->relay->topics, body + 4, filter_len, c);
    c->is_subscriber = true;
    conn_append(c, suback, sizeof(suback));
}

static void conn_on_frame(struct relay_conn *c, const uint8_t *frame, size_t len, const uint8_t *body,
                          size_t n)
{
    static const uint8_t connack[] = {0x20, 2, 0, 0};
    static const uint8_t pong[] = {0xd0, 0};
    switch (frame[0] >> 4) {
    case 1:
        conn_append(c, connack, sizeof(connack));
        break;
    case 3:
        conn_on_publish(c, frame, len, body, n);
        break;
    case 8:
        conn_on_subscribe(c, body, n);
        break;
    case 12:
        conn_append(c, pong, sizeof(pong));
        break;
    default:
        conn_kill(c);
        break;
    }
}

/* Returns the bytes of whole frames that were handled. */
static size_t conn_parse(struct relay_conn *c, const uint8_t *p, size_t len)
{
    size_t used = 0;
    while (len - used >= 2 && !c->is_dead) {
        const uint8_t *frame = p + used;
        size_t have = len - used, n = 0, at = 1;
        do {
            if (at == 5 || at >= have)
                return used;
            n |= (size_t)(frame[at] & 0x7f) << (7 * (at - 1));
        } while (frame[at++] & 0x80);
        if (have < at + n)
            return used;
        conn_on_frame(c, frame, at + n, frame + at, n);
        used += at + n;
    }
    return used;
}

uint8_t *conn_input(struct relay_conn *c)
{
    if (c->tail_len)
        memcpy(c->relay->scratch, c->tail, c->tail_len);
    return c->relay->scratch + c->tail_len;
}

void conn_feed(struct relay_conn *c, size_t n)
{
    const uint8_t *buf = c->relay->scratch;
    size_t len = c->tail_len + n;
    size_t used = conn_parse(c, buf, len);
    c->tail_len = 0;
    if (c->is_dead || used == len)
        return;
    if (len - used > SCRATCH_BYTES / 2) {
        conn_kill(c);
        return;
    }
    c->tail_len = (uint32_t)(len - used);
    c->tail = relay_alloc(c->tail, c->tail_len);
    memcpy(c->tail, buf + used, c->tail_len);
}

void conn_fini(struct relay_conn *c)
{
    if (c->is_subscriber)
        topics_forget(&c->relay->topics, c);
    free(c->out);
    free(c->tail);
}

struct relay_conn *relay_dirty_take(struct relay *r)
{
    struct relay_conn *c = r->dirty;
    if (c) {
        r->dirty = c->dirty_next;
        c->is_dirty = false;
    }
    return c;
}

void relay_gather(struct relay *r)
{
    if (!r->gather_us)
        return;
    const long ns = r->turn_began.tv_nsec + 1000 * r->gather_us;
    const struct timespec due = {r->turn_began.tv_sec + ns / 1000000000, ns % 1000000000};
    clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
    clock_gettime(CLOCK_MONOTONIC, &r->turn_began);
}

static int relay_listen(uint16_t port)
{
    int one = 1;
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons(port)};
    a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one)); /* accepted sockets inherit it */
    if (fd < 0 || bind(fd, (struct sockaddr *)&a, sizeof(a)) || listen(fd, 4096)) {
        fprintf(stderr, "covey-floor: port %u: %s\n", port, strerror(errno));
        exit(1);
    }
    return fd;
}

void relay_init(struct relay *r, int argc, char **argv)
{
    const long port = argc == 2 || argc == 3 ? strtol(argv[1], NULL, 10) : 0;
    struct rlimit files;
    r->gather_us = argc == 3 ? strtol(argv[2], NULL, 10) : 0;
    if (port < 1 || port > 65535 || r->gather_us < 0 || r->gather_us > 1000000) {
        fprintf(stderr, "usage: %s PORT [MICROSECONDS_BETWEEN_TURNS]\n", argv[0]);
        exit(1);
    }
    if (!getrlimit(RLIMIT_NOFILE, &files)) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    prctl(PR_SET_TIMERSLACK, 1000ul);
    r->listener = relay_listen((uint16_t)port);
}
