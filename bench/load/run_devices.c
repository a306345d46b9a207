/* SPDX-License-Identifier: Apache-2.0 */
/*
 * A backend sends commands with QoS 1 to a fleet at a steady pace. The devices have wills and answer late, as
 * over a mobile network, or are away. So unlike with quick subscribers, a broker has to store what it
 * acknowledges. In the end some of the absent devices return, and must find all their messages.
 */
#include "bench/load/scenario.h"

#include "bench/load/client.h"
#include "bench/load/clock.h"
#include "bench/load/die.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { AT_ONCE = 64, RETURNING = 20, PORTS_MAX = 16, IDS = 1 << 16, LATE_MAX = 1 << 20 };

struct device {
    struct client client; /* first: callbacks get here by a cast */
    struct fleet *fleet;
    uint32_t sent, received;
    bool awaits_broadcast;
};

struct backend {
    struct client client;
    struct fleet *fleet;
    uint16_t id;
    uint64_t sent_ns[IDS]; /* by packet id */
};

struct late_ack {
    uint64_t due_ns;
    struct client *client;
    uint16_t id;
};

/* The head of a payload. */
struct command {
    uint64_t sent_ns;
    uint32_t device, number;
};

struct fleet {
    struct bench *bench;
    struct device *devices;   /* the connected ones first */
    struct backend *backends; /* the last one sends the broadcast */
    uint32_t online, count, backend_count;
    uint16_t ports[PORTS_MAX];
    uint32_t port_count;
    struct late_ack *late; /* a ring */
    uint64_t late_first, late_end;
    uint64_t sent, acked, owed; /* owed: to connected devices, and not yet received */
    struct hist acks;
    uint64_t broadcast_ns; /* until its PUBACK */
};

static void device_on_publish(struct client *c, const struct wire_publish *m)
{
    struct device *d = (struct device *)(void *)c;
    struct fleet *f = d->fleet;
    struct verdict *v = &c->bench->verdict;
    struct command command;
    const uint64_t now_ns = clock_now_ns();
    if (f->late_end - f->late_first == LATE_MAX)
        die("too many acknowledgements wait");
    f->late[f->late_end++ % LATE_MAX] =
        (struct late_ack){now_ns + (uint64_t)c->bench->opts.ack_ms * 1000000u, c, m->id};
    if (d->awaits_broadcast && m->payload_len == c->bench->opts.broadcast_bytes) {
        d->awaits_broadcast = false;
        f->owed--;
        return;
    }
    if (m->payload_len != c->bench->opts.payload_bytes || m->qos != 1) {
        v->corrupt++;
        return;
    }
    memcpy(&command, m->payload, sizeof(command));
    v->misrouted += command.device != c->index;
    v->gaps += command.number > d->received;
    v->repeats += command.number < d->received;
    f->owed -= command.number >= d->received;
    d->received = command.number + 1;
    if (c->index < f->online)
        hist_add(&c->bench->latency, now_ns - command.sent_ns);
}

static void backend_on_acked(struct client *c, uint16_t id)
{
    struct backend *b = (struct backend *)(void *)c;
    const uint64_t took_ns = clock_now_ns() - b->sent_ns[id];
    b->fleet->acked++;
    if (c->index == b->fleet->backend_count)
        b->fleet->broadcast_ns = took_ns;
    else
        hist_add(&b->fleet->acks, took_ns);
}

static const struct client_ops device_ops = {
    .on_publish = device_on_publish, .has_will = true, .acks_late = true};
static const struct client_ops backend_ops = {.on_acked = backend_on_acked};

/* ---- coming and going ---- */

static void ports_read(struct fleet *f)
{
    for (const char *at = f->bench->opts.ports; at && *at && f->port_count < PORTS_MAX; at += *at == ',') {
        char *end;
        f->ports[f->port_count++] = (uint16_t)strtoul(at, &end, 10);
        if (end == at)
            die("--ports must be numbers with commas between");
        at = end;
    }
    if (!f->port_count)
        f->ports[f->port_count++] = (uint16_t)f->bench->opts.port;
}

static void node_open(struct fleet *f, struct client *c, const struct client_ops *ops, uint32_t index)
{
    const bool is_device = ops == &device_ops;
    f->bench->net.addr.sin_port = htons(f->ports[index % f->port_count]);
    client_open(c, f->bench, ops, is_device ? "device" : "backend", index,
                !is_device || !f->bench->opts.persistent);
}

static void devices_subscribe(struct fleet *f, uint32_t first, uint32_t count)
{
    struct client *all[AT_ONCE];
    char filter[64];
    for (uint32_t i = 0; i < count; i++) {
        f->devices[first + i].fleet = f;
        node_open(f, all[i] = &f->devices[first + i].client, &device_ops, first + i);
    }
    clients_settle(f->bench, all, count);
    for (uint32_t i = 0; i < count; i++) {
        snprintf(filter, sizeof(filter), "devices/%u/command", first + i);
        client_subscribe(all[i], filter, 1);
        if (first + i >= f->online && f->bench->opts.broadcast_bytes)
            client_subscribe(all[i], "firmware", 1);
    }
    clients_settle(f->bench, all, count);
    for (uint32_t i = 0; i < count; i++)
        if (first + i >= f->online)
            client_close(all[i]);
}

static void fleet_open(struct fleet *f)
{
    ports_read(f);
    for (uint32_t first = 0; first < f->count; first += AT_ONCE)
        devices_subscribe(f, first, f->count - first < AT_ONCE ? f->count - first : AT_ONCE);
    for (uint32_t i = 0; i <= f->backend_count; i++) {
        struct client *c = &f->backends[i].client;
        f->backends[i].fleet = f;
        node_open(f, c, &backend_ops, i);
        clients_settle(f->bench, &c, 1);
    }
}

/* ---- traffic ---- */

/* Returns where the payload is. */
static uint8_t *backend_send(struct backend *b, const char *name, uint32_t bytes)
{
    struct client *c = &b->client;
    char topic[256];
    snprintf(topic, sizeof(topic), "%s%s", c->bench->opts.prefix, name);
    uint8_t *out = conn_reserve(&c->conn, WIRE_OVERHEAD + sizeof(topic) + bytes);
    const struct wire_layout at = wire_publish(out, c->version, 1 << 1, topic, bytes);
    b->id = (uint16_t)(b->id % (IDS - 1) + 1);
    b->sent_ns[b->id] = clock_now_ns();
    b->fleet->sent++;
    wire_put16(out + at.id_at, b->id);
    conn_commit(&c->conn, at.len);
    return out + at.payload_at;
}

/* A device gets all its commands from one backend, and so in order. */
static void command_send(struct fleet *f, uint32_t device)
{
    char topic[64];
    const struct command command = {clock_now_ns(), device, f->devices[device].sent++};
    snprintf(topic, sizeof(topic), "devices/%u/command", device);
    memcpy(
        backend_send(&f->backends[device % f->backend_count], topic, (uint32_t)f->bench->opts.payload_bytes),
        &command, sizeof(command));
    f->owed += device < f->online;
}

static void late_acks_send(struct fleet *f)
{
    for (const uint64_t now_ns = clock_now_ns();
         f->late_first < f->late_end && f->late[f->late_first % LATE_MAX].due_ns <= now_ns; f->late_first++) {
        const struct late_ack *ack = &f->late[f->late_first % LATE_MAX];
        if (ack->client->is_up)
            client_ack(ack->client, ack->id);
    }
}

static int fleet_is_done(void *arg)
{
    struct fleet *f = arg;
    late_acks_send(f);
    return (f->acked == f->sent && !f->owed && f->late_first == f->late_end) || f->bench->verdict.closed;
}

static void fleet_drain(struct fleet *f)
{
    if (!bench_until(f->bench, fleet_is_done, f, (uint64_t)f->bench->opts.timeout_ms * 1000000u))
        f->bench->verdict.missing += f->sent - f->acked + f->owed;
    net_flush(&f->bench->net);
}

/* Returns the number of commands. */
static uint64_t fleet_run(struct fleet *f, uint64_t ms, bool has_broadcast)
{
    struct bench *b = f->bench;
    const uint64_t gap_ns = 1000000000u / opts_or(b->opts.rate, 2000), began_ns = clock_now_ns();
    const uint64_t count = ms * 1000000u / gap_ns;
    const uint32_t addressed = f->count < b->opts.topics ? f->count : (uint32_t)b->opts.topics;
    uint64_t random = (uint64_t)b->opts.seed, n = 0;
    while (n < count && !b->verdict.closed) {
        const uint64_t now_ns = clock_now_ns();
        for (; n < count && began_ns + n * gap_ns <= now_ns; n++) {
            random = random * 6364136223846793005u + 1442695040888963407u;
            command_send(f, (uint32_t)((random >> 32) % addressed));
            if (n == count / 2 && has_broadcast)
                backend_send(&f->backends[f->backend_count], "firmware", (uint32_t)b->opts.broadcast_bytes);
        }
        late_acks_send(f);
        net_flush(&b->net);
        net_wait(&b->net, began_ns + n * gap_ns > now_ns ? began_ns + n * gap_ns - now_ns : 0);
    }
    fleet_drain(f);
    return n;
}

static void absent_return(struct fleet *f)
{
    for (uint32_t i = f->online; i < f->count && i < f->online + RETURNING; i++) {
        struct device *d = &f->devices[i];
        d->awaits_broadcast = f->bench->opts.broadcast_bytes != 0;
        f->owed += d->sent + d->awaits_broadcast;
        node_open(f, &d->client, &device_ops, i);
    }
    fleet_drain(f);
}

void run_devices(struct bench *b)
{
    struct fleet *f = die_calloc(1, sizeof(*f));
    struct broker_usage from, to;
    *f = (struct fleet){.bench = b,
                        .online = opts_or(b->opts.subs, b->opts.offline ? 0 : 1000),
                        .backend_count = opts_or(b->opts.pubs, 10)};
    if (b->opts.offline && !b->opts.persistent)
        die("--offline needs --persistent");
    f->count = f->online + (uint32_t)b->opts.offline;
    f->devices = die_calloc(f->count, sizeof(*f->devices));
    f->backends = die_calloc(f->backend_count + 1, sizeof(*f->backends));
    f->late = die_calloc(LATE_MAX, sizeof(*f->late));
    fleet_open(f);
    fleet_run(f, (uint64_t)b->opts.warmup_ms, false);
    f->acks = b->latency = (struct hist){0};

    broker_usage_get((pid_t)b->opts.pid, &from);
    broker_usage_add_trailing((pid_t)b->opts.pid, &from);
    from.wall_ns = clock_now_ns();
    const uint64_t count = fleet_run(f, (uint64_t)b->opts.seconds_ms, b->opts.broadcast_bytes != 0);
    broker_usage_get((pid_t)b->opts.pid, &to);
    broker_usage_add_trailing((pid_t)b->opts.pid, &to);
    report_usage(&b->report, "", count, &from, &to);
    report_latency(&b->report, &b->latency);
    report_add(&b->report, "ack_p50_us", (double)hist_percentile(&f->acks, 5000) / 1e3);
    report_add(&b->report, "ack_p99_us", (double)hist_percentile(&f->acks, 9900) / 1e3);
    report_add(&b->report, "ack_max_us", (double)f->acks.max / 1e3);
    report_add(&b->report, "broadcast_us", (double)f->broadcast_ns / 1e3);

    if (!b->verdict.closed && !b->verdict.missing)
        absent_return(f);
    for (uint32_t i = 0; i < f->count; i++)
        client_close(&f->devices[i].client);
    for (uint32_t i = 0; i <= f->backend_count; i++)
        client_close(&f->backends[i].client);
    free(f->late);
    free(f->backends);
    free(f->devices);
    free(f);
}
