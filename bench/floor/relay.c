/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/floor/relay.h"

#include "proto/base/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>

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

/* Writes the connection's next packet id `back` bytes before the end of its output. */
static void conn_renumber(struct relay_conn *c, size_t back)
{
    c->packet_id = (uint16_t)(c->packet_id % 65535 + 1);
    c->out[c->out_len - back] = (uint8_t)(c->packet_id >> 8);
    c->out[c->out_len - back + 1] = (uint8_t)c->packet_id;
}

static void conn_on_publish(struct relay_conn *c, const uint8_t *frame, size_t len, const uint8_t *body,
                            size_t n)
{
    size_t topic_len = n < 2 ? SIZE_MAX : (size_t)body[0] << 8 | body[1];
    const size_t id_len = frame[0] & 6; /* 2 with QoS 1 */
    if (id_len > 2 || n < 2 + id_len || topic_len > n - 2 - id_len) {
        conn_kill(c);
        return;
    }
    const uint8_t *id = body + 2 + topic_len;
    const struct topic *t = topics_find(&c->relay->topics, body + 2, topic_len);
    for (uint32_t i = 0; t && i < t->listener_count; i++) {
        conn_append(t->listeners[i], frame, len);
        if (id_len)
            conn_renumber(t->listeners[i], (size_t)(frame + len - id));
    }
    if (id_len)
        conn_append(c, (const uint8_t[]){0x40, 2, id[0], id[1]}, 4);
}

static void conn_on_subscribe(struct relay_conn *c, const uint8_t *body, size_t n)
{
    size_t filter_len = n < 5 ? SIZE_MAX : (size_t)body[2] << 8 | body[3];
    if (n < 5 || filter_len != n - 5) { /* one filter, MQTT 3.1.1 */
        conn_kill(c);
        return;
    }
    const uint8_t suback[] = {0x90, 3, body[0], body[1], body[n - 1] ? 1 : 0};
    topics_add(&c->relay->topics, body + 4, filter_len, c);
    c->is_subscriber = true;
    conn_append(c, suback, sizeof(suback));
}

static void conn_on_frame(struct relay_conn *c, const uint8_t *frame, size_t len, const uint8_t *body,
                          size_t n)
{
    static const uint8_t connack[] = {0x20, 2, 0, 0};
    static const uint8_t pong[] = {0xd0, 0};
    struct relay *r = c->relay;
    if (r->packets++ == r->turn_packets)
        r->gather.turn_us = clock_us(CLOCK_MONOTONIC);
    switch (frame[0] >> 4) {
    case 1:
        conn_append(c, connack, sizeof(connack));
        break;
    case 3:
        conn_on_publish(c, frame, len, body, n);
        break;
    case 4: /* PUBACK */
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
    if (r->packets == r->turn_packets)
        return;
    const struct gather_mark now = {clock_us(CLOCK_MONOTONIC), r->packets};
    const struct timespec pause = {.tv_nsec = 1000L * gather_pause_us(&r->gather, now)};

    r->turn_packets = r->packets;
    if (pause.tv_nsec)
        nanosleep(&pause, NULL);
}

static long number_of(const char *word, long min, long max)
{
    char *end;
    const long number = strtol(word, &end, 10);
    if (end == word || *end || number < min || number > max) {
        fprintf(stderr, "covey-floor: %s is no number from %ld to %ld\n", word, min, max);
        exit(1);
    }
    return number;
}

int relay_listen(const char *port)
{
    int one = 1;
    struct sockaddr_in a = {.sin_family = AF_INET, .sin_port = htons((uint16_t)number_of(port, 1, 65535))};
    a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one));
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one)); /* accepted sockets inherit it */
    if (fd < 0 || bind(fd, (struct sockaddr *)&a, sizeof(a)) || listen(fd, 4096)) {
        fprintf(stderr, "covey-floor: port %s: %s\n", port, strerror(errno));
        exit(1);
    }
    return fd;
}

void relay_init(struct relay *r, const char *port, const char *interval_us)
{
    struct rlimit files;
    r->gather.interval_us = interval_us ? (uint32_t)number_of(interval_us, 0, 999999) : 0;
    if (!getrlimit(RLIMIT_NOFILE, &files)) {
        files.rlim_cur = files.rlim_max;
        setrlimit(RLIMIT_NOFILE, &files);
    }
    prctl(PR_SET_TIMERSLACK, 1000ul);
    r->listener = relay_listen(port);
}
