/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/eval.h"

/* SQL functions on the bits of integers and of binary payloads. */

#define BINARY(fn, op)                                                                      \
    static bool fn(struct eval *e, const struct value *args, uint32_t n, struct value *out) \
    {                                                                                       \
        (void)e;                                                                            \
        (void)n;                                                                            \
        *out = value_int(args[0].i op args[1].i);                                           \
        return true;                                                                        \
    }
BINARY(bitand_, &)
BINARY(bitor_, |)
BINARY(bitxor_, ^)

static bool bitnot(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)e;
    (void)n;
    *out = value_int(~args[0].i);
    return true;
}

static bool shift_validate(struct eval *e, int64_t by)
{
    const bool is_valid = by >= 0 && by < 64;
    if (!is_valid)
        eval_fail(e, "a shift is by 0 to 63 bits");
    return is_valid;
}

static bool bitsl(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)n;
    if (!shift_validate(e, args[1].i))
        return false;
    *out = value_of_wide(e->arena, args[0].i * ((wide_int)1 << args[1].i));
    return true;
}

static bool bitsr(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)n;
    if (!shift_validate(e, args[1].i))
        return false;
    *out = value_int(args[0].i >> args[1].i);
    return true;
}

static bool bitsize(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)e;
    (void)n;
    *out = value_int((int64_t)args[0].n * 8);
    return true;
}

static bool bytesize(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)e;
    (void)n;
    *out = value_int(args[0].n);
    return true;
}

/* ---- subbits -------------------------------------------------------------------------------------- */

static uint32_t bit_at(struct bytes b, uint64_t i)
{
    return b.p[i / 8] >> (7 - i % 8) & 1;
}

/* Copies n bits from bit `from` on, most significant first. The last byte is padded with zeros. */
static struct bytes bits_copy(struct arena *a, struct bytes b, uint64_t from, uint64_t n)
{
    uint32_t bytes = (uint32_t)((n + 7) / 8);
    uint8_t *p = memset(arena_alloc(a, bytes), 0, bytes);
    a->work += n * 2;
    for (uint64_t i = 0; i < n; i++)
        p[i / 8] |= (uint8_t)(bit_at(b, from + i) << (7 - i % 8));
    return bytes_of(p, bytes);
}

static uint64_t bits_number(struct bytes b, uint64_t from, uint64_t n, bool is_little)
{
    uint64_t v = 0;
    for (uint64_t i = 0; i < n; i++)
        v = v << 1 | bit_at(b, from + i);
    if (!is_little || n % 8)
        return v;
    return __builtin_bswap64(v) >> (64 - n);
}

static bool integer_result(struct eval *e, uint64_t v, uint64_t n, bool is_signed, struct value *out)
{
    if (is_signed && n < 64 && v >> (n - 1))
        v |= ~0ull << n;
    *out = is_signed ? value_int((int64_t)v) : value_of_wide(e->arena, v);
    return true;
}

static bool float_result(struct eval *e, uint64_t v, uint64_t n, struct value *out)
{
    uint32_t half = (uint32_t)v;
    float f;
    double d;
    memcpy(&f, &half, sizeof f);
    memcpy(&d, &v, sizeof d);
    *out = value_float(n == 32 ? (double)f : d);
    if (n != 32 && n != 64)
        return eval_fail(e, "subbits(): a float has 32 or 64 bits");
    return __builtin_isfinite(out->f) || eval_fail(e, "subbits(): these bits are no number");
}

/* Validates that the optional argument i is one of two words, and sets *is_second. */
static bool word_read(struct eval *e, const struct value *args, uint32_t n, uint32_t i, const char *first,
                      const char *second, bool *is_second)
{
    *is_second = i < n && bytes_eq(value_bytes(&args[i]), bytes_str(second));
    return i >= n || *is_second || bytes_eq(value_bytes(&args[i]), bytes_str(first)) ||
           eval_fail(e, "subbits(): argument %u is '%s' or '%s'", i + 1, first, second);
}

static bool subbits(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    struct bytes b = value_bytes(&args[0]);
    int64_t from = n > 2 ? args[1].i : 1, len = args[n > 2 ? 2 : 1].i;
    uint64_t all = (uint64_t)b.n * 8;
    bool is_signed, is_little, is_bits = n > 3 && bytes_eq(value_bytes(&args[3]), bytes_str("bits")),
                               is_float;
    if (from < 1 || len < 1)
        return eval_fail(e, "subbits(): start and length count from 1");
    if (!word_read(e, args, is_bits ? 3 : n, 3, "integer", "float", &is_float) ||
        !word_read(e, args, n, 4, "unsigned", "signed", &is_signed) ||
        !word_read(e, args, n, 5, "big", "little", &is_little))
        return false;
    if ((uint64_t)from > all)
        return true; /* the result stays undefined */
    uint64_t left = all - (uint64_t)from + 1, bits = (uint64_t)len < left ? (uint64_t)len : left;
    if (is_bits) {
        *out = value_text(bits_copy(e->arena, b, (uint64_t)from - 1, bits));
        return true;
    }
    if (bits > 64)
        return eval_fail(e, "subbits(): a number has at most 64 bits");
    uint64_t v = bits_number(b, (uint64_t)from - 1, bits, is_little);
    return is_float ? float_result(e, v, bits, out) : integer_result(e, v, bits, is_signed, out);
}

const struct rule_function functions_bits[] = {
    {"bitand", "ii", bitand_, "bitwise AND"},
    {"bitor", "ii", bitor_, "bitwise OR"},
    {"bitxor", "ii", bitxor_, "bitwise exclusive OR"},
    {"bitnot", "i", bitnot, "bitwise NOT"},
    {"bitsl", "ii", bitsl, "the first integer shifted left by the second"},
    {"bitsr", "ii", bitsr, "the first integer shifted right by the second, keeping its sign"},
    {"bitsize", "t", bitsize, "the length in bits"},
    {"bytesize", "t", bytesize, "the length in bytes"},
    {"subbits", "ti;ittt", subbits,
     "a bit field: (data, length) or (data, start from 1, length, 'integer'|'float'|'bits', "
     "'unsigned'|'signed', 'big'|'little')"},
    {0},
};
