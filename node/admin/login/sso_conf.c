/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/login/sso_conf.h"

#include "node/file/filetext.h"
#include "node/kit/merge.h"

#include <ctype.h>
#include <string.h>

enum { SECRET_FILE_BYTES_MAX = 4096 };

const char *sso_user_method(const char *user)
{
    if (bytes_starts(bytes_str(user), bytes_str(SSO_METHOD_OIDC ":")))
        return SSO_METHOD_OIDC;
    return strchr(user, ':') ? SSO_METHOD_PROXY : SSO_METHOD_PASSWORD;
}

int64_t sso_issuer_since(const char *issuer)
{
    return (int64_t)(merge_hash(bytes_str(issuer)) >> 1 | 1);
}

enum sso_role sso_conf_role(const struct sso_conf *conf, const char *user, int64_t since, const char *entry)
{
    const char *issuer = conf->oidc.issuer;
    bool is_on = strcmp(sso_user_method(user), SSO_METHOD_OIDC) == 0
                     ? *issuer && (since == SSO_ANY_ISSUER || since == sso_issuer_since(issuer))
                     : conf->proxy.from_n != 0;
    return is_on ? sso_entry_role(&conf->roles, entry) : SSO_NO_ROLE;
}

const char *sso_secret_read(struct filetext *out, const char *path, size_t bytes_min)
{
    *out = (struct filetext){0};
    enum err e = filetext_read(out, path, SECRET_FILE_BYTES_MAX);
    if (e != OK)
        return filetext_why(e);
    while (out->n && isspace((uint8_t)out->p[out->n - 1]))
        out->p[--out->n] = 0;
    size_t blanks = strspn(out->p, " \t\r\n");
    memmove(out->p, out->p + blanks, out->n - blanks);
    memset(out->p + out->n - blanks, 0, blanks);
    out->n -= blanks;
    if (strcspn(out->p, "\r\n") != out->n)
        return "the secret must be one line of text";
    return out->n < bytes_min ? "the secret is too short" : NULL;
}
