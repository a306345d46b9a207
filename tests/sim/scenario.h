/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SIM_SCENARIO_H
#define COVEY_SIM_SCENARIO_H

/* What must hold in a cluster, one named scenario after the other, each for some seeds. A program has a table
 * of them, which its main() hands over. */

#include "tests/sim/actor.h"

enum { SCENARIO_SEEDS = 20, PUB_WINDOW = 15, FEW = 5 };

struct scenario {
    const char *name;
    void (*run)(struct stage *s);
    uint32_t nodes_n; /* with UNFOUNDED, the nodes have no partitions and give local sessions */
};

/* Without arguments all of them; else NAME [SEED [trace]], or NAME --seeds N. A scenario ends with the first
 * seed that fails. Returns the exit status. */
int scenarios_main(const struct scenario *v, size_t n, int argc, char **argv);

/* Clients "pub" and "sub" with persistent sessions; the latter has subscribed to "t". */
struct actor *publisher_at(struct stage *s, uint32_t node);
struct actor *subscriber_at(struct stage *s, uint32_t node, unsigned qos);
/* The node begins anew with its clock so far off. */
void start_with_clock(struct stage *s, uint32_t node, int64_t ms);

/* Publishes the next numbers up to `until` as answers come, so that no limit is met. */
void publish_on(struct actor *pub, const char *topic, uint32_t *next, uint32_t until, unsigned qos);
/* All of them, and waits for the answers: each has to be a success. */
void publish_all(struct actor *pub, const char *topic, uint32_t *next, uint32_t until, unsigned qos);
/* The next n to the topic "t", whatever the answers. */
void publish_some(struct actor *pub, uint32_t *next, uint32_t n, unsigned qos);
/* One after each pause, for ms, as answers come. */
void publish_every(uint32_t pause_ms, struct actor *pub, uint32_t *next, unsigned qos, uint64_t ms);

/* Every node has this retained message. */
void expect_retained(struct stage *s, const char *topic, const char *payload);

/* Cuts a node off, and waits until both sides think the other one dead. */
void node_part(struct stage *s, uint32_t node);
/* All is one again, and what follows from that has happened. */
void nodes_heal(struct stage *s);

#endif
