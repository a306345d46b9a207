/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/mosquitto/process_i.h"
#include "proto/base/client_identity.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* The clients that the plugin knows, hashed by source port. Address and port identify a connection even
 * before the client has an id. Clients on Unix sockets have no port, and are identified by their ids. */

enum { BUCKETS = 4096 };
static struct mosquitto *buckets[BUCKETS];
thread_local const struct mosquitto *callback_client;
thread_local bool callback_is_command;

char *text_of(struct bytes b)
{
    return b.p ? mem_dup(b.p, b.n) : NULL;
}

static bool is_text(const char *s, struct bytes b)
{
    return s ? b.p && bytes_eq(bytes_str(s), b) : !b.p;
}

static void text_set(char **at, struct bytes b)
{
    if (is_text(*at, b))
        return;
    free(*at);
    *at = text_of(b);
}

static bool is_same(const struct mosquitto *m, const struct plugin_client *c)
{
    bool is_id = m->id[0] == 0 || c->id.n == 0 || is_text(m->id, c->id);
    const bool is_tenant = !m->tenant || is_text(m->tenant, c->tenant) || (!c->tenant.n && c->port);
    return m->port == c->port && is_tenant && is_text(m->address, c->address) && is_id;
}

struct mosquitto *client_get(const struct plugin_client *c)
{
    struct mosquitto **bucket = &buckets[c->port % BUCKETS], *m = *bucket;
    while (m && !is_same(m, c))
        m = m->next;
    if (!m) {
        m = mem_zalloc(sizeof *m);
        m->id = text_of(bytes_str(""));
        m->next = *bucket;
        *bucket = m;
    }
    if (c->id.n)
        text_set(&m->id, c->id);
    text_set(&m->address, c->address);
    if (c->tenant.n)
        text_set(&m->tenant, c->tenant);
    if (!is_text(m->username, c->username)) {
        free(m->username_before);
        m->username_before = m->username;
        m->username = text_of(c->username);
    }
    if (plugin.wants_certificates && !bytes_eq(m->certificate, c->certificate)) {
        free((void *)(uintptr_t)m->certificate.p);
        m->certificate = bytes_of(text_of(c->certificate), c->certificate.n);
    }
    m->port = c->port;
    m->keep_alive_s = c->keep_alive_s;
    m->version = c->version;
    m->is_clean = c->is_clean;
    m->subs_n = c->subs_n;
    return m;
}

static bool is_callback_client(const char *name, bool is_username)
{
    const struct mosquitto *m = callback_client;
    return m && name && *name && !(is_username && callback_is_command) &&
           is_text(is_username ? m->username : m->id, bytes_str(name));
}

void client_name_put(struct buffer *b, const char *name, bool is_username)
{
    char *qualified = is_callback_client(name, is_username)
                          ? client_id_full_new(bytes_str(callback_client->tenant), bytes_str(name))
                          : NULL;
    plugin_put_bytes(b, bytes_str(qualified ? qualified : name ? name : ""));
    free(qualified);
}

struct mosquitto *client_find(const char *id)
{
    const struct client_name name = client_name_parse(bytes_str(id));
    const bool is_own = is_callback_client(id, false);
    for (int i = 0; i < BUCKETS; i++)
        for (struct mosquitto *m = buckets[i]; m; m = m->next)
            if (is_own ? m == callback_client
                       : client_name_matches(name, bytes_str(m->tenant), bytes_str(m->id)))
                return m;
    return NULL;
}

struct mosquitto *client_find_delayed(const char *id)
{
    struct mosquitto *first = NULL;
    for (int i = 0; i < BUCKETS; i++)
        for (struct mosquitto *m = buckets[i]; m; m = m->next)
            if (m->delayed && strcmp(m->id, id) == 0 && (!first || m->delayed < first->delayed))
                first = m;
    return first;
}

int clients_each(int (*fn)(const struct mosquitto *m, void *arg), void *arg)
{
    int rc = 0;
    const struct mosquitto *outer = callback_client;
    for (int i = 0; i < BUCKETS; i++)
        for (struct mosquitto *m = buckets[i]; m && rc == 0; m = m->next) {
            callback_client = m;
            rc = m->is_connected ? fn(m, arg) : 0;
        }
    callback_client = outer;
    return rc;
}

void client_free(struct mosquitto *m)
{
    struct mosquitto **at = &buckets[m->port % BUCKETS];
    while (*at != m)
        at = &(*at)->next;
    *at = m->next;
    free(m->id);
    free(m->tenant);
    free(m->username);
    free(m->username_before);
    free(m->address);
    free((void *)(uintptr_t)m->certificate.p);
    free(m);
}
