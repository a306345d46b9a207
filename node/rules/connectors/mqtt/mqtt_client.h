/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_MQTT_CLIENT_H
#define COVEY_RULES_CONNECTORS_MQTT_CLIENT_H

/* The MQTT client of bridges, MQTT actions and MQTT sources. It connects, moves bytes, finds packets and
 * keeps the connection alive. It has no session state and acknowledges nothing by itself: the caller writes
 * packets into `out` (mqtt_packets.h).
 *
 * One thread uses a client. Initialize the struct with zeros and set `conf`. A function that returns false
 * has filled `error`, and the caller must then close the client. */

#include "node/outbound/client.h"
#include "node/rules/connectors/connector.h"
#include "node/rules/connectors/mqtt/mqtt_packets.h"

#include <poll.h>

enum { MQTT_CLIENT_TICK_MS = 100 }; /* the longest wait between two checks of timers and is_stopping */

struct mqtt_client {
    struct connector_conf conf;
    bool is_open;
    CURL *easy; /* NULL for an adopted socket */
    int fd;
    bool has_tls;
    bool has_more_input; /* TLS may hold bytes that poll() does not report */
    bool is_write_blocked, is_write_lost;
    bool is_lost;         /* the connection has ended behind the packets that are still in `in` */
    bool has_ended;       /* the server has ended the last connection; this and end_code outlast the close */
    enum reason end_code; /* that of the DISCONNECT; RC_UNSPECIFIED_ERROR without one */
    enum mqtt_version version;
    bool is_bridge_mode; /* the server has accepted login.is_bridge with MQTT 3 */
    bool has_spoken_v5;  /* this or an earlier connection had MQTT 5 */
    struct mqtt_connack connack;
    struct mqtt_queue in, out;
    uint64_t heard_ms, sent_ms, pinged_ms; /* monotonic */
    uint64_t pings, pongs;                 /* PINGREQ written and PINGRESP read */
    char error[CONNECTOR_ERROR_MAX];
};

/* Validates "server", "username", "password" and "clientid" of a resolved connector or bridge. */
bool mqtt_connector_validate(const json_t *connector, char error[CONNECTOR_ERROR_MAX]);
/* Returns the connector's "clientid" with ${name} and ${node} filled in, or else `fallback`. The caller frees
 * it. `id` is that of the action or source, and `node` that of this node. */
char *mqtt_client_id_new(const json_t *connector, const char *id, const char *node, const char *fallback);
/* Returns the login with the version, user, password and keep-alive of a resolved connector or bridge. */
struct mqtt_login mqtt_login_of(const json_t *connector, const char *client_id);

/* Connects to the connector's "server" and logs in, with login.fallback. Blocks. After a failure the client
 * is closed, and connack.code tells a refusal. */
bool mqtt_client_open(struct mqtt_client *m, const struct mqtt_login *login);
/* Like mqtt_client_open(), but takes a connected, non-blocking socket. */
bool mqtt_client_adopt(struct mqtt_client *m, int fd, const struct mqtt_login *login);
/* Writes what the socket takes at once, and closes. Without a DISCONNECT in `out`, the server publishes the
 * will. Harmless on a closed client. */
void mqtt_client_close(struct mqtt_client *m);

enum mqtt_next { MQTT_NEXT_PACKET, MQTT_NEXT_NONE, MQTT_NEXT_FAILED };
/* Finds the next whole packet, which stays in the buffer until mqtt_client_consume(). A DISCONNECT, a
 * malformed header and the end of the connection are failures. */
enum mqtt_next mqtt_client_next(struct mqtt_client *m, struct mqtt_packet *p);
void mqtt_client_consume(struct mqtt_client *m, const struct mqtt_packet *p);
/* Reports a packet that is malformed or unexpected, and returns false. */
bool mqtt_client_fail_packet(struct mqtt_client *m, const struct mqtt_packet *p);
void mqtt_client_ping(struct mqtt_client *m, uint64_t now_ms);

/* ---- for a caller with its own poll() ---------------------------------------------------------------- */

/* Sends a PINGREQ when one is due, writes what the socket takes, and fills `p`. Fails if the server has not
 * answered a PINGREQ within the keep-alive interval. */
bool mqtt_client_prepare(struct mqtt_client *m, uint64_t now_ms, struct pollfd *p);
/* Reads once. Call it if poll() reports input or has_more_input is set. */
void mqtt_client_read(struct mqtt_client *m, uint64_t now_ms);

/* ---- for a caller that blocks ------------------------------------------------------------------------ */

/* Writes, reads and pings until a packet other than PINGRESP is there, for at most `timeout_ms`.
 * Fails when the connector is stopping. */
enum mqtt_next mqtt_client_wait(struct mqtt_client *m, uint32_t timeout_ms, struct mqtt_packet *p);
/* Like mqtt_client_wait(), for an answer that must come within the request timeout. */
bool mqtt_client_await(struct mqtt_client *m, struct mqtt_packet *p);
/* Sends a PINGREQ and waits for its answer, for at most `timeout_ms`: the server has then handled all earlier
 * packets, and has kept the connection. Discards the other packets that arrive. */
bool mqtt_client_confirm(struct mqtt_client *m, uint32_t timeout_ms);
/* Writes all of `out`. Fails if the socket takes nothing for the request timeout. */
bool mqtt_client_drain(struct mqtt_client *m);

#endif
