/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tables/tables_i.h"

/* Decides when a node has the records of its cluster.
 *
 *     BEHIND ---- has fetched what each linked peer has, or TABLES_HEAR_MS without progress ----> CURRENT
 *        |                                                                                        |    ^
 *        +-- has no records, and a peer has some --> FILLING <-- gives up its records in a join --+    |
 *                                                       +------ has all records of one peer ----------+
 *
 * A newcomer checks clients against the shared records, and has never had all of them. Silence cannot tell a
 * new cluster from one that is out of reach, so a newcomer waits without a time limit: until it has the
 * records of a peer that is no newcomer, or all expected peers have answered as newcomers. A peer
 * that has lost a record to damage answers as a newcomer too, but its answer ends no wait.
 *
 * A node whose store was salvaged is a newcomer too, and has no first contact while it is one, or while it
 * lacks a record that may restrict access.
 *
 * The first contact brings the cluster's settings and switches, and the host accepts no client before it. The
 * first peer that answers may have been away too, so the contact needs each peer that can be reached.
 *
 * Bans travel beside the tables, and may come later. CURRENT and the first contact wait for them too. */

enum {
    OTHER_SEEDS_MS = 3000, /* the first contact's wait for seeds without a link, once a peer has answered */
    /* A peer that gives so many answers without tables is an earlier release, and not merely starting. */
    NO_TABLES_FOR_CONTACT = 2,
    NO_TABLES_FOR_NEWCOMER = 4,
};

static void mark_set(struct tables *t, bool is_marked)
{
    if (t->startup.is_marked != is_marked)
        tables_emit(t, is_marked ? TABLES_NEWCOMER_BEGINS : TABLES_NEWCOMER_ENDS);
    t->startup.is_marked = is_marked;
}

static void newcomer_begin(struct tables *t)
{
    t->startup.is_newcomer = t->conf.is_salvaged || t->conf.ops->needs_records(t->conf.ctx);
    if (t->startup.is_newcomer)
        mark_set(t, true);
}

void startup_init(struct tables *t)
{
    t->startup = (struct startup){.state = TABLES_BEHIND, .is_marked = t->conf.is_newcomer};
    if (t->conf.is_newcomer || (!t->conf.had_members && !table_count(t->bulk)))
        newcomer_begin(t);
}

void startup_fill_begin(struct tables *t)
{
    t->startup.state = TABLES_FILLING;
    tables_emit(t, TABLES_FILL_BEGINS);
    if (!t->startup.is_newcomer)
        newcomer_begin(t);
}

/* A peer that has ceased to be a newcomer may have got records since they were compared. An answer with the
 * items of some buckets says nothing of the others, so another comparison follows at once. */
static void fetch_restart(struct tables_peer *p, bool has_items)
{
    p->is_fetched = false;
    p->fetch_until_ms = 0;
    if (has_items) {
        buckets_forget(&p->fetch);
        p->compare_ms = 0;
    }
}

void startup_on_answer(struct tables_peer *p, const json_t *answer, enum identity_rank rank, bool is_level)
{
    struct tables *t = p->tables;
    const uint64_t now_ms = t->view.now_ms;
    const json_t *part = table_part(t->bulk, answer);
    const bool is_newcomer = json_bool(answer, "newcomer", false);
    const bool has_items = json_object_get(part, "items") != NULL;
    if (part && p->is_newcomer && !is_newcomer)
        fetch_restart(p, has_items);
    p->is_newcomer = is_newcomer || (p->is_newcomer && !part);
    p->is_damaged = json_bool(answer, "damaged", false);
    if (p->is_damaged && (!t->conf.had_members || t->startup.is_marked) &&
        t->startup.state != TABLES_CURRENT) {
        t->startup.is_newcomer = true; /* the cluster restricts access, and this peer cannot say how */
        mark_set(t, true);
        tables_emit(t, TABLES_PEER_IS_DAMAGED);
    }
    if (p->is_newcomer)
        p->compare_ms = now_ms + PEER_PAUSE_MS;
    if (p->is_fetched || (!part && p->fetch_until_ms))
        return;
    const bool is_ahead = has_items
                              ? rank != IDENTITY_SAME || !p->fetch_until_ms || buckets_are_open(&p->fetch)
                              : json_int(part, "records", 0) > 0 && rank != IDENTITY_OURS && !is_level;
    p->is_fetched = !is_ahead;
    if (is_ahead && (has_items || !p->fetch_until_ms))
        p->fetch_until_ms = now_ms + TABLES_HEAR_MS;
    if (is_ahead && !table_count(t->bulk) && now_ms < p->fetch_until_ms)
        startup_fill_begin(t);
}

static bool is_whole(const struct tables_peer *p)
{
    return p->is_fetched && !p->is_newcomer && !p->awaits_bans;
}

bool tables_has_all_of(const struct tables *t, const char *node)
{
    const struct tables_peer *p = tables_peer_find(t, node);
    return p && is_whole(p);
}

/* The peers' answers so far. */
struct census {
    uint32_t linked;
    uint32_t contacted; /* have named their cluster, or have no tables */
    uint32_t answered;  /* are fetched, or have no tables */
    bool is_fetching;   /* records are coming */
    bool has_unheard;   /* a peer's records are not fetched, and it has not failed */
    bool has_unasked;   /* the first answer of such a peer is still to come */
    bool has_fetched;
    bool has_fetched_member; /* records and bans, from a peer that is no newcomer */
};

static struct census census_take(const struct tables *t)
{
    struct census c = {0};
    list_each (l, &t->peers) {
        const struct tables_peer *p = tables_peer_of(l);
        const uint32_t refusals = p->is_silent ? 0 : p->failures;
        c.has_fetched |= p->is_fetched;
        c.has_fetched_member |= is_whole(p);
        if (!p->is_linked)
            continue;
        c.linked++;
        c.contacted += p->is_met || refusals >= NO_TABLES_FOR_CONTACT;
        c.answered += (p->is_fetched && !p->is_damaged) || refusals >= NO_TABLES_FOR_NEWCOMER;
        c.is_fetching |= !p->is_fetched && t->view.now_ms < p->fetch_until_ms;
        c.has_unheard |= !p->is_fetched && !p->failures;
        c.has_unasked |= !p->is_fetched && !p->failures && !p->fetch_until_ms;
    }
    return c;
}

static bool newcomer_waits(struct tables *t, const struct census *c)
{
    struct startup *s = &t->startup;
    const bool has_lost_members = t->conf.is_salvaged && !t->conf.had_members && !c->answered;
    s->is_newcomer =
        s->is_newcomer && !c->has_fetched_member && (c->answered < t->view.expected || has_lost_members);
    if (!s->is_newcomer) {
        mark_set(t, false);
    } else if (!s->has_warned && t->view.uptime_ms >= TABLES_HEAR_MS) {
        s->has_warned = true;
        LOG(t->conf.log, LOG_WARNING,
            "cluster records missing answered=%u expected=%u why=\"this node is new, and refuses "
            "clients that need the cluster's users or ACL; start the other nodes, or start the first "
            "node without seeds\"",
            c->answered, t->view.expected);
    }
    return s->is_newcomer;
}

static bool waits_for_bans(const struct tables *t)
{
    return t->view.awaits_bans && (t->startup.is_newcomer || t->view.uptime_ms < TABLES_HEAR_MS);
}

/* A part of the ACL may allow more than all of it, so no time limit ends the filling. */
static bool is_waiting(struct tables *t, const struct census *c)
{
    if (c->is_fetching || (t->startup.state == TABLES_FILLING && (c->has_unasked || !c->has_fetched)))
        return true;
    if (t->view.uptime_ms < TABLES_HEAR_MS && (c->has_unheard || !(c->has_fetched || t->view.is_ready)))
        return true;
    if (t->conf.had_members && t->view.is_dialing && t->view.uptime_ms < OTHER_SEEDS_MS)
        return true;
    return newcomer_waits(t, c);
}

static bool has_contact(const struct tables *t, const struct census *c)
{
    const bool have_linked_answered = c->contacted == c->linked;
    if (c->contacted >= t->view.expected)
        return true;
    if (have_linked_answered && !t->view.is_dialing && !t->conf.waits_for_absent_peers)
        return true;
    return t->view.uptime_ms >= (c->contacted && have_linked_answered ? OTHER_SEEDS_MS : TABLES_HEAR_MS);
}

void startup_poll(struct tables *t)
{
    struct startup *s = &t->startup;
    if (waits_for_bans(t))
        return;
    const struct census c = census_take(t);
    if (s->state != TABLES_CURRENT && !is_waiting(t, &c)) {
        s->state = TABLES_CURRENT;
        tables_emit(t, TABLES_ARE_CURRENT);
    }
    t->conf.is_salvaged &= s->state != TABLES_CURRENT || t->view.is_damaged;
    if (!s->has_contact && !t->conf.is_salvaged && has_contact(t, &c)) {
        s->has_contact = true;
        tables_emit(t, TABLES_FIRST_CONTACT);
    }
}
