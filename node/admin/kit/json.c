/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/json.h"

#include "node/admin/kit/text.h"
#include "node/watch/sys.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

json_t *json_of_bytes(struct bytes b)
{
    json_t *v = json_stringn((const char *)b.p, b.n);
    if (v || !b.n)
        return v ? v : json_of_str("");
    char *copy = mem_dup(b.p, b.n);
    for (uint32_t i = 0; i < b.n; i++)
        copy[i] = (unsigned char)copy[i] < 0x80 ? copy[i] : '?';
    v = json_stringn(copy, b.n);
    CHECK(v);
    free(copy);
    return v;
}

json_t *json_of_str(const char *s)
{
    json_t *v = json_string(s);
    return v ? v : json_of_bytes(bytes_str(s));
}

json_t *json_of_u64(uint64_t v)
{
    return json_integer(v > INT64_MAX ? INT64_MAX : (json_int_t)v);
}

json_t *json_of_tenths(uint64_t tenths)
{
    return tenths % 10 == 0 || tenths >= 1000 ? json_of_u64(tenths / 10) : json_real((double)tenths / 10);
}

json_t *json_of_time(uint64_t wall_ms)
{
    char text[SYS_TEXT_MAX];
    return json_string(sys_datetime_text(text, wall_ms));
}

void json_line_put(struct text *out, json_t *value)
{
    size_t n;
    char *line = json_text(value, &n);
    text_append(out, bytes_of(line, n));
    text_add(out, "\n");
    free(line);
    json_decref(value);
}

void json_names_put(struct text *out, const json_t *names)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        text_add(out, i ? ", " : "");
        text_shown(out, bytes_str(json_string_value(json_array_get(names, i))));
    }
}
