/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/tls/certs_i.h"

#include "node/file/filetext.h"
#include "node/io/tls/pem.h"
#include "node/io/tls/psk.h"
#include "node/outbound/pem_text.h"
#include "proto/base/check.h"
#include "proto/base/textfile.h"

#include <openssl/err.h>
#include <pthread.h>

/* Makes an SSL_CTX from a listener's TLS options: versions, ciphers, certificates and pre-shared keys. */

static void log_failure_of(const struct certs *c, const char *what, const char *file, const char *why)
{
    LOG(c->log, LOG_ERROR, "tls certificate_unusable listener=%s what=%s file=%s error=\"%s\"", c->listener,
        what, file ? file : "-", why);
    file_fault_set(c->fault, file ? file : what, 0, why);
    ERR_clear_error();
}

static void log_failure(const struct certs *c, const char *what, const char *file)
{
    unsigned long code = ERR_peek_last_error();
    const char *reason = code ? ERR_reason_error_string(code) : NULL;

    log_failure_of(c, what, file, reason ? reason : "cannot be used");
}

static void log_pem_failure(const struct certs *c, const char *what, const char *file, enum pem_part part)
{
    struct pem_fault fault;

    if (is_set(file) && pem_explain(&fault, file, part))
        log_failure_of(c, what, file, fault.text);
    else
        log_failure(c, what, file);
}

static void log_pair_failure(const struct certs *c)
{
    const struct io_tls_conf *conf = c->conf;
    struct pem_fault fault;

    if (is_set(conf->keyfile) && (pem_explain(&fault, conf->keyfile, PEM_KEY) ||
                                  pem_explain_pair(&fault, conf->certfile, conf->keyfile)))
        log_failure_of(c, "key", fault.file, fault.text);
    else
        log_failure(c, "key", conf->keyfile);
}

/* Takes the result of a function of pem_text.h. */
static bool text_is_used(const struct certs *c, const char *key, const char *fault)
{
    if (fault)
        log_failure_of(c, key, NULL, fault);
    return !fault;
}

static void set_modes(SSL_CTX *ctx)
{
    SSL_CTX_set_options(ctx, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION | SSL_OP_IGNORE_UNEXPECTED_EOF |
                                 SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    /* Idle connections hold no record buffers, and what was offered once may be offered again from another
     * place of memory. */
    SSL_CTX_set_mode(ctx, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                              SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_read_ahead(ctx, 1);
    /* Sessions are resumed by tickets, which cost the server no memory. */
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(ctx, 1);
    SSL_CTX_set_default_passwd_cb(ctx, pem_no_passphrase);
}

static bool has_keys(const struct io_tls_conf *conf)
{
    return is_set(conf->pskfile) || conf->has_psk_plugins;
}

static bool set_protocol(const struct certs *c, SSL_CTX *ctx)
{
    const struct io_tls_conf *conf = c->conf;
    unsigned v = conf->versions ? conf->versions : IO_TLS_1_2 | IO_TLS_1_3;

    if (!SSL_CTX_set_min_proto_version(ctx, v & IO_TLS_1_2 ? TLS1_2_VERSION : TLS1_3_VERSION) ||
        !SSL_CTX_set_max_proto_version(ctx, v & IO_TLS_1_3 ? TLS1_3_VERSION : TLS1_2_VERSION)) {
        log_failure(c, "versions", NULL);
        return false;
    }
    if (is_set(conf->ciphers) && !SSL_CTX_set_cipher_list(ctx, conf->ciphers)) {
        log_failure(c, "ciphers", NULL);
        return false;
    }
    /* Keys that both know go with SHA-256, so a suite with that hash has to be the first. */
    if (!is_set(conf->ciphersuites) && has_keys(conf) &&
        !SSL_CTX_set_ciphersuites(
            ctx, "TLS_AES_128_GCM_SHA256:TLS_CHACHA20_POLY1305_SHA256:TLS_AES_256_GCM_SHA384")) {
        log_failure(c, "ciphersuites", NULL);
        return false;
    }
    if (is_set(conf->ciphersuites) && !SSL_CTX_set_ciphersuites(ctx, conf->ciphersuites)) {
        log_failure(c, "ciphersuites", NULL);
        return false;
    }
    return true;
}

static bool set_identity(const struct certs *c, SSL_CTX *ctx)
{
    const struct io_tls_conf *conf = c->conf;

    if (is_set(conf->cert))
        return text_is_used(c, "cert", pem_text_chain_use(ctx, conf->cert)) &&
               text_is_used(c, "key", pem_text_key_use(ctx, conf->key));
    if (!is_set(conf->certfile) && has_keys(conf))
        return true;
    if (SSL_CTX_use_certificate_chain_file(ctx, conf->certfile) != 1) {
        log_pem_failure(c, "certificate", conf->certfile, PEM_CERTIFICATE);
        return false;
    }
    if (SSL_CTX_use_PrivateKey_file(ctx, conf->keyfile, SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(ctx) != 1) {
        log_pair_failure(c);
        return false;
    }
    if (filetext_is_public(conf->keyfile))
        LOG(c->log, LOG_WARNING, "tls key can be read by everybody listener=%s file=\"%s\"", c->listener,
            conf->keyfile);
    return true;
}

/* With lists of revoked certificates, one must be there for the authority of each client, and be in date. */
static bool set_revoked(const struct certs *c, SSL_CTX *ctx)
{
    X509_STORE *store = SSL_CTX_get_cert_store(ctx);

    if (!is_set(c->conf->crlfile) && !is_set(c->conf->crl))
        return true;
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    if (is_set(c->conf->crl))
        return text_is_used(c, "crl", pem_text_crls_add(store, c->conf->crl));
    if (X509_load_crl_file(X509_STORE_add_lookup(store, X509_LOOKUP_file()), c->conf->crlfile,
                           X509_FILETYPE_PEM) < 1) {
        log_pem_failure(c, "revoked", c->conf->crlfile, PEM_REVOKED);
        return false;
    }
    return true;
}

static bool set_verify(const struct certs *c, SSL_CTX *ctx)
{
    static const unsigned char id[] = "covey";
    const struct io_tls_conf *conf = c->conf;
    int mode = SSL_VERIFY_NONE;

    if (conf->verify != IO_VERIFY_NONE)
        mode = SSL_VERIFY_PEER;
    if (conf->verify == IO_VERIFY_REQUIRED)
        mode |= SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    SSL_CTX_set_verify(ctx, mode, NULL);
    SSL_CTX_set_session_id_context(ctx, id, sizeof id - 1);
    if (mode == SSL_VERIFY_NONE)
        return true;
    if (is_set(conf->ca))
        return text_is_used(c, "cacert", pem_text_cas_add(SSL_CTX_get_cert_store(ctx), ctx, conf->ca)) &&
               set_revoked(c, ctx);
    if (!is_set(conf->cafile) || SSL_CTX_load_verify_locations(ctx, conf->cafile, NULL) != 1) {
        log_pem_failure(c, "authority", conf->cafile, PEM_CERTIFICATE);
        return false;
    }
    SSL_CTX_set_client_CA_list(ctx, SSL_load_client_CA_file(conf->cafile));
    return set_revoked(c, ctx);
}

static void psks_drop(void *parent, void *ptr, CRYPTO_EX_DATA *ad, int index, long argl, void *argp)
{
    (void)parent;
    (void)ad;
    (void)index;
    (void)argl;
    (void)argp;
    psks_free(ptr);
}

static int psks_index;
static pthread_once_t psks_once = PTHREAD_ONCE_INIT;

static void psks_index_make(void)
{
    psks_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, psks_drop);
    CHECK(psks_index >= 0);
}

/* Keys live as long as the context that connections were made with. */
static bool set_psks(const struct certs *c, SSL_CTX *ctx)
{
    struct psks *p;
    struct file_fault fault;

    if (!has_keys(c->conf))
        return true;
    if (!is_set(c->conf->pskfile)) {
        p = psks_none();
    } else if (psks_read(&p, c->conf->pskfile, &fault) != OK) {
        LOG(c->log, LOG_ERROR, "tls certificate_unusable listener=%s what=psk error=\"%s\"", c->listener,
            fault.text);
        if (c->fault)
            *c->fault = fault;
        return false;
    }
    if (c->conf->has_psk_plugins)
        psks_ask_set(p);
    SSL_CTX_set_ex_data(ctx, psks_index, p);
    return true;
}

const struct psks *certs_psks(const SSL_CTX *ctx)
{
    return SSL_CTX_get_ex_data(ctx, psks_index);
}

SSL_CTX *certs_ctx_new(const struct certs *c)
{
    SSL_CTX *ctx;

    pthread_once(&psks_once, psks_index_make);
    ERR_clear_error();
    ctx = SSL_CTX_new(TLS_server_method());
    if (!ctx) {
        log_failure(c, "context", NULL);
        return NULL;
    }
    set_modes(ctx);
    if (set_protocol(c, ctx) && set_identity(c, ctx) && set_verify(c, ctx) && set_psks(c, ctx))
        return ctx;
    SSL_CTX_free(ctx);
    return NULL;
}

bool certs_knows_cipher(const char *name)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_server_method());
    bool is_known = !ctx || strchr("!-+@", name[0]) ||
                    (strncmp(name, "TLS_", 4) == 0 ? SSL_CTX_set_ciphersuites(ctx, name)
                                                   : SSL_CTX_set_cipher_list(ctx, name)) == 1;

    SSL_CTX_free(ctx);
    ERR_clear_error();
    return is_known;
}
