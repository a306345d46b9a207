/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_EXHOOK_FIELDS_H
#define COVEY_PLUGINS_EXHOOK_FIELDS_H

/* Builders for the fields that many requests of sdk/exhook.proto share. Their results are valid until
 * fields_pack(). */

#include "node/plugins/exhook/exhook.pb-c.h"
#include "node/plugins/hooks/frame.h"

/* Short forms of protobuf-c's names for a message type and for its functions. */
#define MSG(name) Emqx__Exhook__V2__##name
#define FN(name)  emqx__exhook__v2__##name

/* The names of this node and its cluster, which every request carries. Valid for the life of the process. */
struct requester {
    const char *node, *cluster;
};
extern struct requester requester;

char *field_text(struct bytes b); /* a NUL-terminated copy; "" if b.p is NULL */
char *field_constant(const char *s);
MSG(RequestMeta) * field_meta(void);
/* The name of the node that the client is connected to. */
char *field_node(const struct plugin_client *c);
/* password.p is NULL if there is no password. */
MSG(ClientInfo) * field_client(const struct plugin_client *c, struct bytes password);
MSG(Message) * field_message(const struct plugin_message *m, uint64_t id, const struct plugin_client *from);
/* Serializes the message. The result is valid until the next call. */
struct bytes fields_pack(const ProtobufCMessage *m);

#endif
