/* SPDX-License-Identifier: Apache-2.0 */
/*
 * covey-floor-uring: the relay of covey-floor on io_uring, to measure what that interface would save.
 * Multishot receives fill a ring of buffers, and one system call submits all sends of a turn. For small
 * messages only: a connection is closed when its socket does not take all of a send. Needs Linux 6.1.
 */
#include "bench/floor/relay.h"

#include <errno.h>
#include <liburing.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { BUFFERS = 4096, BUFFER_BYTES = 4096, SUBMISSIONS = 4096, COMPLETIONS = 32768 };
/* The user_data of a receive is its connection. That of a send is its descriptor, shifted, with the lowest
 * bit set. */
enum { ACCEPT_DATA = 0, SEND_BIT = 1 };

struct uring_conn {
    struct relay_conn conn; /* first: the relay's pointers are pointers to this */
    int fd;
    bool is_receiving;
};

static struct relay relay;
static struct io_uring ring;
static struct io_uring_buf_ring *free_buffers;
static uint8_t buffers[BUFFERS][BUFFER_BYTES];

static struct io_uring_sqe *submission(void)
{
    if (!io_uring_sq_space_left(&ring))
        io_uring_submit(&ring);
    struct io_uring_sqe *sqe = io_uring_get_sqe(&ring);
    if (!sqe)
        abort();
    return sqe;
}

static void buffer_give_back(unsigned id)
{
    io_uring_buf_ring_add(free_buffers, buffers[id], BUFFER_BYTES, (unsigned short)id, BUFFERS - 1, 0);
    io_uring_buf_ring_advance(free_buffers, 1);
}

static void accept_submit(void)
{
    struct io_uring_sqe *sqe = submission();
    io_uring_prep_multishot_accept(sqe, relay.listener, NULL, NULL, SOCK_CLOEXEC);
    sqe->user_data = ACCEPT_DATA;
}

static void receive_submit(struct uring_conn *c)
{
    struct io_uring_sqe *sqe = submission();
    io_uring_prep_recv_multishot(sqe, c->fd, NULL, 0, 0);
    sqe->flags |= IOSQE_BUFFER_SELECT;
    sqe->buf_group = 0;
    io_uring_sqe_set_data(sqe, c);
    c->is_receiving = true;
}

/* The send runs within the next submit, so the out buffer is free after that. Only a failure completes. */
static void send_submit(struct uring_conn *c)
{
    struct io_uring_sqe *sqe = submission();
    io_uring_prep_send(sqe, c->fd, c->conn.out, c->conn.out_len, MSG_NOSIGNAL | MSG_DONTWAIT | MSG_WAITALL);
    sqe->flags |= IOSQE_CQE_SKIP_SUCCESS;
    sqe->user_data = (uint64_t)c->fd << 1 | SEND_BIT;
    c->conn.out_len = 0;
}

static void on_accepted(const struct io_uring_cqe *cqe)
{
    if (cqe->res >= 0) {
        struct uring_conn *c = relay_alloc(NULL, sizeof(*c));
        *c = (struct uring_conn){.conn.relay = &relay, .fd = cqe->res};
        receive_submit(c);
    }
    if (!(cqe->flags & IORING_CQE_F_MORE))
        accept_submit();
}

static void on_received(struct uring_conn *c, const struct io_uring_cqe *cqe)
{
    if (cqe->res > 0) {
        const unsigned id = cqe->flags >> IORING_CQE_BUFFER_SHIFT;
        memcpy(conn_input(&c->conn), buffers[id], (size_t)cqe->res);
        buffer_give_back(id);
        conn_feed(&c->conn, (size_t)cqe->res);
    }
    c->is_receiving = cqe->flags & IORING_CQE_F_MORE;
    if (!c->is_receiving && (cqe->res > 0 || cqe->res == -ENOBUFS))
        receive_submit(c);
    else if (!c->is_receiving)
        conn_kill(&c->conn);
}

static void completions_run(void)
{
    struct io_uring_cqe *cqe;
    unsigned head, n = 0;
    io_uring_for_each_cqe(&ring, head, cqe)
    {
        if (cqe->user_data == ACCEPT_DATA)
            on_accepted(cqe);
        else if (cqe->user_data & SEND_BIT)
            shutdown((int)(cqe->user_data >> 1), SHUT_RDWR);
        else
            on_received(io_uring_cqe_get_data(cqe), cqe);
        n++;
    }
    io_uring_cq_advance(&ring, n);
}

/* A dead connection is freed when shutdown() has ended its receive. */
static void dirty_flush(void)
{
    struct uring_conn *c;
    while ((c = (struct uring_conn *)relay_dirty_take(&relay))) {
        if (!c->conn.is_dead) {
            send_submit(c);
        } else if (c->is_receiving) {
            shutdown(c->fd, SHUT_RDWR);
        } else {
            conn_fini(&c->conn);
            close(c->fd);
            free(c);
        }
    }
}

/* Returns 0 or a negative errno. */
static int ring_init(void)
{
    struct io_uring_params params = {.flags = IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN |
                                              IORING_SETUP_CQSIZE,
                                     .cq_entries = COMPLETIONS};
    const size_t size = BUFFERS * sizeof(struct io_uring_buf);
    free_buffers = aligned_alloc(size, size);
    if (!free_buffers)
        return -ENOMEM;
    memset(free_buffers, 0, size);
    struct io_uring_buf_reg reg = {.ring_addr = (uintptr_t)free_buffers, .ring_entries = BUFFERS};
    int error = io_uring_queue_init_params(SUBMISSIONS, &ring, &params);
    return error ? error : io_uring_register_buf_ring(&ring, &reg, 0);
}

int main(int argc, char **argv)
{
    if (argc != 2 && argc != 3) {
        fprintf(stderr, "usage: %s PORT [MICROSECONDS_BETWEEN_TURNS]\n", argv[0]);
        return 1;
    }
    relay_init(&relay, argv[1], argv[2]);
    const int error = ring_init();
    if (error) {
        fprintf(stderr, "%s: no io_uring: %s\n", argv[0], strerror(-error));
        return 1;
    }
    for (unsigned id = 0; id < BUFFERS; id++)
        buffer_give_back(id);
    accept_submit();
    for (;;) {
        if (relay.gather.is_on)
            io_uring_submit(&ring);
        relay_gather(&relay);
        io_uring_submit_and_wait(&ring, 1);
        completions_run();
        dirty_flush();
    }
}
