/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LOGIN_SSO_CONF_H
#define COVEY_ADMIN_LOGIN_SSO_CONF_H

/* The settings of single sign-on. The strings are views into the configuration, valid until the next reload.
 */

#include "node/auth/sso.h"

struct filetext;

struct oidc_conf {
    const char *issuer; /* "": the method is off */
    const char *client_id;
    const char *client_secret_file; /* "": Covey is a public client */
    const char *dashboard_url;
    const char *scope;
    const char *username_claim, *groups_claim;
    const char *cafile, *proxy;
};

struct proxy_login_conf {
    const char *const *from; /* addresses and networks; none: the method is off */
    size_t from_n;
    const char *secret_file;
    const char *user_header, *groups_header;
    char groups_separator;
};

struct sso_conf {
    struct sso_roles roles;
    bool is_only; /* nobody logs in with a password */
    struct oidc_conf oidc;
    struct proxy_login_conf proxy;
};

#define SSO_METHOD_PASSWORD "password"
#define SSO_METHOD_OIDC     "oidc"
#define SSO_METHOD_PROXY    "proxy"
enum { PROXY_SECRET_MIN = 16 };

/* Returns the method by which a user of this name logs in. The names of local users have no colon. */
const char *sso_user_method(const char *user);
/* The `since` of a login by OpenID Connect, which binds the login to its issuer. Logins of 0.3.0 and those by
 * the proxy have SSO_ANY_ISSUER. */
enum { SSO_ANY_ISSUER = 0 };
int64_t sso_issuer_since(const char *issuer);
/* Returns the role that the settings give to a user "METHOD:SUBJECT" whom `entry` has admitted. */
enum sso_role sso_conf_role(const struct sso_conf *conf, const char *user, int64_t since, const char *entry);

/* Reads a file with a secret of at least bytes_min, without the white space around it. Returns what is wrong,
 * or NULL. *out is to be ended in both cases. */
const char *sso_secret_read(struct filetext *out, const char *path, size_t bytes_min);

#endif
