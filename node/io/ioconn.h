/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_IOCONN_H
#define COVEY_IO_IOCONN_H

/* One connection as the I/O layer sees it: the core's struct conn, a socket, perhaps a transport, and the
 * beginning of a packet whose rest has not come.
 *
 *     WAIT --CONNECT is whole: attached here, or on its home worker--> CORE --conn CLOSING--> CLOSING
 *      |                                                                                        |
 *      +--fault, time-out--> (gone)                          bytes wait: until sent or 5 s <----+
 *                                                            LINGER: until the peer ends, or 2 s, then gone
 *
 * While it waits it costs this structure and nothing else; a buffer exists only while bytes lie in it. */

#include "node/core/conn.h"
#include "node/core/shard.h"
#include "node/io/listener.h"
#include "node/io/transport.h"

struct usage;
struct worker;

enum ioconn_state { IOCONN_WAIT, IOCONN_CORE, IOCONN_CLOSING, IOCONN_LINGER };

/* The beginning of a packet, until the rest has come. */
struct ioconn_tail {
    uint32_t n;
    uint32_t cap;
    uint32_t need;      /* bytes at which the core is to see them; 0: at once */
    uint32_t is_shared; /* it lies in a struct outshare */
    uint8_t bytes[];
};

/* There is one for each connection, also the idle ones: every byte counts. */
struct ioconn {
    union {
        struct conn core; /* CORE and CLOSING */
        struct {
            uintptr_t mail;   /* WAIT, while a mailbox has it */
            struct list link; /* WAIT: in the acceptor's list; LINGER: in the worker's */
            struct conn_peer peer;
        } bare;
    } u;
    struct worker *worker;
    struct acceptor *acceptor; /* where it was accepted */
    struct listener_conf *conf;
    struct transport *transport;
    struct usage *address_usage; /* counts it for the limits of its address; NULL: nothing does */
    struct ioconn_tail *tail;    /* NULL when empty */
    /* CLOSING: in the worker's list of those; else on its list of those with work that no event announces, or
     * of handshakes. */
    struct list again;
    int fd;
    union {
        uint32_t deadline_ms; /* WAIT, CLOSING, LINGER: low bits of the worker's clock */
        uint32_t upload;      /* CORE: the handle of struct uploader */
    };
    uint8_t state;
    uint8_t watching; /* SOCKETS_READ, SOCKETS_WRITE */
    uint8_t resume;   /* conn_on_writable() is due */
    uint8_t was_open; /* its transport, when last looked at */
    uint8_t is_early; /* the tail has what the client sent before its CONNACK, if anything */
};

/* ---- life ------------------------------------------------------------------------------------------ */

/* Takes fd and transport, unless it answers NULL: no memory. */
struct ioconn *ioconn_new(struct acceptor *a, struct listener_conf *conf, int fd,
                          const struct conn_peer *peer, struct transport *transport);
/* A connection that another worker has accepted; its CONNECT is in the tail. */
void ioconn_on_arrival(struct ioconn *ic, struct worker *w);
/* Cuts it at once, whatever state it is in but CORE. */
void ioconn_cut(struct ioconn *ic);

/* ---- events ---------------------------------------------------------------------------------------- */

/* Its socket is ready: SOCKETS_READ, SOCKETS_WRITE. The connection may be gone afterwards. */
void ioconn_on_ready(void *ioconn, uint32_t what);
/* Reads once, or later in this turn when it is at its handshake. The connection may be gone afterwards. */
void ioconn_read(struct ioconn *ic);
/* What the core has put on the dirty list. */
void ioconn_on_dirty(struct conn *c);
/* It may go on reading, and does so in this turn if its again list is still to be worked off. */
void ioconn_on_resumed(struct conn *c);
/* Its packet has waited for memory, and may be read on. */
void ioconn_on_admitted(struct conn *c);
/* It was on the again list. */
void ioconn_on_again(struct ioconn *ic);
/* It was on the list of handshakes: its next step. The connection may be gone afterwards. */
void ioconn_on_handshake(struct ioconn *ic);

#endif
