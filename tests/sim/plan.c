/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/mem.h"
#include "tests/sim/client_i.h"

#include <stdlib.h>

/* Faults that have a beginning and an end: one after the other or at once, each with clients that publish and
 * move before, during and after it. */

enum { WORDS = 10, DUE_MAX = 64, GAP_MS = 3000, LONG_MS = 30000 };

typedef void (*deed)(struct sim *s, uint32_t a, uint32_t b);

struct plan {
    unsigned chosen[WORDS], chosen_n;
    uint64_t next_ms; /* of the next fault */
    int64_t clock_error_ms;
    struct due {
        uint64_t ms;
        deed what; /* NULL: free */
        uint32_t a, b;
    } due[DUE_MAX];
};

static void later(struct sim *s, uint64_t ms, deed what, uint32_t a, uint32_t b)
{
    for (unsigned i = 0; i < DUE_MAX; i++) {
        struct due *d = &s->plan->due[i];
        if (d->what)
            continue;
        *d = (struct due){world_now_ms(s->world) + ms, what, a, b};
        return;
    }
}

/* Mostly short, sometimes long enough for a node to be taken for dead. */
static uint64_t some_time(struct sim *s)
{
    return 50 + world_random(s->world, world_chance(s->world, 25) ? LONG_MS : 4000);
}

/* ---- deeds ---------------------------------------------------------------------------------------- */

static void up(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    if (!world_is_up(s->world, a))
        world_up(s->world, a, WORLD_SAME_ADDRESS);
}

static void down(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    if (!world_is_up(s->world, a))
        return;
    sim_read_all(s);
    judge_note_discards(s);
    world_down(s->world, a);
    sim_read_all(s);
}

static void heal(struct sim *s, uint32_t a, uint32_t b)
{
    world_heal_link(s->world, a, b);
}

static void room(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    world_disk_full(s->world, a, false);
}

static void hop(struct sim *s, uint32_t client, uint32_t b)
{
    (void)b;
    client_leave(s, &s->clients[client]);
}

/* ---- faults --------------------------------------------------------------------------------------- */

/* One link, in one direction or both; both nodes still see the others. */
static void links(struct sim *s, uint32_t a, uint32_t b)
{
    if (world_chance(s->world, 70))
        world_cut_link(s->world, a, b);
    else
        world_cut(s->world, a, b);
    later(s, some_time(s), heal, a, b);
}

/* All nodes lose their power and start one by one. */
static void power(struct sim *s, uint32_t a, uint32_t b)
{
    (void)a;
    (void)b;
    for (uint32_t i = 0; i < world_nodes(s->world); i++) {
        down(s, i, 0);
        later(s, world_random(s->world, 4000), up, i, 0);
    }
}

/* A node starts while another one stands still. */
static void starts(struct sim *s, uint32_t a, uint32_t b)
{
    down(s, a, 0);
    world_stall(s->world, b, 500 + (uint32_t)world_random(s->world, 3000));
    later(s, world_random(s->world, 500), up, a, 0);
}

static void stalls(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    world_stall(s->world, a, (uint32_t)some_time(s));
}

static void deaths(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    down(s, a, 0);
    later(s, some_time(s), up, a, 0);
}

static void stops(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    if (world_is_up(s->world, a))
        world_stop(s->world, a);
    later(s, 1500 + some_time(s), up, a, 0);
}

static void disks(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    s->faulty = true;
    world_disk_full(s->world, a, true);
    later(s, 100 + world_random(s->world, 4000), room, a, 0);
}

static void clocks(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    world_clock_jump(s->world, a, (int64_t)world_random(s->world, 7200000) - 3600000);
}

static void clock_correct(struct sim *s, uint32_t a, uint32_t b)
{
    (void)b;
    world_clock_jump(s->world, a, -s->plan->clock_error_ms);
    s->plan->clock_error_ms = 0;
}

/* One machine at a time boots with a wrong clock, which is corrected later. */
static void wrong_clocks(struct sim *s, uint32_t a, uint32_t b)
{
    static const int64_t hours[] = {-240, -2, 2, 9600};
    if (s->plan->clock_error_ms)
        return;
    down(s, a, b);
    s->plan->clock_error_ms = hours[world_random(s->world, array_len(hours))] * 3600 * 1000;
    world_clock_jump(s->world, a, s->plan->clock_error_ms);
    later(s, world_random(s->world, 2000), up, a, 0);
    later(s, 2000 + some_time(s), clock_correct, a, 0);
}

/* A client that goes there and back, or round, within a second. */
static void hops(struct sim *s, uint32_t a, uint32_t b)
{
    uint32_t client = (uint32_t)world_random(s->world, CLIENTS);
    (void)a;
    (void)b;
    for (unsigned i = 0; i < 3; i++)
        later(s, world_random(s->world, 1000), hop, client, 0);
}

static const struct {
    const char *name;
    deed what;
} words[WORDS] = {
    {"links", links}, {"power", power}, {"starts", starts}, {"stalls", stalls}, {"deaths", deaths},
    {"stops", stops}, {"disks", disks}, {"clocks", clocks}, {"hops", hops},     {"wrongclocks", wrong_clocks},
};

/* ---- the plan ------------------------------------------------------------------------------------- */

bool sim_plan(struct sim *s, const char *names)
{
    struct plan *p = s->plan = mem_zalloc(sizeof *p);
    while (*names) {
        size_t n = strcspn(names, ",");
        unsigned i = 0;
        while (i < WORDS && (strlen(words[i].name) != n || memcmp(words[i].name, names, n) != 0))
            i++;
        if (i == WORDS || p->chosen_n == WORDS)
            return false;
        p->chosen[p->chosen_n++] = i;
        names += n + (names[n] == ',');
    }
    s->publish_percent = 2;
    return p->chosen_n > 0;
}

void plan_turn(struct sim *s)
{
    struct plan *p = s->plan;
    uint64_t now = world_now_ms(s->world);
    for (unsigned i = 0; i < DUE_MAX; i++) {
        struct due d = p->due[i];
        if (!d.what || d.ms > now)
            continue;
        p->due[i].what = NULL;
        d.what(s, d.a, d.b);
    }
    if (now < p->next_ms)
        return;
    uint32_t nodes = world_nodes(s->world), a = (uint32_t)world_random(s->world, nodes);
    uint32_t b = (a + 1 + (uint32_t)world_random(s->world, nodes - 1)) % nodes;
    words[p->chosen[world_random(s->world, p->chosen_n)]].what(s, a, b);
    /* Often several at once, sometimes time to come to rest between. */
    p->next_ms = now + world_random(s->world, world_chance(s->world, 50) ? GAP_MS : 4 * GAP_MS);
}
