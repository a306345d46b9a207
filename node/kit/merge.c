/* SPDX-License-Identifier: Apache-2.0 */
#include "node/kit/merge.h"

#include "node/kit/hlc.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdlib.h>

/* A lineage is the byte FORMAT, then its marks by stamp: be64 key | be64 node | be64 stamp. */
enum { FORMAT = 1, EVERY_PART = 0 };
#define EVERY_NODE UINT64_MAX

/* The last change of a part by a node. */
struct mark {
    uint64_t key, node, stamp;
};

struct marks {
    uint32_t n;
    struct mark v[2 * MERGE_MARKS_MAX + 1];
};

uint64_t merge_hash(struct bytes text)
{
    static const uint8_t key[crypto_shorthash_KEYBYTES] = {0};
    uint8_t out[crypto_shorthash_BYTES];
    crypto_shorthash(out, text.n ? text.p : key, text.n, key);
    return be64_get(out) | 1;
}

/* ---- lineages ------------------------------------------------------------------------------------ */

struct bytes merge_lineage_empty(void)
{
    static const uint8_t format = FORMAT;
    return bytes_of(&format, 1);
}

bool merge_lineage_is_valid(struct bytes lineage)
{
    return lineage.n && lineage.n <= MERGE_LINEAGE_BYTES_MAX && lineage.p[0] == FORMAT &&
           (lineage.n - 1) % MERGE_MARK_BYTES == 0;
}

uint64_t merge_lineage_last(struct bytes lineage, uint64_t key)
{
    for (uint32_t at = 1; merge_lineage_is_valid(lineage) && at < lineage.n; at += MERGE_MARK_BYTES)
        if (be64_get(lineage.p + at) == key)
            return be64_get(lineage.p + at + 16);
    return 0;
}

static void marks_read(struct marks *m, struct bytes lineage)
{
    for (const uint8_t *at = lineage.p + 1; at < lineage.p + lineage.n; at += MERGE_MARK_BYTES)
        m->v[m->n++] = (struct mark){be64_get(at), be64_get(at + 8), be64_get(at + 16)};
}

/* A node changes a record in sequence, so a mark of one part proves all earlier changes by that node. */
static bool mark_proves(const struct mark *m, const struct mark *other)
{
    return (m->node == other->node || m->node == EVERY_NODE) && m->stamp >= other->stamp;
}

/* The latest first; among equal stamps, the marks that cover others first. */
static int mark_cmp(const void *x, const void *y)
{
    const struct mark *a = x, *b = y;
    if (a->stamp != b->stamp)
        return a->stamp > b->stamp ? -1 : 1;
    if (a->node != b->node)
        return a->node > b->node ? -1 : 1;
    return (a->key > b->key) - (a->key < b->key);
}

/* Sorts the marks, and drops those that another mark covers. */
static void marks_normalize(struct marks *m)
{
    uint32_t kept = 0;
    qsort(m->v, m->n, sizeof m->v[0], mark_cmp);
    for (uint32_t i = 0; i < m->n; i++) {
        bool is_covered = false;
        for (uint32_t k = 0; k < kept && !is_covered; k++)
            is_covered =
                (m->v[k].key == m->v[i].key || m->v[k].key == EVERY_PART) && mark_proves(&m->v[k], &m->v[i]);
        if (!is_covered)
            m->v[kept++] = m->v[i];
    }
    m->n = kept;
}

/* Old marks first lose their part, which only makes a merge stricter or drops a concurrent grant. They lose
 * their node only when more than a hundred node lives have changed the record. */
static void marks_write(struct merge_lineage *out, struct marks *m)
{
    marks_normalize(m);
    for (int pass = 0; m->n > MERGE_MARKS_MAX; pass++) {
        for (uint32_t i = MERGE_MARKS_MAX / 2; i < m->n; i++) {
            m->v[i].key = EVERY_PART;
            m->v[i].node = pass ? EVERY_NODE : m->v[i].node;
        }
        marks_normalize(m);
    }
    uint8_t *at = bytes_put(out->p, merge_lineage_empty());
    for (uint32_t i = 0; i < m->n; i++)
        at = be64_put(be64_put(be64_put(at, m->v[i].key), m->v[i].node), m->v[i].stamp);
    out->n = (uint32_t)(at - out->p);
}

/* ---- a change ------------------------------------------------------------------------------------- */

/* An ACL may repeat an entry; only the first one has an effect. */
static const struct merge_part *part_find(const struct merge_version *v, uint64_t key)
{
    for (uint32_t i = 0; v && i < v->parts_n; i++)
        if (v->parts[i].key == key)
            return &v->parts[i];
    return NULL;
}

static bool parts_equal(const struct merge_part *a, const struct merge_part *b)
{
    return a && b ? a->key == b->key && a->value == b->value : a == b;
}

struct changed {
    uint32_t n; /* may exceed the array */
    uint64_t keys[MERGE_MARKS_MAX / 2];
};

static void changed_add(struct changed *c, uint64_t key)
{
    if (c->n < array_len(c->keys))
        c->keys[c->n] = key;
    c->n++;
}

/* A denial that overtakes an allowing entry counts as changed. A new record marks only its denials: no other
 * node can have revoked its other parts without a mark of its own. */
static void changed_find(struct changed *c, const struct merge_version *before,
                         const struct merge_version *after)
{
    const struct merge_part *last_allow = NULL; /* in `after`, of those that `before` has had so far */
    for (uint32_t i = 0; before && i < before->parts_n; i++) {
        const struct merge_part *was = &before->parts[i], *now = part_find(after, was->key);
        if (part_find(before, was->key) != was)
            continue;
        if (!parts_equal(was, now) || (was->kind == MERGE_DENY && last_allow && last_allow > now))
            changed_add(c, was->key);
        if (now && was->kind == MERGE_ALLOW && (!last_allow || now > last_allow))
            last_allow = now;
    }
    for (uint32_t i = 0; i < after->parts_n; i++)
        if (before ? !part_find(before, after->parts[i].key) : after->parts[i].kind == MERGE_DENY)
            changed_add(c, after->parts[i].key);
}

void merge_lineage_make(struct merge_lineage *out, const struct merge_version *before,
                        const struct merge_version *after)
{
    struct marks m;
    struct changed c;
    m.n = c.n = 0;
    if (before && merge_lineage_is_valid(before->lineage))
        marks_read(&m, before->lineage);
    else if (before) /* the earlier release has let this version win over all older ones */
        m.v[m.n++] = (struct mark){EVERY_PART, EVERY_NODE, before->stamp};
    changed_find(&c, before, after);
    if (c.n > array_len(c.keys)) {
        c.keys[0] = EVERY_PART;
        c.n = 1;
    }
    for (uint32_t i = 0; i < c.n; i++)
        m.v[m.n++] = (struct mark){c.keys[i], after->node, after->stamp};
    marks_write(out, &m);
}

/* ---- two versions --------------------------------------------------------------------------------- */

struct side {
    const struct merge_version *version;
    struct marks marks;
    uint32_t news_n;
    uint64_t news[MERGE_MARKS_MAX]; /* keys of the changes that the other side does not know */
};

struct sides {
    struct side earlier, later;
};

static void news_find(struct side *s, const struct side *other)
{
    for (uint32_t i = 0; i < s->marks.n; i++) {
        bool is_known = false;
        for (uint32_t k = 0; k < other->marks.n && !is_known; k++)
            is_known = mark_proves(&other->marks.v[k], &s->marks.v[i]);
        if (!is_known)
            s->news[s->news_n++] = s->marks.v[i].key;
    }
}

static bool has_changed(const struct side *s, uint64_t key)
{
    for (uint32_t i = 0; i < s->news_n; i++)
        if (s->news[i] == key || s->news[i] == EVERY_PART)
            return true;
    return false;
}

static const struct merge_part *part_stricter(enum merge_kind kind, const struct merge_part *earlier,
                                              const struct merge_part *later)
{
    if (earlier && later)
        return kind == MERGE_FIELD && earlier->access < later->access ? earlier : later;
    if (kind != MERGE_DENY)
        return NULL;
    return later ? later : earlier;
}

/* Returns the part of the merged record that has the key of `p`, or NULL. */
static const struct merge_part *part_choose(const struct sides *s, const struct merge_part *p)
{
    const struct merge_part *earlier = part_find(s->earlier.version, p->key);
    const struct merge_part *later = part_find(s->later.version, p->key);
    bool by_earlier = has_changed(&s->earlier, p->key), by_later = has_changed(&s->later, p->key);
    if (by_earlier && by_later)
        return part_stricter(p->kind, earlier, later);
    if (by_earlier || by_later)
        return by_earlier ? earlier : later;
    return later ? later : earlier;
}

static uint32_t result_place(const struct merge_result *r, uint64_t key)
{
    uint32_t at = 0;
    while (at < r->parts_n && r->parts[at]->key != key)
        at++;
    return at;
}

/* Moves the part at `from` up to `to`. */
static void result_move(struct merge_result *r, uint32_t from, uint32_t to)
{
    const struct merge_part *p = r->parts[from];
    memmove(r->parts + to + 1, r->parts + to, (from - to) * sizeof(struct merge_part *));
    r->parts[to] = p;
}

/* Keeps the order of the later version. A part that only the earlier one has goes in front of its successor.
 */
static void parts_choose(const struct sides *s, struct merge_result *r)
{
    const struct merge_version *earlier = s->earlier.version, *later = s->later.version;
    for (uint32_t i = 0; i < later->parts_n; i++) {
        const struct merge_part *p = &later->parts[i];
        if (part_find(later, p->key) == p && (p = part_choose(s, p)))
            r->parts[r->parts_n++] = p;
    }
    uint32_t successor = r->parts_n;
    for (uint32_t i = earlier->parts_n; i-- > 0;) {
        const struct merge_part *p = &earlier->parts[i];
        uint32_t at = result_place(r, p->key);
        if (part_find(earlier, p->key) != p)
            continue;
        if (at < r->parts_n) {
            successor = at;
        } else if (part_choose(s, p)) {
            r->parts[r->parts_n++] = p;
            result_move(r, at, successor);
        }
    }
}

/* Where an entry is in each version; NULL: absent. */
struct places {
    const struct merge_part *earlier, *later;
};

/* An allowing entry is an exception to a denial only if every side that has changed the denial has put it in
 * front. If no side has changed the denial, one side is enough. */
static bool is_exception(const struct places *allow, const struct places *deny, bool by_earlier,
                         bool by_later)
{
    bool in_earlier = allow->earlier && deny->earlier && allow->earlier < deny->earlier;
    bool in_later = allow->later && deny->later && allow->later < deny->later;
    if (!by_earlier && !by_later)
        return in_earlier || in_later;
    return (!by_earlier || in_earlier) && (!by_later || in_later);
}

/* The first matching entry of an ACL decides, so each denial moves in front of all but its exceptions. */
static void denials_raise(const struct sides *s, struct merge_result *r)
{
    struct places *places = mem_alloc((r->parts_n + 1) * sizeof *places);
    for (uint32_t i = 0; i < r->parts_n; i++) {
        uint64_t key = r->parts[i]->key;
        struct places p = {part_find(s->earlier.version, key), part_find(s->later.version, key)};
        bool by_earlier = p.earlier && has_changed(&s->earlier, key);
        bool by_later = p.later && has_changed(&s->later, key);
        uint32_t to = r->parts[i]->kind == MERGE_DENY ? 0 : i;
        while (to < i &&
               (r->parts[to]->kind != MERGE_ALLOW || is_exception(&places[to], &p, by_earlier, by_later)))
            to++;
        result_move(r, i, to);
        memmove(places + to + 1, places + to, (i - to) * sizeof *places);
        places[to] = p;
    }
    free(places);
}

static bool result_equals(const struct merge_result *r, const struct merge_version *v)
{
    uint32_t at = 0;
    for (uint32_t i = 0; i < v->parts_n; i++)
        if (part_find(v, v->parts[i].key) == &v->parts[i] &&
            (at == r->parts_n || !parts_equal(r->parts[at++], &v->parts[i])))
            return false;
    return at == r->parts_n;
}

/* Fields differ without a change only when two nodes have each created the record. */
static bool is_created_twice(const struct sides *s)
{
    const struct merge_version *later = s->later.version;
    for (uint32_t i = 0; i < later->parts_n; i++) {
        const struct merge_part *p = &later->parts[i];
        if (p->kind == MERGE_FIELD && !has_changed(&s->earlier, p->key) && !has_changed(&s->later, p->key) &&
            !parts_equal(p, part_find(s->earlier.version, p->key)))
            return true;
    }
    return false;
}

/* Stands in for the node of a merged version. Nodes that merge the same versions make the same one; nodes
 * that merge in another order may differ in the parts, and must then differ in rank too. */
static uint64_t result_hash(const struct merge_result *r)
{
    uint64_t hash = merge_hash(bytes_of(r->lineage.p, r->lineage.n));
    for (uint32_t i = 0; i < r->parts_n; i++) {
        uint8_t next[3 * sizeof hash];
        be64_put(be64_put(be64_put(next, hash), r->parts[i]->key), r->parts[i]->value);
        hash = merge_hash(bytes_of(next, sizeof next));
    }
    return hash;
}

static bool sides_merge(struct sides *s, struct merge_result *out)
{
    const struct merge_version *earlier = s->earlier.version, *later = s->later.version;
    out->parts = mem_alloc((earlier->parts_n + later->parts_n + 1) * sizeof(struct merge_part *));
    parts_choose(s, out);
    denials_raise(s, out);
    bool is_as_later = result_equals(out, later);
    out->is_conflict =
        !is_as_later || (s->earlier.news_n && !result_equals(out, earlier)) || is_created_twice(s);
    if (is_as_later && !s->earlier.news_n) {
        free(out->parts);
        out->parts = NULL;
        out->parts_n = 0;
        return false;
    }
    marks_read(&s->later.marks, earlier->lineage);
    marks_write(&out->lineage, &s->later.marks);
    out->stamp = later->stamp + 1;
    out->node = result_hash(out) >> 1;
    return true;
}

bool merge_versions(const struct merge_version *earlier, const struct merge_version *later,
                    struct merge_result *out)
{
    out->parts = NULL;
    out->parts_n = 0;
    out->is_conflict = false;
    if (!merge_lineage_is_valid(earlier->lineage) || !merge_lineage_is_valid(later->lineage) ||
        later->stamp + 1 >= HLC_STAMP_MAX)
        return false;
    struct sides *s = mem_zalloc(sizeof *s);
    s->earlier.version = earlier;
    s->later.version = later;
    marks_read(&s->earlier.marks, earlier->lineage);
    marks_read(&s->later.marks, later->lineage);
    news_find(&s->earlier, &s->later);
    news_find(&s->later, &s->earlier);
    bool is_new = sides_merge(s, out);
    free(s);
    return is_new;
}
