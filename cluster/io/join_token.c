/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/join_token.h"

#include "proto/base/utf8.h"

#include <sodium.h>

enum {
    PREFIX_N = sizeof JOIN_TOKEN_PREFIX - 1,
    CHECKSUM_N = 3,
    V4_N = 4,
    V6_N = 16,
    FIXED_N = SECRET_ID_N + JOIN_TOKEN_KEY_N + 2 + CHECKSUM_N,
    VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
};
static_assert(PREFIX_N + (FIXED_N + V6_N) / 3 * 4 + 1 == JOIN_TOKEN_TEXT_N, "room for the longest token");

/* ---- keys ---- */

static void key_derive(uint8_t out[JOIN_TOKEN_KEY_N], const struct secret_key *from,
                       const uint8_t id[SECRET_ID_N])
{
    static const char label[] = "covey join token";
    uint8_t input[sizeof label - 1 + SECRET_ID_N], full[SECRET_KEY_N];
    bytes_put(bytes_put(input, bytes_str(label)), bytes_of(id, SECRET_ID_N));
    crypto_generichash(full, sizeof full, input, sizeof input, from->link, sizeof from->link);
    memcpy(out, full, JOIN_TOKEN_KEY_N);
    sodium_memzero(full, sizeof full);
}

void join_token_make(struct join_token *out, const struct secret *s, const struct net_addr *addr,
                     uint32_t expiry_s, uint32_t random)
{
    be32_put(be32_put(out->id, expiry_s), random);
    key_derive(out->key, &s->keys[0], out->id);
    out->addr = *addr;
}

uint64_t join_token_expiry_ms(const uint8_t id[SECRET_ID_N])
{
    return (uint64_t)be32_get(id) * 1000;
}

bool join_token_is_of(const struct join_token *t, const struct secret *s)
{
    uint8_t key[JOIN_TOKEN_KEY_N];
    bool is_of = false;
    for (uint32_t i = 0; i < s->n; i++) {
        key_derive(key, &s->keys[i], t->id);
        is_of |= sodium_memcmp(key, t->key, sizeof key) == 0;
    }
    sodium_memzero(key, sizeof key);
    return is_of;
}

void join_secret_of_token(struct secret *out, const struct join_token *t)
{
    static const char label[] = "covey join link";
    *out = (struct secret){.n = 1};
    memcpy(out->keys[0].id, t->id, sizeof t->id);
    crypto_generichash(out->keys[0].link, SECRET_KEY_N, (const uint8_t *)label, sizeof label - 1, t->key,
                       sizeof t->key);
}

void join_secret_of_id(struct secret *out, const struct secret_key *from, const uint8_t id[SECRET_ID_N])
{
    struct join_token t = {0};
    memcpy(t.id, id, sizeof t.id);
    key_derive(t.key, from, id);
    join_secret_of_token(out, &t);
    sodium_memzero(&t, sizeof t);
}

/* ---- text ---- */

static void checksum(uint8_t out[CHECKSUM_N], const uint8_t *p, size_t n)
{
    uint8_t hash[crypto_generichash_BYTES_MIN];
    crypto_generichash(hash, sizeof hash, p, n, NULL, 0);
    memcpy(out, hash, CHECKSUM_N);
}

const char *join_token_text(char out[JOIN_TOKEN_TEXT_N], const struct join_token *t)
{
    const size_t ip_n = net_addr_is_v4(&t->addr) ? V4_N : V6_N;
    uint8_t raw[FIXED_N + V6_N];
    uint8_t *p = bytes_put(bytes_put(raw, bytes_of(t->id, sizeof t->id)), bytes_of(t->key, sizeof t->key));
    p = be16_put(bytes_put(p, bytes_of(t->addr.ip + V6_N - ip_n, ip_n)), t->addr.port);
    checksum(p, raw, (size_t)(p - raw));
    memcpy(out, JOIN_TOKEN_PREFIX, PREFIX_N);
    sodium_bin2base64(out + PREFIX_N, JOIN_TOKEN_TEXT_N - PREFIX_N, raw, FIXED_N + ip_n, VARIANT);
    sodium_memzero(raw, sizeof raw);
    return out;
}

/* U+2000 to U+200F are spaces and invisible marks, U+2018 to U+201F quotes. */
static bool is_pasting_noise(uint32_t c)
{
    return c <= ' ' || c == '"' || c == '\'' || c == '`' || c == '\\' || c == 0xa0 || c == 0xad ||
           (c >= 0x2000 && c <= 0x200f) || (c >= 0x2018 && c <= 0x201f) || c == 0x3000 || c == 0xfeff;
}

/* Returns the length of out, which has room for the text. A character beyond ASCII becomes '?'. */
static size_t noise_drop(char *out, struct bytes text)
{
    size_t n = 0;
    for (uint32_t at = 0; at < text.n;) {
        uint32_t c;
        const uint32_t size = utf8_char(text.p + at, text.n - at, &c);
        if (!size || !is_pasting_noise(c))
            out[n++] = (char)(size == 1 ? c : '?');
        at += size ? size : 1;
    }
    return n;
}

static bool raw_read(struct join_token *out, const uint8_t *raw, size_t n)
{
    uint8_t sum[CHECKSUM_N];
    if (n != FIXED_N + V4_N && n != FIXED_N + V6_N)
        return false;
    const size_t ip_n = n - FIXED_N;
    const uint8_t *ip = raw + sizeof out->id + sizeof out->key;
    struct net_addr addr = net_addr_v4(0, 0, 0, 0, be16_get(ip + ip_n));
    memcpy(addr.ip + V6_N - ip_n, ip, ip_n);
    checksum(sum, raw, n - CHECKSUM_N);
    if (memcmp(sum, raw + n - CHECKSUM_N, CHECKSUM_N) != 0 || !addr.port || net_addr_is_any(&addr))
        return false;
    memcpy(out->id, raw, sizeof out->id);
    memcpy(out->key, raw + sizeof out->id, sizeof out->key);
    out->addr = addr;
    return true;
}

enum err join_token_parse(struct join_token *out, struct bytes text)
{
    char clean[JOIN_TOKEN_INPUT_MAX];
    uint8_t raw[FIXED_N + V6_N];
    size_t raw_n = 0;
    if (text.n > sizeof clean)
        return ERR_LIMIT;
    const size_t n = noise_drop(clean, text);
    const char *prefix = memmem(clean, n, JOIN_TOKEN_PREFIX, PREFIX_N);
    const bool is_good =
        prefix &&
        sodium_base642bin(raw, sizeof raw, prefix + PREFIX_N, n - (size_t)(prefix - clean) - PREFIX_N, NULL,
                          &raw_n, NULL, VARIANT) == 0 &&
        raw_read(out, raw, raw_n);
    sodium_memzero(clean, sizeof clean);
    sodium_memzero(raw, sizeof raw);
    return is_good ? OK : prefix ? ERR_CORRUPT : ERR_NOTFOUND;
}

const char *join_token_why(enum err e)
{
    if (e == ERR_CORRUPT)
        return "The token is mistyped or truncated. Copy the whole command again, as one line.";
    return "This is not a join token. A token begins with " JOIN_TOKEN_PREFIX
           ", and covey cluster init prints one.";
}
