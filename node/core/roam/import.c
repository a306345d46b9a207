/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/import.h"

#include "node/core/roam/address.h"
#include "node/core/session/persist.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

enum {
    KEY_N = NODE_ID_N + 8,
    VALUE_N = 24,
    ADDRESS_KEY_N = 8,
    WHETHER_MS = 30000,
    WHETHER_MAX = 256, /* so many at a time */
};

const struct import *import_find(const struct shard *sh, const struct node_id *from, uint64_t number)
{
    for (uint32_t i = 0; i < sh->parcels.imports_n; i++) {
        const struct import *m = &sh->parcels.imports[i];
        if (m->number == number && node_id_eq(&m->from, from))
            return m;
    }
    return NULL;
}

const struct import *import_of(const struct shard *sh, const struct node_id *from, uint64_t session)
{
    for (uint32_t i = 0; i < sh->parcels.imports_n; i++) {
        const struct import *m = &sh->parcels.imports[i];
        if (m->session == session && node_id_eq(&m->from, from))
            return m;
    }
    return NULL;
}

static struct import *import_get(struct shard *sh, const struct node_id *from, uint64_t number)
{
    struct parcels *p = &sh->parcels;
    const struct import *m = import_find(sh, from, number);
    if (m)
        return &p->imports[m - p->imports];
    if (p->imports_n == p->imports_cap) {
        p->imports_cap = p->imports_cap ? p->imports_cap * 2 : 16;
        p->imports = mem_realloc(p->imports, sizeof *p->imports * p->imports_cap);
    }
    p->imports[p->imports_n] = (struct import){.from = *from, .number = number};
    return &p->imports[p->imports_n++];
}

static struct bytes import_key(uint8_t buf[KEY_N], const struct node_id *from, uint64_t number)
{
    be64_put(bytes_put(buf, node_id_bytes(from)), number);
    return bytes_of(buf, KEY_N);
}

void import_note(struct shard *sh, const struct parcel *p)
{
    uint8_t key[KEY_N], value[VALUE_N];
    struct bytes k = import_key(key, &p->peer, p->number);
    struct import *m = import_get(sh, &p->peer, p->number);
    m->session = p->session->number;
    m->next = p->at > m->next ? p->at : m->next;
    if (parcel_is_same(p) && !p->in.shift)
        m->same_below = m->next;
    be64_put(be64_put(be64_put(value, m->session), m->next), m->same_below);
    persist_put(sh, STORE_PARCELS, k, bytes_of(value, sizeof value));
}

/* It has ended here. */
static void over_note(struct shard *sh, struct import *m, const struct session *s)
{
    uint8_t key[KEY_N];
    struct bytes k = import_key(key, &m->from, m->number);
    uint8_t *value = store_batch_reserve(&sh->persist.ops, STORE_PARCELS, k, VALUE_N + s->id_n);
    m->session = 0;
    m->stamp = s->stamp;
    m->client_id_n = s->id_n;
    m->client_id = mem_dup(s->id, s->id_n);
    bytes_put(be64_put(be64_put(be64_put(value, 0), m->stamp), 0), session_id(s));
    store_batch_put(&sh->persist.keep, STORE_PARCELS, k, bytes_of(value, VALUE_N + s->id_n));
}

static void over_tell(struct shard *sh, const struct import *m)
{
    struct parcel_news *n =
        parcel_news_new(PARCEL_OVER, &m->from, m->number, bytes_of(m->client_id, m->client_id_n));
    n->order.stamp = m->stamp;
    parcel_tell(sh, n);
}

void imports_tell(struct shard *sh, const struct node_id *peer)
{
    for (uint32_t i = 0; i < sh->parcels.imports_n; i++) {
        const struct import *m = &sh->parcels.imports[i];
        if (m->client_id && node_id_eq(&m->from, peer))
            over_tell(sh, m);
    }
}

bool import_is_over(struct shard *sh, const struct node_id *from, uint64_t number, uint64_t stamp)
{
    const struct import *m = import_find(sh, from, number);
    if (!m || !m->client_id || import_is_back(sh, from, number, stamp))
        return false;
    over_tell(sh, m);
    return true;
}

bool import_is_back(struct shard *sh, const struct node_id *from, uint64_t number, uint64_t stamp)
{
    const struct import *m = import_find(sh, from, number);
    if (!m || !m->client_id || (stamp && stamp <= m->stamp))
        return false;
    import_forget(sh, from, number);
    return true;
}

void import_begin_anew(struct shard *sh, const struct parcel *p)
{
    import_get(sh, &p->peer, p->number)->next = 0;
}

static void import_del(struct shard *sh, struct import *m)
{
    struct parcels *p = &sh->parcels;
    uint8_t key[KEY_N];
    struct bytes k = import_key(key, &m->from, m->number);
    persist_del(sh, STORE_PARCELS, k);
    free(m->client_id);
    *m = p->imports[--p->imports_n];
}

void import_forget(struct shard *sh, const struct node_id *from, uint64_t number)
{
    const struct import *m = import_find(sh, from, number);
    if (m)
        import_del(sh, &sh->parcels.imports[m - sh->parcels.imports]);
}

/* Whoever has a copy still tells another node when that goes, if the session has moved on. */
void imports_end(struct shard *sh, const struct session *s)
{
    struct parcels *p = &sh->parcels;
    for (uint32_t i = p->imports_n; i-- > 0;) {
        struct import *m = &p->imports[i];
        if (m->session == s->number && s->is_outdated)
            import_del(sh, m);
        else if (m->session == s->number)
            over_note(sh, m, s);
    }
}

void parcel_gone(struct shard *sh, void *arg)
{
    struct parcel_order *o = arg;
    struct parcel *p = parcel_of(sh, o, PARCEL_ARRIVING);
    if (p)
        parcel_is_all(sh, p);
    import_forget(sh, &o->peer, o->number);
    free(o);
}

void imports_tick(struct shard *sh)
{
    struct parcels *p = &sh->parcels;
    if (likely(!p->imports_n) || sh->now_ms < p->imports_ms)
        return;
    p->imports_ms = sh->now_ms + WHETHER_MS;
    for (uint32_t i = 0, asked = 0; i < p->imports_n && asked < WHETHER_MAX; i++) {
        struct import *m = &p->imports[i];
        if (m->is_old && m->client_id)
            over_tell(sh, m);
        if (m->is_old)
            parcel_tell(sh, parcel_news_new(PARCEL_WHETHER, &m->from, m->number, bytes_of(NULL, 0)));
        asked += m->is_old;
        m->is_old = true;
    }
}

void parcel_whether(struct shard *sh, void *arg)
{
    struct parcel_order *o = arg;
    struct bytes value;
    uint8_t key[8];
    be64_put(key, o->number);
    if (sh->reader && store_read_begin(sh->reader) == OK) {
        enum err e = store_get(sh->reader, STORE_SESSIONS, bytes_of(key, sizeof key), &value);
        store_read_end(sh->reader);
        if (e == ERR_NOTFOUND)
            parcel_tell(sh, parcel_news_new(PARCEL_GONE, &o->peer, o->number, bytes_of(NULL, 0)));
    }
    free(o);
}

void address_note(struct shard *sh, const struct session *s, bool is_address)
{
    static const uint8_t yes = 1;
    uint8_t key[ADDRESS_KEY_N];
    be64_put(key, s->number);
    struct bytes k = bytes_of(key, sizeof key);
    if (is_address) {
        persist_put(sh, STORE_PARCELS, k, bytes_of(&yes, 1));
        return;
    }
    persist_del(sh, STORE_PARCELS, k);
}

struct numbers {
    uint64_t *v; /* of sessions, ascending as in the store */
    uint32_t n, cap;
};

static bool numbers_has(const struct numbers *a, uint64_t number)
{
    uint32_t low = 0, high = a->n;
    while (low < high) {
        uint32_t mid = low + (high - low) / 2;
        if (a->v[mid] == number)
            return true;
        if (a->v[mid] < number)
            low = mid + 1;
        else
            high = mid;
    }
    return false;
}

static void addresses_load(struct node *n, const struct numbers *a)
{
    for (uint32_t i = 0; a->n && i < n->conf.shards; i++) {
        struct session *s;
        uint32_t at = 0;
        while ((s = ptrtab_next(&n->shards[i]->sessions, &at)))
            if (numbers_has(a, s->number))
                address_load(s);
    }
}

static void over_load(struct node *n, const struct node_id *from, uint64_t number, struct bytes value)
{
    struct bytes client_id = bytes_of(value.p + VALUE_N, value.n - VALUE_N);
    struct import *m = import_get(n->shards[node_home(n, client_id)], from, number);
    m->stamp = be64_get(value.p + 8);
    m->client_id_n = (uint16_t)client_id.n;
    m->client_id = mem_dup(client_id.p, client_id.n);
}

static void import_load(struct node *n, struct bytes key, struct bytes value)
{
    struct node_id from;
    if (key.n != KEY_N || value.n < VALUE_N || !node_id_read(&from, bytes_of(key.p, NODE_ID_N)))
        return;
    uint64_t number = be64_get(key.p + NODE_ID_N), session = be64_get(value.p);
    if (!session) {
        over_load(n, &from, number, value);
        return;
    }
    /* Any shard may be asked: it may have been another one before the node last started. */
    for (uint32_t i = 0; i < n->conf.shards; i++) {
        struct import *m = import_get(n->shards[i], &from, number);
        m->session = session;
        m->next = be64_get(value.p + 8);
        m->same_below = be64_get(value.p + 16);
    }
}

static void numbers_add(struct numbers *a, uint64_t number)
{
    if (a->n == a->cap) {
        a->cap = a->cap ? a->cap * 2 : 64;
        a->v = mem_realloc(a->v, a->cap * sizeof *a->v);
    }
    a->v[a->n++] = number;
}

enum err parcels_load(struct node *n)
{
    struct store_walk w = {.table = STORE_PARCELS};
    struct numbers addresses = {0};
    enum err e = store_look_begin(&w.reader, n->conf.store);
    if (e != OK)
        return e;
    while (store_walk_next(&w)) {
        import_load(n, w.key, w.value);
        if (w.key.n == ADDRESS_KEY_N)
            numbers_add(&addresses, be64_get(w.key.p));
    }
    store_look_end(w.reader);
    addresses_load(n, &addresses);
    free(addresses.v);
    return OK;
}
