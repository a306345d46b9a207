/* SPDX-License-Identifier: Apache-2.0 */
/* The input is each of: a discovery document, a token response, an ID token, a UserInfo response, a proxy's
 * groups. */

#include "node/auth/oidc.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void person_check(struct sso_person *p)
{
    static const char *const administrators[] = {"ops", "user:root"};
    const struct sso_roles roles = {administrators, array_len(administrators), NULL, 0};
    char id[SSO_NAME_MAX + 1], name[SSO_NAME_MAX + 1];
    const char *entry = sso_entry_find(&roles, p);
    CHECK(!entry || sso_entry_role(&roles, entry) == SSO_ADMINISTRATOR);
    sso_person_id(p, "oidc", id);
    sso_person_name(p, name);
    CHECK(strncmp(id, "oidc:", 5) == 0 && *name && utf8_is_valid(bytes_str(name)));
    for (uint32_t i = 0; i < p->groups_n; i++)
        CHECK(*p->groups[i] && utf8_is_valid(bytes_str(p->groups[i])));
    sso_person_fini(p);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    const struct bytes input = bytes_of(data, n);
    const struct oidc_expected expected = {.username_claim = "email", .groups_claim = "realm.roles"};
    struct oidc_provider provider;
    struct oidc_tokens tokens;
    struct oidc_claims claims = {.person.subject = mem_text("anna")};
    if (!oidc_provider_read(&provider, input))
        CHECK(strncmp(provider.authorization_endpoint, "http", 4) == 0);
    oidc_provider_fini(&provider);
    if (!oidc_tokens_read(&tokens, input))
        CHECK(tokens.id_token && (!tokens.access_token || !strpbrk(tokens.access_token, "\r\n")));
    oidc_tokens_fini(&tokens);
    if (oidc_id_token_alg_judge(input))
        CHECK(memchr(data, '.', n));
    if (oidc_userinfo_read(&claims, &expected, input))
        CHECK(!claims.person.groups_n && !claims.person.username);
    else
        CHECK(!oidc_userinfo_format_judge(input));
    char *groups = mem_dup(n ? (const void *)data : "", n);
    sso_person_groups_split(&claims.person, groups, ',');
    free(groups);
    person_check(&claims.person);
    return 0;
}
