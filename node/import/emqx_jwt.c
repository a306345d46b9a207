/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "proto/base/check.h"

#include <sodium.h>

/* The JWT authenticator of EMQX 5 as authentication.jwt. */

enum { SECRET_BYTES_MIN = 16 };

static const char jwt_tunings[] =
    "pool_size refresh_interval disconnect_after_expire precondition ssl.* headers.accept headers.Accept";
static const char jwt_keys[] =
    "mechanism enable enabled use_jwks algorithm secret secret_base64_encoded public_key endpoint from "
    "acl_claim_name verify_claims verify_claims.* on_missing_jwt";

/* A setting that is written once all of the input is understood. */
struct token_key {
    const char *key, *value;
    struct bytes content; /* of the file `value`, if the importer has to write it */
};

static const char *value_or(struct emqx *e, const char *under, const char *name, const char *def)
{
    const struct hocon_item *item = hocon_find(&e->conf, under, name);
    return item ? item->value : def;
}

/* Covey drops a newline at the end of the file. */
static const char *secret_find(struct emqx *e, const char *under, struct token_key *out)
{
    const char *text = value_or(e, under, "secret", "");
    size_t n = strlen(text);
    uint8_t *secret = (uint8_t *)import_keep(e->i, text, n);
    if (emqx_is_on(hocon_find(&e->conf, under, "secret_base64_encoded")) &&
        sodium_base642bin(secret, n, text, n, NULL, &n, NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
        return "its secret is not in base64";
    if (n < SECRET_BYTES_MIN || secret[n - 1] == '\n' || secret[n - 1] == '\r')
        return "Covey needs a secret of at least 16 bytes that does not end with a newline";
    *out = (struct token_key){"authentication.jwt.secret_file", "jwt-secret", bytes_of(secret, n)};
    return NULL;
}

static const char *key_find(struct emqx *e, const char *under, struct token_key *out)
{
    const struct hocon_item *key = hocon_find(&e->conf, under, "public_key");
    if (emqx_is_on(hocon_find(&e->conf, under, "use_jwks"))) {
        *out = (struct token_key){.key = "authentication.jwt.jwks_url",
                                  .value = value_or(e, under, "endpoint", "")};
        return import_is_among(out->value, "http://* https://*") ? NULL : "it has no endpoint";
    }
    if (strcmp(value_or(e, under, "algorithm", key ? "public-key" : ""), "public-key") != 0)
        return secret_find(e, under, out);
    *out = (struct token_key){.key = "authentication.jwt.public_key_file"};
    if (key && strstr(key->value, "-----BEGIN")) {
        out->value = "jwt-key.pem";
        out->content = bytes_str(key->value);
    } else if (key) {
        out->value = e->i->whole(e->i->ctx, key->at.file, emqx_file_of(e, key));
    }
    return out->value ? NULL : "its public_key is not there";
}

/* A claim is a member of a map, or an element {name, value} of a list. NULL: Covey cannot check it. */
static const char *claim_of(struct emqx *e, const char *path)
{
    const struct hocon_item *plain = hocon_find(&e->conf, "", path);
    const char *name = plain ? strrchr(path, '.') + 1 : value_or(e, path, "name", "");
    const char *value = plain ? plain->value : value_or(e, path, "value", NULL);
    if (!value || !*name || strpbrk(name, "=.") || (plain && plain->is_list))
        return NULL;
    for (const char *p = value; (p = strstr(p, "${")); p++)
        if (!import_is_among(p, "${username}*") && !(import_is_among(p, "${clientid}*") && !e->has_other_ids))
            return NULL;
    const char *claim = import_text(e->i, "%s=%s", name, value);
    return import_has_control(bytes_str(claim)) ? NULL : claim;
}

static const char *jwt_fault(struct emqx *e, const char *under, const char *const *claims)
{
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++) {
        if (!hocon_is_within(item->path, under) || !item->path[strlen(under)])
            continue;
        const char *name = item->path + strlen(under) + 1;
        if (item->is_unsure || (!import_is_among(name, jwt_keys) && !import_is_among(name, jwt_tunings)) ||
            (strcmp(name, "verify_claims") == 0 && *item->value) ||
            (strcmp(name, "from") == 0 && !import_is_among(item->value, "password username")) ||
            (strcmp(name, "on_missing_jwt") == 0 && strcmp(item->value, "ignore") != 0))
            return import_text(e->i, "the importer does not understand %s", name);
    }
    for (; *claims; claims++)
        if (!claim_of(e, *claims))
            return "Covey cannot check one of its verify_claims";
    return NULL;
}

const char *emqx_jwt_take(struct emqx *e, const char *under)
{
    const char *const *claims = hocon_members(&e->conf, import_text(e->i, "%s.verify_claims", under));
    const struct hocon_item *ca = hocon_find(&e->conf, under, "ssl.cacertfile");
    struct token_key key;
    const char *why = jwt_fault(e, under, claims);
    if (why || (why = key_find(e, under, &key)))
        return why;
    import_set(e->i, key.key, "%s", key.value);
    import_set(e->i, "authentication.jwt.from", "%s", value_or(e, under, "from", "password"));
    import_set(e->i, "authentication.jwt.acl_claim", "%s", value_or(e, under, "acl_claim_name", "acl"));
    for (; *claims; claims++)
        import_add(e->i, "authentication.jwt.verify_claims", claim_of(e, *claims));
    const char *whole =
        ca && strstr(key.key, "jwks") ? e->i->whole(e->i->ctx, ca->at.file, emqx_file_of(e, ca)) : NULL;
    if (whole)
        import_set(e->i, "authentication.jwt.jwks_cacertfile", "%s", whole);
    e->i->key_file = key.content.n ? key.value : NULL;
    e->i->key = key.content;
    e->i->has_other_logins = true;
    for (struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++)
        if (hocon_is_within(item->path, under) && item->path[strlen(under)])
            item->is_done |=
                import_is_among(item->path + strlen(under) + 1, jwt_keys) || (whole && item == ca);
    hocon_leave_out(
        &e->conf, under, "the tuning of the JWT authenticator",
        "Covey disconnects a client whose token has expired; see docs/guide/authentication-methods.md");
    return NULL;
}
