/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/consensus.h"

#include "cluster/raft/election_timer.h"
#include "cluster/raft/libraft_types.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <limits.h>
#include <raft.h>
#include <stdlib.h>

enum { INFLIGHT_ENTRIES_MAX = 1024, MESSAGE_VERSION = 2 };

struct consensus {
    struct consensus_conf conf;
    struct raft raft;
    struct election_timer timer;
    uint32_t answer_ms;
    struct raft_snapshot_metadata installing;
};

/* The input of the step under way, which the library's update refers to. */
struct input {
    uint64_t first_index;        /* of its entries */
    RaftEntry *const *originals; /* of the entries; NULL: it has none */
    bool is_outdated;            /* a request of a lower term */
};

/* ---- steps ---- */

static void message_send(struct consensus *c, const struct raft_message *m, const struct input *in)
{
    RaftMessage out = RAFT_MESSAGE__INIT;
    RaftAppendResult result = RAFT_APPEND_RESULT__INIT;
    RaftVote vote = RAFT_VOTE__INIT;
    RaftVoteResult ballot = RAFT_VOTE_RESULT__INIT;
    RaftTimeoutNow timeout = RAFT_TIMEOUT_NOW__INIT;
    out.term = c->raft.current_term;
    switch (m->type) {
    case RAFT_APPEND_ENTRIES:
        c->conf.owner->on_append(c->conf.ctx, m->server_id, m->append_entries.prev_log_index,
                                 m->append_entries.n_entries);
        return;
    case RAFT_INSTALL_SNAPSHOT:
        c->conf.owner->on_copy_needed(c->conf.ctx, m->server_id);
        return;
    case RAFT_APPEND_ENTRIES_RESULT:
        out.body_case = RAFT_MESSAGE__BODY_APPEND_RESULT;
        out.append_result = &result;
        /* The library leaves the index of its answer to an outdated request uninitialized. The answer only
         * has to carry the term. */
        if (!in->is_outdated) {
            result.rejected = m->append_entries_result.rejected;
            result.last_index = m->append_entries_result.last_log_index;
        }
        break;
    case RAFT_REQUEST_VOTE:
        out.body_case = RAFT_MESSAGE__BODY_VOTE;
        out.vote = &vote;
        out.term = m->request_vote.term;
        vote.last_index = m->request_vote.last_log_index;
        vote.last_term = m->request_vote.last_log_term;
        vote.is_pre_vote = m->request_vote.pre_vote;
        vote.is_transfer = m->request_vote.disrupt_leader;
        break;
    case RAFT_REQUEST_VOTE_RESULT:
        out.body_case = RAFT_MESSAGE__BODY_VOTE_RESULT;
        out.vote_result = &ballot;
        /* The library answers a pre-vote with the candidate's own term. A candidate with the best log and an
         * old term would never learn why it is refused, so the higher term goes back. */
        if (m->request_vote_result.term > out.term)
            out.term = m->request_vote_result.term;
        ballot.is_granted = m->request_vote_result.vote_granted;
        ballot.is_pre_vote = m->request_vote_result.pre_vote;
        break;
    case RAFT_TIMEOUT_NOW:
        out.body_case = RAFT_MESSAGE__BODY_TIMEOUT_NOW;
        out.timeout_now = &timeout;
        timeout.last_index = m->timeout_now.last_log_index;
        timeout.last_term = m->timeout_now.last_log_term;
        break;
    }
    c->conf.owner->on_message(c->conf.ctx, m->server_id, &out);
}

static void entries_store(struct consensus *c, const struct raft_update *update, const struct input *in)
{
    if (!in->originals) { /* the library's only entry of its own is the barrier of a new leader */
        RaftEntry barrier = RAFT_ENTRY__INIT;
        barrier.term = c->raft.barrier.term;
        barrier.kind = ENTRY_BARRIER;
        raft_free(c->raft.barrier.batch);
        c->conf.owner->on_entry(c->conf.ctx, update->entries.index, &barrier);
        return;
    }
    CHECK(update->entries.index >= in->first_index);
    RaftEntry *const *originals = in->originals + (update->entries.index - in->first_index);
    for (unsigned i = 0; i < update->entries.n; i++)
        c->conf.owner->on_entry(c->conf.ctx, update->entries.index + i, originals[i]);
}

static void election_timeout_set(struct consensus *c)
{
    uint32_t ms = c->raft.state == RAFT_LEADER ? c->timer.usual_ms + c->answer_ms
                                               : election_timer_follower_ms(&c->timer);
    if (c->raft.state == RAFT_CANDIDATE)
        ms = c->raft.candidate_state.in_pre_vote ? election_timer_pre_vote_ms(&c->timer)
                                                 : election_timer_candidate_ms(&c->timer) + c->answer_ms;
    if (ms != c->raft.election_timeout)
        raft_set_election_timeout(&c->raft, ms);
}

/* Tells the library that its latest configuration is committed. */
static void configuration_confirm(struct consensus *c)
{
    struct raft_event event = {.time = *c->conf.now_ms, .type = RAFT_CONFIGURATION};
    struct raft_update update;
    event.configuration.index = c->raft.configuration_uncommitted_index;
    raft_configuration_init(&event.configuration.conf);
    for (unsigned i = 0; i < c->raft.configuration.n; i++) {
        const struct raft_server *s = &c->raft.configuration.servers[i];
        CHECK(raft_configuration_add(&event.configuration.conf, s->id, s->address, s->role) == 0);
    }
    CHECK(raft_step(&c->raft, &event, &update) == 0 && update.flags == 0);
}

static int step(struct consensus *c, struct raft_event *event, const struct input *in, struct raft_update *u)
{
    uint64_t term = c->raft.current_term;
    event->time = *c->conf.now_ms;
    int rc = raft_step(&c->raft, event, u);
    if (rc)
        return rc;
    if (u->flags & (RAFT_UPDATE_CURRENT_TERM | RAFT_UPDATE_VOTED_FOR))
        c->conf.owner->on_vote(c->conf.ctx, c->raft.current_term, c->raft.voted_for);
    if (u->flags & RAFT_UPDATE_ENTRIES)
        entries_store(c, u, in);
    for (unsigned i = 0; i < u->messages.n; i++)
        message_send(c, &u->messages.batch[i], in);
    uint64_t uncommitted = c->raft.configuration_uncommitted_index;
    if (uncommitted && uncommitted <= c->raft.commit_index)
        configuration_confirm(c);
    if (c->raft.current_term != term)
        election_timer_on_term(&c->timer);
    if (c->raft.state == RAFT_LEADER)
        election_timer_on_leader(&c->timer, 0, event->time);
    election_timeout_set(c);
    return 0;
}

/* A step that brings no entries and cannot fail. Returns the flags of its update. */
static unsigned step_plain(struct consensus *c, struct raft_event *event)
{
    struct raft_update update;
    CHECK(step(c, event, &(struct input){0}, &update) == 0);
    return update.flags;
}

/* The library puts a follower that has not answered between two timeouts into its probing state, and sends to
 * such a follower only when a heartbeat is due. So heartbeats are due during these steps alone. */
static void step_to_all(struct consensus *c, struct raft_event *event, const struct input *in)
{
    struct raft_update update;
    raft_set_heartbeat_timeout(&c->raft, 0);
    CHECK(step(c, event, in, &update) == 0);
    raft_set_heartbeat_timeout(&c->raft, UINT_MAX);
}

/* ---- life ---- */

void consensus_start(struct consensus **out, const struct consensus_conf *conf,
                     const struct group_record *record, const struct group_config *latest)
{
    struct consensus *c = *out = mem_zalloc(sizeof *c);
    const struct group_log *log = conf->log;
    c->conf = *conf;
    c->timer.usual_ms = conf->election_ms;
    CHECK(raft_init(&c->raft, NULL, NULL, conf->id, "") == 0);
    c->raft.tracer = NULL; /* the default one has each step formatted as text, and then drops it */
    raft_seed(&c->raft, conf->seed);
    raft_set_pre_vote(&c->raft, true);
    raft_set_election_timeout(&c->raft, conf->election_ms);
    raft_set_heartbeat_timeout(&c->raft, UINT_MAX);
    raft_set_max_inflight_entries(&c->raft, INFLIGHT_ENTRIES_MAX);
    /* The library is not told when a fill fails. It asks for the snapshot again after this time. */
    raft_set_install_snapshot_timeout(&c->raft, conf->election_ms);

    struct raft_entry *entries = mem_alloc((log->n + 1) * sizeof *entries);
    for (uint32_t i = 0; i < log->n; i++) {
        const struct log_entry *e = group_log_get(log, log->base + 1 + i);
        entries[i] = libraft_entry(e->term, e->kind, bytes_of(e->data, e->size));
    }
    struct raft_snapshot_metadata snapshot = {log->base, log->base_term,
                                              libraft_configuration(&record->config), record->config_index};
    struct raft_event event = {.type = RAFT_START,
                               .start = {record->term, record->voted_for, log->copy ? &snapshot : NULL,
                                         log->base + 1, entries, log->n}};
    /* The library lets an only voter lead again in its old term. It could then write other entries under an
     * index and term that a standby already has. */
    if (group_config_voters(latest) == 1 && group_config_is_voter(latest, conf->id)) {
        event.start.term++;
        event.start.voted_for = conf->id;
        conf->owner->on_vote(conf->ctx, event.start.term, conf->id);
    }
    c->raft.current_term = event.start.term; /* a start is no new term for the timer */
    step_plain(c, &event);
    for (uint32_t i = 0; i < log->n; i++)
        raft_free(entries[i].buf.base);
    free(entries);
}

void consensus_free(struct consensus *c)
{
    if (!c)
        return;
    raft_configuration_close(&c->installing.configuration);
    raft_close(&c->raft, NULL);
    free(c);
}

bool consensus_is_leader(const struct consensus *c)
{
    return c->raft.state == RAFT_LEADER;
}

uint64_t consensus_leader(const struct consensus *c)
{
    return consensus_is_leader(c) ? c->conf.id : election_timer_leader(&c->timer, *c->conf.now_ms);
}

uint64_t consensus_commit(const struct consensus *c)
{
    return c->raft.commit_index;
}

uint64_t consensus_match(const struct consensus *c, uint64_t id)
{
    raft_index index;
    return raft_match_index(&c->raft, id, &index) == 0 ? index : 0;
}

/* ---- time ---- */

uint64_t consensus_deadline_ms(const struct consensus *c)
{
    return c->raft.state == RAFT_LEADER ? UINT64_MAX : raft_timeout(&c->raft);
}

void consensus_on_deadline(struct consensus *c)
{
    /* The library asks for pre-votes only before its first election. A candidate that cannot win would go on
     * raising the term, and depose every leader that it meets. */
    if (c->raft.state == RAFT_CANDIDATE) {
        c->raft.candidate_state.in_pre_vote = true;
        c->raft.candidate_state.disrupt_leader = false;
    }
    step_plain(c, &(struct raft_event){.type = RAFT_TIMEOUT});
}

void consensus_timer_restart(struct consensus *c)
{
    if (c->raft.state != RAFT_LEADER)
        c->raft.election_timer_start = *c->conf.now_ms;
}

void consensus_timer_delay(struct consensus *c, uint64_t ms)
{
    c->raft.election_timer_start += ms;
}

void consensus_set_answer_ms(struct consensus *c, uint32_t ms)
{
    c->answer_ms = ms;
    election_timeout_set(c);
}

void consensus_heartbeat(struct consensus *c)
{
    step_to_all(c, &(struct raft_event){.type = RAFT_TIMEOUT}, &(struct input){0});
}

void consensus_on_disconnect(struct consensus *c, uint64_t id)
{
    election_timer_on_disconnect(&c->timer, id);
    election_timeout_set(c);
}

/* ---- messages ---- */

static struct raft_event receive_event(struct raft_message *m, uint64_t from)
{
    m->server_id = from;
    m->server_address = "";
    return (struct raft_event){.type = RAFT_RECEIVE, .receive = {m}};
}

static unsigned receive_plain(struct consensus *c, struct raft_message *m, uint64_t from)
{
    struct raft_event event = receive_event(m, from);
    return step_plain(c, &event);
}

static bool on_append(struct consensus *c, uint64_t from, uint64_t term, const RaftAppend *a)
{
    const struct group_log *log = c->conf.log;
    struct raft_message m = {
        .type = RAFT_APPEND_ENTRIES,
        .append_entries = {MESSAGE_VERSION, term, a->prev_index, a->prev_term, a->commit, nullptr, 0}};
    struct raft_append_entries *args = &m.append_entries;
    if (term == c->raft.current_term && c->raft.state == RAFT_LEADER)
        return false;
    /* The library rejects a request that begins in the part of the log that was cut. That part is committed,
     * so it matches every leader's log, and the request may begin behind it. */
    uint64_t skip = a->prev_index < log->base ? log->base - a->prev_index : 0;
    if (skip) {
        args->prev_log_index = log->base;
        args->prev_log_term = log->base_term;
    }
    unsigned n = skip < a->n_entries ? (unsigned)(a->n_entries - skip) : 0;
    struct raft_entry *entries = mem_alloc((n + 1) * sizeof *entries);
    struct input in = {args->prev_log_index + 1, n ? a->entries + skip : NULL, term < c->raft.current_term};
    void *batch = n ? raft_malloc(1) : NULL; /* the library frees it unless it takes an entry */
    for (unsigned i = 0; i < n; i++) {
        entries[i] =
            libraft_entry(in.originals[i]->term, in.originals[i]->kind, wire_bytes(in.originals[i]->data));
        entries[i].batch = batch;
    }
    /* A configuration proves that the one before it is committed. The library must know that, or a rollback
     * of the new one would go back by two. */
    uint64_t uncommitted = c->raft.configuration_uncommitted_index;
    if (n && entries[0].type == RAFT_CHANGE && !in.is_outdated && uncommitted &&
        uncommitted <= args->prev_log_index &&
        group_log_term(log, args->prev_log_index) == args->prev_log_term)
        configuration_confirm(c);
    args->entries = entries;
    args->n_entries = n;
    struct raft_event event = receive_event(&m, from);
    struct raft_update update;
    int rc = step(c, &event, &in, &update);
    if (rc == 0 && update.flags & RAFT_UPDATE_ENTRIES)
        raft_free(batch);
    for (unsigned i = 0; i < n; i++)
        raft_free(entries[i].buf.base);
    free(entries);
    if (rc == 0 && !in.is_outdated)
        election_timer_on_leader(&c->timer, from, event.time);
    election_timeout_set(c);
    return rc == 0;
}

static void on_append_result(struct consensus *c, uint64_t from, uint64_t term, const RaftAppendResult *r)
{
    /* The library aborts when a server takes back an acknowledgement. */
    if (term == c->raft.current_term && r->rejected && r->last_index < consensus_match(c, from)) {
        c->conf.owner->on_log_lost(c->conf.ctx, from);
        return;
    }
    struct raft_message m = {.type = RAFT_APPEND_ENTRIES_RESULT,
                             .append_entries_result = {.version = MESSAGE_VERSION,
                                                       .term = term,
                                                       .rejected = r->rejected,
                                                       .last_log_index = r->last_index}};
    receive_plain(c, &m, from);
}

static void on_vote(struct consensus *c, uint64_t from, uint64_t term, const RaftVote *v)
{
    /* The library refuses votes until it has been a candidate itself, which a standby never is. The thesis
     * (4.2.3) refuses them only for an election timeout after the last word of a leader. */
    bool may_depose = v->is_transfer || !consensus_leader(c);
    struct raft_message m = {.type = RAFT_REQUEST_VOTE,
                             .request_vote = {MESSAGE_VERSION, term, from, v->last_index, v->last_term,
                                              may_depose, v->is_pre_vote}};
    c->timer.has_leader_stood |= from == c->timer.leader;
    /* A standby that is asked has missed its promotion, and the group may need its vote. The thesis (4.1)
     * lets a server vote whatever its own configuration says; the library does not. */
    struct raft_server *self = NULL, *servers = c->raft.configuration.servers;
    for (unsigned i = 0; i < c->raft.configuration.n; i++)
        self = servers[i].id == c->conf.id ? &servers[i] : self;
    int role = self ? self->role : RAFT_STANDBY;
    if (self)
        self->role = RAFT_VOTER;
    receive_plain(c, &m, from);
    if (self)
        self->role = role;
}

static void on_vote_result(struct consensus *c, uint64_t from, uint64_t term, const RaftVoteResult *r)
{
    /* The library reads its state as a candidate before it checks that it is one. */
    if (c->raft.state != RAFT_CANDIDATE)
        return;
    struct raft_message m = {.type = RAFT_REQUEST_VOTE_RESULT,
                             .request_vote_result = {.version = MESSAGE_VERSION,
                                                     .term = term,
                                                     .vote_granted = r->is_granted,
                                                     .pre_vote = r->is_pre_vote}};
    receive_plain(c, &m, from);
}

static void on_timeout_now(struct consensus *c, uint64_t from, uint64_t term, const RaftTimeoutNow *t)
{
    struct raft_message m = {.type = RAFT_TIMEOUT_NOW,
                             .timeout_now = {MESSAGE_VERSION, term, t->last_index, t->last_term}};
    receive_plain(c, &m, from);
}

void consensus_on_contact(struct consensus *c, uint64_t id)
{
    if (c->raft.state == RAFT_LEADER && consensus_match(c, id))
        on_append_result(c, id, c->raft.current_term, &(RaftAppendResult){.last_index = 0});
    else if (c->raft.state == RAFT_FOLLOWER && election_timer_on_contact(&c->timer, id, *c->conf.now_ms))
        consensus_timer_restart(c);
}

bool consensus_receive(struct consensus *c, uint64_t from, const RaftMessage *m)
{
    if (m->body_case == RAFT_MESSAGE__BODY_APPEND)
        return on_append(c, from, m->term, m->append);
    if (m->body_case == RAFT_MESSAGE__BODY_APPEND_RESULT)
        on_append_result(c, from, m->term, m->append_result);
    else if (m->body_case == RAFT_MESSAGE__BODY_VOTE)
        on_vote(c, from, m->term, m->vote);
    else if (m->body_case == RAFT_MESSAGE__BODY_VOTE_RESULT)
        on_vote_result(c, from, m->term, m->vote_result);
    else if (m->body_case == RAFT_MESSAGE__BODY_TIMEOUT_NOW)
        on_timeout_now(c, from, m->term, m->timeout_now);
    return true;
}

/* ---- the log ---- */

void consensus_on_stored(struct consensus *c, uint64_t index)
{
    if (index > c->raft.last_stored)
        step_plain(c, &(struct raft_event){.type = RAFT_PERSISTED_ENTRIES, .persisted_entries = {index}});
}

/* The library wants the snapshot's configuration only to send it, which fill.h does instead. */
void consensus_on_cut(struct consensus *c, uint64_t index)
{
    step_plain(c, &(struct raft_event){.type = RAFT_SNAPSHOT, .snapshot = {.metadata = {.index = index}}});
}

void consensus_submit(struct consensus *c, enum entry_kind kind, struct bytes data)
{
    RaftEntry original = RAFT_ENTRY__INIT, *originals = &original;
    original.term = c->raft.current_term;
    original.kind = kind;
    original.data = wire_data(data);
    struct raft_entry entry = libraft_entry(original.term, kind, data);
    entry.batch = &entry; /* the library only checks that it is set */
    struct raft_event event = {.type = RAFT_SUBMIT, .submit = {&entry, 1}};
    struct input in = {group_log_last(c->conf.log) + 1, &originals, false};
    struct raft_update update;
    /* While entries are uncommitted, their acknowledgements end the probing state soon enough. */
    if (c->raft.commit_index == group_log_last(c->conf.log))
        step_to_all(c, &event, &in);
    else
        CHECK(step(c, &event, &in, &update) == 0);
    raft_free(entry.buf.base);
}

void consensus_transfer(struct consensus *c, uint64_t id)
{
    step_plain(c, &(struct raft_event){.type = RAFT_TRANSFER, .transfer = {id}});
}

bool consensus_is_transferring(const struct consensus *c)
{
    return raft_transferee(&c->raft) != 0;
}

bool consensus_install(struct consensus *c, uint64_t from, const RaftMessage *message)
{
    const RaftPiece *p = message->piece;
    CHECK(message->term == c->raft.current_term && c->raft.state != RAFT_LEADER);
    if (c->raft.snapshot.installing)
        return false;
    struct raft_configuration configuration = libraft_configuration_decode(wire_bytes(p->config));
    struct raft_message m = {
        .type = RAFT_INSTALL_SNAPSHOT,
        .install_snapshot = {
            MESSAGE_VERSION, message->term, p->last_index, p->last_term, configuration, p->config_index, {}}};
    if (!(receive_plain(c, &m, from) & RAFT_UPDATE_SNAPSHOT))
        return false; /* the library has freed the configuration */
    c->installing =
        (struct raft_snapshot_metadata){p->last_index, p->last_term, configuration, p->config_index};
    return true;
}

void consensus_on_installed(struct consensus *c)
{
    struct raft_event event = {.type = RAFT_PERSISTED_SNAPSHOT,
                               .persisted_snapshot = {.metadata = c->installing, .last = true}};
    c->installing = (struct raft_snapshot_metadata){0};
    step_plain(c, &event);
}
