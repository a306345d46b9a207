/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/mqtt/mqtt_client.h"

#include "node/outbound/client_tls.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { READ_BYTES = 64 << 10 };

static const char connection_ended[] = "the connection has ended";
static const char no_answer[] = "the server does not answer";
static const char not_a_broker[] = "the server does not answer as an MQTT broker";

bool mqtt_connector_validate(const json_t *c, char error[CONNECTOR_ERROR_MAX])
{
    if (!option_server_validate(c, error) || !client_tls_validate(c, error))
        return false;
    if (strlen(option_text(c, "username", "")) > UINT16_MAX ||
        strlen(option_text(c, "password", "")) > UINT16_MAX)
        return option_fail(error, "username, password: too long");
    return strlen(option_text(c, "clientid", "")) <= UINT16_MAX || option_fail(error, "clientid: too long");
}

char *mqtt_client_id_new(const json_t *connector, const char *id, const char *node, const char *fallback)
{
    enum { PLACEHOLDER_N = sizeof "${name}" - 1, NODE_DIGITS = 8 };
    const char *p = option_text(connector, "clientid", ""), *colon = strchr(id, ':');
    struct buffer text = {0};
    if (!*p)
        return mem_text(fallback);
    while (*p && text.n < UINT16_MAX) {
        const bool is_name = strncmp(p, "${name}", PLACEHOLDER_N) == 0;
        const bool is_node = strncmp(p, "${node}", PLACEHOLDER_N) == 0;
        const struct bytes part = is_name   ? bytes_str(colon ? colon + 1 : id)
                                  : is_node ? bytes_of(node, strnlen(node, NODE_DIGITS))
                                            : bytes_of(p, 1);
        buffer_put(&text, part);
        p += is_name || is_node ? PLACEHOLDER_N : 1;
    }
    text.n = text.n < UINT16_MAX ? text.n : UINT16_MAX;
    *buffer_add(&text, 1) = 0;
    return (char *)text.p;
}

struct mqtt_login mqtt_login_of(const json_t *c, const char *client_id)
{
    const char *version = option_text(c, "proto_ver", "");
    return (struct mqtt_login){.version = strcmp(version, "v4") == 0   ? MQTT_V311
                                          : strcmp(version, "v3") == 0 ? MQTT_V31
                                                                       : MQTT_V5,
                               .fallback = strcmp(version, "auto") == 0 ? MQTT_FALLBACK_ON_FAILURE
                                                                        : MQTT_FALLBACK_NEVER,
                               .is_bridge = option_bool(c, "bridge_mode", false),
                               .client_id = client_id,
                               .username = option_text(c, "username", ""),
                               .password = option_text(c, "password", ""),
                               .keep_alive_s = (uint16_t)(option_int(c, "keepalive") / 1000)};
}

/* ---- bytes ------------------------------------------------------------------------------------------ */

/* Sending and receiving return the number of bytes moved, 0 if the socket is not ready, and -1 at its end. */
static ssize_t stream_send(struct mqtt_client *m, const uint8_t *p, size_t n)
{
    if (m->has_tls) {
        CURLcode code = curl_easy_send(m->easy, p, n, &n);
        return code == CURLE_OK ? (ssize_t)n : code == CURLE_AGAIN ? 0 : -1;
    }
    ssize_t sent = send(m->fd, p, n, MSG_NOSIGNAL | MSG_DONTWAIT);
    return sent < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : sent;
}

static ssize_t stream_receive(struct mqtt_client *m, uint8_t *p, size_t n)
{
    if (m->has_tls) {
        CURLcode code = curl_easy_recv(m->easy, p, n, &n);
        return code == CURLE_AGAIN ? 0 : code == CURLE_OK && n ? (ssize_t)n : -1;
    }
    ssize_t got = recv(m->fd, p, n, MSG_DONTWAIT);
    return got > 0 ? got : got < 0 && (errno == EAGAIN || errno == EINTR) ? 0 : -1;
}

/* After a failed write the input is still read to its end: a DISCONNECT there may tell the reason. */
static void flush(struct mqtt_client *m, uint64_t now_ms)
{
    while (mqtt_queue_size(&m->out) && !m->is_write_lost) {
        ssize_t n = stream_send(m, m->out.bytes.p + m->out.at, mqtt_queue_size(&m->out));
        if (n > 0 && m->is_write_blocked)
            m->heard_ms = now_ms; /* a slow line is alive, although a PINGREQ waits behind a large message */
        m->is_write_blocked = n == 0;
        if (n == 0)
            return;
        if (n < 0) {
            m->is_write_lost = true;
            shutdown(m->fd, SHUT_RD);
            return;
        }
        m->sent_ms = now_ms;
        mqtt_queue_consume(&m->out, (size_t)n);
    }
}

void mqtt_client_read(struct mqtt_client *m, uint64_t now_ms)
{
    ssize_t n = stream_receive(m, mqtt_queue_reserve(&m->in, READ_BYTES), READ_BYTES);
    m->has_more_input = m->has_tls && n > 0;
    m->is_lost |= n < 0;
    if (n <= 0)
        return;
    m->in.bytes.n += (size_t)n;
    m->heard_ms = now_ms;
}

void mqtt_client_ping(struct mqtt_client *m, uint64_t now_ms)
{
    mqtt_put_empty(&m->out, PACKET_PINGREQ);
    m->pings++;
    m->pinged_ms = now_ms;
}

bool mqtt_client_prepare(struct mqtt_client *m, uint64_t now_ms, struct pollfd *p)
{
    const uint64_t interval_ms = m->connack.keep_alive_s * 1000ull;
    const uint64_t active_ms = m->heard_ms < m->sent_ms ? m->heard_ms : m->sent_ms;
    if (interval_ms && now_ms >= active_ms + interval_ms / 2 &&
        (m->pings == m->pongs || now_ms >= m->sent_ms + interval_ms / 2) && !m->is_write_blocked) {
        const uint64_t oldest_ms = m->pings == m->pongs ? now_ms : m->pinged_ms;
        mqtt_client_ping(m, oldest_ms);
    }
    flush(m, now_ms);
    *p = (struct pollfd){.fd = m->fd, .events = (short)(POLLIN | (m->is_write_blocked ? POLLOUT : 0))};
    const uint64_t waits_since_ms = m->pings != m->pongs  ? m->pinged_ms
                                    : m->is_write_blocked ? m->sent_ms
                                                          : now_ms;
    if (!interval_ms || now_ms < waits_since_ms + interval_ms || now_ms < m->heard_ms + interval_ms)
        return true;
    return option_fail(m->error, "the server has not answered for %u s", m->connack.keep_alive_s);
}

/* ---- packets ---------------------------------------------------------------------------------------- */

enum mqtt_next mqtt_client_next(struct mqtt_client *m, struct mqtt_packet *p)
{
    enum frame_status status = mqtt_packet_find(&m->in, p);
    if (status == FRAME_INCOMPLETE && !m->is_lost)
        return MQTT_NEXT_NONE;
    if (status != FRAME_OK) {
        m->has_ended = status == FRAME_INCOMPLETE;
        option_fail(m->error, "%s", status == FRAME_MALFORMED ? not_a_broker : connection_ended);
        return MQTT_NEXT_FAILED;
    }
    if (p->type != PACKET_DISCONNECT)
        return MQTT_NEXT_PACKET;
    m->has_ended = true;
    m->end_code = p->n ? (enum reason)p->body[0] : RC_SUCCESS;
    option_fail(m->error, "the server ends the connection%s%s", p->n ? ": " : "",
                p->n ? reason_name((enum reason)p->body[0]) : "");
    return MQTT_NEXT_FAILED;
}

void mqtt_client_consume(struct mqtt_client *m, const struct mqtt_packet *p)
{
    m->pongs += p->type == PACKET_PINGRESP && m->pongs < m->pings;
    mqtt_queue_consume(&m->in, p->size);
}

bool mqtt_client_fail_packet(struct mqtt_client *m, const struct mqtt_packet *p)
{
    return option_fail(m->error, "the server has sent a malformed or unexpected packet of type %u", p->type);
}

/* Writes, and waits for input for at most `ms`. */
static bool exchange(struct mqtt_client *m, uint64_t ms)
{
    struct pollfd fd;
    if (__atomic_load_n(m->conf.is_stopping, __ATOMIC_RELAXED))
        return option_fail(m->error, "it is stopping");
    if (!mqtt_client_prepare(m, mono_ms(), &fd))
        return false;
    if (m->has_more_input || poll(&fd, 1, ms < MQTT_CLIENT_TICK_MS ? (int)ms : MQTT_CLIENT_TICK_MS) > 0)
        mqtt_client_read(m, mono_ms());
    return true;
}

enum mqtt_next mqtt_client_wait(struct mqtt_client *m, uint32_t timeout_ms, struct mqtt_packet *p)
{
    uint64_t until_ms = mono_ms() + timeout_ms;
    for (bool is_late = false;;) {
        enum mqtt_next next = mqtt_client_next(m, p);
        if (next == MQTT_NEXT_PACKET && p->type == PACKET_PINGRESP) {
            mqtt_client_consume(m, p);
            continue;
        }
        if (next != MQTT_NEXT_NONE || is_late)
            return next;
        const uint64_t now_ms = mono_ms();
        const size_t unsent = m->is_write_blocked ? mqtt_queue_size(&m->out) : 0;
        is_late = now_ms >= until_ms;
        if (!exchange(m, is_late ? 0 : until_ms - now_ms))
            return MQTT_NEXT_FAILED;
        if (mqtt_queue_size(&m->out) < unsent) /* the time counts from the end of a slow write */
            until_ms = now_ms + timeout_ms;
    }
}

bool mqtt_client_await(struct mqtt_client *m, struct mqtt_packet *p)
{
    enum mqtt_next next = mqtt_client_wait(m, option_request_ms(m->conf.connector), p);
    return next == MQTT_NEXT_PACKET || (next == MQTT_NEXT_NONE && option_fail(m->error, "%s", no_answer));
}

bool mqtt_client_confirm(struct mqtt_client *m, uint32_t timeout_ms)
{
    const uint64_t until_ms = mono_ms() + timeout_ms;
    struct mqtt_packet p;
    mqtt_client_ping(m, mono_ms());
    for (const uint64_t ping = m->pings; m->pongs < ping;) {
        const enum mqtt_next next = mqtt_client_next(m, &p);
        if (next == MQTT_NEXT_PACKET)
            mqtt_client_consume(m, &p);
        else if (next == MQTT_NEXT_NONE && mono_ms() >= until_ms)
            return option_fail(m->error, "%s", no_answer);
        else if (next == MQTT_NEXT_FAILED || !exchange(m, MQTT_CLIENT_TICK_MS))
            return false;
    }
    return true;
}

bool mqtt_client_drain(struct mqtt_client *m)
{
    for (flush(m, mono_ms()); m->is_write_blocked; flush(m, mono_ms()))
        if (!connector_poll(&m->conf, m->fd, POLLOUT, mono_ms() + option_request_ms(m->conf.connector)))
            return option_fail(m->error, "the server does not read");
    return !m->is_write_lost || option_fail(m->error, "%s", connection_ended);
}

/* ---- connecting ------------------------------------------------------------------------------------- */

void mqtt_client_close(struct mqtt_client *m)
{
    if (!m->is_open)
        return;
    flush(m, m->sent_ms);
    if (m->easy)
        curl_easy_cleanup(m->easy);
    else
        close(m->fd);
    mqtt_queue_fini(&m->in);
    mqtt_queue_fini(&m->out);
    m->easy = NULL;
    m->is_open = m->has_tls = m->has_more_input = m->is_write_blocked = m->is_write_lost = m->is_lost = false;
}

static bool connack_await(struct mqtt_client *m, const struct mqtt_login *login)
{
    struct mqtt_packet p;
    if (!mqtt_client_await(m, &p))
        return mqtt_queue_size(&m->in) && option_fail(m->error, "%s", not_a_broker);
    if (p.type != PACKET_CONNACK || !mqtt_take_connack(bytes_of(p.body, p.n), login, &m->connack))
        return option_fail(m->error, "%s", not_a_broker);
    if (m->connack.code != RC_SUCCESS)
        return option_fail(m->error, "the server refuses the connection, code %u: %s", p.body[1],
                           reason_name(m->connack.code));
    mqtt_client_consume(m, &p);
    return true;
}

bool mqtt_client_adopt(struct mqtt_client *m, int fd, const struct mqtt_login *login)
{
    m->is_open = true;
    m->fd = fd;
    m->version = login->version;
    m->is_bridge_mode = login->is_bridge && login->version != MQTT_V5;
    m->connack = (struct mqtt_connack){.code = RC_SUCCESS};
    m->pings = m->pongs = 0;
    m->has_ended = false;
    m->end_code = RC_UNSPECIFIED_ERROR;
    m->heard_ms = m->sent_ms = mono_ms();
    mqtt_put_connect(&m->out, login);
    if (connack_await(m, login))
        return true;
    mqtt_client_close(m);
    return false;
}

/* Some servers of MQTT 3.1.1 close the connection at a CONNECT of MQTT 5. A refused user or password is not
 * tried twice, since servers count failed logins. A silent server gets one request_timeout. */
static bool may_fall_back(const struct mqtt_client *m, const struct mqtt_login *login)
{
    if (m->connack.code == RC_UNSUPPORTED_PROTOCOL_VERSION)
        return login->fallback != MQTT_FALLBACK_NEVER && (login->version == MQTT_V5 || login->is_bridge);
    return login->fallback == MQTT_FALLBACK_ON_FAILURE && login->version == MQTT_V5 && !m->has_spoken_v5 &&
           m->connack.code < RC_BAD_USER_NAME_OR_PASSWORD && strcmp(m->error, no_answer) != 0;
}

bool mqtt_client_open(struct mqtt_client *m, const struct mqtt_login *login)
{
    struct mqtt_login attempt = *login;
    mqtt_client_close(m);
    for (;;) {
        curl_socket_t fd = CURL_SOCKET_BAD;
        m->connack.code = RC_SUCCESS;
        m->easy = client_connect_server(&m->conf, 1883, 8883, m->error);
        if (!m->easy)
            return false;
        curl_easy_getinfo(m->easy, CURLINFO_ACTIVESOCKET, &fd);
        m->has_tls = option_bool(json_object_get(m->conf.connector, "ssl"), "enable", false);
        if (mqtt_client_adopt(m, fd, &attempt))
            break;
        if (!may_fall_back(m, &attempt))
            return false;
        if (attempt.version == MQTT_V5)
            attempt.version = MQTT_V311;
        else
            attempt.is_bridge = false;
    }
    m->has_spoken_v5 |= m->version == MQTT_V5;
    return true;
}
