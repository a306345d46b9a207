/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/subject.h"
#include "node/admin/list/row_window.h"
#include "node/admin/list/search.h"
#include "node/admin/routes.h"
#include "node/topics/topic_tree.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* One branch of the topic tree, or the topics that a search finds. Each node sends its first rows, and rows
 * of one topic are added up. Only administrators may see payloads as they pass. */

struct listed {
    uint64_t size;
    const struct topic_level *level;
    uint32_t rate_tenths;
};

/* Nodes see different topics. So that the topics of a branch can be counted once each, a node adds their
 * digests to the row, within these bounds. */
enum { DIGESTS_OF_ROW_MAX = 2000, DIGESTS_MAX = 20000 };

static void digests_add(json_t *digests, const struct topic_level *parent, uint64_t seed)
{
    for (const struct topic_level *l = parent->child; l; l = l->sibling) {
        const uint64_t digest = hash_bytes(l->name, l->name_n, hash_u64(seed, 1));
        if (l->value)
            json_push(digests, json_of_u64(digest >> 24));
        digests_add(digests, l, digest);
    }
}

static void digests_put(const struct api_call *c, json_t *o, const struct topic_level *l)
{
    uint32_t *left = c->state;
    if (!c->env->conf.cluster || l->topics_n > DIGESTS_OF_ROW_MAX || l->topics_n > *left)
        return;
    json_t *digests = json_array();
    digests_add(digests, l, 0);
    *left -= (uint32_t)json_array_size(digests);
    json_put(o, "digests", digests);
}

static json_t *row(const struct api_call *c, const void *record)
{
    const struct listed *r = record;
    const struct topic_value *v = r->level->value;
    struct text topic = {0};
    json_t *o = json_object();
    topic_level_write(r->level, &topic);
    json_put(o, "topic", json_of_bytes(topic.n ? bytes_of(topic.p, topic.n) : bytes_str("")));
    json_put(o, "topics_below", json_of_u64(r->level->topics_n - (v != NULL)));
    json_put(o, "messages", json_of_u64(r->level->messages));
    json_put(o, "rate", json_of_tenths(r->rate_tenths));
    digests_put(c, o, r->level);
    if (v)
        json_put(o, "last",
                 json_pack("{so si sb so so}", "at", json_of_time(v->at_ms), "qos", v->qos, "retain",
                           v->retain, "payload_size", json_of_u64(v->payload_size), "payload",
                           subject_base64(bytes_of(v->payload, v->payload_n))));
    text_fini(&topic);
    return o;
}

static struct bytes name_of(const struct listed *r)
{
    return bytes_of(r->level->name, r->level->name_n);
}

static struct bytes topic_of(const struct listed *r, struct text *scratch)
{
    topic_level_write(r->level, scratch);
    return bytes_of(scratch->p, scratch->n);
}

WINDOW_KEY(by_name, struct listed, true, sort_text(name_of(r)))
WINDOW_KEY(by_topic, struct listed, true, sort_text(topic_of(r, scratch)))
WINDOW_KEY(by_rate, struct listed, true, sort_number(r->rate_tenths))
/* The names of one branch are in the order of their topics, and need not be put together. */
static const struct window_column branch_columns[] = {{"topic", by_name}, {"rate", by_rate}, {0}};
static const struct window_column found_columns[] = {{"topic", by_topic}, {"rate", by_rate}, {0}};
static const struct window_kind branch_kind = {branch_columns, row}, found_kind = {found_columns, row};

static void offer(struct row_window *w, const struct topic_tree *t, const struct topic_level *l)
{
    row_window_offer(w, &(struct listed){sizeof(struct listed), l,
                                         traffic_rate_tenths(l->traffic, TRAFFIC_IN, t->now_ms,
                                                             t->now_ms - t->started_ms)});
}

/* `path` has the topic of `parent`, with a slash behind it. */
static void found_offer(struct row_window *w, const struct topic_tree *t, const struct topic_level *parent,
                        struct bytes part, struct text *path)
{
    const size_t n = path->n;
    for (const struct topic_level *l = parent->child; l; l = l->sibling, path->n = n) {
        if (l->name_n)
            text_append(path, bytes_of(l->name, l->name_n));
        if (l->value && search_finds(part, bytes_of(path->p, path->n)))
            offer(w, t, l);
        text_add(path, "/");
        found_offer(w, t, l, part, path);
    }
}

static uint32_t limit_of(const struct api_call *c)
{
    return (uint32_t)json_int(c->query, "limit", 100);
}

static void run(struct api_call *c)
{
    const struct bytes below = json_bytes(c->query, "below"), part = json_bytes(c->query, "search");
    if (below.n && (part.n || below.p[below.n - 1] != '/')) {
        api_fail(c, 400, "BAD_REQUEST", "below: must end with a slash, and does not go with search");
        return;
    }
    struct topic_tree *t = topic_tree_look(c->env);
    const struct topic_level *parent = below.n ? topic_tree_find(t, bytes_of(below.p, below.n - 1)) : t->root;
    struct text path = {0};
    struct row_window w;
    c->state = mem_dup(&(uint32_t){DIGESTS_MAX}, sizeof(uint32_t));
    c->state_free = free;
    c->window = (struct api_window){.take = limit_of(c) + 1};
    row_window_init(&w, c, part.n ? &found_kind : &branch_kind);
    if (part.n)
        found_offer(&w, t, t->root, part, &path);
    for (const struct topic_level *l = parent && !part.n ? parent->child : NULL; l; l = l->sibling)
        offer(&w, t, l);
    row_window_answer(&w, NULL);
    json_put(c->answer, "incomplete", json_boolean(t->is_incomplete));
    row_window_fini(&w);
    text_fini(&path);
}

static int digest_compare(const void *a, const void *b)
{
    const json_int_t x = *(const json_int_t *)a, y = *(const json_int_t *)b;
    return (x > y) - (x < y);
}

static uint32_t digests_count_distinct(const json_t *digests)
{
    const size_t n = json_array_size(digests);
    json_int_t *v = mem_alloc((n + 1) * sizeof *v);
    uint32_t distinct = 0;
    for (size_t i = 0; i < n; i++)
        v[i] = json_integer_value(json_array_get(digests, i));
    qsort(v, n, sizeof *v, digest_compare);
    for (size_t i = 0; i < n; i++)
        distinct += i == 0 || v[i] != v[i - 1];
    free(v);
    return distinct;
}

/* Replaces the digests of all nodes with their count. may_lack_node: a node may have left the row out. */
static void topics_count(json_t *sum, bool may_lack_node)
{
    const json_t *digests = json_object_get(sum, "digests");
    if (digests)
        json_put(sum, "topics_below", json_of_u64(digests_count_distinct(digests)));
    json_put(sum, "topics_below_exact",
             json_boolean(!may_lack_node && json_bool(sum, "topics_below_exact", true)));
    json_object_del(sum, "digests");
}

/* Without the digests of each node, the number of topics is that of the node that has most of them. */
static void row_add(json_t *sum, json_t *o)
{
    const double rate =
        json_number_value(json_object_get(sum, "rate")) + json_number_value(json_object_get(o, "rate"));
    json_t *last = json_object_get(o, "last");
    json_put(sum, "rate", json_of_tenths((uint64_t)(rate * 10 + 0.5)));
    json_put(sum, "messages", json_integer(json_int(sum, "messages", 0) + json_int(o, "messages", 0)));
    if (json_int(o, "topics_below", 0) > json_int(sum, "topics_below", 0))
        json_put(sum, "topics_below", json_integer(json_int(o, "topics_below", 0)));
    if (json_array_extend(json_object_get(sum, "digests"), json_object_get(o, "digests")) != 0) {
        json_object_del(sum, "digests");
        json_put(sum, "topics_below_exact", json_false());
    }
    if (last && bytes_cmp(json_bytes(last, "at"), json_bytes(json_object_get(sum, "last"), "at")) > 0)
        json_put(sum, "last", json_incref(last));
}

static void merge(struct api_call *c)
{
    json_t *sums = json_object(), *rows = json_array(), *part, *o;
    const char *sort = json_str(c->query, "sort");
    bool is_incomplete = false, is_cut = false;
    size_t i, j;
    json_array_foreach ((json_t *)(uintptr_t)c->parts, i, part) {
        const json_t *answer = json_object_get(part, "answer");
        is_incomplete |= json_bool(answer, "incomplete", true);
        is_cut |= json_array_size(json_object_get(answer, "rows")) > limit_of(c);
        json_array_foreach (json_object_get(answer, "rows"), j, o) {
            const char *topic = json_str(o, "topic");
            if (topic && json_object_get(sums, topic)) {
                row_add(json_object_get(sums, topic), o);
            } else if (topic) {
                json_object_set(sums, topic, o);
                json_push(rows, json_incref(o));
            }
        }
    }
    order_rows(rows, "topic", ORDER_ASCENDING);
    if (sort)
        order_rows(rows, sort, order_direction_of(c->query));
    const bool has_next = json_array_size(rows) > limit_of(c);
    while (json_array_size(rows) > limit_of(c))
        json_array_remove(rows, json_array_size(rows) - 1);
    /* Only by topic, the first rows of the cluster are among the first rows of each node. */
    const bool is_by_topic = sort && strcmp(sort, "topic") == 0;
    json_array_foreach (rows, i, o)
        topics_count(o, is_cut && !is_by_topic && json_array_size(c->parts) > 1);
    api_reply(c, 200,
              json_pack("{so sb sb si}", "data", rows, "hasnext", has_next, "incomplete", is_incomplete,
                        "nodes", (int)json_array_size(c->parts)));
    json_decref(sums);
}

API_SHAPE(last_shape, "topic_value", API_HAS("at", TIME, "When, to a quarter of a second"),
          API_HAS("qos", INT, "Its QoS"), API_HAS("retain", BOOL, "Whether it was to be retained"),
          API_HAS("payload_size", INT, "Bytes of its payload"),
          API_HAS("payload", STRING, "The first 256 bytes, in base64"));
API_SHAPE(level_shape, "topic_level", API_HAS("topic", STRING, "The topic, up to this level"),
          API_HAS("topics_below", INT, "Topics below it"),
          API_HAS("topics_below_exact", BOOL, "false: there may be more, on several nodes together"),
          API_HAS("messages", INT, "Here and below, since the tree began"),
          API_HAS("rate", NUMBER, "Messages a second, here and below"),
          API_MAY_OF("last", OBJECT, last_shape, "The last message to exactly this topic"));
API_SHAPE(branch_shape, "topic_branch", API_HAS_OF("data", ARRAY, level_shape, "The rows"),
          API_HAS("hasnext", BOOL, "Whether there are more than limit"),
          API_HAS("incomplete", BOOL, "Whether a node has left out topics, because they were too many"),
          API_HAS("nodes", INT, "How many nodes have answered"));
static const struct api_field query[] = {
    API_MAY("below", STRING,
            "A topic with a slash at its end: its next levels. Without it, the first levels"),
    {"limit", API_INT, 0, 1, ORDER_DEPTH_MAX, NULL, NULL, "Rows at most; 100 by default"},
    ORDER_FIELDS("topic|rate", "the whole topic"),
    {0},
};

const struct api_route api_routes_topic_tree[] = {
    {.method = API_GET,
     .path = "/topic_tree",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = run,
     .merge = merge,
     .query = query,
     .answer = API_ONE,
     .shape = &branch_shape,
     .tag = "Topics",
     .summary =
         "A branch of the published topics; nodes count from the first call until 30 s after the last"},
    {0},
};
