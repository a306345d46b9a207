/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/sso.h"

#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char user_prefix[] = "user:";

/* ---- persons -------------------------------------------------------------------------------------- */

void sso_person_fini(struct sso_person *p)
{
    for (uint32_t i = 0; i < p->groups_n; i++)
        free(p->groups[i]);
    free(p->groups);
    free(p->subject);
    free(p->username);
    free(p->name);
    *p = (struct sso_person){0};
}

void sso_person_group_add(struct sso_person *p, struct bytes group)
{
    if (!group.n || !utf8_is_valid(group))
        return;
    p->groups = mem_room(p->groups, p->groups_n, &p->groups_cap, sizeof *p->groups);
    p->groups[p->groups_n++] = mem_dup(group.p, group.n);
}

void sso_person_groups_split(struct sso_person *p, const char *list, char separator)
{
    while (*list) {
        const char *next = strchrnul(list, separator), *end = next;
        while (list < end && (*list == ' ' || *list == '\t'))
            list++;
        while (list < end && (end[-1] == ' ' || end[-1] == '\t'))
            end--;
        sso_person_group_add(p, bytes_of(list, (size_t)(end - list)));
        list = *next ? next + 1 : next;
    }
}

void sso_person_id(const struct sso_person *p, const char *method, char out[SSO_NAME_MAX + 1])
{
    uint8_t hash[24];
    char hex[2 * sizeof hash + 1];
    /* A subject that begins like a hash is hashed too, so that no two persons get one id. */
    if (*p->subject != '#' && snprintf(out, SSO_NAME_MAX + 1, "%s:%s", method, p->subject) <= SSO_NAME_MAX)
        return;
    crypto_generichash(hash, sizeof hash, (const uint8_t *)p->subject, strlen(p->subject), NULL, 0);
    snprintf(out, SSO_NAME_MAX + 1, "%.8s:#%s", method, sodium_bin2hex(hex, sizeof hex, hash, sizeof hash));
}

void sso_person_name(const struct sso_person *p, char out[SSO_NAME_MAX + 1])
{
    const char *name = p->username ? p->username : p->name ? p->name : p->subject;
    size_t n = strnlen(name, SSO_NAME_MAX);
    while (n && ((uint8_t)name[n] & 0xc0) == 0x80)
        n--;
    memcpy(out, name, n);
    out[n] = 0;
}

/* ---- roles ---------------------------------------------------------------------------------------- */

const char *sso_entry_judge(const char *entry)
{
    bool is_good = *entry && strcmp(entry, user_prefix) != 0 && strlen(entry) <= SSO_ENTRY_MAX;
    return is_good ? NULL : "must be a group or user:NAME, of at most 255 bytes";
}

/* An entry for a user never matches a group: whoever may name groups must not be able to pose as a user. */
static bool entry_matches(const char *entry, const struct sso_person *p)
{
    if (bytes_starts(bytes_str(entry), bytes_str(user_prefix))) {
        const char *user = entry + strlen(user_prefix);
        return strcmp(user, p->subject) == 0 || (p->username && strcmp(user, p->username) == 0);
    }
    for (uint32_t i = 0; i < p->groups_n; i++)
        if (strcmp(entry, p->groups[i]) == 0)
            return true;
    return false;
}

const char *sso_entry_find(const struct sso_roles *roles, const struct sso_person *p)
{
    for (size_t i = 0; i < roles->administrators_n; i++)
        if (entry_matches(roles->administrators[i], p))
            return roles->administrators[i];
    for (size_t i = 0; i < roles->viewers_n; i++)
        if (entry_matches(roles->viewers[i], p))
            return roles->viewers[i];
    return NULL;
}

static bool entries_have(const char *const *entries, size_t n, const char *entry)
{
    for (size_t i = 0; i < n; i++)
        if (strcmp(entries[i], entry) == 0)
            return true;
    return false;
}

enum sso_role sso_entry_role(const struct sso_roles *roles, const char *entry)
{
    if (entries_have(roles->administrators, roles->administrators_n, entry))
        return SSO_ADMINISTRATOR;
    return entries_have(roles->viewers, roles->viewers_n, entry) ? SSO_VIEWER : SSO_NO_ROLE;
}
