/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/publisher.h"

#include "node/core/access/client_attrs.h"
#include "node/core/mount.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/mqtt/props_write.h"

/* The properties that a client may not set. */
struct reserved_props {
    struct bytes templates; /* the user properties with these names */
    bool has_response_topic;
};

static bool prop_is_reserved(const void *ctx, const struct prop *prop)
{
    const struct reserved_props *reserved = ctx;
    return prop->id == PROP_USER ? attrs_find(reserved->templates, prop->text).p != NULL
                                 : prop->id == PROP_RESPONSE_TOPIC && reserved->has_response_topic;
}

/* A subscriber may treat a control character in a property as a malformed packet (MQTT 5.0, 1.5.4). */
static void broker_props_add(struct buffer *out, struct bytes templates, const struct client_values *v)
{
    uint8_t text[PUBLISHER_VALUE_BYTES_MAX];
    for (struct attr t; attrs_next(&templates, &t);) {
        const struct bytes value =
            placeholders_fill(t.value, PLACEHOLDERS_OF_PUBLISHER, v, text, sizeof text);
        if (value.n && attr_text_is_printable(value) && attr_value_is_valid(t.name))
            props_put_user(out, t.name, value);
    }
}

struct bytes publisher_props(const struct conn *c, struct bytes client_id, struct bytes username,
                             const struct mount *mount, struct bytes props)
{
    const struct bytes templates = bytes_str(c->settings->publisher_properties);
    const struct bytes mounted = mount ? mount_props(c->shard, mount, props) : props;
    struct buffer *out = &c->shard->publisher_props;
    struct bytes topic;
    /* A Response Topic that cannot be mounted would send the response out of the tenant. */
    const bool drops_response_topic =
        props.n && mounted.p == props.p && c->settings->has_tenants && message_response_topic(props, &topic);
    if (!templates.n && !drops_response_topic)
        return mounted;
    const struct client_values v =
        conn_values(c, client_id, c->credential.is_name_checked ? username : bytes_of(NULL, 0));
    buffer_reset(out);
    props_put_except(out, mounted, prop_is_reserved,
                     &(struct reserved_props){templates, drops_response_topic});
    broker_props_add(out, templates, &v);
    return buffer_bytes(out);
}

void publisher_amend(const struct conn *c, struct message_in *m)
{
    const struct session *s = c->session;
    if (m->props.n || c->settings->publisher_properties)
        m->props = publisher_props(c, session_id(s), bytes_str(c->username), s->mount, m->props);
    if (c->is_mounted)
        m->topic = mount_topic(c->shard, s->mount, m->topic);
}
