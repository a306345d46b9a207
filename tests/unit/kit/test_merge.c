/* SPDX-License-Identifier: Apache-2.0 */
/* Nodes change one record and meet in random order. A model knows which changes each change knew of. */
#include "node/kit/merge.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <cmocka.h>

/* The record has two fields, and an ACL of three allowing and three denying entries. */
enum {
    FIELDS = 2,
    ALLOWS = 3,
    DENIALS = 3,
    PARTS = FIELDS + ALLOWS + DENIALS,
    NODES = 4,
    CHANGES_MAX = 1000
};
/* A right is a field that is on, an allowing entry, a missing denial, or an allowing entry that a denial
 * would not be in front of. */
enum { RIGHTS = PARTS + ALLOWS * DENIALS };

struct replica {
    uint64_t stamp, node;
    struct merge_lineage lineage;
    struct merge_part parts[PARTS];
    uint32_t n;
    bool knows[CHANGES_MAX]; /* the model: changes that this version descends from */
};

struct change {
    uint32_t revoked, granted; /* a bit for each right */
    bool knew[CHANGES_MAX];
};

static struct world {
    uint64_t seed, random;
    struct replica nodes[NODES], delayed; /* `delayed` is a version that is still on the wire */
    uint64_t lives[NODES], clocks[NODES];
    struct change changes[CHANGES_MAX];
    uint32_t changes_n, conflicts;
} w;

static uint32_t below(uint32_t n)
{
    assert_true(n > 0);
    w.random = w.random * 6364136223846793005u + 1442695040888963407u;
    return (uint32_t)(w.random >> 33) % n;
}

static struct merge_part part_of(uint32_t number)
{
    return (struct merge_part){.key = number + 1,
                               .kind = number < FIELDS            ? MERGE_FIELD
                                       : number < FIELDS + ALLOWS ? MERGE_ALLOW
                                                                  : MERGE_DENY};
}

static struct merge_version version_of(const struct replica *r)
{
    return (struct merge_version){r->stamp, r->node, bytes_of(r->lineage.p, r->lineage.n), r->parts, r->n};
}

static uint32_t place_of(const struct replica *r, uint32_t number)
{
    uint32_t at = 0;
    while (at < r->n && r->parts[at].key != number + 1)
        at++;
    return at;
}

static uint32_t rights_of(const struct replica *r)
{
    uint32_t rights = 0;
    for (uint32_t p = 0; p < PARTS; p++) {
        uint32_t at = place_of(r, p);
        bool has = p < FIELDS ? r->parts[at].access : (at < r->n) == (p < FIELDS + ALLOWS);
        rights |= (uint32_t)has << p;
    }
    for (uint32_t a = 0; a < ALLOWS; a++)
        for (uint32_t d = 0; d < DENIALS; d++) {
            uint32_t at = place_of(r, FIELDS + ALLOWS + d);
            rights |= (uint32_t)(at == r->n || place_of(r, FIELDS + a) < at) << (PARTS + a * DENIALS + d);
        }
    return rights;
}

/* A right that a known change has revoked exists only if a change that knew of that one has granted it. */
static void revocations_hold(const struct replica *r)
{
    uint32_t rights = rights_of(r);
    for (uint32_t i = 0; i < w.changes_n; i++) {
        uint32_t undone = r->knows[i] ? rights & w.changes[i].revoked : 0;
        for (uint32_t k = i + 1; undone && k < w.changes_n; k++)
            if (r->knows[k] && w.changes[k].knew[i])
                undone &= ~w.changes[k].granted;
        if (undone)
            fail_msg("seed %llu: change %u is undone, rights %x", (unsigned long long)w.seed, i, undone);
    }
}

static void entry_remove(struct replica *r, uint32_t at)
{
    memmove(r->parts + at, r->parts + at + 1, (--r->n - at) * sizeof r->parts[0]);
}

static void entry_insert(struct replica *r, uint32_t number, uint32_t at)
{
    memmove(r->parts + at + 1, r->parts + at, (r->n++ - at) * sizeof r->parts[0]);
    r->parts[at] = part_of(number);
}

static int rank_cmp(const struct replica *a, const struct replica *b)
{
    if (a->stamp != b->stamp)
        return a->stamp > b->stamp ? 1 : -1;
    return (a->node > b->node) - (a->node < b->node);
}

/* Makes `after` the version of node i. */
static void commit(uint32_t i, struct replica *after)
{
    struct replica *r = &w.nodes[i];
    struct change *c = &w.changes[w.changes_n];
    w.clocks[i] = (w.clocks[i] > r->stamp ? w.clocks[i] : r->stamp) + 1 + below(20);
    after->stamp = w.clocks[i];
    after->node = w.lives[i];
    struct merge_version was = version_of(r), now = version_of(after);
    merge_lineage_make(&after->lineage, &was, &now);
    c->revoked = rights_of(r) & ~rights_of(after);
    for (uint32_t a = 0; a < ALLOWS; a++) /* removing an entry revokes that entry, and changes no order */
        if (c->revoked & 1u << (FIELDS + a))
            c->revoked = 1u << (FIELDS + a);
    c->granted = rights_of(after) & ~rights_of(r);
    memcpy(c->knew, r->knows, sizeof c->knew);
    after->knows[w.changes_n++] = true;
    struct merge_result result;
    now = version_of(after);
    assert_false(merge_versions(&was, &now, &result)); /* a change that knows all takes effect as it is */
    assert_false(result.is_conflict);
    *r = *after;
}

/* Switches a field, or adds, removes or moves an entry. */
static void change(uint32_t i)
{
    struct replica after = w.nodes[i];
    uint32_t number = below(PARTS), at = place_of(&after, number);
    bool was_there = at < after.n;
    if (number < FIELDS) {
        after.parts[at].access = !after.parts[at].access;
        after.parts[at].value = (uint64_t)after.parts[at].access;
    } else {
        if (was_there)
            entry_remove(&after, at);
        if (!was_there || !below(3))
            entry_insert(&after, number, FIELDS + below(after.n - FIELDS + 1));
    }
    commit(i, &after);
}

/* Returns true if `to` has changed. */
static bool receive(struct replica *to, const struct replica *from)
{
    int by = rank_cmp(from, to);
    if (!by)
        return false;
    struct replica next = by > 0 ? *from : *to;
    struct merge_version earlier = version_of(by > 0 ? to : from), later = version_of(by > 0 ? from : to);
    struct merge_result r;
    bool is_new = merge_versions(&earlier, &later, &r);
    w.conflicts += r.is_conflict;
    if (is_new) {
        next = (struct replica){.stamp = r.stamp, .node = r.node, .lineage = r.lineage, .n = r.parts_n};
        for (uint32_t p = 0; p < r.parts_n; p++)
            next.parts[p] = *r.parts[p];
        free(r.parts);
    }
    for (uint32_t c = 0; c < w.changes_n; c++)
        next.knows[c] = to->knows[c] || from->knows[c];
    *to = next;
    revocations_hold(to);
    return is_new || by > 0;
}

/* All nodes begin with a record of a release that kept no lineage. */
static void world_begin(uint64_t seed)
{
    struct replica first = {.stamp = 1};
    w.seed = w.random = seed;
    w.changes_n = w.conflicts = 0;
    for (uint32_t p = 0; p < PARTS; p++)
        if (p < FIELDS || p % 2)
            first.parts[first.n++] = part_of(p);
    for (uint32_t i = 0; i < NODES; i++) {
        w.nodes[i] = first;
        w.lives[i] = i + 1;
        w.clocks[i] = below(200);
    }
    w.delayed = first;
}

static void all_converge(void)
{
    bool is_changed = true;
    for (int round = 0; is_changed; round++) {
        uint32_t offset = below(NODES * NODES);
        assert_true(round < 10);
        is_changed = false;
        for (uint32_t k = offset; k < offset + NODES * NODES; k++)
            is_changed |= receive(&w.nodes[k % NODES], &w.nodes[k / NODES % NODES]);
    }
    for (uint32_t i = 1; i < NODES; i++) {
        assert_int_equal(rank_cmp(&w.nodes[i], &w.nodes[0]), 0);
        assert_int_equal(w.nodes[i].n, w.nodes[0].n);
        for (uint32_t p = 0; p < w.nodes[0].n; p++) {
            assert_int_equal(w.nodes[i].parts[p].key, w.nodes[0].parts[p].key);
            assert_int_equal(w.nodes[i].parts[p].value, w.nodes[0].parts[p].value);
        }
    }
}

static void run(uint64_t seed, uint32_t changes, uint32_t restart_every)
{
    world_begin(seed);
    while (w.changes_n < changes) {
        uint32_t i = below(NODES), step = below(10);
        if (!below(restart_every))
            w.lives[i] += NODES;
        if (step < 5)
            change(i);
        else if (step < 8)
            receive(&w.nodes[i], &w.nodes[below(NODES)]);
        else if (step < 9)
            w.delayed = w.nodes[i];
        else
            receive(&w.nodes[i], &w.delayed);
    }
    all_converge();
}

static void any_order_converges_and_undoes_no_revocation(void **state)
{
    uint32_t conflicts = 0;
    (void)state;
    for (uint64_t seed = 1; seed <= 1500; seed++) {
        run(seed, 2 + seed % 30, 20);
        conflicts += w.conflicts;
    }
    assert_true(conflicts > 1000);
}

static void compacted_lineages_undo_no_revocation(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++)
        run(seed, CHANGES_MAX, 30);
}

static void changes_of_different_parts_are_both_kept(void **state)
{
    (void)state;
    world_begin(1);
    struct replica a = w.nodes[0];
    entry_remove(&a, place_of(&a, FIELDS + 1));
    commit(0, &a);
    all_converge();
    assert_int_equal(w.conflicts, 0);
    struct replica b = w.nodes[1], c = w.nodes[2];
    entry_insert(&b, FIELDS, FIELDS);
    entry_insert(&c, FIELDS + 2, FIELDS);
    c.parts[0].value = 1;
    c.parts[0].access = 1;
    uint32_t wanted = rights_of(&b) | rights_of(&c);
    commit(1, &b);
    commit(2, &c);
    all_converge();
    assert_int_equal(rights_of(&w.nodes[3]), wanted);
    assert_true(w.conflicts > 0);
}

static void without_a_lineage_the_later_version_stands(void **state)
{
    struct merge_result r;
    (void)state;
    world_begin(1);
    change(0);
    w.nodes[1].stamp = w.nodes[0].stamp + 1;
    struct merge_version ours = version_of(&w.nodes[0]), old = version_of(&w.nodes[1]);
    assert_false(merge_versions(&ours, &old, &r));
    old.lineage = bytes_str("\1damaged");
    assert_false(merge_versions(&ours, &old, &r));
    assert_false(r.is_conflict);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_order_converges_and_undoes_no_revocation),
        cmocka_unit_test(compacted_lineages_undo_no_revocation),
        cmocka_unit_test(changes_of_different_parts_are_both_kept),
        cmocka_unit_test(without_a_lineage_the_later_version_stands),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
