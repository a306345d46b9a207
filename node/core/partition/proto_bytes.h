/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_PROTO_BYTES_H
#define COVEY_CORE_PARTITION_PROTO_BYTES_H

/* Between struct bytes and protobuf-c. */

#include <protobuf-c/protobuf-c.h>

#include "proto/base/bytes.h"
#include "proto/base/mem.h"

static inline ProtobufCBinaryData data_of(struct bytes b)
{
    return (ProtobufCBinaryData){.len = b.n, .data = (uint8_t *)(uintptr_t)b.p};
}

static inline struct bytes bytes_from(ProtobufCBinaryData d)
{
    return bytes_of(d.data, d.len);
}

/* The result is from malloc(). */
static inline struct bytes proto_pack(const ProtobufCMessage *m)
{
    uint8_t *p = mem_alloc(protobuf_c_message_get_packed_size(m));
    return bytes_of(p, protobuf_c_message_pack(m, p));
}

#endif
