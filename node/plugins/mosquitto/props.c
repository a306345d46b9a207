/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/mosquitto/process_i.h"

#include <stdlib.h>
#include <string.h>

/* The properties of an application message, MQTT 5.0 section 3.3.2.3. */
enum {
    PAYLOAD_FORMAT = 0x01,
    MESSAGE_EXPIRY = 0x02,
    CONTENT_TYPE = 0x03,
    RESPONSE_TOPIC = 0x08,
    CORRELATION_DATA = 0x09,
    USER_PROPERTY = 0x26,
};

static char *text_take(struct cursor *c)
{
    struct bytes b = {0};
    return cursor_lenbytes(c, &b) ? text_of(b) : NULL;
}

mosquitto_property *props_read(struct bytes wire)
{
    struct cursor c = cursor_of(wire);
    mosquitto_property *list = NULL;
    struct bytes b;
    uint8_t id, byte;
    uint32_t number;
    while (cursor_u8(&c, &id)) {
        char *name = NULL, *value = NULL;
        if (id == PAYLOAD_FORMAT && cursor_u8(&c, &byte)) {
            library.add_byte(&list, id, byte);
        } else if (id == MESSAGE_EXPIRY && cursor_u32(&c, &number)) {
            library.add_int32(&list, id, number);
        } else if (id == CORRELATION_DATA && cursor_lenbytes(&c, &b)) {
            library.add_binary(&list, id, b.p, (uint16_t)b.n);
        } else if (id == USER_PROPERTY) {
            name = text_take(&c);
            value = text_take(&c);
            library.add_string_pair(&list, id, name, value);
        } else {
            value = text_take(&c);
            library.add_string(&list, id, value);
        }
        free(name);
        free(value);
    }
    return list;
}

/* Writes a string or binary data with its two-byte length. */
static void text_put(struct buffer *b, const void *p, size_t n)
{
    uint8_t length[2];
    be16_put(length, (uint16_t)n);
    plugin_put_raw(b, bytes_of(length, 2));
    plugin_put_raw(b, bytes_of(p, (uint16_t)n));
}

static void id_put(struct buffer *b, uint8_t id)
{
    plugin_put_raw(b, bytes_of(&id, 1));
}

static void one_write(const mosquitto_property *p, int id, struct buffer *out)
{
    uint8_t byte = 0, word[4];
    uint32_t number = 0;
    uint16_t n = 0;
    char *name = NULL, *value = NULL;
    void *data = NULL;
    switch (id) {
    case PAYLOAD_FORMAT:
        library.read_byte(p, id, &byte, false);
        id_put(out, (uint8_t)id);
        plugin_put_raw(out, bytes_of(&byte, 1));
        break;
    case MESSAGE_EXPIRY:
        library.read_int32(p, id, &number, false);
        id_put(out, (uint8_t)id);
        be32_put(word, number);
        plugin_put_raw(out, bytes_of(word, 4));
        break;
    case CONTENT_TYPE:
    case RESPONSE_TOPIC:
        library.read_string(p, id, &value, false);
        id_put(out, (uint8_t)id);
        text_put(out, value ? value : "", value ? strlen(value) : 0);
        break;
    case CORRELATION_DATA:
        library.read_binary(p, id, &data, &n, false);
        id_put(out, (uint8_t)id);
        text_put(out, data ? data : "", n);
        break;
    case USER_PROPERTY:
        library.read_string_pair(p, id, &name, &value, false);
        id_put(out, (uint8_t)id);
        text_put(out, name ? name : "", name ? strlen(name) : 0);
        text_put(out, value ? value : "", value ? strlen(value) : 0);
        break;
    default: /* other properties are not forwarded with a message */
        break;
    }
    free(name);
    free(value);
    free(data);
}

void props_write(const mosquitto_property *list, struct buffer *out)
{
    for (; list; list = library.next(list))
        one_write(list, library.identifier(list), out);
}
