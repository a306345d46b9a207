/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_JWT_CONF_H
#define COVEY_IO_JWT_CONF_H

/* How tokens are verified, for authn.h and jwks.h. */

#include <stddef.h>
#include <stdint.h>

/* At most one of the two texts, the three files and jwks_url is not "". */
struct authn_jwt_conf {
    const char *secret, *public_key; /* in place of their files; NULL is "" */
    const char *secret_file;         /* for HS256 */
    const char *public_key_file;     /* PEM */
    const char *jwks_file;
    const char *jwks_url;    /* NULL is "" */
    const char *jwks_cafile; /* "": the system's CAs */
    const char *jwks_proxy;  /* "": none */
    const char *data_dir;    /* keeps the keys of jwks_url */
    uint64_t jwks_refresh_ms;
    const char *const *claims; /* "NAME=VALUE" that a token must have, with ${clientid} and ${username} */
    size_t claims_n;
    const char *username_claim; /* that gives the user name; "": the client's own is */
    const char *acl_claim;      /* that has rules for the client, see node/auth/jwt.h; "": none has */
    bool is_in_username;        /* the token is, instead of in the password */
    bool allows_any_audience;   /* see authn_jwt_admits_strangers() */
    uint32_t leeway_s;
};

#endif
