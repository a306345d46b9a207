/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/trial.h"

#include "node/auth/attr_templates.h"
#include "node/rights/acl_padding.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/topic/utf8.h"

#include <stdlib.h>

enum { LEFT_OUT_SHOWN_MAX = 100 };

struct trial {
    struct inquiry inquiry;
    json_t *answer;
};

/* A text from a database need not be UTF-8, and one that was cut may end within a character. */
static json_t *printable_new(struct bytes text)
{
    const bool is_valid = utf8_is_valid(text);
    char *copy = mem_dup(text.n ? (const char *)text.p : "", text.n);
    for (uint32_t i = 0; !is_valid && i < text.n; i++)
        if (!copy[i] || (uint8_t)copy[i] > 0x7f)
            copy[i] = '?';
    json_t *v = json_string(copy);
    free(copy);
    return v;
}

static void answer_set(const struct trial *t, const char *name, const char *text)
{
    json_object_set_new(t->answer, name, printable_new(bytes_str(text)));
}

static void on_trial_query(struct inquiry *i, const struct query *q, enum lookup_result result,
                           const struct rows *rows, uint64_t took_ms)
{
    const struct trial *t = container_of(i, struct trial, inquiry);
    json_t *words = json_array();
    for (uint32_t k = 0; k < q->n; k++)
        json_array_append_new(words, printable_new(q->secrets & 1u << k ? bytes_str("(password)")
                                                   : q->words[k].p      ? q->words[k]
                                                                        : bytes_str("NULL")));
    json_array_append_new(json_object_get(t->answer, "steps"),
                          json_pack("{ss ss so sI sI so*}", "source", i->set->confs.v[i->at].name, "purpose",
                                    q->purpose, "query", words, "duration_ms", (json_int_t)took_ms, "rows",
                                    (json_int_t)rows_count(rows), "error",
                                    result == LOOKUP_OK ? NULL : printable_new(bytes_str(i->lookup.why))));
}

/* Some dialects read a row once for each kind of access. */
static void on_trial_left_out(struct inquiry *i, const char *why)
{
    const struct trial *t = container_of(i, struct trial, inquiry);
    json_t *rows = json_object_get(t->answer, "left_out");
    json_t *row =
        json_pack("{ss so}", "source", i->set->confs.v[i->at].name, "reason", printable_new(bytes_str(why)));
    bool is_shown = json_array_size(rows) < LEFT_OUT_SHOWN_MAX;
    for (size_t k = 0; is_shown && k < json_array_size(rows); k++)
        is_shown = !json_equal(row, json_array_get(rows, k));
    if (is_shown)
        json_array_append(rows, row);
    json_decref(row);
}

static const char *failure_verdict(const struct trial *t, enum lookup_result result)
{
    answer_set(t, "source", t->inquiry.set->confs.v[t->inquiry.at].name);
    answer_set(t, "reason", t->inquiry.lookup.why);
    return result == LOOKUP_UNAVAILABLE ? "unavailable" : "refused";
}

static const char *user_verdict(const struct trial *t, const struct source_user *u)
{
    const struct bytes password = t->inquiry.lookup.login.v[LOGIN_PASSWORD];
    char kind[STORED_HASH_KIND_N] = "LDAP bind";
    if (u->hash)
        stored_hash_describe(u->hash, kind);
    answer_set(t, "source", t->inquiry.set->confs.v[t->inquiry.at].name);
    answer_set(t, "hash", kind);
    if (u->name)
        answer_set(t, "username", u->name);
    if (!password.p)
        return "found";
    return (u->hash ? stored_hash_verify(u->hash, password) : u->is_verified) ? "accepted" : "wrong_password";
}

/* Returns the user's attributes, from malloc(), or NULL. */
static char *attrs_show(const struct trial *t, const struct source_user *u)
{
    const struct bytes *login = t->inquiry.lookup.login.v;
    const struct client_values values = {.username =
                                             u->is_name_checked ? login[LOGIN_USERNAME] : bytes_of(NULL, 0),
                                         .cert_name = login[LOGIN_CERT_NAME],
                                         .login_values = bytes_str(u->login_values)};
    char *attrs = attr_templates_fill(login[LOGIN_ATTR_TEMPLATES], &values);
    struct bytes rest = bytes_str(attrs);
    if (rest.n)
        json_object_set_new(t->answer, "client_attrs", json_array());
    for (struct attr a; attrs_next(&rest, &a);)
        json_array_append_new(json_object_get(t->answer, "client_attrs"),
                              json_sprintf("%.*s=%.*s", (int)a.name.n, (const char *)a.name.p, (int)a.value.n,
                                           (const char *)a.value.p));
    return attrs;
}

/* A trial has no certificate and no token, so it checks only a tenant from the user's name or row. */
static bool login_lacks_tenant(const struct login *login)
{
    const struct bytes template = attrs_find(login->v[LOGIN_ATTR_TEMPLATES], bytes_str(ATTR_TENANT));
    return template.n &&
           template_has(template, PLACEHOLDER_LOGIN | PLACEHOLDER_USERNAME | PLACEHOLDER_USERNAME_DOMAIN) &&
           !attr_value_is_level(attrs_find(login->v[LOGIN_ATTRS], bytes_str(ATTR_TENANT)));
}

static enum lookup_result rights_show(struct trial *t, uint32_t home, bool is_superuser)
{
    struct source_rights rights = {.is_superuser = is_superuser};
    struct acl *acl = NULL;
    enum lookup_result result = inquiry_rights(&t->inquiry, home, &rights);
    if (result == LOOKUP_OK)
        result = inquiry_acl_make(&t->inquiry, NULL, &rights, &acl);
    json_t *lines = acl ? json_array() : NULL;
    for (uint32_t i = 0; acl && i < acl_rules(acl); i++)
        if (!acl_rule_is_trimmed_copy(acl, i))
            json_array_append_new(lines, printable_new(acl_rule(acl, i)->text));
    if (lines)
        json_object_set_new(t->answer, "acl", lines);
    json_object_set_new(t->answer, "is_superuser", json_boolean(rights.is_superuser));
    acl_unref(acl);
    free(rights.lines.p);
    return result;
}

/* A client that no source knows may come in by another method, and then has the ACLs of sources without
 * users. */
json_t *source_trial_run(struct source_set *set, const struct login *login)
{
    struct trial t = {.inquiry = {.lookup.login = *login,
                                  .set = set,
                                  .cache = SOURCE_CACHE_WRITE,
                                  .on_query = on_trial_query,
                                  .on_left_out = on_trial_left_out},
                      .answer = json_pack("{s[] s[]}", "steps", "left_out")};
    struct source_user user;
    enum lookup_result result = inquiry_user(&t.inquiry, &user);
    const char *verdict = result == LOOKUP_OK ? user_verdict(&t, &user) : "unknown";
    if (user.name)
        t.inquiry.lookup.login.v[LOGIN_USERNAME] = bytes_str(user.name);
    char *attrs = result == LOOKUP_OK ? attrs_show(&t, &user) : NULL;
    t.inquiry.lookup.login.v[LOGIN_ATTRS] = bytes_str(attrs);
    if (result == LOOKUP_OK && login_lacks_tenant(&t.inquiry.lookup.login)) {
        answer_set(&t, "reason", "the listener needs a tenant, and the login gives no valid one");
        verdict = "refused";
    }
    if (result == LOOKUP_OK || result == LOOKUP_NO_USER)
        result = rights_show(&t, result == LOOKUP_OK ? t.inquiry.at : SOURCES_MAX, user.is_superuser);
    answer_set(&t, "verdict", result == LOOKUP_OK ? verdict : failure_verdict(&t, result));
    free(attrs);
    source_user_fini(&user);
    return t.answer;
}
