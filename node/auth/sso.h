/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_SSO_H
#define COVEY_AUTH_SSO_H

/* Single sign-on: a person for whom an identity provider or a proxy vouches, and the role that the
 * configuration gives them. No I/O. */

#include "proto/base/bytes.h"

enum { SSO_NAME_MAX = 64, SSO_ENTRY_MAX = 255 };

/* The person owns all strings, which are UTF-8. Start with {0}. */
struct sso_person {
    char *subject;  /* never changes, and is unique at the provider */
    char *username; /* a second name that the provider vouches for; NULL: none */
    char *name;     /* for display only; NULL: none */
    char **groups;
    uint32_t groups_n, groups_cap;
};
void sso_person_fini(struct sso_person *p);
/* Ignores an empty name, and one that is no UTF-8. */
void sso_person_group_add(struct sso_person *p, struct bytes group);
/* Adds each group of a list such as "ops, staff". */
void sso_person_groups_split(struct sso_person *p, const char *list, char separator);
/* "METHOD:SUBJECT". A subject that is too long for it is replaced by its hash. */
void sso_person_id(const struct sso_person *p, const char *method, char out[SSO_NAME_MAX + 1]);
/* The best name for display, cut at a character. */
void sso_person_name(const struct sso_person *p, char out[SSO_NAME_MAX + 1]);

/* An entry is the name of a group, or "user:" and a subject or user name. */
struct sso_roles {
    const char *const *administrators;
    size_t administrators_n;
    const char *const *viewers;
    size_t viewers_n;
};
enum sso_role { SSO_NO_ROLE, SSO_VIEWER, SSO_ADMINISTRATOR };

/* Returns what is wrong with an entry, or NULL. */
const char *sso_entry_judge(const char *entry);
/* Returns the first entry that matches the person, of the administrators first; NULL: none does. */
const char *sso_entry_find(const struct sso_roles *roles, const struct sso_person *p);
enum sso_role sso_entry_role(const struct sso_roles *roles, const char *entry);

#endif
