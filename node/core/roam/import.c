/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/roam/import.h"

#include "node/core/roam/address.h"
#include "node/core/session/persist.h"
#include "proto/base/hash.h"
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

void imports_init(struct parcels *p)
{
    ptrtab_init(&p->imports, offsetof(struct import, hash), NULL);
    ptrtab_init(&p->imports_here, offsetof(struct import, session_hash), NULL);
}

static void import_free(struct import *m)
{
    free(m->client_id);
    free(m);
}

void imports_fini(struct parcels *p)
{
    struct import *m;
    uint32_t at = 0;
    while ((m = ptrtab_next(&p->imports, &at)))
        import_free(m);
    ptrtab_fini(&p->imports);
    ptrtab_fini(&p->imports_here);
}

static uint32_t hash_of(uint64_t number)
{
    return (uint32_t)hash_u64(number, 0);
}

static struct import *find(const struct shard *sh, const struct node_id *from, uint64_t number)
{
    struct ptrslots *slots = ptrtab_slots(&sh->parcels.imports);
    struct import *m;
    uint32_t at = 0;
    while ((m = ptrslots_probe(slots, hash_of(number), &at)) &&
           !(m->number == number && node_id_eq(&m->from, from)))
        ;
    return m;
}

const struct import *import_find(const struct shard *sh, const struct node_id *from, uint64_t number)
{
    return find(sh, from, number);
}

/* from NULL: from anywhere. A shard numbers its sessions upwards. */
static struct import *newest_of(const struct shard *sh, const struct node_id *from, uint64_t session)
{
    struct ptrslots *slots = ptrtab_slots(&sh->parcels.imports_here);
    struct import *m, *newest = NULL;
    uint32_t at = 0;
    while ((m = ptrslots_probe(slots, hash_of(session), &at))) {
        if (m->session == session && (!from || node_id_eq(&m->from, from)) &&
            (!newest || m->number > newest->number))
            newest = m;
    }
    return newest;
}

const struct import *import_of(const struct shard *sh, const struct node_id *from, uint64_t session)
{
    return newest_of(sh, from, session);
}

static struct import *import_get(struct shard *sh, const struct node_id *from, uint64_t number)
{
    struct import *m = find(sh, from, number);
    if (m)
        return m;
    m = mem_alloc(sizeof *m);
    *m = (struct import){.from = *from, .number = number, .hash = hash_of(number)};
    ptrtab_add(&sh->parcels.imports, m);
    return m;
}

/* 0: it has none here. */
static void session_set(struct shard *sh, struct import *m, uint64_t session)
{
    if (m->session == session)
        return;
    if (m->session)
        ptrtab_del(&sh->parcels.imports_here, m);
    m->session = session;
    m->session_hash = hash_of(session);
    if (session)
        ptrtab_add(&sh->parcels.imports_here, m);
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
    session_set(sh, m, p->session->number);
    m->next = p->at > m->next ? p->at : m->next;
    if (p->in.same_below) /* what the holder has not stored it may not have when the session goes back */
        m->same_below = p->in.same_below < p->in.committed ? p->in.same_below : p->in.committed;
    be64_put(be64_put(be64_put(value, m->session), m->next), m->same_below);
    persist_put(sh, STORE_PARCELS, k, bytes_of(value, sizeof value));
}

/* It has ended here. */
static void over_note(struct shard *sh, struct import *m, const struct session *s)
{
    uint8_t key[KEY_N];
    struct bytes k = import_key(key, &m->from, m->number);
    uint8_t *value = store_batch_reserve(&sh->persist.ops, STORE_PARCELS, k, VALUE_N + s->id_n);
    session_set(sh, m, 0);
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
    const struct import *m;
    uint32_t at = 0;
    while ((m = ptrtab_next(&sh->parcels.imports, &at))) {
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
    uint8_t key[KEY_N];
    struct bytes k = import_key(key, &m->from, m->number);
    persist_del(sh, STORE_PARCELS, k);
    session_set(sh, m, 0);
    ptrtab_del(&sh->parcels.imports, m);
    import_free(m);
}

void import_forget(struct shard *sh, const struct node_id *from, uint64_t number)
{
    struct import *m = find(sh, from, number);
    if (m)
        import_del(sh, m);
}

/* Whoever has a copy still tells another node when that goes, if the session has moved on. */
void imports_end(struct shard *sh, const struct session *s)
{
    struct import *m;
    while ((m = newest_of(sh, NULL, s->number))) {
        if (s->is_outdated)
            import_del(sh, m);
        else
            over_note(sh, m, s);
    }
}

void parcel_gone(struct shard *sh, void *arg)
{
    struct parcel_order *o = arg;
    struct parcel *p = parcel_of(sh, o, PARCEL_ARRIVING);
    struct session *s = session_find(sh, parcel_order_id(o));
    if (s)
        s->has_address = false;
    if (p)
        parcel_is_all(sh, p);
    import_forget(sh, &o->peer, o->number);
    free(o);
}

void imports_tick(struct shard *sh)
{
    struct parcels *p = &sh->parcels;
    if (likely(!p->imports.n) || sh->now_ms < p->imports_ms)
        return;
    p->imports_ms = sh->now_ms + WHETHER_MS;
    struct import *m;
    for (uint32_t at = 0, asked = 0; asked < WHETHER_MAX && (m = ptrtab_next(&p->imports, &at));) {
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
        session_set(n->shards[i], m, session);
        m->next = be64_get(value.p + 8);
        m->same_below = be64_get(value.p + 16);
    }
}

static void numbers_add(struct numbers *a, uint64_t number)
{
    a->v = mem_room(a->v, a->n, &a->cap, sizeof *a->v);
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
