/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/stored_hash.h"

#include "node/auth/pwdigest.h"
#include "node/auth/pwhash.h"
#include "node/auth/pwtext.h"
#include "node/auth/scram_verifier.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <openssl/evp.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { PART_MAX = 1024, FIELDS_MAX = 5, ITERATIONS_MAX = 10000000, KEY_MIN = 8, SHORT_N = 4 };

/* Decoded bytes: a salt, a digest or a key. */
struct part {
    uint8_t p[PART_MAX];
    size_t n;
};

static struct bytes part_bytes(const struct part *part)
{
    return bytes_of(part->p, part->n);
}

static bool hex_decode(struct part *out, struct bytes text)
{
    out->n = 0;
    return !text.n ||
           sodium_hex2bin(out->p, PART_MAX, (const char *)text.p, text.n, NULL, &out->n, NULL) == 0;
}

static bool base64_decode(struct part *out, struct bytes text)
{
    while (text.n && text.p[text.n - 1] == '=')
        text.n--;
    return text.n && sodium_base642bin(out->p, PART_MAX, (const char *)text.p, text.n, NULL, &out->n, NULL,
                                       sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0;
}

/* Returns the number of fields, or 0 if there are more than FIELDS_MAX. */
static unsigned fields_split(struct bytes text, char separator, struct bytes fields[FIELDS_MAX])
{
    for (unsigned n = 0; n < FIELDS_MAX;) {
        const uint8_t *end = text.n ? memchr(text.p, separator, text.n) : NULL;
        fields[n++] = bytes_of(text.p, end ? (size_t)(end - text.p) : text.n);
        if (!end)
            return n;
        text = bytes_of(end + 1, text.n - fields[n - 1].n - 1);
    }
    return 0;
}

/* Returns 0 unless the text is a number from 1 to ITERATIONS_MAX. A character that is no digit follows it. */
static uint32_t count_of(struct bytes text)
{
    unsigned long n;
    const char *start = (const char *)text.p;
    return text.n && pwtext_number_take(start, ITERATIONS_MAX, &n) == start + text.n ? (uint32_t)n : 0;
}

static const EVP_MD *digest_find(struct bytes name)
{
    static const struct {
        const char *name;
        const EVP_MD *(*md)(void);
    } digests[] = {
        {"md5", EVP_md5},       {"sha", EVP_sha1},      {"sha224", EVP_sha224},      {"sha256", EVP_sha256},
        {"sha384", EVP_sha384}, {"sha512", EVP_sha512}, {"ripemd160", EVP_ripemd160}};
    for (size_t i = 0; i < array_len(digests); i++)
        if (bytes_eq(name, bytes_str(digests[i].name)))
            return digests[i].md();
    return NULL;
}

/* ---- the texts ------------------------------------------------------------------------------------ */

static char *text_new(const char *head, const struct bytes *parts, size_t parts_n)
{
    size_t n = strlen(head), size = n + 1;
    for (size_t i = 0; i < parts_n; i++) {
        if (parts[i].n > PART_MAX)
            return NULL;
        size += 1 + 2 * (size_t)parts[i].n;
    }
    char *text = mem_alloc(size);
    memcpy(text, head, n + 1);
    for (size_t i = 0; i < parts_n; n += 2 * (size_t)parts[i++].n) {
        text[n++] = '$';
        sodium_bin2hex(text + n, size - n, parts[i].p, parts[i].n);
    }
    return text;
}

static char *digest_text(const char *name, enum salt_position position, struct bytes salt,
                         struct bytes digest)
{
    const struct bytes none = {0};
    const struct bytes parts[] = {position == SALT_PREFIX ? salt : none,
                                  position == SALT_SUFFIX ? salt : none, digest};
    const EVP_MD *md = digest_find(bytes_str(name));
    char head[32];
    snprintf(head, sizeof head, "digest$%s", name);
    const bool is_whole = md ? (int)digest.n == EVP_MD_get_size(md) : digest.n && strcmp(name, "plain") == 0;
    return is_whole ? text_new(head, parts, array_len(parts)) : NULL;
}

static char *pbkdf2_text(struct bytes name, uint32_t iterations, struct bytes salt, struct bytes key)
{
    char head[48];
    if (!digest_find(name) || !iterations || iterations > ITERATIONS_MAX || key.n < KEY_MIN)
        return NULL;
    snprintf(head, sizeof head, "pbkdf2$%.*s$%u", (int)name.n, (const char *)name.p, (unsigned)iterations);
    return text_new(head, (const struct bytes[]){salt, key}, 2);
}

/* For a hash that names its own kind, if it begins with `start`. */
static char *pwhash_text(struct bytes hash, const char *start)
{
    char *text = bytes_starts(hash, bytes_str(start)) ? mem_dup(hash.p, hash.n) : NULL;
    if (text && strlen(text) == hash.n && !pwhash_judge(text))
        return text;
    free(text);
    return NULL;
}

void stored_hash_free(char *text)
{
    if (text)
        sodium_memzero(text, strlen(text));
    free(text);
}

/* ---- the brokers ---------------------------------------------------------------------------------- */

bool hash_algorithm_parse(struct hash_algorithm *out, const char *text)
{
    static const char *const names[] = {"plain", "md5", "sha", "sha256", "sha512", "bcrypt"};
    struct bytes f[FIELDS_MAX];
    const unsigned n = fields_split(bytes_str(text), ',', f);
    *out = (struct hash_algorithm){.salt_position = SALT_DISABLE};
    if (n == 4 && bytes_eq(f[0], bytes_str("pbkdf2")) && digest_find(f[1])) {
        *out =
            (struct hash_algorithm){.name = "pbkdf2", .iterations = count_of(f[2]), .key_n = count_of(f[3])};
        memcpy(out->mac, f[1].p, f[1].n);
        return out->iterations && out->key_n;
    }
    if (n == 2 && bytes_eq(f[0], bytes_str("salt")))
        out->salt_position = SALT_PREFIX;
    else if (n == 2 && bytes_eq(f[1], bytes_str("salt")))
        out->salt_position = SALT_SUFFIX;
    else if (n != 1)
        return false;
    for (size_t i = 0; i < array_len(names); i++)
        if (bytes_eq(f[out->salt_position == SALT_PREFIX], bytes_str(names[i])))
            snprintf(out->name, sizeof out->name, "%s", names[i]);
    return out->name[0];
}

char *stored_hash_of_emqx(const struct hash_algorithm *a, struct bytes hash, struct bytes salt)
{
    struct part digest;
    if (strcmp(a->name, "bcrypt") == 0)
        return pwhash_text(hash, "$2");
    if (strcmp(a->name, "plain") == 0)
        return digest_text(a->name, a->salt_position, salt, hash);
    if (!hex_decode(&digest, hash))
        return NULL;
    if (strcmp(a->name, "pbkdf2") != 0)
        return digest_text(a->name, a->salt_position, salt, part_bytes(&digest));
    const EVP_MD *mac = digest_find(bytes_str(a->mac));
    if (!mac || digest.n != (a->key_n ? a->key_n : (size_t)EVP_MD_get_size(mac)))
        return NULL;
    return pbkdf2_text(bytes_str(a->mac), a->iterations, salt, part_bytes(&digest));
}

/* "i=10000,l=64" */
static uint32_t phc_iterations(struct bytes options)
{
    struct bytes f[FIELDS_MAX];
    for (unsigned i = fields_split(options, ',', f); i-- > 0;)
        if (bytes_starts(f[i], bytes_str("i=")))
            return count_of(bytes_of(f[i].p + 2, f[i].n - 2));
    return 0;
}

char *stored_hash_of_go_auth(struct bytes hash, bool is_salt_text)
{
    struct bytes f[FIELDS_MAX];
    struct part salt, key;
    const bool has_five = fields_split(hash, '$', f) == FIELDS_MAX;
    const bool is_own = has_five && bytes_eq(f[0], bytes_str("PBKDF2"));
    const bool is_phc = has_five && !f[0].n && bytes_eq(f[1], bytes_str("pbkdf2-sha512"));
    if (!is_own && !is_phc)
        return pwhash_text(hash, bytes_starts(hash, bytes_str("$2")) ? "$2" : "$argon2id$");
    if (!base64_decode(&key, f[4]) || (!is_salt_text && !base64_decode(&salt, f[3])))
        return NULL;
    return pbkdf2_text(is_own ? f[1] : bytes_str("sha512"), is_own ? count_of(f[2]) : phc_iterations(f[2]),
                       is_salt_text ? f[3] : part_bytes(&salt), part_bytes(&key));
}

char *stored_hash_of_ldap(struct bytes hash)
{
    static const struct {
        const char *scheme, *digest;
    } schemes[] = {{"{MD5}", "md5"},       {"{SMD5}", "md5"},       {"{SHA}", "sha"},
                   {"{SSHA}", "sha"},      {"{SHA256}", "sha256"},  {"{SSHA256}", "sha256"},
                   {"{SHA384}", "sha384"}, {"{SSHA384}", "sha384"}, {"{SHA512}", "sha512"},
                   {"{SSHA512}", "sha512"}};
    struct part outer, data;
    if (hash.n && hash.p[0] != '{' && base64_decode(&outer, hash)) /* copied from an LDIF file as it stood */
        hash = part_bytes(&outer);
    for (size_t i = 0; i < array_len(schemes); i++) {
        const size_t n = strlen(schemes[i].scheme);
        const size_t size = (size_t)EVP_MD_get_size(digest_find(bytes_str(schemes[i].digest)));
        if (hash.n > n && strncasecmp((const char *)hash.p, schemes[i].scheme, n) == 0 &&
            base64_decode(&data, bytes_of(hash.p + n, hash.n - n)) && data.n >= size)
            return digest_text(schemes[i].digest, SALT_SUFFIX, bytes_of(data.p + size, data.n - size),
                               bytes_of(data.p, size));
    }
    return NULL;
}

/* ---- checking ------------------------------------------------------------------------------------- */

bool stored_hash_is_slow(const char *text)
{
    return strncmp(text, "digest$", 7) != 0;
}

/* A plain password is compared by its digest too, so that the time says nothing about it. */
static bool digest_verify(const struct bytes f[FIELDS_MAX], struct bytes password, bool is_short)
{
    struct part prefix, suffix, stored;
    uint8_t got[EVP_MAX_MD_SIZE], of_plain[crypto_hash_sha256_BYTES];
    unsigned n = 0;
    const EVP_MD *md = digest_find(f[1]);
    if (!hex_decode(&prefix, f[2]) || !hex_decode(&suffix, f[3]) || !hex_decode(&stored, f[4]))
        return false;
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    const bool is_made = ctx && EVP_DigestInit_ex(ctx, md ? md : EVP_sha256(), NULL) == 1 &&
                         EVP_DigestUpdate(ctx, prefix.p, prefix.n) == 1 &&
                         EVP_DigestUpdate(ctx, password.p, password.n) == 1 &&
                         EVP_DigestUpdate(ctx, suffix.p, suffix.n) == 1 &&
                         EVP_DigestFinal_ex(ctx, got, &n) == 1;
    EVP_MD_CTX_free(ctx);
    if (is_short)
        return is_made && stored.n == SHORT_N && sodium_memcmp(got, stored.p, SHORT_N) == 0;
    if (!md)
        crypto_hash_sha256(of_plain, stored.p, stored.n);
    const bool fits =
        is_made && (!md || stored.n == n) && sodium_memcmp(got, md ? stored.p : of_plain, n) == 0;
    sodium_memzero(&stored, sizeof stored);
    return fits;
}

/* HMAC pads its key with zeros, so a password with a NUL at its end would be as good as one without. */
static bool pbkdf2_fields_verify(const struct bytes f[FIELDS_MAX], struct bytes password)
{
    struct part salt, key, got;
    const char *text = password.n ? (const char *)password.p : "";
    return hex_decode(&salt, f[3]) && hex_decode(&key, f[4]) && !memchr(text, 0, password.n) &&
           PKCS5_PBKDF2_HMAC(text, (int)password.n, salt.p, (int)salt.n, (int)count_of(f[2]),
                             digest_find(f[1]), (int)key.n, got.p) == 1 &&
           sodium_memcmp(got.p, key.p, key.n) == 0;
}

static bool scram_fields_verify(const struct bytes f[FIELDS_MAX], struct bytes password)
{
    struct part salt, key;
    struct scram_verifier v = {.iterations = count_of(f[2])};
    if (!hex_decode(&salt, f[3]) || salt.n > sizeof v.salt || !hex_decode(&key, f[4]) || key.n != SHORT_N ||
        (password.n && memchr(password.p, 0, password.n)))
        return false;
    v.salt_n = (uint8_t)salt.n;
    memcpy(v.salt, salt.p, salt.n);
    const bool fits = scram_verifier_make(&v, password) && sodium_memcmp(v.stored_key, key.p, SHORT_N) == 0;
    sodium_memzero(&v, sizeof v);
    return fits;
}

static bool is_form(const struct bytes f[FIELDS_MAX], const char *name)
{
    return bytes_eq(f[0], bytes_str(name));
}

bool stored_hash_verify(const char *text, struct bytes password)
{
    struct bytes f[FIELDS_MAX];
    if (text[0] == '$')
        return pwhash_verify(text, password);
    if (fields_split(bytes_str(text), '$', f) != FIELDS_MAX)
        return false;
    if (is_form(f, "pbkdf2"))
        return pbkdf2_fields_verify(f, password);
    if (is_form(f, "scram"))
        return scram_fields_verify(f, password);
    return (is_form(f, "digest") || is_form(f, "short")) && digest_verify(f, password, is_form(f, "short"));
}

void stored_hash_describe(const char *text, char out[STORED_HASH_KIND_N])
{
    struct bytes f[FIELDS_MAX];
    if (text[0] == '$' || fields_split(bytes_str(text), '$', f) != FIELDS_MAX)
        snprintf(out, STORED_HASH_KIND_N, "%s", text[1] == '2' ? "bcrypt" : "argon2id");
    else if (stored_hash_is_slow(text))
        snprintf(out, STORED_HASH_KIND_N, "pbkdf2 %.*s, %u iterations", (int)f[1].n, (const char *)f[1].p,
                 (unsigned)count_of(f[2]));
    else
        snprintf(out, STORED_HASH_KIND_N, "%.*s, %s", (int)f[1].n, (const char *)f[1].p,
                 f[2].n   ? "salt before the password"
                 : f[3].n ? "salt behind the password"
                          : "no salt");
}

/* ---- verifiers ------------------------------------------------------------------------------------ */

static char *short_text(struct bytes name, struct bytes prefix, struct bytes suffix, const uint8_t *digest)
{
    char head[32];
    snprintf(head, sizeof head, "short$%.*s", (int)name.n, (const char *)name.p);
    return text_new(head, (const struct bytes[]){prefix, suffix, bytes_of(digest, SHORT_N)}, 3);
}

static char *digest_shorten(const struct bytes f[FIELDS_MAX])
{
    struct part prefix, suffix, stored;
    uint8_t of_plain[crypto_hash_sha256_BYTES];
    if (!hex_decode(&prefix, f[2]) || !hex_decode(&suffix, f[3]) || !hex_decode(&stored, f[4]))
        return NULL;
    if (digest_find(f[1]))
        return short_text(f[1], part_bytes(&prefix), part_bytes(&suffix), stored.p);
    crypto_hash_sha256(of_plain, stored.p, stored.n);
    sodium_memzero(&stored, sizeof stored);
    return short_text(bytes_str("sha256"), part_bytes(&prefix), part_bytes(&suffix), of_plain);
}

char *stored_hash_verifier(const char *text)
{
    struct scram_verifier scram;
    struct pwdigest d;
    struct bytes f[FIELDS_MAX];
    if (scram_verifier_is(text) && scram_verifier_parse(&scram, text)) {
        const struct bytes parts[] = {bytes_of(scram.salt, scram.salt_n),
                                      bytes_of(scram.stored_key, SHORT_N)};
        char head[32];
        snprintf(head, sizeof head, "scram$sha256$%u", (unsigned)scram.iterations);
        return text_new(head, parts, array_len(parts));
    }
    if (pwdigest_of_mosquitto(&d, text))
        return short_text(bytes_str(d.name), bytes_of(NULL, 0), bytes_of(d.salt, d.salt_n), d.digest);
    if (text[0] == '$')
        return mem_text(text);
    if (fields_split(bytes_str(text), '$', f) != FIELDS_MAX)
        return NULL;
    return is_form(f, "pbkdf2") ? mem_dup(text, strlen(text) - f[4].n + (size_t)2 * KEY_MIN)
                                : digest_shorten(f);
}

bool stored_hash_verifier_is_valid(const char *verifier)
{
    struct bytes f[FIELDS_MAX];
    if (verifier[0] == '$')
        return !pwhash_judge(verifier);
    if (fields_split(bytes_str(verifier), '$', f) != FIELDS_MAX || !digest_find(f[1]))
        return false;
    if (is_form(f, "pbkdf2"))
        return count_of(f[2]) && f[4].n == 2 * KEY_MIN;
    return f[4].n == 2 * SHORT_N && (is_form(f, "short") || (is_form(f, "scram") && count_of(f[2])));
}
