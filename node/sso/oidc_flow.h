/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SSO_OIDC_FLOW_H
#define COVEY_SSO_OIDC_FLOW_H

/* The two halves of a login by OpenID Connect: the authorization code flow with PKCE (RFC 7636). The browser
 * keeps what connects them, so any node can run either half. Both make blocking requests to the provider, on
 * any thread. */

#include "node/admin/kit/json.h"
#include "node/admin/login/sso_conf.h"
#include "node/auth/oidc.h"

enum oidc_outcome { OIDC_OK, OIDC_REFUSED, OIDC_UNAVAILABLE };

struct oidc_flow {
    struct oidc_conf conf;   /* a copy */
    const bool *is_stopping; /* atomic */
    struct oidc_provider provider;
    struct oidc_claims claims;
    enum oidc_outcome outcome;
    bool lacks_userinfo; /* only UserInfo has failed: `claims` has the person of the ID token */
    char why[400];       /* for people, unless the outcome is OIDC_OK */
};

void oidc_flow_init(struct oidc_flow *f, const struct oidc_conf *conf, const bool *is_stopping);
void oidc_flow_fini(struct oidc_flow *f);

/* Returns {"url", "state", "nonce", "code_verifier"}, or NULL: see the outcome. */
json_t *oidc_flow_start(struct oidc_flow *f);
/* Redeems the code. With OIDC_OK or lacks_userinfo, f->claims has the person. */
void oidc_flow_finish(struct oidc_flow *f, const char *code, const char *verifier, const char *nonce);

#endif
