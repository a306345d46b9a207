/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_OUTBUF_H
#define COVEY_KIT_OUTBUF_H

/* What waits to be written to one connection. Small packets are copied into one contiguous buffer that exists
 * only while bytes are in flight and comes from the worker's pool; large payloads are referenced, not copied.
 * What many connections are sent is written once, for all of them, and each has where it begins and ends. One
 * flush of a turn is one send() or one writev(). */

#include "proto/base/bytes.h"
#include "proto/mqtt/msg.h"

#include <sys/uio.h>

enum {
    OUTBUF_CLASSES = 7,
    OUTBUF_REF_MIN = 8192,   /* payloads from this size on are referenced */
    OUTBUF_INPUT_MIN = 2048, /* and from this on where they were read, when the receiver takes them at once */
};

/* Bytes that connections are sent from one place: those for many of them, one behind the other, or what was
 * read from a publisher. */
struct outshare {
    uint32_t refs;
    uint32_t n; /* how far it is in use */
    uint32_t cap;
    uint32_t is_lasting; /* for one message alone: who is slow may keep it */
    uint8_t b[];
};

/* Free buffers of 256 B, 1 KiB, ... 1 MiB and a little more; one pool per worker. Those that were not needed
 * for a while go back to the system, see outpool_tick(). */
struct outpool {
    void *free[OUTBUF_CLASSES];
    uint32_t free_n[OUTBUF_CLASSES];
    uint32_t spare_n[OUTBUF_CLASSES]; /* at least so many were free since the last look */
    uint32_t ticks;
    uint64_t bytes;         /* allocated to connections now */
    struct outshare *share; /* which is being filled; a ref. NULL: none */
    struct outshare *input; /* while conn_feed() works off what was read: where that lies. NULL: elsewhere */
};
void outpool_init(struct outpool *p);
void outpool_fini(struct outpool *p);
/* Every 100 ms or so. */
void outpool_tick(struct outpool *p);

/* Copies b to where connections may share it; *at: where in the answer it is. Valid until the connections
 * that got it have sent it: give it to one before the next call. */
struct outshare *outpool_share(struct outpool *p, struct bytes b, uint32_t *at);

/* Room for n bytes that connections may be sent from there. The caller holds one ref. NULL: no memory. */
struct outshare *outpool_room(struct outpool *p, size_t n);
void outshare_unref(struct outpool *p, struct outshare *s); /* NULL is fine */
static inline bool outshare_has(const struct outshare *s, struct bytes b)
{
    uintptr_t at = (uintptr_t)b.p - (uintptr_t)s->b;
    return at < s->cap && b.n <= s->cap - at;
}

/* Bytes in a mapped file. The struct is from malloc(), and any thread may hold a reference. */
struct outfile {
    uint32_t refs; /* atomic */
    struct bytes bytes;
};
struct outfile *outfile_ref(struct outfile *f);
void outfile_unref(struct outfile *f); /* NULL is fine */

/* A payload, or shared bytes, between the bytes before and from `at` of buf. */
struct outseg {
    union {
        struct msg *msg;
        struct outshare *share;
        struct outfile *file;
    } u;
    uint32_t at;
    uint32_t off; /* into the payload or the shared bytes: what is to be sent */
    uint32_t end;
    bool is_share, is_file;
};

static inline bool outseg_has_msg(const struct outseg *s)
{
    return !s->is_share && !s->is_file;
}
/* Replaces the segment's message by a file with the same payload, and takes a reference to that. */
void outseg_move_to_file(struct outseg *s, struct outfile *f);

struct outbuf {
    uint8_t *buf;
    uint32_t off; /* sent */
    uint32_t len; /* filled */
    uint32_t cap;
    uint32_t segs_n;
    struct outseg *segs;
    uint64_t seg_bytes; /* of payloads not yet sent */
};

static inline uint64_t outbuf_bytes(const struct outbuf *o)
{
    return o->len - o->off + o->seg_bytes;
}
static inline bool outbuf_is_empty(const struct outbuf *o)
{
    return o->len == o->off && o->segs_n == 0;
}

uint8_t *outbuf_grow(struct outbuf *o, struct outpool *p, uint32_t n);

/* Room for n bytes behind what is there; outbuf_commit() makes them part of it. */
static inline uint8_t *outbuf_reserve(struct outbuf *o, struct outpool *p, uint32_t n)
{
    if (__builtin_expect(o->cap - o->len >= n, 1))
        return o->buf + o->len;
    return outbuf_grow(o, p, n);
}
static inline void outbuf_commit(struct outbuf *o, uint8_t *end)
{
    o->len = (uint32_t)(end - o->buf);
}

/* The payload of m, by reference: takes a ref of its own. */
void outbuf_push_payload(struct outbuf *o, struct msg *m);

/* n shared bytes: takes a ref. */
void outbuf_push_share(struct outbuf *o, struct outshare *s, uint32_t at, uint32_t n);
/* Bytes that lie in the pool's input: takes a ref, and they stay as they are until it is gone. */
void outbuf_push_input(struct outbuf *o, const struct outpool *p, struct bytes b);
/* The socket takes no more for now: what is shared becomes its own, so that a slow reader holds nothing of
 * the others'. */
void outbuf_own(struct outbuf *o, struct outpool *p);

/* Moves the copied bytes into one message that segments refer to. Does nothing without memory. */
void outbuf_make_segments(struct outbuf *o, struct outpool *p);

/* Fills iov with what is to be sent next; answers how many entries (0: nothing waits). */
int outbuf_iov(const struct outbuf *o, struct iovec *iov, int iov_max);
/* n bytes went out. The buffer goes back to the pool when nothing is left. */
void outbuf_consume(struct outbuf *o, struct outpool *p, size_t n);
void outbuf_fini(struct outbuf *o, struct outpool *p); /* drops what is there */

#endif
