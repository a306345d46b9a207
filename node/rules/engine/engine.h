/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ENGINE_ENGINE_H
#define COVEY_RULES_ENGINE_ENGINE_H

/* The rule engine of one shard. The engine evaluates the rules that match a message or an event, and
 * queues one effect for each result and action, in the order of the rules. It does no I/O: the caller
 * takes the effects with engine_next(), carries them out, and reports each outcome with effect_done(). */

#include "node/rules/engine/fields.h"
#include "node/rules/engine/ruleset.h"
#include "node/rules/sql/json_shape.h"

/* Limits on what one message of a client may trigger: the length of a chain of republishes, the number of
 * effects, the memory that they take, and how many rules may exhaust their budget of work (budget.h). */
enum { ENGINE_HOPS_MAX = 8, ENGINE_EFFECTS_MAX = 10000, ENGINE_BYTES_MAX = 64 << 20, ENGINE_BUDGETS_MAX = 8 };

/* One action applied to one result of a rule, ready to be carried out. Lives in the engine's arena. */
struct effect {
    struct effect *next;
    struct rule *rule;
    const struct rule_action *action;
    struct action *target;     /* RULE_ACTION_CONNECTOR; NULL if the action is missing or disabled */
    struct message_in m;       /* RULE_ACTION_REPUBLISH */
    struct bytes text;         /* a line of JSON for the console, or the request for a connector */
    struct bytes tenant_mount; /* a republish must stay inside it; may be empty */
    struct bytes gone_client;  /* the id of the client whose will or disconnect led here; may be empty */
    uint32_t hops;             /* number of rules in the chain that led here, this one included */
    bool is_from_event;        /* triggered by an event, so no publisher waits for the effect */
};

struct engine {
    struct ruleset *set; /* NULL if there are no rules */
    uint32_t shard;
    const char *node;
    uint64_t tag; /* identifies this run of the node; part of message ids */
    uint64_t ids;
    struct arena arena;
    struct json_shapes shapes; /* cache of the layouts of recent payloads */
    uint32_t *marks;           /* per rule: the value of `mark` when it was last evaluated */
    uint32_t mark;
    struct effect *first, **last; /* queue of effects not yet carried out */
    uint32_t effects_n;           /* effects that the current message or event has triggered */
    uint64_t work_max;            /* arena.work at which the current message or event has had its share */
    const struct effect *now;     /* the effect being carried out, or NULL */
    bool is_open;                 /* between engine_begin() and engine_end() */
    bool waits_for_turn;          /* effects of events are due at the end of the worker's turn */
    const void *publisher;        /* the connection of the latest message; only compared */
    uint64_t publisher_ms;        /* the time of the turn in which that message came */
    uint64_t publisher_work;      /* the work for that connection's messages in that turn */
    char full_text[192]; /* names the action whose queue was full last; publication.full points here */
};

void engine_init(struct engine *e, uint32_t shard, const char *node, uint64_t tag);
void engine_fini(struct engine *e);
/* Replaces the rule set, and takes over the caller's reference to `set`. */
void engine_rules_set(struct engine *e, struct ruleset *set);

/* Bracket the handling of messages and events. engine_end() frees the effects and all their memory. */
void engine_begin(struct engine *e);
void engine_end(struct engine *e);

/* A published message as input to the engine. `hops` is the number of rules that have republished it. */
struct engine_message {
    const struct message_in *m;
    struct event_client from;
    struct bytes tenant_mount; /* see publication_tenant.h */
    bool is_dup;
    uint32_t hops;
    uint32_t hops_before;   /* hops through the rules of other brokers, as the message reports them */
    const char *api_client; /* the client id in a call of the HTTP API; NULL: none */
};
/* Evaluates the rules for a published message. `filters` has the ids of the n filters of the rule set that
 * match its topic. */
void engine_message(struct engine *e, const struct engine_message *m, const uint32_t *filters, uint32_t n,
                    uint64_t wall_ms, uint64_t random);
/* Generates a unique message id. */
void engine_id(struct engine *e, uint64_t wall_ms, uint8_t id[EVENT_ID_N]);
/* Evaluates the rules for an event other than a publish. `event` has all fields except metadata. `hops` is
 * the hop count of the message that the event is about, or 0. */
void engine_event(struct engine *e, enum rule_event_type kind, struct event_fields *event, uint32_t hops,
                  uint64_t wall_ms, uint64_t random);

/* Evaluates the rules for a message from another broker. `source` is "$sources/mqtt:NAME". */
void engine_source_message(struct engine *e, const char *source, struct event_fields *event,
                           uint32_t hops_before, uint64_t wall_ms, uint64_t random);

/* Renders the message, console line or request of an effect from a result. `order` is the ordering key,
 * see action.h. On failure returns false and sets e->error. */
bool effect_make(struct eval *e, struct effect *f, const struct value *result, uint32_t order);
/* Removes and returns the next queued effect, or NULL. */
struct effect *engine_next(struct engine *e);
/* Counts an effect as succeeded or failed. */
void effect_done(struct engine *e, const struct effect *f, bool ok);

#endif
