/* SPDX-License-Identifier: Apache-2.0 */
/* A byte stream from another broker, as the MQTT client reads it: the first byte picks the version. Packets
 * must lie inside the buffer, the limits of a CONNACK must be usable, and a PUBLISH that is written again
 * must be the same message. */

#include "node/rules/connectors/mqtt/mqtt_packets.h"
#include "proto/base/check.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void publish_check(const struct mqtt_packet *p, enum mqtt_version v)
{
    struct mqtt_queue out = {0};
    struct mqtt_packet again;
    struct publish a, b;
    struct fault f;
    if (!decode_publish(p->first, p->body, p->n, v, TOPIC_NOW, &a, &f) || a.alias)
        return;
    mqtt_put_publish(&out, v,
                     &(struct publish_out){.topic = a.m.topic,
                                           .props = a.m.props,
                                           .payload = a.m.payload,
                                           .qos = a.m.qos,
                                           .packet_id = a.packet_id});
    CHECK(mqtt_packet_find(&out, &again) == FRAME_OK && again.size == out.bytes.n);
    CHECK(decode_publish(again.first, again.body, again.n, v, TOPIC_NOW, &b, &f));
    CHECK(bytes_eq(a.m.topic, b.m.topic) && bytes_eq(a.m.props, b.m.props) &&
          bytes_eq(a.m.payload, b.m.payload));
    mqtt_queue_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    if (n < 2)
        return 0;
    const struct mqtt_login login = {.version = (enum mqtt_version)(MQTT_V31 + data[0] % 3),
                                     .keep_alive_s = 60};
    struct mqtt_queue in = {0};
    struct mqtt_packet p;
    struct mqtt_connack c;
    struct ack a;
    memcpy(mqtt_queue_reserve(&in, n - 1), data + 1, n - 1);
    in.bytes.n = n - 1;
    for (; mqtt_packet_find(&in, &p) == FRAME_OK; mqtt_queue_consume(&in, p.size)) {
        CHECK(p.body > in.bytes.p && p.body + p.n <= in.bytes.p + in.bytes.n);
        if (p.type == PACKET_CONNACK && mqtt_take_connack(bytes_of(p.body, p.n), &login, &c))
            CHECK(c.receive_max && c.keep_alive_s && c.qos_max <= 2 && reason_name(c.code));
        if ((p.type == PACKET_SUBACK || p.type == PACKET_UNSUBACK) &&
            mqtt_take_suback(p.type, bytes_of(p.body, p.n), login.version, &a))
            CHECK(reason_name(a.code));
        if (p.type == PACKET_PUBLISH)
            publish_check(&p, login.version);
    }
    mqtt_queue_fini(&in);
    return 0;
}
