/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include "proto/base/check.h"

#include <inttypes.h>

/* The rules that hold at every moment, whatever the faults:
 *
 *   - All copies of a group, and all acknowledgements, agree on one sequence of batches and their indexes.
 *   - A term of a group has one leader, and the epochs of its leaderships rise with their terms.
 *   - A vote or an acknowledgement leaves a node only when its disk has it, and no disk forgets a term.
 *   - A voter has a copy.
 *   - A founding takes a majority, and a new group serves only with two voters.
 *   - A group ends only by a forced recovery, or after all its batches were imported.
 *   - A forced recovery is offered only when a voter's disk is gone or a log has lost entries, and keeps all
 *     that any copy has applied. It needs an order, unless each lost voter has kept the copies of a snapshot.
 *   - A row is missing from a copy only while that is known to be damaged, or after it was reported as lost.
 *     It is reported as lost only if no server has a good copy (writer.c, damage.c).
 */

/* Every batch that was ever submitted. Serial 0 stands for empty rows. */
static struct batch {
    uint32_t parent, depth;
    uint64_t index;
    uint64_t rows[WRITER_TABLES * WRITER_KEYS];
} * batches;
static uint32_t batches_n, batches_cap;

struct term {
    uint64_t term, leader_boot, epoch;
};

/* What is known of the group with one id. */
static struct lineage {
    uint32_t group;
    struct group_identity identity;
    struct group_config config; /* as of config_index, the latest that is known to be committed */
    uint64_t config_index;
    struct group_config announced[NODES_MAX]; /* the latest of each node, as its last status had it */
    uint32_t *path;                           /* the committed batches by depth; path[0] is 0 */
    uint32_t path_n, path_cap;
    uint64_t last_index; /* the highest that was observed */
    struct term *terms;
    uint32_t terms_n, terms_cap;
    bool needs_two_voters, is_recovery_ordered;
    bool has_lost_entries;   /* a copy has found a damaged entry that it had not applied */
    uint32_t imported;       /* the depth of the longest import */
    uint32_t recovery_floor; /* a batch that its successor must have */
} * lineages;
static uint32_t lineages_n, lineages_cap;
static uint32_t empty_recoveries[MULTIRAFT_GROUPS_MAX];

uint32_t oracle_next_serial(void)
{
    if (!batches_n) {
        batches = mem_room(batches, 0, &batches_cap, sizeof *batches);
        batches[batches_n++] = (struct batch){0};
    }
    return batches_n;
}

uint32_t oracle_batch(uint32_t parent, uint64_t index, const uint64_t *rows)
{
    batches = mem_room(batches, batches_n, &batches_cap, sizeof *batches);
    batches[batches_n] = (struct batch){.parent = parent, .depth = batches[parent].depth + 1, .index = index};
    memcpy(batches[batches_n].rows, rows, sizeof batches->rows);
    return batches_n++;
}

const uint64_t *oracle_rows(uint32_t serial)
{
    oracle_next_serial();
    return batches[serial].rows;
}

uint64_t oracle_index(uint32_t serial)
{
    return batches[serial].index;
}

static struct lineage *lineage_find(uint64_t id)
{
    for (uint32_t i = lineages_n; i--;) {
        if (lineages[i].identity.id == id)
            return &lineages[i];
    }
    return NULL;
}

/* Makes `serial` the end of the path. False: it does not descend from the present end. */
static bool path_extend(struct lineage *h, uint32_t serial)
{
    uint32_t known = h->path_n;
    for (; h->path_n <= batches[serial].depth; h->path_n++)
        h->path = mem_room(h->path, h->path_n, &h->path_cap, sizeof *h->path);
    for (uint32_t depth = h->path_n; depth-- > known; serial = batches[serial].parent)
        h->path[depth] = serial;
    return !known || h->path[known - 1] == serial;
}

static bool path_has(const struct lineage *h, uint32_t serial)
{
    return batches[serial].depth < h->path_n && h->path[batches[serial].depth] == serial;
}

void oracle_observe(uint64_t group_id, uint64_t index, uint32_t serial)
{
    struct lineage *h = lineage_find(group_id);
    uint32_t depth = batches[serial].depth, known = h->path_n;
    bool is_right;
    if (depth >= known)
        is_right = path_extend(h, serial) && batches[h->path[known]].index > h->last_index;
    else
        is_right = path_has(h, serial) && (depth + 1 == known || batches[h->path[depth + 1]].index > index);
    if (!is_right || batches[serial].index > index)
        fail("group %u has batch %u at index %" PRIu64 ", which is not what was committed up to there",
             h->group, serial, index);
    h->last_index = index > h->last_index ? index : h->last_index;
}

/* ---- where groups come from ---- */

static void founding_check(uint32_t group)
{
    uint32_t started = 0;
    for (uint32_t i = 0; i < world.nodes_n; i++)
        started += world.nodes[i].starts > 0;
    if (started < 2 || started <= world.conf.expect / 2)
        fail("group %u is founded by %u of %u nodes", group, started, world.conf.expect);
}

/* Whether each voter has its disk, or the copies of a snapshot of it. */
static bool are_voters_kept(const struct group_config *config)
{
    for (const struct server *s = config->servers; s < config->servers + config->n; s++) {
        bool is_kept = !s->is_voter || node_by_id(s->id);
        for (const struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++)
            is_kept |= n->disk->former_id == s->id;
        if (!is_kept)
            return false;
    }
    return true;
}

static void recovery_check(const struct node *n, const struct lineage *h, const struct group_record *record)
{
    const struct lineage *old = lineage_find(record->ended[0]);
    if (old && !old->is_recovery_ordered && are_voters_kept(&old->announced[n->number]))
        oracle_on_recovery(h->group,
                           &(struct multiraft_loss){.group_id = old->identity.id, .holder = n->member});
    if (!old || !old->is_recovery_ordered)
        fail("group %u is recovered without an order", h->group);
    if (!path_has(h, old->recovery_floor))
        fail("group %u is recovered without batch %u, which a copy had", h->group, old->recovery_floor);
}

static void lineage_begin(const struct node *n, uint32_t group, const struct group_record *record,
                          uint32_t serial)
{
    oracle_next_serial();
    lineages = mem_room(lineages, lineages_n, &lineages_cap, sizeof *lineages);
    struct lineage *h = &lineages[lineages_n++];
    *h = (struct lineage){.group = group, .identity = record->identity};
    path_extend(h, serial);
    trace("group=%u id=%016" PRIx64 " begins", group, record->identity.id);
    if (record->identity.recoveries) {
        recovery_check(n, h, record);
    } else if (empty_recoveries[group] && !record->config.is_new) {
        empty_recoveries[group]--;
    } else {
        founding_check(group);
        h->needs_two_voters = true;
    }
}

/* A node knows that a configuration is committed. */
static void config_observe(struct lineage *h, const struct node *first, const struct group_config *config,
                           uint64_t index)
{
    if (index <= h->config_index)
        return;
    h->config = *config;
    h->config_index = index;
    for (const struct server *s = h->config.servers; s < h->config.servers + h->config.n; s++) {
        struct node *n = node_by_id(s->id);
        if (s->is_voter && n && n != first && !n->disk->is_restored && !h->is_recovery_ordered &&
            !disk_group(n->disk, h->group).copy)
            fail("n%u votes in group %u without a copy", n->number, h->group);
    }
}

void oracle_on_commit(struct node *n)
{
    struct store_reader *reader = disk_inspect(n->disk);
    for (uint32_t group = 0; group < world.conf.groups; group++) {
        struct group_record record;
        EXPECT(group_record_get(reader, group, &record) == OK);
        if (record.term < n->disk->terms[group])
            fail("n%u forgets its term of group %u", n->number, group);
        n->disk->terms[group] = record.term;
        uint64_t state = record.identity.id + record.applied + ((uint64_t)record.copy << 32);
        if (!record.copy || state == n->seen_applied[group])
            continue;
        n->seen_applied[group] = state;
        uint32_t serial = writer_read(reader, record.copy, NULL);
        if (!lineage_find(record.identity.id))
            lineage_begin(n, group, &record, serial);
        oracle_observe(record.identity.id, record.applied, serial);
        struct lineage *h = lineage_find(record.identity.id);
        config_observe(h, n, &record.config, record.config_index);
        h->needs_two_voters &= group_config_voters(&record.config) < 2;
    }
    disk_inspect_end(n->disk, reader);
}

/* ---- leaders and promises ---- */

static struct term *term_of(struct lineage *h, const struct node *leader, uint64_t term)
{
    struct term *t = h->terms + h->terms_n;
    while (t > h->terms && t[-1].term != term)
        t--;
    if (t == h->terms) {
        h->terms = mem_room(h->terms, h->terms_n, &h->terms_cap, sizeof *h->terms);
        h->terms[h->terms_n++] = (struct term){term, leader->raft->boot, 0};
        t = h->terms + h->terms_n;
        world.elections++;
    }
    if (t[-1].leader_boot != leader->raft->boot)
        fail("n%u is a second leader of group %u in term %" PRIu64, leader->number, h->group, term);
    return t - 1;
}

void oracle_on_lead(struct node *n, const struct multiraft_event *e)
{
    struct lineage *h = lineage_find(e->group_id);
    if (!h || h->needs_two_voters)
        fail("n%u serves the new group %u before it has two voters", n->number, e->group);
    struct term *own = term_of(h, n, n->raft->groups[e->group].lead.term);
    for (const struct term *t = h->terms; t < h->terms + h->terms_n; t++) {
        if (t->epoch && (t->term <= own->term) != (t->epoch < e->index))
            fail("the epochs of group %u do not rise with its leaderships", e->group);
    }
    own->epoch = e->index;
}

static void vote_check(struct node *n, const RaftMessage *m, uint64_t candidate)
{
    struct group_record record = disk_group(n->disk, m->group);
    if (record.term < m->term || (record.term == m->term && record.voted_for != candidate))
        fail("n%u sends a vote of group %u that is not on its disk", n->number, m->group);
}

/* A replica that is dropped in this turn is still on the disk, but no longer in memory. */
static bool entry_is_readable(const struct group *g, const struct group_record *stored,
                              struct store_reader *reader, uint64_t index)
{
    struct group_log log = {0};
    struct bytes data;
    if (g->log.copy == stored->copy)
        return group_log_read(&g->log, reader, index, &data) == OK;
    const bool is_readable = index <= stored->base || (group_log_load(&log, reader, stored) == OK &&
                                                       group_log_read(&log, reader, index, &data) == OK);
    group_log_fini(&log);
    return is_readable;
}

static void ack_check(struct node *n, const RaftMessage *m)
{
    const struct group *g = &n->raft->groups[m->group];
    uint64_t index = m->append_result->last_index;
    if (g->record.term != m->term || g->record.identity.id != m->group_id || index <= g->log.base)
        return;
    struct group_record record = disk_group(n->disk, m->group);
    struct store_reader *reader = disk_inspect(n->disk);
    bool is_stored = record.term == m->term && record.last_index >= index &&
                     (n->disk->is_damaged || entry_is_readable(g, &record, reader, index));
    disk_inspect_end(n->disk, reader);
    if (!is_stored)
        fail("n%u acknowledges entry %" PRIu64 " of group %u, which is not on its disk", n->number, index,
             m->group);
}

void oracle_on_frame(struct node *from, const RaftFrame *frame)
{
    for (size_t i = 0; frame->status && i < frame->status->n_copies; i++) {
        const struct group *g = &from->raft->groups[frame->status->copies[i]->group];
        struct lineage *h = lineage_find(frame->status->copies[i]->group_id);
        if (!h)
            fail("n%u speaks of a group that is on no disk", from->number);
        EXPECT(
            group_config_decode(&h->announced[from->number], wire_bytes(frame->status->copies[i]->config)));
        h->has_lost_entries |= frame->status->copies[i]->promised_term != 0;
        if (g->record.identity.id == h->identity.id && g->config_index <= g->commit)
            config_observe(h, from, &g->config, g->config_index);
    }
    for (size_t i = 0; i < frame->n_messages; i++) {
        const RaftMessage *m = frame->messages[i];
        if (m->body_case == RAFT_MESSAGE__BODY_APPEND)
            term_of(lineage_find(m->group_id), from, m->term);
        else if (m->body_case == RAFT_MESSAGE__BODY_VOTE && !m->vote->is_pre_vote)
            vote_check(from, m, frame->from);
        else if (m->body_case == RAFT_MESSAGE__BODY_VOTE_RESULT && m->vote_result->is_granted &&
                 !m->vote_result->is_pre_vote)
            vote_check(from, m, frame->to);
        else if (m->body_case == RAFT_MESSAGE__BODY_APPEND_RESULT && !m->append_result->rejected)
            ack_check(from, m);
        world.fills += m->body_case == RAFT_MESSAGE__BODY_PIECE && m->piece->last_index;
    }
}

/* ---- where groups go ---- */

void oracle_on_import(uint64_t group_id, uint32_t serial)
{
    struct lineage *h = lineage_find(group_id);
    bool has_older = false;
    for (const struct lineage *other = lineages; other < lineages + lineages_n; other++)
        has_older |=
            other != h && other->group == h->group && other->identity.founded_ms <= h->identity.founded_ms;
    if (!has_older)
        fail("group %u makes way for one that is not older", h->group);
    EXPECT(path_has(h, serial));
    h->imported = batches[serial].depth > h->imported ? batches[serial].depth : h->imported;
    world.imports++;
}

static uint32_t voters_gone(const struct group_config *config)
{
    uint32_t gone = 0;
    for (uint32_t i = 0; i < config->n; i++)
        gone += config->servers[i].is_voter && !node_by_id(config->servers[i].id);
    return gone;
}

void oracle_on_recovery(uint32_t group, const struct multiraft_loss *loss)
{
    struct lineage *h = lineage_find(loss->group_id);
    world.recoveries++;
    if (!h) {
        EXPECT(world.disks_lost);
        empty_recoveries[group]++;
        return;
    }
    bool is_any_gone = h->is_recovery_ordered || voters_gone(&h->config) > 0; /* a lost disk stays lost */
    h->is_recovery_ordered = true;
    h->recovery_floor = 0;
    for (struct node *n = world.nodes; n < world.nodes + world.nodes_n; n++) {
        struct group_record record = disk_group(n->disk, group);
        is_any_gone |= n->member == loss->holder && voters_gone(&h->announced[n->number]) > 0;
        if (!n->raft || !n->disk->id || record.identity.id != loss->group_id || !record.copy)
            continue;
        struct store_reader *reader = disk_inspect(n->disk);
        uint32_t serial = writer_read(reader, record.copy, NULL);
        disk_inspect_end(n->disk, reader);
        if (batches[serial].depth > batches[h->recovery_floor].depth)
            h->recovery_floor = serial;
    }
    if (!is_any_gone && !h->has_lost_entries)
        fail("group %u is reported as lost, though all its voters have their disks", group);
}

void oracle_on_rest(uint32_t group, uint64_t group_id)
{
    for (const struct lineage *h = lineages; h < lineages + lineages_n; h++) {
        uint32_t depth = h->path_n - 1;
        if (h->group == group && h->identity.id != group_id && depth && h->imported < depth &&
            !h->is_recovery_ordered && voters_gone(&h->config) < group_config_voters(&h->config))
            fail("group %u with the id %016" PRIx64 " has vanished with its batches", group, h->identity.id);
    }
}

void oracle_fini(void)
{
    for (uint32_t i = 0; i < lineages_n; i++) {
        free(lineages[i].path);
        free(lineages[i].terms);
    }
    lineages_n = batches_n = 0;
    memset(empty_recoveries, 0, sizeof empty_recoveries);
}
