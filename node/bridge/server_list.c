/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/server_list.h"

#include "node/bridge/password.h"
#include "node/rules/connectors/condvar.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

void server_list_init(struct server_list *l, json_t *keys, const char *client_id, bool allows_link_local)
{
    const json_t *fallbacks = json_object_get(keys, "fallback_servers");
    *l = (struct server_list){
        .servers = json_pack("[O]", keys),
        .client_id = client_id,
        .current = SIZE_MAX,
        .primary.conf = {.is_stopping = &l->is_cancelled, .allows_link_local = allows_link_local},
        .condvar = condvar_new()};
    for (size_t i = 0; i < json_array_size(fallbacks); i++) {
        json_t *copy = json_copy(keys);
        json_object_set(copy, "server", json_array_get(fallbacks, i));
        json_array_append_new(l->servers, copy);
    }
}

void server_list_fini(struct server_list *l)
{
    json_decref(l->servers);
    condvar_free(l->condvar);
}

/* ---- logging in ------------------------------------------------------------------------------------- */

/* The table of keys keeps the values within the kernel's ranges. */
static void socket_option_set(int fd, int level, int name, int64_t value)
{
    (void)setsockopt(fd, level, name, &(int){(int)value}, sizeof(int));
}

static void tcp_options_set(int fd, const json_t *keys)
{
    const json_t *keepalive = json_object_get(keys, "tcp_keepalive");
    socket_option_set(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, option_int(keys, "tcp_user_timeout"));
    if (!keepalive)
        return;
    socket_option_set(fd, IPPROTO_TCP, TCP_KEEPIDLE, option_int(keepalive, "idle") / 1000);
    socket_option_set(fd, IPPROTO_TCP, TCP_KEEPINTVL, option_int(keepalive, "interval") / 1000);
    socket_option_set(fd, IPPROTO_TCP, TCP_KEEPCNT, option_int(keepalive, "count"));
    socket_option_set(fd, SOL_SOCKET, SO_KEEPALIVE, 1);
}

static bool server_open(const struct server_list *l, size_t index, struct mqtt_client *client)
{
    const json_t *keys = json_array_get(l->servers, index);
    struct mqtt_login login = mqtt_login_of(keys, l->client_id);
    login.fallback = MQTT_FALLBACK_ON_REFUSAL; /* a broken line must not cost the properties */
    login.clean_start = option_bool(keys, "clean_start", false);
    login.session_expiry_s =
        login.clean_start ? 0 : (uint32_t)(option_int(keys, "session_expiry_interval") / 1000);
    login.receive_max = (uint16_t)option_int(keys, "receive_maximum");
    login.topic_alias_max = (uint16_t)option_int(keys, "max_topic_alias");
    login.will_topic = option_bool(keys, "state_is_local", false) ? "" : option_text(keys, "state_topic", "");
    login.will_payload = "0";
    login.is_bridge &= option_bool(keys, "no_local", true);
    client->conf.connector = keys;
    char *password = bridge_password_new(keys, client->error);
    login.password = password;
    const bool is_open = password && mqtt_client_open(client, &login);
    bridge_password_free(password);
    if (is_open)
        tcp_options_set(client->fd, keys);
    return is_open;
}

bool server_list_try(struct server_list *l, const int *is_stopping, char error[CONNECTOR_ERROR_MAX])
{
    struct mqtt_client *client = &l->primary;
    client->conf.is_stopping = is_stopping;
    for (size_t i = 0; i < json_array_size(l->servers); i++) {
        if (!server_open(l, i, client))
            return option_fail(error, "%.60s: %.130s", option_text(client->conf.connector, "server", ""),
                               client->error);
        mqtt_put_empty(&client->out, PACKET_DISCONNECT);
        mqtt_client_close(client);
    }
    return true;
}

static bool is_round_robin(const struct server_list *l)
{
    return option_bool(json_array_get(l->servers, 0), "round_robin", false);
}

/* libcurl's callbacks still refer to l->primary.conf, which therefore keeps its contents. */
static void primary_take(struct server_list *l, struct mqtt_client *client)
{
    const int *is_stopping = client->conf.is_stopping;
    *client = l->primary;
    client->conf.is_stopping = is_stopping;
    l->primary = (struct mqtt_client){.conf = l->primary.conf};
    l->current = 0;
    l->is_primary_back = false;
}

bool server_list_open(struct server_list *l, struct mqtt_client *client, char error[CONNECTOR_ERROR_MAX])
{
    const size_t n = json_array_size(l->servers);
    const size_t first = is_round_robin(l) && l->current != SIZE_MAX ? l->current + 1 : 0;
    if (l->is_primary_back) {
        primary_take(l, client);
        return true;
    }
    for (size_t i = 0; i < n && !__atomic_load_n(client->conf.is_stopping, __ATOMIC_RELAXED); i++) {
        if (server_open(l, (first + i) % n, client)) {
            l->current = (first + i) % n;
            return true;
        }
        if (i == 0)
            option_fail(error, "%s", client->error);
    }
    return false;
}

/* ---- failback --------------------------------------------------------------------------------------- */

static void *failback_run(void *arg)
{
    struct server_list *l = arg;
    const uint64_t interval_ms = (uint64_t)option_int(json_array_get(l->servers, 0), "failback_interval");
    do {
        const uint64_t generation = condvar_generation(l->condvar);
        if (!__atomic_load_n(&l->is_cancelled, __ATOMIC_SEQ_CST))
            condvar_wait(l->condvar, generation, interval_ms);
        if (__atomic_load_n(&l->is_cancelled, __ATOMIC_SEQ_CST))
            return NULL;
    } while (!server_open(l, 0, &l->primary));
    __atomic_store_n(&l->is_primary_back, true, __ATOMIC_SEQ_CST);
    return NULL;
}

void server_list_failback_begin(struct server_list *l)
{
    l->has_thread =
        l->current > 0 && !is_round_robin(l) && pthread_create(&l->thread, NULL, failback_run, l) == 0;
}

bool server_list_failback_end(struct server_list *l)
{
    if (!l->has_thread)
        return false;
    __atomic_store_n(&l->is_cancelled, true, __ATOMIC_SEQ_CST);
    condvar_broadcast(l->condvar);
    pthread_join(l->thread, NULL);
    l->has_thread = false;
    l->is_cancelled = false;
    return l->is_primary_back;
}

void server_list_failback_drop(struct server_list *l)
{
    mqtt_client_close(&l->primary);
    l->is_primary_back = false;
}
