/* SPDX-License-Identifier: Apache-2.0 */
#include "node/sso/oidc_flow.h"

#include "node/admin/kit/text.h"
#include "node/file/filetext.h"
#include "node/io/access/http_fetch.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/http.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdlib.h>

enum { RANDOM_BYTES = 32, RANDOM_TEXT_N = 44 /* in base64url, with the NUL */ };

/* ---- life ----------------------------------------------------------------------------------------- */

static void conf_strings_map(struct oidc_conf *c, const char *(*map)(const char *text))
{
    const char **const all[] = {&c->issuer,        &c->client_id, &c->client_secret_file,
                                &c->dashboard_url, &c->scope,     &c->username_claim,
                                &c->groups_claim,  &c->cafile,    &c->proxy};
    static_assert(sizeof all == sizeof *c, "each field is listed");
    for (size_t i = 0; i < array_len(all); i++)
        *all[i] = map(*all[i]);
}

static const char *conf_string_copy(const char *text)
{
    return mem_text(text);
}

static const char *conf_string_free(const char *text)
{
    free((void *)(uintptr_t)text);
    return NULL;
}

void oidc_flow_init(struct oidc_flow *f, const struct oidc_conf *conf, const bool *is_stopping)
{
    *f = (struct oidc_flow){.conf = *conf, .is_stopping = is_stopping};
    conf_strings_map(&f->conf, conf_string_copy);
}

void oidc_flow_fini(struct oidc_flow *f)
{
    conf_strings_map(&f->conf, conf_string_free);
    oidc_provider_fini(&f->provider);
    sso_person_fini(&f->claims.person);
}

/* Returns false. */
__attribute__((format(printf, 3, 4))) static bool flow_fail(struct oidc_flow *f, enum oidc_outcome outcome,
                                                            const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(f->why, sizeof f->why, format, ap);
    va_end(ap);
    f->outcome = outcome;
    return false;
}

/* ---- requests ------------------------------------------------------------------------------------- */

static void encoded_add(struct text *out, const char *value)
{
    char *encoded = evhttp_uriencode(value, -1, 0);
    CHECK(encoded);
    text_add(out, encoded);
    sodium_memzero(encoded, strlen(encoded));
    free(encoded);
}

static void parameter_add(struct text *out, const char *name, const char *value)
{
    text_printf(out, "&%s=", name);
    encoded_add(out, value);
}

/* Returns the text as a string, which is valid until the text changes. */
static const char *terminated(struct text *t)
{
    *text_room(t, 1) = 0;
    return t->p;
}

static void secret_text_fini(struct text *t)
{
    if (t->p)
        sodium_memzero(t->p, t->n);
    text_fini(t);
}

/* Takes the connection's settings from the flow. Only a POST may be answered with 400 or 401, which is how
 * the token endpoint refuses. *out is to be ended in any case. */
static bool provider_ask(struct oidc_flow *f, struct http_fetch request, struct http_fetched *out)
{
    const char *error = http_fetch_url_judge(request.url);
    char status[32];
    request.cafile = f->conf.cafile;
    request.proxy = f->conf.proxy;
    request.is_stopping = f->is_stopping;
    request.accept = request.accept ? request.accept : "application/json";
    *out = error ? (struct http_fetched){.error = error} : http_fetch_run(&request);
    if (!out->error && (out->status == 200 || (request.form && (out->status == 400 || out->status == 401))))
        return true;
    snprintf(status, sizeof status, "HTTP %ld", out->status);
    return flow_fail(f, OIDC_UNAVAILABLE, "The request to %.200s has failed: %s", request.url,
                     out->error ? out->error : status);
}

static struct bytes fetched_body(const struct http_fetched *r)
{
    return bytes_of(r->body, r->body_n);
}

/* Logins are rare, so each one reads the document and the keys anew, and nothing can be stale. */
static bool discover(struct oidc_flow *f)
{
    struct text url = {0};
    struct http_fetched r;
    const char *why;
    text_add(&url, f->conf.issuer);
    url.n -= url.p[url.n - 1] == '/'; /* Discovery 1.0, 4.1 */
    text_add(&url, "/.well-known/openid-configuration");
    bool ok = provider_ask(f, (struct http_fetch){.url = terminated(&url)}, &r);
    if (ok && (why = oidc_provider_read(&f->provider, fetched_body(&r))))
        ok = flow_fail(f, OIDC_UNAVAILABLE, "%s", why);
    if (ok && strcmp(f->provider.issuer, f->conf.issuer) != 0)
        ok = flow_fail(f, OIDC_UNAVAILABLE,
                       "The identity provider calls itself %.200s: set dashboard.oidc.issuer to exactly that",
                       f->provider.issuer);
    http_fetched_fini(&r);
    text_fini(&url);
    return ok;
}

/* ---- the first half ------------------------------------------------------------------------------- */

static const char *base64url(char out[RANDOM_TEXT_N], const uint8_t bytes[RANDOM_BYTES])
{
    return sodium_bin2base64(out, RANDOM_TEXT_N, bytes, RANDOM_BYTES,
                             sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

/* Returns the new value, which the object owns. */
static const char *random_put(json_t *o, const char *name)
{
    uint8_t bytes[RANDOM_BYTES];
    char text[RANDOM_TEXT_N];
    randombytes_buf(bytes, sizeof bytes);
    json_put(o, name, json_of_str(base64url(text, bytes)));
    return json_str(o, name);
}

json_t *oidc_flow_start(struct oidc_flow *f)
{
    uint8_t digest[crypto_hash_sha256_BYTES];
    char challenge[RANDOM_TEXT_N];
    struct text url = {0};
    if (!discover(f))
        return NULL;
    json_t *o = json_object();
    const char *endpoint = f->provider.authorization_endpoint, *verifier = random_put(o, "code_verifier");
    crypto_hash_sha256(digest, (const uint8_t *)verifier, strlen(verifier));
    text_printf(&url, "%s%cresponse_type=code", endpoint, strchr(endpoint, '?') ? '&' : '?');
    parameter_add(&url, "client_id", f->conf.client_id);
    parameter_add(&url, "redirect_uri", f->conf.dashboard_url);
    parameter_add(&url, "scope", f->conf.scope);
    parameter_add(&url, "state", random_put(o, "state"));
    parameter_add(&url, "nonce", random_put(o, "nonce"));
    parameter_add(&url, "code_challenge", base64url(challenge, digest));
    parameter_add(&url, "code_challenge_method", "S256");
    json_put(o, "url", json_of_bytes(bytes_of(url.p, url.n)));
    text_fini(&url);
    return o;
}

/* ---- the second half ------------------------------------------------------------------------------ */

/* Id and secret are percent-encoded before base64 [RFC 6749 2.3.1]. */
static void basic_write(struct text *out, const char *client_id, const char *secret)
{
    struct text pair = {0};
    encoded_add(&pair, client_id);
    text_add(&pair, ":");
    encoded_add(&pair, secret);
    size_t n = sodium_base64_encoded_len(pair.n, sodium_base64_VARIANT_ORIGINAL);
    text_add(out, "Basic ");
    sodium_bin2base64(text_room(out, n), n, (const uint8_t *)pair.p, pair.n, sodium_base64_VARIANT_ORIGINAL);
    out->n += n - 1;
    secret_text_fini(&pair);
}

/* Writes the client's credentials to the form, or to the value of the header Authorization. */
static bool client_authenticate(struct oidc_flow *f, struct text *form, struct text *header)
{
    struct filetext secret = {0};
    const char *path = f->conf.client_secret_file, *why = *path ? sso_secret_read(&secret, path, 1) : NULL;
    if (why) {
        flow_fail(f, OIDC_UNAVAILABLE, "dashboard.oidc.client_secret_file: %s", why);
    } else if (*path && !f->provider.wants_secret_in_body) {
        basic_write(header, f->conf.client_id, secret.p);
    } else {
        parameter_add(form, "client_id", f->conf.client_id);
        if (*path)
            parameter_add(form, "client_secret", secret.p);
    }
    filetext_fini(&secret);
    return !why;
}

static bool code_redeem(struct oidc_flow *f, const char *code, const char *verifier, struct oidc_tokens *out)
{
    struct text form = {0}, header = {0};
    struct http_fetched r = {0};
    text_add(&form, "grant_type=authorization_code");
    parameter_add(&form, "code", code);
    parameter_add(&form, "code_verifier", verifier);
    parameter_add(&form, "redirect_uri", f->conf.dashboard_url);
    bool ok = client_authenticate(f, &form, &header) &&
              provider_ask(f,
                           (struct http_fetch){.url = f->provider.token_endpoint,
                                               .form = terminated(&form),
                                               .credentials = header.n ? terminated(&header) : NULL},
                           &r);
    const char *why = ok ? oidc_tokens_read(out, fetched_body(&r)) : NULL;
    if (out->error)
        ok = flow_fail(f, OIDC_REFUSED, "The identity provider has refused the code: %s", out->error);
    else if (why)
        ok = flow_fail(f, OIDC_REFUSED, "%s", why);
    http_fetched_fini(&r);
    secret_text_fini(&form);
    secret_text_fini(&header);
    return ok;
}

static bool id_token_verify(struct oidc_flow *f, const struct oidc_expected *e, const char *token)
{
    struct http_fetched r;
    struct jwt_keys *keys = NULL;
    const char *why = oidc_id_token_alg_judge(bytes_str(token));
    if (why) /* a provider that signs with a secret may publish no key set */
        return flow_fail(f, OIDC_REFUSED, "%s", why);
    bool ok =
        provider_ask(f, (struct http_fetch){.url = f->provider.jwks_uri, .accept = JWKS_MEDIA_TYPES}, &r);
    if (ok && !(keys = jwt_keys_of_published_jwks(fetched_body(&r), &why)))
        ok = flow_fail(f, OIDC_UNAVAILABLE, "jwks_uri: %s", why);
    if (ok && (why = oidc_id_token_read(&f->claims, e, keys, bytes_str(token), wall_ms() / 1000)))
        ok = flow_fail(f, OIDC_REFUSED, "%s", why);
    jwt_keys_free(keys);
    http_fetched_fini(&r);
    return ok;
}

static void userinfo_ask(struct oidc_flow *f, const struct oidc_expected *e, const char *access_token)
{
    struct text header = {0};
    struct http_fetched r;
    const char *why;
    text_printf(&header, "Bearer %s", access_token);
    if (!provider_ask(
            f, (struct http_fetch){.url = f->provider.userinfo_endpoint, .credentials = terminated(&header)},
            &r)) {
        f->lacks_userinfo = true;
    } else if ((why = oidc_userinfo_format_judge(fetched_body(&r)))) {
        flow_fail(f, OIDC_REFUSED, "%s", why);
        f->lacks_userinfo = true;
    } else if ((why = oidc_userinfo_read(&f->claims, e, fetched_body(&r)))) {
        flow_fail(f, OIDC_REFUSED, "%s", why);
    }
    http_fetched_fini(&r);
    secret_text_fini(&header);
}

void oidc_flow_finish(struct oidc_flow *f, const char *code, const char *verifier, const char *nonce)
{
    const struct oidc_expected e = {.issuer = f->conf.issuer,
                                    .client_id = f->conf.client_id,
                                    .nonce = nonce,
                                    .username_claim = f->conf.username_claim,
                                    .groups_claim = f->conf.groups_claim};
    struct oidc_tokens tokens = {0};
    if (discover(f) && code_redeem(f, code, verifier, &tokens) && id_token_verify(f, &e, tokens.id_token) &&
        oidc_needs_userinfo(&f->claims, &e) && f->provider.userinfo_endpoint && tokens.access_token)
        userinfo_ask(f, &e, tokens.access_token);
    oidc_tokens_fini(&tokens);
}
