/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_MQTT_PACKETS_H
#define COVEY_RULES_CONNECTORS_MQTT_PACKETS_H

/* The MQTT packets that only a client writes or reads. PUBLISH and its acknowledgements are the same in both
 * directions, and are in proto/mqtt. No I/O. */

#include "proto/base/buffer.h"
#include "proto/mqtt/packet.h"

/* A buffer that is consumed from its front. Initialize it with zeros. */
struct mqtt_queue {
    struct buffer bytes;
    size_t at; /* the bytes before this offset are consumed */
};
/* Makes room for `n` more bytes and returns where they go. The caller adds to bytes.n what it has written. */
uint8_t *mqtt_queue_reserve(struct mqtt_queue *q, size_t n);
/* Consumes bytes. Views into the queue end here. */
void mqtt_queue_consume(struct mqtt_queue *q, size_t n);
void mqtt_queue_fini(struct mqtt_queue *q); /* leaves an empty queue */
static inline size_t mqtt_queue_size(const struct mqtt_queue *q)
{
    return q->bytes.n - q->at;
}

struct mqtt_packet {
    enum packet_type type;
    uint8_t first;
    uint8_t *body; /* a view of the buffer; decode_publish() may change it */
    uint32_t n;
    uint32_t size; /* the packet's size with the fixed header */
};
/* Finds the first packet of a buffer. FRAME_OK means that it is whole. */
enum frame_status mqtt_packet_find(const struct mqtt_queue *b, struct mqtt_packet *p);

/* When a client that has failed to log in tries again with MQTT 3.1.1, and then without the bridge mode. */
enum mqtt_fallback {
    MQTT_FALLBACK_NEVER,
    MQTT_FALLBACK_ON_REFUSAL, /* the CONNACK refuses the version */
    /* The CONNACK refuses the version, or a server that has never spoken MQTT 5 fails at the CONNECT. */
    MQTT_FALLBACK_ON_FAILURE,
};

/* The contents of a CONNECT. Texts have at most 65535 bytes, and an empty or NULL text is left out. */
struct mqtt_login {
    enum mqtt_version version;
    enum mqtt_fallback fallback;
    bool is_bridge; /* before 5.0: asks for No Local and Retain As Published by Mosquitto's extension */
    bool clean_start;
    const char *client_id, *username, *password;
    uint16_t keep_alive_s;
    uint16_t receive_max; /* 0: the protocol's default */
    uint16_t topic_alias_max;
    uint32_t session_expiry_s;
    const char *will_topic, *will_payload; /* a retained will with QoS 1 */
};
void mqtt_put_connect(struct mqtt_queue *out, const struct mqtt_login *login);
void mqtt_put_subscribe(struct mqtt_queue *out, enum mqtt_version v, uint16_t id,
                        const struct subscribe_item *item);
void mqtt_put_unsubscribe(struct mqtt_queue *out, enum mqtt_version v, uint16_t id, struct bytes filter);
/* The packet must fit into MQTT: publish_size() is not 0. */
void mqtt_put_publish(struct mqtt_queue *out, enum mqtt_version v, const struct publish_out *o);
/* PUBACK, PUBREC, PUBREL or PUBCOMP, with success. */
void mqtt_put_ack(struct mqtt_queue *out, enum packet_type type, uint16_t id);
/* PINGREQ or DISCONNECT. */
void mqtt_put_empty(struct mqtt_queue *out, enum packet_type type);

/* A CONNACK, with the protocol's defaults for what the server leaves out. */
struct mqtt_connack {
    enum reason code; /* return codes of MQTT 3 are translated */
    bool session_present;
    bool is_retain_available;
    uint8_t qos_max;
    uint16_t receive_max;
    uint16_t keep_alive_s;    /* the server's [MQTT-3.2.2-21], or else that of the CONNECT */
    uint32_t packet_size_max; /* 0: no limit */
};
/* Parses a CONNACK. Returns false if the body is malformed. */
bool mqtt_take_connack(struct bytes body, const struct mqtt_login *login, struct mqtt_connack *out);
/* Parses a SUBACK or UNSUBACK for one filter. Returns false if the body is malformed. */
bool mqtt_take_suback(enum packet_type type, struct bytes body, enum mqtt_version v, struct ack *out);

#endif
