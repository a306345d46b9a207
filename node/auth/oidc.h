/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_OIDC_H
#define COVEY_AUTH_OIDC_H

/* Reads and checks the responses of an OpenID Connect provider in the authorization code flow. No I/O.
 *
 * A function that returns a string returns what is wrong, in static memory, or NULL. What it has filled in is
 * to be ended in both cases. */

#include "node/auth/jwt.h"
#include "node/auth/sso.h"

enum { OIDC_LEEWAY_S = 60 /* by which the provider's clock may differ */ };

/* The discovery document (OpenID Connect Discovery 1.0, section 3). Start with {0}. */
struct oidc_provider {
    char *issuer;
    char *authorization_endpoint, *token_endpoint, *jwks_uri;
    char *userinfo_endpoint; /* NULL: there is none */
    bool wants_secret_in_body;
};
const char *oidc_provider_read(struct oidc_provider *out, struct bytes document);
void oidc_provider_fini(struct oidc_provider *p);

/* The response of the token endpoint. Start with {0}. */
struct oidc_tokens {
    char *id_token;
    char *access_token; /* NULL: there is none that can stand in a header */
    char *error;        /* of a refusal: its code, and its description if it has one; else NULL */
};
const char *oidc_tokens_read(struct oidc_tokens *out, struct bytes response);
void oidc_tokens_fini(struct oidc_tokens *t);

struct oidc_expected {
    const char *issuer, *client_id, *nonce;
    const char *username_claim, *groups_claim; /* names or paths; "": none is read */
};
/* The claims about the person who logs in. Start with {0}. */
struct oidc_claims {
    struct sso_person person;
    bool has_groups;            /* the claim has come, perhaps empty, or none is expected */
    bool has_linked_groups;     /* the ID token only says where the groups are (Core 1.0, 5.6.2) */
    char unverified_email[256]; /* would be the user name if the provider had verified it; "": none */
};
/* Refuses an ID token that no published key can verify, because it is signed with a secret. */
const char *oidc_id_token_alg_judge(struct bytes token);
/* Validates the ID token (OpenID Connect Core 1.0, 3.1.3.7), and takes its claims. */
const char *oidc_id_token_read(struct oidc_claims *out, const struct oidc_expected *e,
                               const struct jwt_keys *keys, struct bytes token, uint64_t now_s);
/* Returns true if the ID token lacks a claim that the UserInfo endpoint may have. */
bool oidc_needs_userinfo(const struct oidc_claims *c, const struct oidc_expected *e);
/* Refuses a UserInfo response that is not JSON, such as a signed one. */
const char *oidc_userinfo_format_judge(struct bytes response);
/* Adds the claims that the ID token lacked. */
const char *oidc_userinfo_read(struct oidc_claims *c, const struct oidc_expected *e, struct bytes response);

#endif
