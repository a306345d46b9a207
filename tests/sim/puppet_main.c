/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/base/check.h"
#include "tests/sim/world_i.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* Three simulated nodes whose clients and faults are another program's: tests/chaos/simulated.py.
 *
 *     covey-sim-puppet SEED [trace]
 *
 * Standard input is a socket with a line for each order, see `orders`; nodes count from 0, K is the number of
 * a connection, and bytes are in hex. Only `run` and `look` are answered. Standard output gets the trace. */

enum { NODES = 3, SHARDS = 2, LINE_MAX_N = 1 << 16, WORDS_MAX = 4 };

struct puppet {
    struct world *world;
    FILE *out;
    bool has_told; /* something, since the last order to run */
    bool was_up[NODES];
    struct link_end {
        struct pipe_end *pipe; /* NULL: free */
        uint64_t number;
        struct wbuf connect; /* comes a step later: behind the end of the client's last connection */
        bool is_closed;      /* by the client: what it has written arrives before the end */
    } links[PIPES_MAX];
};

static struct puppet puppet; /* a log has no other way to it */

/* An order, its numbers, and its last word as it came. */
struct words {
    int64_t v[WORDS_MAX];
    const char *last;
};

static struct world_node *node_of(const struct words *o, unsigned i)
{
    CHECK(o->v[i] >= 0 && o->v[i] < NODES);
    return &puppet.world->nodes[o->v[i]];
}

/* ---- connections ---------------------------------------------------------------------------------- */

static struct link_end *link_find(uint64_t number)
{
    for (unsigned i = 0; i < PIPES_MAX; i++)
        if (puppet.links[i].number == number)
            return &puppet.links[i];
    return NULL;
}

static void hex_add(struct wbuf *b, const char *hex)
{
    for (; hex[0] && hex[1]; hex += 2) {
        const uint8_t byte = (uint8_t)strtoul((char[]){hex[0], hex[1], 0}, NULL, 16);
        wbuf_add(b, &byte, 1);
    }
}

static void end_tell(uint64_t number)
{
    fprintf(puppet.out, "end %llu\n", (unsigned long long)number);
    puppet.has_told = true;
}

/* K NODE CONNECT */
static void on_open(const struct words *o)
{
    struct world_node *n = node_of(o, 1);
    struct link_end *l = link_find(0);
    struct wbuf connect = {0};
    struct bytes id;
    char name[64];
    if (!world_is_up(puppet.world, n->number)) {
        end_tell((uint64_t)o->v[0]);
        return;
    }
    hex_add(&connect, o->last);
    CHECK(l && conn_peek(connect.p, connect.n, &n->settings, &id) == CONN_PEEK_ID);
    snprintf(name, sizeof name, "%.*s", (int)id.n, (const char *)id.p);
    *l = (struct link_end){
        .pipe = pipe_new(puppet.world, n->number, name), .number = (uint64_t)o->v[0], .connect = connect};
}

/* K BYTES */
static void on_send(const struct words *o)
{
    const struct link_end *l = link_find((uint64_t)o->v[0]);
    if (l)
        hex_add(&l->pipe->up, o->last);
}

/* K */
static void on_close(const struct words *o)
{
    struct link_end *l = link_find((uint64_t)o->v[0]);
    if (!l)
        return;
    wbuf_add(&l->pipe->held, l->pipe->up.p, l->pipe->up.n);
    l->pipe->up.n = 0;
    l->is_closed = true;
}

/* K. What it has written may be lost; a CONNECT that was not read is, as node/io sees to. */
static void on_drop(const struct words *o)
{
    const struct link_end *l = link_find((uint64_t)o->v[0]);
    if (!l)
        return;
    if (l->pipe->core.state == CONN_NEW)
        l->pipe->up.n = 0;
    pipe_drop(l->pipe);
}

static void link_turn(struct link_end *l)
{
    struct pipe_end *p = l->pipe;
    if (!p->is_gone)
        wbuf_add(&p->up, l->connect.p, l->connect.n);
    wbuf_free(&l->connect);
    if (p->down.n) {
        fprintf(puppet.out, "data %llu ", (unsigned long long)l->number);
        for (size_t i = 0; i < p->down.n; i++) {
            putc("0123456789abcdef"[p->down.p[i] >> 4], puppet.out);
            putc("0123456789abcdef"[p->down.p[i] & 15], puppet.out);
        }
        putc('\n', puppet.out);
        p->down.n = 0;
        puppet.has_told = true;
    }
    if (l->is_closed && (!p->held.n || p->core.read_paused))
        pipe_drop(p);
    if (p->is_open)
        return;
    end_tell(l->number);
    pipe_free(p);
    *l = (struct link_end){0};
}

/* ---- nodes ---------------------------------------------------------------------------------------- */

static void log_write(struct log_sink *sink, enum log_level level, const char *line, size_t n)
{
    const struct world_node *node = container_of(sink, struct world_node, log);
    world_trace(puppet.world, "%s: %.*s", node->name, (int)n, line);
    if (level >= LOG_NOTICE)
        fprintf(puppet.out, "log %u %.*s\n", node->number, (int)n, line);
}

static void node_turn(uint32_t i)
{
    const bool is_up = puppet.world->nodes[i].node != NULL;
    if (puppet.was_up[i] && !is_up) {
        fprintf(puppet.out, "down %u\n", i);
        puppet.has_told = true;
    }
    puppet.was_up[i] = is_up;
}

/* NODE */
static void on_start(const struct words *o)
{
    struct world_node *n = node_of(o, 0);
    n->stalled_until_ms = 0;
    world_up(puppet.world, n->number, WORLD_SAME_ADDRESS);
    puppet.was_up[n->number] = true;
}

/* NODE */
static void on_kill(const struct words *o)
{
    struct world_node *n = node_of(o, 0);
    if (n->node)
        world_kill(puppet.world, n->number);
    puppet.was_up[n->number] = false;
}

/* NODE */
static void on_stop(const struct words *o)
{
    if (world_is_up(puppet.world, node_of(o, 0)->number))
        world_stop(puppet.world, node_of(o, 0)->number);
}

/* NODE MILLISECONDS */
static void on_stall(const struct words *o)
{
    world_stall(puppet.world, node_of(o, 0)->number, (uint32_t)o->v[1]);
}

/* NODE 0|1 */
static void on_full(const struct words *o)
{
    world_disk_full(puppet.world, node_of(o, 0)->number, o->v[1] != 0);
}

/* NODE MILLISECONDS: so far is its clock ahead from now on. */
static void on_clock(const struct words *o)
{
    world_clock_jump(puppet.world, node_of(o, 0)->number, o->v[1] - node_of(o, 0)->clock_ms);
}

/* FROM TO PERCENT: less than all are lost between all nodes. */
static void on_lose(const struct words *o)
{
    if (o->v[2] == 100)
        world_cut(puppet.world, node_of(o, 0)->number, node_of(o, 1)->number);
    else
        world_lose(puppet.world, (unsigned)o->v[2]);
}

static void on_mend(const struct words *o)
{
    (void)o;
    world_heal(puppet.world);
    world_lose(puppet.world, 0);
}

/* ---- time ----------------------------------------------------------------------------------------- */

/* MILLISECONDS: until then, or until there is something to tell. The last line says what time it is. */
static void on_run(const struct words *o)
{
    struct world *w = puppet.world;
    do {
        world_step(w);
        for (uint32_t i = 0; i < NODES; i++)
            node_turn(i);
        for (unsigned i = 0; i < PIPES_MAX; i++)
            if (puppet.links[i].pipe)
                link_turn(&puppet.links[i]);
    } while (!puppet.has_told && w->now_ms < (uint64_t)o->v[0]);
    puppet.has_told = false;
    fprintf(puppet.out, "now %llu\n", (unsigned long long)w->now_ms);
    fflush(puppet.out);
}

/* Are all linked, and how many records of messages are on the disks? */
static void on_look(const struct words *o)
{
    const struct world *w = puppet.world;
    (void)o;
    fprintf(puppet.out, "seen %d", world_is_whole(w));
    for (uint32_t i = 0; i < NODES; i++)
        fprintf(puppet.out, " %llu %llu", (unsigned long long)store_count(w->nodes[i].store, STORE_QUEUE),
                (unsigned long long)store_count(w->nodes[i].store, STORE_HANDOFF));
    putc('\n', puppet.out);
    fflush(puppet.out);
}

/* A word for the trace. */
static void on_note(const struct words *o)
{
    world_trace(puppet.world, "%s", o->last);
}

static const struct {
    const char *name;
    void (*fn)(const struct words *o);
} orders[] = {
    {"send", on_send},   {"run", on_run},     {"open", on_open}, {"close", on_close}, {"drop", on_drop},
    {"start", on_start}, {"kill", on_kill},   {"stop", on_stop}, {"stall", on_stall}, {"full", on_full},
    {"lose", on_lose},   {"clock", on_clock}, {"mend", on_mend}, {"look", on_look},   {"note", on_note},
};

static void obey(char *line)
{
    struct words o = {.last = ""};
    char *rest, *word;
    const char *name = strtok_r(line, " \n", &rest);
    for (unsigned n = 0; n < WORDS_MAX && (word = strtok_r(NULL, " \n", &rest)); n++) {
        o.v[n] = strtoll(word, NULL, 10);
        o.last = word;
    }
    unsigned i = 0;
    while (name && i < array_len(orders) && strcmp(orders[i].name, name) != 0)
        i++;
    CHECK(name && i < array_len(orders));
    orders[i].fn(&o);
}

/* As SETTINGS in tests/chaos/world.py. */
static void mesh_tune(struct mesh_conf *c)
{
    c->members.probe_interval_ms = 250;
    c->members.probe_timeout_ms = 120;
    c->members.gossip_interval_ms = 100;
    c->members.push_pull_ms = 2000;
    c->ping_ms = 250;
    c->silent_ms = 700;
    c->forward_ms = 2000;
}

/* The seed says how fast the machines and their disks are. All nodes are down at first. */
static struct world *world_make(uint64_t seed, bool is_traced)
{
    static const uint32_t steps_ms[] = {1, 2, 4, 8}, commits_ms[] = {3, 10, 30};
    struct world *w = world_new(seed, NODES, SHARDS);
    w->mesh_tune = mesh_tune;
    w->step_ms = steps_ms[world_random(w, array_len(steps_ms))];
    w->commit_ms = commits_ms[world_random(w, array_len(commits_ms))];
    w->delay_ms = (uint32_t)world_random(w, 4);
    for (uint32_t i = 0; i < NODES; i++) {
        struct world_node *n = &w->nodes[i];
        world_down(w, i);
        snprintf(n->name, sizeof n->name, "covey@n%u", i + 1);
        n->settings.inflight_max = n->settings.receive_max = 32;
        n->log = (struct log_sink){.level = is_traced ? LOG_DEBUG : LOG_NOTICE, .write = log_write};
    }
    if (is_traced)
        world_trace_live(w);
    return w;
}

int main(int argc, char **argv)
{
    static char line[LINE_MAX_N];
    if (argc < 2) {
        fprintf(stderr, "This is for tests/chaos/run --simulated\n");
        return 2;
    }
    puppet.out = fdopen(dup(STDIN_FILENO), "w");
    CHECK(puppet.out != NULL);
    puppet.world = world_make(strtoull(argv[1], NULL, 10), argc > 2);
    while (fgets(line, sizeof line, stdin))
        obey(line);
    for (uint32_t i = 0; i < NODES; i++)
        world_node_drop(&puppet.world->nodes[i]);
    for (unsigned i = 0; i < PIPES_MAX; i++) {
        if (puppet.links[i].pipe)
            pipe_free(puppet.links[i].pipe);
        wbuf_free(&puppet.links[i].connect);
    }
    world_free(puppet.world);
    fclose(puppet.out);
    return 0;
}
