/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/pem_text.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <stdlib.h>

#define NO_CERTIFICATE "has no certificate in PEM format, or one that is not whole"

char *pem_text_tidy(const char *text)
{
    struct bytes all = bytes_str(text), line;
    char *tidy = mem_zalloc(all.n + 2);
    uint8_t *end = (uint8_t *)tidy;
    text_begin(&all);
    for (struct text_lines lines = {.rest = all}; text_line_next(&lines, &line);) {
        while (line.n && (line.p[0] == ' ' || line.p[0] == '\t'))
            line = bytes_of(line.p + 1, line.n - 1);
        if (line.n)
            end = bytes_put(bytes_put(end, line), bytes_str("\n"));
    }
    return tidy;
}

static BIO *pem_text_open(const char *text)
{
    char *tidy = pem_text_tidy(text);
    BIO *bio = BIO_new(BIO_s_mem());
    CHECK(bio);
    BIO_puts(bio, tidy);
    OPENSSL_cleanse(tidy, strlen(tidy));
    free(tidy);
    return bio;
}

/* Returns NULL if a block is damaged. The empty passphrase keeps OpenSSL from asking the terminal. */
static STACK_OF(X509_INFO) * pem_blocks_read(const char *text)
{
    char passphrase[] = "";
    BIO *bio = pem_text_open(text);
    STACK_OF(X509_INFO) *blocks = PEM_X509_INFO_read_bio(bio, NULL, NULL, passphrase);
    BIO_free(bio);
    return blocks;
}

static const char *pem_blocks_end(STACK_OF(X509_INFO) * blocks, const char *fault)
{
    sk_X509_INFO_pop_free(blocks, X509_INFO_free);
    ERR_clear_error();
    return fault;
}

const char *pem_text_chain_use(SSL_CTX *ctx, const char *text)
{
    STACK_OF(X509_INFO) *blocks = pem_blocks_read(text);
    int used = 0;
    for (int i = 0; i < sk_X509_INFO_num(blocks); i++) {
        X509 *cert = sk_X509_INFO_value(blocks, i)->x509;
        if (cert && (used++ ? SSL_CTX_add1_chain_cert(ctx, cert) : SSL_CTX_use_certificate(ctx, cert)) != 1)
            return pem_blocks_end(blocks, "has a certificate whose key or signature is too weak");
    }
    return pem_blocks_end(blocks, used ? NULL : NO_CERTIFICATE);
}

EVP_PKEY *pem_text_key_read(const char *text)
{
    char passphrase[] = "";
    BIO *bio = pem_text_open(text);
    EVP_PKEY *key = PEM_read_bio_PrivateKey(bio, NULL, NULL, passphrase);
    BIO_free(bio);
    return key;
}

char *pem_text_bundle(const char *chain, const char *key)
{
    EVP_PKEY *parsed = pem_text_key_read(key);
    BIO *bio = BIO_new(BIO_s_mem());
    char *tidy = pem_text_tidy(chain), *written;
    CHECK(parsed && bio);
    PEM_write_bio_PrivateKey(bio, parsed, NULL, NULL, 0, NULL, NULL);
    BIO_puts(bio, tidy);
    const long n = BIO_get_mem_data(bio, &written);
    char *bundle = mem_dup(written, (size_t)n);
    free(tidy);
    BIO_free(bio);
    EVP_PKEY_free(parsed);
    return bundle;
}

const char *pem_text_key_use(SSL_CTX *ctx, const char *text)
{
    EVP_PKEY *key = pem_text_key_read(text);
    const char *fault = NULL;
    if (!key && strstr(text, "ENCRYPTED"))
        fault =
            "has a passphrase, which nobody can type here: openssl pkey -in OLD -out NEW.pem takes it off";
    else if (!key)
        fault = "has no private key in PEM format, or one that is not whole";
    else if (SSL_CTX_use_PrivateKey(ctx, key) != 1 || SSL_CTX_check_private_key(ctx) != 1)
        fault = "is not the key of the first certificate";
    EVP_PKEY_free(key);
    ERR_clear_error();
    return fault;
}

const char *pem_text_cas_add(X509_STORE *store, SSL_CTX *server, const char *text)
{
    STACK_OF(X509_INFO) *blocks = pem_blocks_read(text);
    int added = 0;
    for (int i = 0; i < sk_X509_INFO_num(blocks); i++) {
        X509 *cert = sk_X509_INFO_value(blocks, i)->x509;
        added += cert && X509_STORE_add_cert(store, cert) && (!server || SSL_CTX_add_client_CA(server, cert));
    }
    return pem_blocks_end(blocks, added ? NULL : NO_CERTIFICATE);
}

const char *pem_text_crls_add(X509_STORE *store, const char *text)
{
    STACK_OF(X509_INFO) *blocks = pem_blocks_read(text);
    int added = 0;
    for (int i = 0; i < sk_X509_INFO_num(blocks); i++) {
        X509_CRL *crl = sk_X509_INFO_value(blocks, i)->crl;
        added += crl && X509_STORE_add_crl(store, crl);
    }
    return pem_blocks_end(blocks, added ? NULL : "has no list of revoked certificates");
}
