/* SPDX-License-Identifier: Apache-2.0 */
/* The promises about messages and wills. No fault excuses any of them:
 *
 * - an acknowledged message reaches each persistent subscriber; and a member of the shared subscription
 *   acknowledges it, though members hang and leave
 * - a QoS 2 message reaches none of them twice
 * - the messages of one publisher and QoS first arrive in their order
 * - a will is published once if its connection was lost, and never after a DISCONNECT that was answered
 * - at rest, no outbox and no queue has a row, and no queue counts a message
 * - a link that only breaks doubles no QoS 1 message either
 * - a handover doubles no message to a plain subscriber, and loses none with QoS 0
 * - an acknowledged delayed message comes, and not early; with QoS 2 once
 * - the request of an acknowledged message reaches the server, and at rest no mirror has a row
 * - a session that is imported under faults may get or send a message twice or out of order, but loses none
 *
 * A clean subscriber is owed each message, unless a node dies or counts as dead before it has arrived. It
 * gets a delayed one only once in runs in which no node ends. With `serve`, nothing is owed to or by a client
 * after it has had a local session. All that is not judged is counted. */
#include "tests/sim/partitions/sim.h"

#include <stdio.h>

struct message {
    uint8_t client, topic, qos;
    bool is_acked, is_exact, is_repeated;
    bool is_done, has_worker; /* as a job: a worker has acknowledged it; one has got it with QoS 2 */
    bool is_local;            /* its publisher had a local session */
    bool is_forked;           /* its publisher has had a local session beside its stored one */
    bool is_requested;
    uint64_t sent_ms;
    uint64_t due_ms; /* 0: it is not delayed */
    uint32_t session;
    uint32_t owed, received;           /* clients, a bit each */
    uint32_t unjudged[UNJUDGED_KINDS]; /* likewise */
};

struct will {
    enum will_fate fate;
    uint8_t client;
    uint16_t packet_id; /* with which it has come; 0: it has not */
};

static struct {
    struct message messages[MESSAGES_MAX];
    uint32_t messages_n;
    uint32_t before_death_n; /* so many were published until world_death_ms() */
    uint32_t topics[CLIENTS];
    uint32_t topics_unjudged[UNJUDGED_KINDS][CLIENTS];
    uint32_t forked;                      /* clients, a bit each */
    uint32_t newest[CLIENTS][CLIENTS][3]; /* by subscriber, publisher and QoS: number + 1 */
    struct will wills[CONNECTIONS_MAX];
    uint32_t wills_n;
} judge;

void judge_init(void)
{
    memset(&judge, 0, sizeof judge);
}

static uint32_t workers(void)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < CLIENTS; i++)
        bits |= (uint32_t)client_is_worker(i) << i;
    return bits;
}

/* A shared subscription is judged as a whole, so one member with a local session excuses it. */
static void fork_apply(struct message *m)
{
    const uint32_t subscribers = judge.forked | (judge.forked & workers() ? workers() : 0);
    const uint32_t excused =
        m->owed & (judge_has_forked(m->client) && !m->is_acked ? UINT32_MAX : subscribers & ~m->received);
    m->unjudged[UNJUDGED_LOCAL] |= excused;
    m->owed &= ~excused;
    m->is_forked |= judge_has_forked(m->client) && !m->is_acked;
}

bool judge_has_forked(uint32_t client)
{
    return judge.forked >> client & 1;
}

void judge_forked(uint32_t client)
{
    world_trace(run.world, "client %u has a LOCAL session", client);
    judge.forked |= 1u << client;
    for (uint32_t i = 0; i < judge.messages_n; i++)
        fork_apply(&judge.messages[i]);
}

uint32_t judge_published(uint32_t client, uint32_t session, uint32_t topic, unsigned qos, bool is_local)
{
    CHECK(judge.messages_n < MESSAGES_MAX);
    struct message *m = &judge.messages[judge.messages_n];
    *m = (struct message){
        .client = (uint8_t)client, .topic = (uint8_t)topic, .qos = (uint8_t)qos, .session = session};
    m->sent_ms = run.world->now_ms;
    m->is_local = is_local;
    m->is_exact = run.stage != STAGE_IMPORTING || run.is_growing;
    for (uint32_t i = 0; i < CLIENTS; i++) {
        m->owed |= (judge.topics[i] >> topic & 1) << i;
        for (unsigned why = 0; why < UNJUDGED_KINDS; why++)
            m->unjudged[why] |= ((judge.topics_unjudged[why][i] & ~judge.topics[i]) >> topic & 1) << i;
    }
    m->owed &= qos ? UINT32_MAX : ~workers(); /* a worker that hangs takes no QoS 0 */
    fork_apply(m);
    return judge.messages_n++;
}

uint32_t judge_messages(void)
{
    return judge.messages_n;
}

struct published judge_message(uint32_t message)
{
    const struct message *m = &judge.messages[message];
    return (struct published){m->client, m->session, m->topic, m->qos, m->is_acked};
}

void judge_delayed(uint32_t message, uint32_t ms)
{
    judge.messages[message].due_ms = run.world->now_ms + ms;
}

void judge_requested(uint32_t message)
{
    if (message >= judge.messages_n)
        finding("the server has got message %u, which nobody has published", message);
    struct message *m = &judge.messages[message];
    if (m->is_requested && client_role(m->client) == CLEAN_PUBLISHER && run.faults < FAULTS_NODES)
        finding("the server has got message %u twice", message);
    m->is_requested = true;
}

static void delayed_received(uint32_t client, uint32_t message, bool is_first)
{
    const struct message *m = &judge.messages[message];
    if (run.world->now_ms < m->due_ms)
        finding("client %u has got the delayed message %u too early", client, message);
    if (!is_first && m->qos == 2 && (client_role(client) != CLEAN_SUBSCRIBER || run.faults < FAULTS_NODES))
        finding("client %u has got the delayed message %u twice", client, message);
}

void judge_on_founding(void)
{
    for (uint32_t i = 0; i < judge.messages_n; i++)
        judge.messages[i].is_exact = judge.messages[i].is_acked || run.is_growing;
}

bool judge_is_exact(uint32_t message)
{
    return judge.messages[message].is_exact;
}

void judge_repeated(uint32_t message)
{
    judge.messages[message].is_repeated = true;
}

void judge_acked(uint32_t message)
{
    judge.messages[message].is_acked = true;
    run.totals.acked++;
}

void judge_subscribed(uint32_t client, uint32_t topics)
{
    judge.topics[client] |= topics;
}

void judge_not_owed(uint32_t client, uint32_t topics, enum unjudged why)
{
    judge.topics_unjudged[why][client] |= topics;
}

static void clean_excuse(struct message *m, uint32_t client)
{
    const uint32_t excused = m->owed & ~m->received & 1u << client;
    m->unjudged[UNJUDGED_CLEAN] |= excused;
    m->owed &= ~excused;
}

void judge_session_ended(uint32_t client)
{
    judge.topics_unjudged[UNJUDGED_SUBSCRIPTION][client] = judge.topics[client] = 0;
    for (uint32_t i = 0; i < judge.messages_n; i++)
        clean_excuse(&judge.messages[i], client);
}

void judge_deaths(void)
{
    const uint64_t death_ms = world_death_ms(run.world);
    for (;
         judge.before_death_n < judge.messages_n && judge.messages[judge.before_death_n].sent_ms <= death_ms;
         judge.before_death_n++)
        for (uint32_t i = 0; i < CLIENTS; i++)
            if (client_role(i) == CLEAN_SUBSCRIBER)
                clean_excuse(&judge.messages[judge.before_death_n], i);
}

void judge_done(uint32_t message)
{
    judge.messages[message].is_done = true;
}

void judge_received(uint32_t client, uint32_t message, unsigned qos)
{
    if (message >= judge.messages_n)
        finding("client %u has got message %u, which nobody has published", client, message);
    struct message *m = &judge.messages[message];
    bool is_first = !(m->received >> client & 1);
    if (client_is_worker(client)) { /* the clean one gets QoS 2 jobs with QoS 1, so at least once */
        is_first = m->qos ? qos < 2 || !m->has_worker : !(m->received & workers());
        m->has_worker |= qos == 2;
    }
    m->received |= 1u << client;
    run.totals.delivered++;
    if (m->is_forked || judge_has_forked(client) || (client_is_worker(client) && judge.forked & workers()))
        return;
    if (m->due_ms) {
        delayed_received(client, message, is_first);
        return;
    }
    if (!m->is_exact && (m->is_local || client_role(client) != CLEAN_SUBSCRIBER)) {
        m->unjudged[UNJUDGED_IMPORT] |= 1u << client;
        return;
    }
    const bool stays = (run.has_only_breaks && client_role(client) == CLEAN_SUBSCRIBER) ||
                       (run.has_only_handovers && !client_is_worker(client));
    if (!is_first && (m->qos != 1 || (stays && !m->is_repeated)))
        finding("client %u has got message %u twice, with QoS %u", client, message, m->qos);
    uint32_t *newest = &judge.newest[client][m->client][m->qos];
    bool is_owed = m->owed >> client & 1 && !client_is_worker(client) && (m->qos || run.has_only_handovers);
    if (is_first && is_owed && *newest > message && judge.messages[*newest - 1].session == m->session)
        finding("client %u has got message %u behind message %u", client, message, *newest - 1);
    if (is_owed && *newest <= message)
        *newest = message + 1;
}

static bool is_will_judged(const struct will *w)
{
    for (uint32_t i = 0; i < CLIENTS; i++)
        if (judge_has_forked(i) && (i == w->client || client_role(i) == WILL_WATCHER))
            return false;
    return true;
}

uint32_t judge_will_new(uint32_t client)
{
    CHECK(judge.wills_n < CONNECTIONS_MAX);
    judge.wills[judge.wills_n].client = (uint8_t)client;
    return judge.wills_n++;
}

void judge_will_fate(uint32_t will, enum will_fate fate)
{
    judge.wills[will].fate = fate;
}

/* A will is stored before it is sent, so it keeps its packet id when it is sent again. */
void judge_will_received(uint32_t will, uint16_t packet_id)
{
    struct will *w = &judge.wills[will];
    if (w->packet_id && w->packet_id != packet_id && is_will_judged(w))
        finding("will %u was published twice", will);
    run.totals.wills += !w->packet_id;
    w->packet_id = packet_id;
}

const char *judge_missing(void)
{
    static char text[80];
    const uint32_t members = workers();
    for (uint32_t i = 0; i < judge.messages_n; i++) {
        const struct message *m = &judge.messages[i];
        uint32_t missing = m->owed & ~((m->received & ~members) | (m->is_done ? members : 0));
        if (m->is_acked && missing) {
            snprintf(text, sizeof text, "message %u (QoS %u) has not reached client %d", i, m->qos,
                     __builtin_ctz(missing));
            return text;
        }
        if (run.has_mirrors && m->is_acked && !m->is_forked && !m->due_ms && !m->is_requested) {
            snprintf(text, sizeof text, "message %u (QoS %u) has not reached the server", i, m->qos);
            return text;
        }
    }
    for (uint32_t i = 0; i < judge.wills_n; i++) {
        const struct will *w = &judge.wills[i];
        if (w->fate == (w->packet_id ? WILL_FORBIDDEN : WILL_DUE) && is_will_judged(w)) {
            snprintf(text, sizeof text, "will %u was %s", i, w->packet_id ? "published" : "not published");
            return text;
        }
    }
    if (world_rows(run.world, STORE_HANDOFF))
        return "an outbox has a row";
    if (world_rows(run.world, STORE_DELAYED) || world_rows(run.world, STORE_REQUESTS))
        return "a mirror has a row";
    if (run.stage == STAGE_IMPORTING || world_rows(run.world, STORE_PARCELS))
        return "an import has not ended";
    if (world_queued(run.world))
        return "a queue counts a message that it does not have";
    if (world_rows(run.world, STORE_QUEUE))
        return "a queue has a row";
    return world_leaks(run.world) ? "a payload is left over" : NULL;
}

void judge_count(void)
{
    for (const struct message *m = judge.messages; m < judge.messages + judge.messages_n; m++) {
        run.totals.judged += m->is_acked ? (uint64_t)__builtin_popcount(m->owed) : 0;
        for (unsigned why = 0; m->is_acked && why < UNJUDGED_KINDS; why++)
            run.totals.unjudged[why] += (uint64_t)__builtin_popcount(m->unjudged[why]);
    }
}
