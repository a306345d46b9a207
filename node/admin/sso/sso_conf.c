/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/sso/sso_conf.h"

#include "node/file/filetext.h"

#include <ctype.h>
#include <string.h>

enum { SECRET_FILE_BYTES_MAX = 4096 };

enum sso_role sso_conf_role(const struct sso_conf *conf, const char *user, const char *entry)
{
    bool is_on = bytes_starts(bytes_str(user), bytes_str(SSO_METHOD_OIDC ":")) ? *conf->oidc.issuer != 0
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
