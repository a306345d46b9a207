/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COMMAND_H
#define COVEY_ADMIN_COMMAND_H

/* The commands of `covey ctl`. A call is one request that is being answered: a command writes its text, and
 * when that may be long, leaves a producer behind that is asked for more as the reader takes it. */

#include "node/admin/env.h"
#include "node/admin/accounts/account_table.h"
#include "node/admin/kit/retained_walk.h"
#include "node/admin/kit/text.h"

struct api_request;
struct call_change;
struct command;
struct everywhere;

/* Where a listing stands; each uses what it needs. Begins as zeros. */
struct listing {
    uint32_t shard;
    uint32_t place;
    struct inspect_place sub_place;
    struct inspect_buf buf;
    struct retained_walk retained;
};

/* What a command of the cluster waits for. */
struct waiting {
    uint64_t until_ms; /* monotonic */
    uint64_t told_ms;
    struct net_addr addr;
    bool has_begun_drain; /* the node was not draining before the command */
};

struct call {
    struct admin_env *env;
    const struct command *command; /* NULL: the words are none */
    const char *const *words;
    uint32_t words_n;
    const char *const *args; /* the words behind the command's own */
    uint32_t args_n;
    int status;
    bool is_remote;      /* another node asks: what this one has is all that it wants */
    const char *of_node; /* see call_lists(); NULL: of all nodes */
    bool is_not_found;   /* see call_not_found() */
    unsigned presence;   /* with is_not_found: the bits of presence.h */
    bool may_stall;      /* its reader may take any time, as the next program in a pipe does */
    bool is_endless;     /* it goes on until its reader leaves */
    struct text out;     /* taken and emptied by whoever sends it */
    /* Adds more to out; false: that was all. NULL: there is no more. */
    bool (*produce)(struct call *c);
    uint32_t wait_ms; /* produce has nothing now; ask it again after so long */
    struct listing listing;
    struct waiting waiting;
    void *state;                     /* the command's own, for its producer */
    void (*state_free)(void *state); /* is called when the call ends; may be NULL */
    struct api_request *api;         /* a call of the HTTP API */
    struct everywhere *everywhere;   /* what the other nodes say */
    struct call_change *change;      /* of what all nodes have, under way */
    void (*then)(struct call *c);    /* what there is to say behind "ok"; NULL: nothing */
};

/* env and the words outlive the call, which call_fini() ends. Runs the command; a producer may still change
 * the status. */
void call_init(struct call *c, struct admin_env *env, const char *const *words, uint32_t words_n);
/* As call_init(), for another node, which wants a listing from this place on. of_node may be NULL. */
void call_init_remote(struct call *c, struct admin_env *env, const char *const *words, uint32_t words_n,
                      struct listing at, const char *of_node);
/* Returns true if the call's listing has the clients of this node. Scripts add up the text listings of nodes
 * without HTTP, so each of those has only its own clients, wherever their sessions run. */
bool call_lists(const struct call *c, struct bytes node);
void call_fini(struct call *c);

/* For commands: the metrics whose names begin so, sorted. */
void figures_put(struct call *c, const char *prefix);
/* For commands: A duration of at least a second (proto/base/units.h); a bare number counts seconds. */
bool duration_read(const char *text, uint64_t *out_ms);
/* Is this one of its arguments? */
bool call_has(const struct call *c, const char *option);
/* Returns true if a command with COMMAND_COSTS is to change nothing. */
bool call_is_dry_run(const struct call *c);
/* For commands: status 1 and a line. */
void call_fail(struct call *c, const char *line);
void call_failf(struct call *c, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* For commands with --json: a line for each name in the array of nodes that have not answered. */
void call_missing_put(struct call *c, const json_t *nodes);
/* For commands with --json: writes the row, which it takes, with this node's name. */
void call_row_put(struct call *c, json_t *row);
/* For commands: what was asked for is not on this node. */
void call_not_found(struct call *c);
/* Runs the command of the call on this node. */
void call_run_here(struct call *c);

/* For commands that list what each shard has: on to the next one when this one is through. False: there is
 * none. */
bool call_shards_go_on(struct call *c, enum inspect result);

/* For commands that change what all nodes have: the call goes on when call_change_end() is called with what
 * this returns, once, and says "ok" or that it could not be stored. */
struct call_change *call_change(struct call *c);
void call_change_end(void *change, enum err result);
/* account_put(), which the call waits for like that. */
void call_account_put(struct call *c, enum account_kind kind, const char *name, json_t *record);

/* For commands: what the cluster thread knows of the others, the members by name; info->peers is the caller's
 * to free. False, said: there is nobody to ask. */
struct mesh_info;
bool cluster_info(struct call *c, struct mesh_info *info);
/* Runs fn on the cluster thread. False, said: there is nobody to ask. */
bool cluster_ask(struct call *c, void (*fn)(struct mesh *m, void *arg), void *arg);

enum command_flags {
    COMMAND_LOOKS = 0,
    COMMAND_CHANGES = 1,     /* logged */
    COMMAND_SECRET = 2,      /* logged with its first argument only */
    COMMAND_LISTS = 4,       /* asks every node: one listing after the other, see everywhere.h */
    COMMAND_FINDS = 8,       /* asks every node until one has found it */
    COMMAND_NODES = 16,      /* with --all-nodes it runs on every node, one after the other */
    COMMAND_REPLICATES = 32, /* changes a table that all nodes have */
    COMMAND_JSON = 64,       /* may end in the two words "--json --all-nodes", and then writes a row a line */
    COMMAND_NEEDS_ALL =
        128, /* with COMMAND_NODES or COMMAND_LISTS: fails if any node fails or does not answer */
    COMMAND_CLIENT = 256, /* its first argument is a client id; it waits for a leader, see presence.h */
    COMMAND_COSTS =
        512, /* with a last word --dry-run it prints its cost; a terminal gets that and is asked */
    COMMAND_MAY_PAUSE = 1024, /* its output may pause for any time */
    COMMAND_FINDS_CLIENT = COMMAND_FINDS | COMMAND_CLIENT,
    COMMAND_ROWS = COMMAND_NODES | COMMAND_JSON,
};

struct command {
    const char *group;
    const char *verb; /* NULL: none */
    const char *args; /* "<clientid>", or "" */
    const char *help;
    uint8_t args_min;
    uint8_t args_max;
    unsigned flags;
    void (*run)(struct call *c);
};
void api_request_end(struct api_request *r); /* NULL is fine */
void command_storage_compact(struct call *c);
void command_storage_damage(struct call *c);
void command_storage_drop_damaged(struct call *c);
/* The commands of command_auth_sources.c. */
void command_auth_sources(struct call *c);
void command_auth_test(struct call *c);
void command_auth_refresh(struct call *c);
/* A command of command_api.c that belongs to the group of another file. */
void command_refused_clients(struct call *c);
/* The i-th of all commands, those of one group together; NULL: there are no more. */
const struct command *command_at(size_t i);
/* The command that the words name; NULL: none. */
const struct command *command_find(const char *const *words, uint32_t n);
bool command_asks_for_help(const char *const *words, uint32_t n);
/* Do the words ask for no help, and either name no command or have too few or too many arguments? */
bool command_is_misused(const char *const *words, uint32_t n);
/* Its line in the help. */
void command_usage_put(struct text *out, const struct command *m);

#endif
