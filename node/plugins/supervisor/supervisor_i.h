/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_SUPERVISOR_SUPERVISOR_I_H
#define COVEY_PLUGINS_SUPERVISOR_SUPERVISOR_I_H

/* The supervisor's private types and functions. The supervisor's lock protects all fields, and is held in all
 * functions, unless a comment says otherwise. */

#include "node/core/mail.h"
#include "node/core/node.h"
#include "node/plugins/supervisor/supervisor.h"
#include "proto/base/hist.h"

#include <limits.h>
#include <pthread.h>
#include <sys/types.h>

enum { TIMEOUTS_MAX = 3 }; /* in a row, and the plugin is ended */

/* One socket to a plugin process, with its buffers and pending calls. */
struct channel {
    int fd;            /* -1: closed */
    struct buffer out; /* frames to write; the first `sent` bytes are written */
    size_t sent;
    struct buffer in;    /* received bytes of an incomplete frame */
    struct list pending; /* struct plugin_call that await a response, oldest first */
};

struct plugin {
    struct plugin *next; /* in the order of the chain */
    struct plugin_conf conf;
    uint32_t number; /* position in the chain, from 1 */
    enum plugin_state state;
    bool should_run;     /* the desired state */
    bool is_unlisted;    /* no longer configured: runs until supervisor_prune() */
    bool is_removed;     /* no longer configured: freed when its process has exited */
    bool should_restart; /* stop the process, then start it again */
    char error[PLUGIN_TEXT_MAX];
    bool has_reported_error;       /* the process has sent `error` before it exited */
    char warning[PLUGIN_TEXT_MAX]; /* an error that the plugin logged while loading */

    pid_t pid;                  /* 0: no process */
    struct channel primary;     /* read by the supervisor thread */
    struct channel *channels;   /* one per shard, read by that shard; a closed one falls back to `primary` */
    int output;                 /* pipe from the process's stdout and stderr; -1: closed */
    struct buffer partial_line; /* output without its newline yet; supervisor thread only */
    uint64_t until_ms;          /* monotonic deadline of starting or stopping; 0: none */
    uint64_t restart_at_ms;     /* monotonic; the end of the backoff */
    uint64_t running_since_ms;  /* monotonic; 0: has never run */
    uint32_t failures;          /* consecutive failures, which set the backoff */
    uint32_t timeouts;          /* consecutive polls in which a call timed out */

    uint32_t events, refused, hooks;
    struct bytes topics;    /* filters for PLUGIN_EVT_MESSAGE, see plugin_topics_match(); from malloc() */
    uint32_t last_events;   /* the events of the plugin's last run; survives a restart of the node */
    bool has_last_events;   /* the plugin has run with its present file and options */
    struct list parked;     /* struct plugin_call that wait for the plugin to start, oldest first */
    struct list deliveries; /* likewise, those about deliveries while it has failed */
    int interface;
    char title[80], release[32];
    char lines[PLUGIN_LOG_LINES][PLUGIN_TEXT_MAX];
    uint32_t lines_n;
    uint64_t since_ms;
    uint64_t n_asked, n_allowed, n_denied, n_changed, n_failed, n_restarts;
    struct hist latency;
};

struct supervisor {
    struct supervisor_conf conf;
    struct plugin_ops ops;
    pthread_mutex_t lock;
    pthread_cond_t state_changed; /* a plugin has changed state, or state files were written */
    pthread_t thread;
    bool has_thread, is_ending;
    int wake_fd;
    /* How many of the cluster's $CONTROL commands this node's plugins have applied, without a gap. */
    uint64_t commands_applied;
    uint64_t commands_announced;      /* the highest command number known in the cluster */
    struct state_write *state_writes; /* queued for state_files_flush() */
    bool is_writing_state;            /* state_files_flush() is writing */
    struct plugin *plugins;
    uint64_t last_id;                       /* id of the last request */
    uint64_t registrations;                 /* number of the last registration that was published */
    uint32_t active_events;                 /* atomic: the events that any plugin is called for */
    uint32_t channels_n;                    /* atomic: open channels that shards read */
    struct mailbag *bags[NODE_SHARDS_MAX];  /* mail to post to each shard */
    struct list completed[NODE_SHARDS_MAX]; /* completed calls of each shard */
    struct list done;                       /* completed calls that have a done() callback */
    struct supervisor_loops loops;
};

/* Returns the channel for a shard. All frames about a shard's clients use one channel, which keeps them in
 * order. */
static inline struct channel *channel_of(struct plugin *p, uint32_t shard)
{
    return p->channels[shard].fd >= 0 ? &p->channels[shard] : &p->primary;
}
/* Iterates over a plugin's channels: i runs from 0 to the number of shards, and that last index is
 * `primary`. */
static inline struct channel *channel_at(const struct supervisor *sup, struct plugin *p, uint32_t i)
{
    return i < sup->conf.shards ? &p->channels[i] : &p->primary;
}

/* ---- supervisor.c ---- */
void plugin_state_set(struct supervisor *sup, struct plugin *p, enum plugin_state state);
/* Kills the plugin's process, fails its pending calls, and schedules a restart if it should run. error NULL:
 * keeps the error that the process reported. */
void plugin_fail(struct supervisor *sup, struct plugin *p, const char *error);
/* Posts to every shard which events and hooks the plugins need now. */
void registration_publish(struct supervisor *sup);
/* Returns the events that are denied while the plugin is not running. */
uint32_t plugin_fail_closed_events(const struct plugin *p);
void supervisor_wake(struct supervisor *sup);
/* True if a call awaits a response from the plugin. */
bool plugin_has_pending(const struct supervisor *sup, struct plugin *p);

/* ---- manage.c: actions of the operator, and the configuration ---- */
/* Takes ownership of the contents of c. */
struct plugin *plugin_new(const struct supervisor *sup, struct plugin_conf *c, bool should_run);

/* ---- ops.c: entry points for other threads ---- */
struct plugin_ops supervisor_ops_of(struct supervisor *sup);

/* ---- chain.c: passing a call from plugin to plugin; chain_call() takes the lock ---- */
void chain_call(void *ctx, struct plugin_call *call);
void chain_on_response(struct supervisor *sup, struct plugin *p, struct channel *ch,
                       const struct plugin_response *resp);
/* Times out the plugin's calls whose deadline is not after now_ms (0: all calls); each fails open or closed
 * as configured. Returns their number. */
uint32_t chain_expire(struct supervisor *sup, struct plugin *p, uint64_t now_ms);
/* Passes on the calls that have waited for the plugin to start, unless it is still on its way. */
void chain_resume(struct supervisor *sup, struct plugin *p);
/* Completes the calls about deliveries that wait for the plugin with PLUGIN_AGAIN. So those of clients that
 * have left do not pile up while its starts fail. */
void chain_return_deliveries(struct supervisor *sup, struct plugin *p);
/* Posts mail and completed calls to the shards, and runs the done() callbacks. Call without the lock. */
void chain_deliver(struct supervisor *sup);

/* ---- channel.c: the sockets and the output of a plugin process ---- */
/* channel_write() and channel_read() return false if the channel is broken. */
bool channel_write(struct channel *ch);
bool channel_read(struct supervisor *sup, struct plugin *p, struct channel *ch);
void output_read(struct supervisor *sup, struct plugin *p);  /* logs lines of stdout and stderr */
void output_drain(struct supervisor *sup, struct plugin *p); /* logs the rest after the process has exited */
void load_put(struct plugin *p);
void reload_put(struct plugin *p);
void stop_put(struct plugin *p);
void log_line_add(struct supervisor *sup, struct plugin *p, enum log_level level, struct bytes text);

/* ---- spawn.c: starting the process ---- */
/* Starts the plugin's process. On failure, returns false with the cause in error. */
bool spawn(struct supervisor *sup, struct plugin *p, char *error, size_t error_n);
void spawn_close(struct supervisor *sup, struct plugin *p);
/* Builds the path of a file in the plugin's folder; file "" gives the folder itself. */
void plugin_path(char out[PATH_MAX], const struct supervisor *sup, const struct plugin *p, const char *file);
bool plugin_folder_make(const struct supervisor *sup, const struct plugin *p, char path[PATH_MAX]);

/* ---- state_files.c: state that survives a restart of the node ---- */
/* The state_*_save() functions only queue a write; state_files_flush() writes and syncs the files. Call it
 * without the lock, so that shards do not wait for the disk. */
void state_files_flush(struct supervisor *sup);
uint64_t state_commands_read(const struct supervisor *sup);
void state_commands_save(struct supervisor *sup);
/* Sets last_events and has_last_events for the plugin's present configuration. */
void state_events_read(const struct supervisor *sup, struct plugin *p);
void state_events_save(struct supervisor *sup, const struct plugin *p);
bool state_is_stopped(const struct supervisor *sup, const struct plugin *p);
void state_stopped_save(struct supervisor *sup, const struct plugin *p, bool is_stopped);

#endif
