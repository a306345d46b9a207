/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_IO_H
#define COVEY_IO_IO_H

/* The I/O side of a node: worker threads with one shard each, the listeners, the transports. What stands here
 * is for the program that wires a node together and for its admin thread; nothing of it is called on a hot
 * path.
 *
 *     io_new() -> io_start() -> ... io_listener_*(), io_call(), io_stats() ... -> (io_close() ->)
 *     io_stop() -> io_free()
 *
 * The node, the writer and everything in io_conf outlive the io. */

#include "node/core/node.h"
#include "node/io/io_conf.h"
#include "storage/writer.h"
#include "proto/base/hist.h"

struct certs;
struct io;
struct cluster_io;
struct plugin_ops;

struct io_conf {
    struct node *node;     /* with as many shards as there are to be workers */
    struct writer *writer; /* where the shards' batches go */
    const struct io_listener_conf *listeners;
    uint32_t listeners_n;
    struct cluster_io *cluster; /* where mail for the cluster thread goes; NULL: the node is alone */
    const struct plugin_ops *plugins;
    uint32_t commit_interval_ms; /* how long what nobody waits for may gather; 0: 2 */
    uint32_t commit_spacing_us;  /* between two commits under steady load; 0: none */
    uint32_t gather_interval_us; /* between two turns of a busy worker, below a second; 0: no pauses */
    uint64_t memory_limit;       /* bytes, see memory_gauge.h; 0: none */
    bool defers_accept;          /* new connections stay in the backlog until io_accept_begin() */
    struct log_sink *log;
};

/* ERR_LIMIT: no descriptors or threads to be had; ERR_INVALID: a certificate cannot be used, or two listeners
 * have one name. Logged. */
MUST_USE enum err io_new(struct io **out, const struct io_conf *conf);
/* Binds the enabled listeners and starts the workers. ERR_EXISTS: an address is in use, ERR_DENIED: not
 * permitted, ERR_INVALID: not an address of this machine. Logged; nothing runs after an error. */
MUST_USE enum err io_start(struct io *io);
/* Stops accepting, tells every client, writes what waits, stores what is to be stored; returns when that is
 * done, or after deadline_ms. The workers go on for other nodes. Does nothing when none runs. */
void io_close(struct io *io, uint32_t deadline_ms);
/* The same, and then ends the workers. What is left is cut. */
void io_stop(struct io *io, uint32_t deadline_ms);
void io_free(struct io *io); /* after io_stop(); NULL is fine */

uint32_t io_workers(const struct io *io);
/* Turns of its loop since it started: grows with each tick of a timer at least, unless the worker is stuck.
 */
uint64_t io_worker_turns(const struct io *io, uint32_t worker);
/* Runs fn(shard, arg) on worker number `worker` soon. Any thread, while the io runs. Calls of one thread to
 * one worker run in the order in which they were made. */
void io_call(struct io *io, uint32_t worker, void (*fn)(struct shard *sh, void *arg), void *arg);
/* Hands a bag to a worker: for what is no shard itself, such as the links to other nodes. */
void io_post(struct io *io, uint32_t worker, struct mailbag *bag);
/* The same at the end of a turn of the mesh, after which a receiver may run the worker (receivers.h). */
void io_post_from_mesh(struct io *io, uint32_t worker, struct mailbag *bag);
/* Before the io starts: who looks at what comes by io_watch(), on the worker's thread. True: something has,
 * and connections may go on. */
void io_look_by(struct io *io, bool (*look)(void *ctx, struct shard *sh), void *ctx);
/* Any thread: the worker also waits for what comes by this descriptor, until it is closed, and looks then, at
 * times without need. False: the kernel refuses it. */
bool io_watch(struct io *io, uint32_t worker, int fd);

/* ---- listeners ------------------------------------------------------------------------------------ */

/* Why a connection was turned away before it was one. */
enum io_refusal {
    IO_REFUSED_CONNECTIONS_MAX,
    IO_REFUSED_DESCRIPTORS,   /* EMFILE or ENFILE */
    IO_REFUSED_HALF_OPEN,     /* the oldest that had not sent CONNECT */
    IO_REFUSED_MEMORY,        /* unfinished CONNECTs hold too much */
    IO_REFUSED_OVERLOAD,      /* the worker is at its second limit, see node/core/overload.h */
    IO_REFUSED_ADDRESS,       /* by access_rules */
    IO_REFUSED_PROXY,         /* not one of the trusted proxies */
    IO_REFUSED_ADDRESS_LIMIT, /* by limits.address */
    IO_REFUSALS,
};
const char *io_refusal_name(enum io_refusal r);

enum { IO_BIND_MAX = 112, IO_FAULT_MAX = IO_BIND_MAX + 100 };
struct io_listener_info {
    enum io_kind kind;
    const char *name;
    char bind[IO_BIND_MAX]; /* "127.0.0.1:1883", "[::]:1883": with the port that it really has; a path */
    uint16_t port;
    bool is_running;
    bool is_enabled, is_stopped; /* by its configuration */
    int bind_error; /* errno, while it waits for its address, perhaps running at its old one; else 0 */
    char bind_fault[IO_FAULT_MAX]; /* the same as a sentence, or "" */
    uint32_t connections;          /* now, with those that have not sent CONNECT yet */
    uint32_t connections_max;
    bool has_database;               /* users that are made while the node runs may come in */
    bool has_method;                 /* of authentication, other than plugins */
    const struct settings *settings; /* until the next reload */
    bool is_anonymous_auto;          /* it admits anonymous clients only while it has no method */
    uint64_t accepted;
    uint64_t refused[IO_REFUSALS];
    uint64_t rate_pauses;         /* times accepting paused for conn_rate_max */
    uint64_t shut_before_connect; /* time-out or closed without a CONNECT */
};

/* Any thread. See io_conf.defers_accept; the listeners accept from the next tick on. */
bool io_defers_accept(const struct io *io);
void io_accept_begin(struct io *io);

/* The thread of io_reload_*(); they wait for the workers. */
uint32_t io_listeners(const struct io *io);
void io_listener_info(struct io *io, uint32_t i, struct io_listener_info *out);
/* ERR_NOTFOUND: no such name; ERR_EXISTS: it runs, or the address is in use; ERR_CLOSED: the io does not run;
 * ERR_DENIED, ERR_INVALID, ERR_LIMIT. */
MUST_USE enum err io_listener_start(struct io *io, const char *name);
/* Its connections stay. ERR_NOTFOUND: no such name, or it does not run; ERR_CLOSED: the io does not run. */
MUST_USE enum err io_listener_stop(struct io *io, const char *name);
/* Returns why a reload could not open the listener of this name at an IP address, or NULL. */
const char *io_listener_try(struct io *io, const char *name, struct sockaddr_storage addr);
/* Call once a second. Binds the listeners that wait for their addresses, and frees removed ones. */
void io_listeners_tend(struct io *io);
/* Other configurations for listeners, by name. Dynamic ones are added, moved and removed as confs says; of
 * the others only those count that there are, and their addresses stay. ERR_INVALID: certificates cannot be
 * used, logged, *fault says why, nothing has changed. What confs point at outlives every connection of them,
 * see io_settings_used(). Calls of io_reload_*() come from one thread, while the io runs.
 * With keeps_certs, a listener with a broken file keeps its certificates. It stays closed instead if it is
 * new, or is to admit other clients. */
struct io_reload;
struct file_fault;
MUST_USE enum err io_reload_new(struct io_reload **out, struct io *io, const struct io_listener_conf *confs,
                                uint32_t n, bool keeps_certs, struct file_fault *fault);
/* New connections get them. Frees r. */
void io_reload_apply(struct io_reload *r);
void io_reload_free(struct io_reload *r); /* instead; NULL is fine */
/* Does a listener or a connection still have the configuration with these settings? */
bool io_settings_used(struct io *io, const struct settings *settings);
/* Connects a bridge to this node by the listener with settings.is_for_bridges, which must be the last one.
 * Returns the caller's end of a non-blocking socket pair, or -1 with errno. Any thread, while the io runs. */
int io_connect_bridge(struct io *io);
/* Likewise for the dashboard, by the internal WebSocket listener that stands before the bridges' one. */
int io_connect_dashboard(struct io *io);
/* Looks at certificate files now instead of within a second or two. */
void io_certs_check(struct io *io);
/* A listener whose files could not be used at the last look; NULL: none. Lives as long as io. */
const char *io_certs_stale(struct io *io);
/* The certificates of listeners that run, one after the other; answers the listener's name. *at begins as 0;
 * NULL: there are no more. */
const char *io_certs_next(struct io *io, uint32_t *at, struct certs **certs);

/* ---- what it did ---------------------------------------------------------------------------------- */

enum { IO_FAULTS_MAX = 24 };

struct io_stats {
    uint64_t turns;
    uint64_t wakes;      /* of sleeping workers by others */
    uint64_t recv_bytes; /* as the transports gave them: MQTT bytes */
    uint64_t send_bytes;
    uint64_t handed_over; /* connections that began on another worker than their client id's */
    uint64_t lag_ms_max;  /* the longest turn of the last 15 to 30 s, to a few milliseconds */
    uint32_t connections; /* with sessions, half open, or closing */
    uint32_t half_open;
    uint64_t faults[IO_FAULTS_MAX]; /* by enum transport_fault */
};
const char *io_fault_name(unsigned fault); /* NULL: there is no such fault */
/* How long one worker takes. */
struct io_worker_times {
    uint64_t lag_ms_max;   /* see io_stats */
    struct hist_sum turns; /* of a sample: from reading to what follows from it being sent */
    /* Of a sample: from reading a PUBLISH to its PUBACK or PUBREC, when that had to wait. */
    struct hist_sum acks;
};
void io_worker_times(struct io *io, uint32_t worker, struct io_worker_times *out);
/* The sum of all workers. Any thread. */
void io_stats(struct io *io, struct io_stats *out);

/* ---- deferred free -------------------------------------------------------------------------------- */

/* For node_conf.defer: calls fn, in a thread of its own, when every worker has been between two turns. */
void io_defer(void (*fn)(void *p), void *p);
/* Waits until all that was deferred is freed; for the end of the program and of tests. */
void io_defer_barrier(void);

/* For limits_address_source_set(). */
struct conn;
struct usage *io_address_usage(const struct conn *c);

#endif
