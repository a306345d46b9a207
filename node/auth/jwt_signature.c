/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/jwt_i.h"
#include "proto/base/check.h"

#include <openssl/ecdsa.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <sodium.h>
#include <string.h>

const struct jwt_alg *jwt_alg_find(const char *name)
{
    static const struct jwt_alg algs[] = {
        {.name = "HS256", .key_types = 1 << JWT_SECRET, .digest = "SHA256"},
        {.name = "HS384", .key_types = 1 << JWT_SECRET, .digest = "SHA384"},
        {.name = "HS512", .key_types = 1 << JWT_SECRET, .digest = "SHA512"},
        {.name = "RS256", .key_types = 1 << JWT_RSA, .digest = "SHA256"},
        {.name = "RS384", .key_types = 1 << JWT_RSA, .digest = "SHA384"},
        {.name = "RS512", .key_types = 1 << JWT_RSA, .digest = "SHA512"},
        {.name = "PS256", .key_types = 1 << JWT_RSA, .digest = "SHA256", .is_pss = true},
        {.name = "PS384", .key_types = 1 << JWT_RSA, .digest = "SHA384", .is_pss = true},
        {.name = "PS512", .key_types = 1 << JWT_RSA, .digest = "SHA512", .is_pss = true},
        {.name = "ES256", .key_types = 1 << JWT_P256, .digest = "SHA256", .ec_half_n = 32},
        {.name = "ES384", .key_types = 1 << JWT_P384, .digest = "SHA384", .ec_half_n = 48},
        {.name = "ES512", .key_types = 1 << JWT_P521, .digest = "SHA512", .ec_half_n = 66},
        {.name = "EdDSA", .key_types = 1 << JWT_ED25519 | 1 << JWT_ED448},
        {.name = "Ed25519", .key_types = 1 << JWT_ED25519},
        {.name = "Ed448", .key_types = 1 << JWT_ED448},
    };
    for (size_t i = 0; name && i < array_len(algs); i++)
        if (strcmp(name, algs[i].name) == 0)
            return &algs[i];
    return NULL;
}

static bool mac_fits(const struct jwt_key *k, const struct jwt_alg *alg, struct bytes covered,
                     struct bytes sig)
{
    uint8_t mac[EVP_MAX_MD_SIZE];
    size_t n = 0;
    return EVP_Q_mac(NULL, "HMAC", NULL, alg->digest, NULL, k->secret, k->secret_n, covered.p, covered.n, mac,
                     sizeof mac, &n) &&
           n == sig.n && sodium_memcmp(mac, sig.p, n) == 0;
}

/* With PSS the salt is as long as the digest [RFC 7518 3.5]. */
static bool public_fits(const struct jwt_key *k, const struct jwt_alg *alg, struct bytes covered,
                        struct bytes sig)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    EVP_PKEY_CTX *key_ctx = NULL;
    bool ok = ctx && EVP_DigestVerifyInit_ex(ctx, &key_ctx, alg->digest, NULL, NULL, k->public, NULL) == 1;
    if (ok && alg->is_pss)
        ok = EVP_PKEY_CTX_set_rsa_padding(key_ctx, RSA_PKCS1_PSS_PADDING) > 0 &&
             EVP_PKEY_CTX_set_rsa_pss_saltlen(key_ctx, RSA_PSS_SALTLEN_DIGEST) > 0;
    ok = ok && EVP_DigestVerify(ctx, sig.p, sig.n, covered.p, covered.n) == 1;
    EVP_MD_CTX_free(ctx);
    return ok;
}

/* The token has r and s side by side, and OpenSSL wants them in DER. */
static bool ecdsa_fits(const struct jwt_key *k, const struct jwt_alg *alg, struct bytes covered,
                       struct bytes sig)
{
    const int half_n = (int)alg->ec_half_n;
    unsigned char *der = NULL;
    int der_n = 0;
    if (sig.n != 2 * alg->ec_half_n)
        return false;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    BIGNUM *r = BN_bin2bn(sig.p, half_n, NULL), *s = BN_bin2bn(sig.p + half_n, half_n, NULL);
    if (pair && r && s && ECDSA_SIG_set0(pair, r, s)) {
        der_n = i2d_ECDSA_SIG(pair, &der);
    } else {
        BN_free(r);
        BN_free(s);
    }
    ECDSA_SIG_free(pair);
    bool ok = der_n > 0 && public_fits(k, alg, covered, bytes_of(der, (size_t)der_n));
    OPENSSL_free(der);
    return ok;
}

bool jwt_signature_fits(const struct jwt_key *k, const struct jwt_alg *alg, struct bytes covered,
                        struct bytes signature)
{
    bool ok = k->type == JWT_SECRET ? mac_fits(k, alg, covered, signature)
              : alg->ec_half_n      ? ecdsa_fits(k, alg, covered, signature)
                                    : public_fits(k, alg, covered, signature);
    ERR_clear_error();
    return ok;
}
