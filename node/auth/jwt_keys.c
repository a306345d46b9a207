/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/jwt_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <ctype.h>
#include <openssl/bio.h>
#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { NUMBER_MAX = 2048 /* bytes of a number of a key */ };

static const struct curve {
    const char *name;    /* in a key set */
    const char *library; /* in OpenSSL */
    enum jwt_key_type type;
    size_t bytes; /* of a coordinate */
} curves[] = {
    {"P-256", "prime256v1", JWT_P256, 32}, {"P-384", "secp384r1", JWT_P384, 48},
    {"P-521", "secp521r1", JWT_P521, 66},  {"Ed25519", "ED25519", JWT_ED25519, 32},
    {"Ed448", "ED448", JWT_ED448, 57},
};

void jwt_keys_free(struct jwt_keys *k)
{
    if (!k)
        return;
    for (size_t i = 0; i < k->n; i++) {
        free(k->v[i].kid);
        EVP_PKEY_free(k->v[i].public);
        if (k->v[i].secret)
            sodium_memzero(k->v[i].secret, k->v[i].secret_n);
        free(k->v[i].secret);
    }
    free(k);
}

bool jwt_keys_are_slow(const struct jwt_keys *k)
{
    for (size_t i = 0; i < k->n; i++)
        if (k->v[i].type != JWT_SECRET)
            return true;
    return false;
}

/* What may be done with it follows from what it is. NULL: fine. */
static const char *public_judge(EVP_PKEY *p, enum jwt_key_type *type)
{
    char group[32] = "";
    size_t n;
    *type = JWT_RSA;
    if (EVP_PKEY_get_base_id(p) == EVP_PKEY_RSA)
        return EVP_PKEY_get_bits(p) >= JWT_RSA_BITS_MIN ? NULL : "an RSA key of less than 2048 bits";
    bool has_group =
        EVP_PKEY_get_base_id(p) == EVP_PKEY_EC && EVP_PKEY_get_group_name(p, group, sizeof group, &n);
    for (size_t i = 0; i < array_len(curves); i++)
        if (has_group ? strcmp(group, curves[i].library) == 0 : EVP_PKEY_is_a(p, curves[i].library)) {
            *type = curves[i].type;
            return NULL;
        }
    return "neither an RSA key nor one of the curves P-256, P-384, P-521, Ed25519 and Ed448";
}

/* ---- one key -------------------------------------------------------------------------------------- */

struct jwt_keys *jwt_keys_of_secret(struct bytes secret, const char **why)
{
    if (secret.n < JWT_SECRET_MIN) {
        *why = "the secret has less than 16 bytes";
        return NULL;
    }
    struct jwt_keys *k = mem_zalloc(sizeof *k);
    k->n = 1;
    k->v[0] = (struct jwt_key){.type = JWT_SECRET, .secret = mem_alloc(secret.n), .secret_n = secret.n};
    memcpy(k->v[0].secret, secret.p, secret.n);
    return k;
}

static EVP_PKEY *pem_read(struct bytes text)
{
    BIO *bio = BIO_new_mem_buf(text.p, (int)text.n);
    EVP_PKEY *p = bio ? PEM_read_bio_PUBKEY(bio, NULL, NULL, NULL) : NULL;
    if (bio && !p) {
        BIO_free(bio);
        bio = BIO_new_mem_buf(text.p, (int)text.n);
        X509 *cert = bio ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
        p = cert ? X509_get_pubkey(cert) : NULL;
        X509_free(cert);
    }
    BIO_free(bio);
    ERR_clear_error();
    return p;
}

struct jwt_keys *jwt_keys_of_pem(struct bytes text, const char **why)
{
    enum jwt_key_type type;
    EVP_PKEY *p = pem_read(text);
    *why = p ? public_judge(p, &type) : "neither a public key nor a certificate in PEM";
    if (*why) {
        EVP_PKEY_free(p);
        return NULL;
    }
    struct jwt_keys *k = mem_zalloc(sizeof *k);
    k->n = 1;
    k->v[0] = (struct jwt_key){.type = type, .public = p};
    return k;
}

/* ---- key sets ------------------------------------------------------------------------------------- */

/* A number of the key, in base64url, which some pad; 0: there is none, or it is too long. */
static size_t number_read(const json_t *o, const char *name, uint8_t out[NUMBER_MAX])
{
    const char *text = json_string_value(json_object_get(o, name));
    size_t n = 0, text_n = text ? strlen(text) : 0;
    while (text_n && text[text_n - 1] == '=')
        text_n--;
    if (!text_n || sodium_base642bin(out, NUMBER_MAX, text, text_n, NULL, &n, NULL,
                                     sodium_base64_VARIANT_URLSAFE_NO_PADDING) != 0)
        return 0;
    return n;
}

static EVP_PKEY *key_make(const char *type, OSSL_PARAM_BLD *b)
{
    EVP_PKEY *p = NULL;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(b);
    if (ctx && params && EVP_PKEY_fromdata_init(ctx) == 1)
        EVP_PKEY_fromdata(ctx, &p, EVP_PKEY_PUBLIC_KEY, params);
    OSSL_PARAM_free(params);
    EVP_PKEY_CTX_free(ctx);
    ERR_clear_error();
    return p;
}

static EVP_PKEY *rsa_read(const json_t *o)
{
    uint8_t n[NUMBER_MAX], e[NUMBER_MAX];
    size_t n_n = number_read(o, "n", n), e_n = number_read(o, "e", e);
    OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
    BIGNUM *bn = BN_bin2bn(n, (int)n_n, NULL), *be = BN_bin2bn(e, (int)e_n, NULL);
    EVP_PKEY *p = NULL;
    if (n_n && e_n && b && bn && be && OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_N, bn) &&
        OSSL_PARAM_BLD_push_BN(b, OSSL_PKEY_PARAM_RSA_E, be))
        p = key_make("RSA", b);
    BN_free(bn);
    BN_free(be);
    OSSL_PARAM_BLD_free(b);
    return p;
}

static bool text_is(const json_t *o, const char *name, const char *wanted)
{
    const char *v = json_string_value(json_object_get(o, name));
    return v && strcasecmp(v, wanted) == 0;
}

/* Some issuers leave out the leading zeros of a coordinate. */
static bool coordinate_read(const json_t *o, const char *name, uint8_t *out, size_t out_n)
{
    uint8_t number[NUMBER_MAX];
    size_t n = number_read(o, name, number);
    if (!n || n > out_n)
        return false;
    memset(out, 0, out_n - n);
    memcpy(out + out_n - n, number, n);
    return true;
}

static EVP_PKEY *ec_read(const json_t *o, const struct curve *c)
{
    uint8_t point[1 + 2 * 66] = {POINT_CONVERSION_UNCOMPRESSED};
    if (!coordinate_read(o, "x", point + 1, c->bytes) ||
        !coordinate_read(o, "y", point + 1 + c->bytes, c->bytes))
        return NULL;
    OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
    EVP_PKEY *p = NULL;
    if (b && OSSL_PARAM_BLD_push_utf8_string(b, OSSL_PKEY_PARAM_GROUP_NAME, c->library, 0) &&
        OSSL_PARAM_BLD_push_octet_string(b, OSSL_PKEY_PARAM_PUB_KEY, point, 1 + 2 * c->bytes))
        p = key_make("EC", b);
    OSSL_PARAM_BLD_free(b);
    return p;
}

static EVP_PKEY *edwards_read(const json_t *o, const struct curve *c)
{
    uint8_t x[NUMBER_MAX];
    if (number_read(o, "x", x) != c->bytes)
        return NULL;
    return EVP_PKEY_new_raw_public_key_ex(NULL, c->library, NULL, x, c->bytes);
}

static EVP_PKEY *curve_read(const json_t *o)
{
    for (size_t i = 0; i < array_len(curves); i++)
        if (text_is(o, "crv", curves[i].name))
            return curves[i].type == JWT_ED25519 || curves[i].type == JWT_ED448 ? edwards_read(o, &curves[i])
                                                                                : ec_read(o, &curves[i]);
    return NULL;
}

/* Restricts the key to the algorithm that the key set names, if it names one. Returns what is wrong, or NULL.
 */
static const char *alg_read(const json_t *o, struct jwt_key *out)
{
    char capitals[16];
    const json_t *named = json_object_get(o, "alg");
    if (!named)
        return NULL;
    snprintf(capitals, sizeof capitals, "%s", json_is_string(named) ? json_string_value(named) : "");
    out->alg = jwt_alg_find(capitals);
    for (char *at = capitals; *at; at++)
        *at = (char)toupper((unsigned char)*at);
    out->alg = out->alg ? out->alg : jwt_alg_find(capitals);
    return out->alg && (out->alg->key_types >> out->type & 1)
               ? NULL
               : "its alg is no signature algorithm for such a key";
}

static const char *secret_read(const json_t *o, struct jwt_key *out)
{
    uint8_t secret[NUMBER_MAX];
    out->type = JWT_SECRET;
    const char *why = alg_read(o, out);
    if (why)
        return why;
    out->secret_n = number_read(o, "k", secret);
    if (out->secret_n < JWT_SECRET_MIN)
        return "its k is no secret of 16 bytes or more in base64url";
    out->secret = mem_alloc(out->secret_n);
    memcpy(out->secret, secret, out->secret_n);
    sodium_memzero(secret, sizeof secret);
    return NULL;
}

static const char *public_read(const json_t *o, struct jwt_key *out)
{
    EVP_PKEY *p = text_is(o, "kty", "RSA") ? rsa_read(o) : curve_read(o);
    const char *why =
        p ? public_judge(p, &out->type) : "its numbers are no key: are they all there, in base64url?";
    if (!why)
        why = alg_read(o, out);
    if (why)
        EVP_PKEY_free(p);
    else
        out->public = p;
    return why;
}

/* NULL: it can be used. "": it is meant for something else. Else what is wrong with it. */
static const char *key_read(const json_t *o, struct jwt_key *out)
{
    const char *why = "", *kid = json_string_value(json_object_get(o, "kid"));
    *out = (struct jwt_key){0};
    if (json_object_get(o, "use") && !text_is(o, "use", "sig"))
        return why;
    if (text_is(o, "kty", "oct"))
        why = secret_read(o, out);
    else if (text_is(o, "kty", "RSA") || text_is(o, "kty", "EC") || text_is(o, "kty", "OKP"))
        why = public_read(o, out);
    if (!why)
        out->kid = kid ? mem_text(kid) : NULL;
    return why;
}

static void skipped_note(struct jwt_keys *k, const json_t *o, const char *why)
{
    const char *kid = json_string_value(json_object_get(o, "kid"));
    bool is_for_others = !*why || text_is(o, "use", "enc") || *k->skipped;
    if (!is_for_others)
        snprintf(k->skipped, sizeof k->skipped, "the key \"%.40s\" is left out: %s",
                 kid ? kid : "(without kid)", why);
}

const char *jwt_keys_skipped(const struct jwt_keys *k)
{
    return k->skipped;
}

struct jwt_keys *jwt_keys_empty(void)
{
    return mem_zalloc(sizeof(struct jwt_keys));
}

size_t jwt_keys_count(const struct jwt_keys *k)
{
    return k->n;
}

/* As key_read(). Whoever can read a secret or a private key can sign tokens [RFC 7517 9.2]. */
static const char *published_key_read(const json_t *o, struct jwt_key *out)
{
    const json_t *operations = json_object_get(o, "key_ops"); /* [RFC 7517 4.3] */
    bool may_verify = !operations;
    for (size_t i = 0; i < json_array_size(operations); i++) {
        const char *operation = json_string_value(json_array_get(operations, i));
        may_verify |= operation && strcmp(operation, "verify") == 0;
    }
    if (text_is(o, "kty", "oct") || json_object_get(o, "d"))
        return "it is a secret or a private key";
    return may_verify ? key_read(o, out) : "";
}

static struct jwt_keys *set_read(struct bytes text, const char *(*read)(const json_t *o, struct jwt_key *out),
                                 const char **why)
{
    size_t i;
    json_t *o, *set = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, NULL);
    const json_t *keys = json_object_get(set, "keys");
    *why = !set ? "no JSON" : !json_is_array(keys) ? "there is no list \"keys\"" : NULL;
    if (*why) {
        json_decref(set);
        return NULL;
    }
    struct jwt_keys *k = mem_zalloc(sizeof *k);
    json_array_foreach ((json_t *)(uintptr_t)keys, i, o) {
        const char *fault = k->n < JWT_KEYS_MAX ? read(o, &k->v[k->n]) : "there are more than 100 keys";
        if (fault)
            skipped_note(k, o, fault);
        else
            k->n++;
    }
    json_decref(set);
    return k;
}

struct jwt_keys *jwt_keys_of_published_jwks(struct bytes text, const char **why)
{
    return set_read(text, published_key_read, why);
}

struct jwt_keys *jwt_keys_of_jwks(struct bytes text, const char **why)
{
    struct jwt_keys *k = set_read(text, key_read, why);
    if (k && !k->n) {
        *why = "no key in it can be used: RSA of 2048 bits or more, EC, OKP, or oct of 16 bytes or more";
        jwt_keys_free(k);
        return NULL;
    }
    return k;
}
