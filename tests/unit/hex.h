/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_UNIT_HEX_H
#define COVEY_TESTS_UNIT_HEX_H

/* For tests that pin released bytes, which they write as hexadecimal text. */

#include "proto/base/bytes.h"

#include <protobuf-c/protobuf-c.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

/* A number of one byte as be64, and as a fixed64 of protobuf. */
#define U64(byte)     "00000000000000" byte
#define FIXED64(byte) byte "00000000000000"

static inline void assert_hex(struct bytes b, const char *wanted)
{
    char hex[1024];
    assert_true(b.n < sizeof hex / 2);
    assert_string_equal(sodium_bin2hex(hex, sizeof hex, b.p, b.n), wanted);
}

static inline void packed_check(const ProtobufCMessage *m, const char *released)
{
    uint8_t packed[128];
    assert_hex(bytes_of(packed, protobuf_c_message_pack(m, packed)), released);
}

#endif
