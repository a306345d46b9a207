/* SPDX-License-Identifier: Apache-2.0 */
/* Clients that keep to the standard, lose their connections, and come back at any node. Each checks what one
 * connection may see:
 *
 * - a session that was there is found again
 * - no packet id is used while it is open, and no more are open than the Receive Maximum
 * - no answer comes that is not due
 * - the broker ends no connection, unless its node ends or a node is cut off for TUNNEL_GRACE_MS */
#include "tests/sim/partitions/sim.h"

#include <stdio.h>
#include <stdlib.h>

enum { CONNACK = 2, PUBLISH, PUBACK, PUBREC, PUBREL, PUBCOMP, SUBACK = 9, DISCONNECT = 14 };
enum {
    RECEIVE_MAX = 4,
    IDS = 8,
    HANG_MS_MAX = 5000,
    MEETING_MS = 500,
    DELAY_S_MAX = 5,
    ALL_TOPICS = (1 << TOPICS) - 1
};

/* A message of the client's that is in flight. */
struct flight {
    uint16_t id;
    uint8_t awaits; /* PUBACK, PUBREC or PUBCOMP */
    bool is_repeated;
    uint32_t message, topic;
    uint32_t delay_s;
};

/* A message to the client that it has not finished on this connection. */
struct incoming {
    uint16_t id;
    uint8_t owes; /* PUBACK, PUBREC or PUBCOMP; 0: it waits for PUBREL */
    uint32_t message;
};

struct client {
    uint32_t number;
    char id[WIRE_ID_MAX]; /* empty: the broker assigns one */
    int version;
    struct pipe_end *pipe;
    uint64_t start;    /* of the pipe's node */
    uint64_t again_ms; /* of the next CONNECT */
    bool is_online, is_leaving, has_session, is_subscribed, awaits_suback;
    bool awaits_meeting; /* it has subscribed during a fault, and is owed messages when all nodes have met */
    bool is_local;       /* the connection began before the partitions */
    uint64_t subscribe_ms;
    uint64_t hangs_until_ms; /* a worker acknowledges nothing until then */
    uint32_t session, will;
    uint16_t last_id;
    struct flight flights[WINDOW];
    uint32_t flights_n;
    struct incoming incoming[RECEIVE_MAX + IDS];
    uint32_t incoming_n;
    uint8_t received[65536 / 8]; /* QoS 2 ids that wait for PUBREL */
};

static struct client clients[CLIENTS];
static bool is_publishing;

enum role client_role(uint32_t client)
{
    static const enum role roles[CLIENTS] = {
        PUBLISHER,        PUBLISHER, PUBLISHER, CLEAN_PUBLISHER, SUBSCRIBER,   SUBSCRIBER, LATE_SUBSCRIBER,
        CLEAN_SUBSCRIBER, WORKER,    WORKER,    WILL_WATCHER,    CLEAN_WORKER, SUBSCRIBER};
    return roles[client];
}

static bool is_clean(const struct client *c)
{
    return client_role(c->number) == CLEAN_PUBLISHER || client_role(c->number) == CLEAN_SUBSCRIBER ||
           client_role(c->number) == CLEAN_WORKER;
}

/* A QoS 2 job would end with the session of a clean worker [MQTT-4.8.2-5]. */
static unsigned qos_of(const struct client *c)
{
    return client_role(c->number) == CLEAN_WORKER ? 1 : 2;
}

static bool has_will(const struct client *c)
{
    return !run.has_imports && (client_role(c->number) == PUBLISHER || client_role(c->number) == SUBSCRIBER);
}

void clients_init(void)
{
    memset(clients, 0, sizeof clients);
    is_publishing = false;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        clients[i].number = i;
        clients[i].version = client_role(i) == CLEAN_PUBLISHER || world_chance(run.world, 60) ? 5 : 4;
        snprintf(clients[i].id, sizeof clients[i].id, "c%u-%u", i, (unsigned)world_random(run.world, 1000));
    }
}

void clients_drop_ids(void)
{
    for (struct client *c = clients; c < clients + CLIENTS; c++)
        if (is_clean(c) || c->version == 5)
            c->id[0] = 0;
}

void clients_fini(void)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        if (clients[i].pipe)
            pipe_free(clients[i].pipe);
}

void clients_start_publishing(void)
{
    is_publishing = true;
}

/* ---- sending ---- */

static void flight_send(struct client *c, const struct flight *f)
{
    char topic[40];
    const int at = f->delay_s ? snprintf(topic, sizeof topic, "$delayed/%u/", f->delay_s) : 0;
    snprintf(topic + at, sizeof topic - (size_t)at, "t/%u", f->topic);
    unsigned qos = !f->awaits ? 0 : f->awaits == PUBACK ? 1 : 2;
    world_trace(run.world, "client %u sends %s %u, id %u, QoS %u", c->number,
                f->awaits == PUBCOMP ? "PUBREL" : "message", f->message, f->id, qos);
    if (f->awaits == PUBCOMP)
        wire_ack(&c->pipe->up, PUBREL, f->id);
    else
        wire_publish(&c->pipe->up, c->version, topic, payload_text(f->message), qos, false, f->is_repeated,
                     f->id);
}

static struct flight *flight_find(struct client *c, uint16_t id)
{
    for (uint32_t i = 0; i < c->flights_n; i++)
        if (c->flights[i].id == id)
            return &c->flights[i];
    return NULL;
}

/* Few ids, so that each is soon used again. */
static void publish(struct client *c)
{
    static const uint8_t awaits[] = {0, PUBACK, PUBACK, PUBREC, PUBREC};
    struct flight f = {.awaits = awaits[world_random(run.world, sizeof awaits)],
                       .topic = (uint32_t)world_random(run.world, TOPICS)};
    do
        f.id = c->last_id = (uint16_t)(c->last_id % IDS + 1);
    while (flight_find(c, f.id));
    f.message = judge_published(c->number, c->session, f.topic,
                                !f.awaits            ? 0
                                : f.awaits == PUBACK ? 1
                                                     : 2,
                                c->is_local);
    if (run.has_mirrors && f.awaits && world_chance(run.world, 30)) {
        f.delay_s = 1 + (uint32_t)world_random(run.world, DELAY_S_MAX);
        judge_delayed(f.message, f.delay_s * 1000);
    }
    flight_send(c, &f);
    if (f.awaits)
        c->flights[c->flights_n++] = f;
    else if (run.has_only_handovers)
        judge_acked(f.message);
}

static uint32_t topics_of(const struct client *c)
{
    return client_role(c->number) == WILL_WATCHER ? 0 : c->number == CLIENTS - 1 ? 1 : ALL_TOPICS;
}

static void subscribe(struct client *c)
{
    const char *filter = client_role(c->number) == WILL_WATCHER ? "will"
                         : client_is_worker(c->number)          ? "$share/g/t/#"
                         : topics_of(c) == ALL_TOPICS           ? "t/#"
                                                                : "t/0";
    world_trace(run.world, "client %u subscribes", c->number);
    wire_subscribe(&c->pipe->up, c->version, 100, filter, qos_of(c));
    c->awaits_suback = true;
    c->subscribe_ms = run.world->now_ms;
}

static bool wants_subscription(const struct client *c)
{
    enum role role = client_role(c->number);
    return !c->is_subscribed && role != PUBLISHER && role != CLEAN_PUBLISHER &&
           (role != CLEAN_WORKER || !run.has_imports) && (role != LATE_SUBSCRIBER || is_publishing);
}

/* Acknowledgements of each kind leave in the order of their messages. */
static void acknowledge(struct client *c)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < c->incoming_n; i++) {
        struct incoming in = c->incoming[i];
        if (in.owes)
            wire_ack(&c->pipe->up, in.owes, in.id);
        if (client_is_worker(c->number) && (in.owes == PUBACK || in.owes == PUBREC))
            judge_done(in.message);
        if (!in.owes || in.owes == PUBREC)
            c->incoming[kept++] = (struct incoming){.id = in.id};
    }
    c->incoming_n = kept;
}

/* ---- receiving ---- */

static struct incoming *incoming_find(struct client *c, uint16_t id)
{
    for (uint32_t i = 0; i < c->incoming_n; i++)
        if (c->incoming[i].id == id)
            return &c->incoming[i];
    return NULL;
}

static void incoming_add(struct client *c, uint16_t id, uint8_t owes, uint32_t message)
{
    if (c->incoming_n == array_len(c->incoming))
        finding("client %u has more messages in flight than the broker's own limit", c->number);
    c->incoming[c->incoming_n++] = (struct incoming){id, owes, message};
}

static void on_publish(struct client *c, const struct wire_packet *p)
{
    const uint32_t number = (uint32_t)strtoul(p->payload, NULL, 10);
    bool is_repeated = p->qos == 2 && c->received[p->id / 8] >> p->id % 8 & 1;
    if (p->qos && incoming_find(c, p->id))
        finding("client %u has got packet id %u while it is open", c->number, p->id);
    if (p->qos && c->version == 5 && c->incoming_n >= RECEIVE_MAX)
        finding("client %u has more messages in flight than its Receive Maximum", c->number);
    if (p->qos)
        incoming_add(c, p->id, p->qos == 1 ? PUBACK : PUBREC, number);
    c->received[p->id / 8] |= (uint8_t)((p->qos == 2) << p->id % 8);
    if (client_role(c->number) != WILL_WATCHER)
        payload_check(number, p->payload_hash);
    if (client_role(c->number) == WILL_WATCHER)
        judge_will_received(number, p->id);
    else if (!is_repeated)
        judge_received(c->number, number, p->qos);
}

static void on_pubrel(struct client *c, uint16_t id)
{
    struct incoming *in = incoming_find(c, id);
    if (in && in->owes)
        finding("client %u has got a PUBREL for id %u that is not due", c->number, id);
    c->received[id / 8] &= (uint8_t) ~(1u << id % 8);
    if (in)
        in->owes = PUBCOMP;
    else /* its message came on an earlier connection */
        incoming_add(c, id, PUBCOMP, 0);
}

static void on_answer(struct client *c, const struct wire_packet *p)
{
    struct flight *f = flight_find(c, p->id);
    if (!f || f->awaits != p->type)
        finding("client %u has got an answer of type %u for id %u that is not due", c->number, p->type,
                p->id);
    bool may_fail = p->type == PUBCOMP ? f->is_repeated
                    : c->is_local
                        ? !judge_is_exact(f->message) || is_clean(c)
                        : (is_clean(c) && run.faults > FAULTS_LEADERS) || judge_has_forked(c->number);
    if (p->code >= 0x80 && !may_fail)
        finding("client %u has got code 0x%02x for message %u", c->number, p->code, f->message);
    if (f == c->flights)
        progress_answered(c->number);
    if (p->type != PUBCOMP && p->code < 0x80)
        judge_acked(f->message);
    if (p->type == PUBREC && p->code < 0x80) {
        f->awaits = PUBCOMP;
        f->is_repeated = false;
        flight_send(c, f);
        return;
    }
    memmove(f, f + 1, (size_t)(c->flights + --c->flights_n - f) * sizeof *f);
}

static void session_forget(struct client *c)
{
    c->session++;
    c->flights_n = 0;
    c->is_subscribed = c->awaits_meeting = false;
    memset(c->received, 0, sizeof c->received);
}

static void on_connack(struct client *c, const struct wire_packet *p)
{
    if (p->code && !is_clean(c))
        progress_refused(c->number, c->pipe->node);
    if (p->code) /* the broker closes the connection */
        return;
    progress_answered(c->number);
    if (!c->id[0] && !is_clean(c)) /* without it, the client would not find its session */
        memcpy(c->id, p->assigned_id, sizeof c->id);
    if (judge_has_forked(c->number) && !p->session_present)
        session_forget(c);
    else if (c->has_session && !p->session_present)
        finding("client %u has not found its session", c->number);
    c->has_session = !is_clean(c);
    c->is_online = true;
    for (uint32_t i = 0; i < c->flights_n; i++) {
        c->flights[i].is_repeated = true;
        judge_repeated(c->flights[i].message);
        flight_send(c, &c->flights[i]);
    }
}

static void on_suback(struct client *c, const struct wire_packet *p)
{
    if (!c->awaits_suback || p->code != qos_of(c))
        finding("client %u has got a SUBACK with code %u that is not due", c->number, p->code);
    c->awaits_suback = false;
    c->is_subscribed = true;
    /* A node that the SUBACK has not reached in time may not know the subscription. */
    bool is_known = run.troubled_ms < c->subscribe_ms;
    if (client_role(c->number) == CLEAN_WORKER) /* the jobs are owed to the persistent members */
        return;
    if (is_known)
        judge_subscribed(c->number, topics_of(c));
    else if (!is_publishing && !is_clean(c))
        c->is_subscribed = false;
    else
        c->awaits_meeting = true;
    if (c->awaits_meeting)
        judge_not_owed(c->number, topics_of(c), UNJUDGED_SUBSCRIPTION);
}

static void on_packet(struct client *c, const struct wire_packet *p)
{
    world_trace(run.world, "client %u gets type %u, id %u, code 0x%02x, QoS %u%s %s", c->number, p->type,
                p->id, p->code, p->qos, p->dup ? ", DUP" : "", p->payload);
    if (c->is_online == (p->type == CONNACK))
        finding("client %u has got a packet of type %u %s its CONNACK", c->number, p->type,
                c->is_online ? "behind" : "before");
    if (p->type == CONNACK)
        on_connack(c, p);
    else if (p->type == PUBLISH)
        on_publish(c, p);
    else if (p->type == PUBREL)
        on_pubrel(c, p->id);
    else if (p->type == SUBACK)
        on_suback(c, p);
    else if (p->type != DISCONNECT)
        on_answer(c, p);
}

/* ---- connections ---- */

static void connect(struct client *c)
{
    struct world *w = run.world;
    uint32_t node = (uint32_t)world_random(w, w->nodes_n);
    char will[16];
    c->is_local = run.stage == STAGE_LOCAL;
    if (c->is_local && !run.is_growing) /* a local session does not follow its client */
        node = c->number % w->nodes_n;
    else if (c->is_local && !is_clean(c))
        node = 0;
    if (!world_is_up(w, node) || w->now_ms < w->nodes[node].stalled_until_ms)
        return;
    c->will = has_will(c) ? judge_will_new(c->number) : 0;
    snprintf(will, sizeof will, "%u", c->will);
    world_trace(w, "client %u CONNECTS to node %u, will %s, partition %u", c->number, node, will,
                node_partition(w->nodes[node].node, bytes_str(c->id)));
    c->pipe = pipe_new(w, node, c->id);
    c->start = w->nodes[node].starts;
    wire_connect(&c->pipe->up, &(struct wire_connect){.version = c->version,
                                                      .clean = is_clean(c),
                                                      .id = c->id,
                                                      .expiry_s = is_clean(c) ? 0 : 100000,
                                                      .receive_max = RECEIVE_MAX,
                                                      .will_topic = has_will(c) ? "will" : NULL,
                                                      .will_payload = will});
    run.totals.connections++;
}

static void hang_up(struct client *c)
{
    world_trace(run.world, "client %u is OFFLINE", c->number);
    if (has_will(c) && c->is_online && !c->is_leaving)
        judge_will_fate(c->will, WILL_DUE);
    pipe_free(c->pipe);
    c->pipe = NULL;
    c->is_online = c->is_leaving = c->awaits_suback = false;
    c->incoming_n = 0;
    const uint64_t pause_ms = world_random(run.world, world_chance(run.world, 20) ? 3000 : 30);
    c->again_ms = run.world->now_ms + pause_ms;
    progress_pauses(c->number, pause_ms);
    if (client_role(c->number) == CLEAN_SUBSCRIBER)
        judge_session_ended(c->number);
    if (is_clean(c))
        session_forget(c);
}

/* The broker disconnects a worker that acknowledges nothing for twice the ack_timeout: because it hangs,
 * because of a fault, or because it does not read. */
static bool is_stuck_worker(const struct client *c)
{
    const struct pipe_end *p = c->pipe;
    const struct backlog_settings *set = &run.world->nodes[p->node].settings.backlogs;
    const uint64_t now_ms = run.world->now_ms;
    if (!client_is_worker(c->number) || !set->groups_n)
        return false;
    return now_ms < c->hangs_until_ms + 1000 || now_ms < run.troubled_ms + 1000 ||
           (now_ms < p->stalled_until_ms + 1000 &&
            p->stalled_until_ms - p->stalled_since_ms >= 2 * set->groups->ack_timeout_ms);
}

static void on_closed(struct client *c)
{
    const struct world *w = run.world;
    const uint32_t node = c->pipe->node;
    bool is_excused =
        !world_is_up(w, node) || w->nodes[node].starts != c->start || w->now_ms < run.outage_until_ms ||
        (c->is_local && !is_clean(c) && run.stage != STAGE_LOCAL) || judge_has_forked(c->number);
    if (c->is_leaving && !is_excused && has_will(c))
        judge_will_fate(c->will, WILL_FORBIDDEN);
    if (c->is_online && !c->is_leaving && !is_excused && !is_stuck_worker(c))
        finding("the connection of client %u was closed", c->number);
    hang_up(c);
}

static void act(struct client *c)
{
    struct world *w = run.world;
    const enum role role = client_role(c->number);
    /* In the local stage some are slow, so that they have a backlog and messages in flight. */
    if (w->now_ms >= c->hangs_until_ms &&
        world_chance(w, run.stage == STAGE_LOCAL && is_publishing && c->number % 2 ? 2 : 40))
        acknowledge(c);
    if (c->awaits_meeting && world_is_whole(w) && w->now_ms >= run.troubled_ms + MEETING_MS) {
        c->awaits_meeting = false;
        judge_subscribed(c->number, topics_of(c));
    }
    if (wants_subscription(c) && !c->awaits_suback && world_chance(w, role == LATE_SUBSCRIBER ? 1 : 100))
        subscribe(c);
    if (!is_publishing || run.is_ending)
        return;
    if ((role == PUBLISHER || role == CLEAN_PUBLISHER) && c->flights_n < WINDOW && world_chance(w, 10))
        publish(c);
    if (client_is_worker(c->number) && !world_random(w, 800))
        c->hangs_until_ms = w->now_ms + world_random(w, HANG_MS_MAX);
    if (role == CLEAN_SUBSCRIBER || run.has_only_handovers || world_random(w, 600))
        return;
    progress_answered(c->number);
    if (world_chance(w, 50)) {
        hang_up(c);
        return;
    }
    world_trace(w, "client %u sends DISCONNECT", c->number);
    wire_disconnect(&c->pipe->up);
    c->is_leaving = true;
}

void clients_step(void)
{
    for (struct client *c = clients; c < clients + CLIENTS; c++) {
        struct wire_packet p;
        if (!c->pipe && run.world->now_ms >= c->again_ms)
            connect(c);
        if (!c->pipe)
            continue;
        if (run.world->serves && !is_clean(c) && !judge_has_forked(c->number) &&
            world_session(run.world, c->pipe->node, c->id))
            judge_forked(c->number);
        while (wire_take(&c->pipe->down, c->version, &p))
            if (!c->is_leaving)
                on_packet(c, &p);
        if (!is_clean(c) && !c->is_leaving && (!c->is_online || c->flights_n))
            progress_waits(c->number, c->pipe->node);
        if (c->pipe->broker_ended)
            on_closed(c);
        else if (c->is_online && !c->is_leaving)
            act(c);
    }
}

bool clients_are_settled(void)
{
    for (const struct client *c = clients; c < clients + CLIENTS; c++)
        if (!c->is_online || c->is_leaving || c->flights_n || c->incoming_n || wants_subscription(c))
            return false;
    return true;
}
