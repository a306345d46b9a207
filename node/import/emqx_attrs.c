/* SPDX-License-Identifier: Apache-2.0 */
/* Converts mqtt.client_attrs_init. An attribute is carried over only if no client gets another value than in
 * EMQX. A client may lose its value, because a missing value denies. */
#include "node/import/emqx_i.h"
#include "proto/topic/attrs.h"

#include <stdlib.h>

#define ATTRS_INIT      "mqtt.client_attrs_init"
#define ATTR_LEAD       "${client_attrs."
#define DOMAIN_TEMPLATE "${username_domain}"

/* In Covey the name `tenant` would also move the clients' topics. */
static const char *attr_name_fit(const char *name)
{
    return strcmp(name, "tenant") == 0 ? "emqx_tenant" : name;
}

/* Returns the expression with single quotes, and without the blanks outside of them. */
static const char *expression_normalize(struct import *i, const char *expression)
{
    char *out = import_keep(i, expression, strlen(expression)), *end = out;
    bool is_quoted = false;
    for (const char *p = expression; *p; p++) {
        const bool is_quote = *p == '"' || *p == '\'';
        is_quoted ^= is_quote;
        if (is_quote)
            *end++ = '\'';
        else if (is_quoted || !strchr(" \t\r\n", *p))
            *end++ = *p;
    }
    *end = '\0';
    return out;
}

/* Returns the template that has the value of an expression, or NULL. */
static const char *expression_template(struct import *i, const char *expression)
{
    const char *text = expression_normalize(i, expression);
    if (strcmp(text, "username") == 0)
        return "${username}";
    if (import_is_among(text, "cn cert_common_name"))
        return "${cert_common_name}";
    if (strcmp(text, "nth(2,tokens(username,'@'))") == 0)
        return DOMAIN_TEMPLATE;
    const struct bytes word = bytes_of(text + 1, *text == '\'' ? strcspn(text + 1, "'") : 0);
    return attr_name_is_valid(word) && strcmp(text + 1 + word.n, "'") == 0 ? import_keep(i, word.p, word.n)
                                                                           : NULL;
}

/* Returns true if a key of an authenticator has one of these values. */
static bool authenticators_have(const struct emqx *e, const char *values)
{
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++)
        if (strstr(item->path, "authentication.") &&
            import_is_among(strrchr(item->path, '.'), ".mechanism .backend") &&
            import_is_among(item->value, values))
            return true;
    return false;
}

/* Returns true if clients can log in under names that the importer does not see. */
static bool has_unseen_users(const struct emqx *e)
{
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++)
        if (strstr(item->path, "peer_cert_as_username") && strcmp(item->value, "disabled") != 0)
            return true;
    return e->has_exhook || authenticators_have(e, "mysql postgresql redis ldap");
}

/* Returns true if a zone has attributes of its own, or if another element sets this name too. */
static bool attr_is_set_elsewhere(const struct emqx *e, const struct hocon_item *name)
{
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++) {
        if (item == name || !strstr(item->path, ATTRS_INIT))
            continue;
        if (!hocon_is_within(item->path, ATTRS_INIT) ||
            (strstr(item->path, ".set_as_attr") &&
             strcmp(attr_name_fit(item->value), attr_name_fit(name->value)) == 0))
            return true;
    }
    return false;
}

/* Adds an attribute to the map. Returns NULL, or why that is not possible. */
static const char *attr_add(struct emqx *e, json_t *map, const struct hocon_item *name,
                            const struct hocon_item *expression)
{
    const char *template = expression_template(e->i, expression->value);
    if (!template || name->is_unsure || expression->is_unsure)
        return "Covey has no expressions, and takes only what was authenticated";
    if (attr_is_set_elsewhere(e, name))
        return "a zone or another expression may give it another value";
    if (authenticators_have(e, "jwt http"))
        return "a token or an HTTP server may give it another value";
    if (strcmp(template, DOMAIN_TEMPLATE) == 0 && has_unseen_users(e))
        return DOMAIN_TEMPLATE " fits only if no user name has a second @";
    if (!attr_name_is_valid(bytes_str(name->value)) || json_object_size(map) == ATTRS_MAX)
        return "Covey has at most 8 attributes, with names of at most 64 letters, digits, _ and -";
    json_object_set_new(map, attr_name_fit(name->value), json_string(template));
    e->attrs = import_text(e->i, "%s %s", name->value, e->attrs ? e->attrs : "");
    e->has_domain_attr |= strcmp(template, DOMAIN_TEMPLATE) == 0;
    return NULL;
}

static void attr_take(struct emqx *e, json_t *map, const char *under)
{
    const struct hocon_item *name = hocon_find(&e->conf, under, "set_as_attr"),
                            *expression = hocon_find(&e->conf, under, "expression");
    if (!name || !expression)
        return; /* emqx_rest() names what there is */
    const char *why = attr_add(e, map, name, expression);
    if (why) {
        hocon_lose(&e->conf, under, import_text(e->i, "the client attribute %s", name->value),
                   import_text(e->i, "%s; see mqtt.client_attrs", why));
        return;
    }
    hocon_take(&e->conf, under, "set_as_attr");
    hocon_take(&e->conf, under, "expression");
    if (attr_name_fit(name->value) != name->value)
        import_remind(
            e->i, name->at,
            "the client attribute tenant is named emqx_tenant here; change rules and ACL rows that use it");
    if (strcmp(name->value, "tns") == 0)
        import_break(e->i, name->at,
                     "the own users, ACLs and limits of namespaces; tns is a plain attribute here; see "
                     "docs/guide/tenants.md");
    if (!authenticators_have(e, "password_based"))
        import_remind(e->i, name->at, "a user name gives attributes only if it was authenticated");
}

void emqx_attrs(struct emqx *e)
{
    json_t *map = json_object();
    const struct hocon_item *list = hocon_find(&e->conf, "", ATTRS_INIT);
    if (list && list->is_list && !*list->value)
        hocon_take(&e->conf, "", ATTRS_INIT);
    for (const char *const *under = hocon_members(&e->conf, ATTRS_INIT); *under; under++)
        attr_take(e, map, *under);
    char *text = json_object_size(map) ? json_dumps(map, 0) : NULL;
    if (text)
        import_set_map(e->i, "mqtt.client_attrs", import_keep(e->i, text, strlen(text)));
    free(text);
    json_decref(map);
}

/* EMQX takes the second part of a name that is not empty, and Covey the last part. */
void emqx_attrs_users_check(struct emqx *e)
{
    for (size_t n = 0; e->has_domain_attr && n < e->i->users_n; n++) {
        struct import_user *u = &e->i->users[n];
        const uint8_t *at = u->is_gone ? NULL : memchr(u->name.p, '@', u->name.n);
        if (!at || (at != u->name.p && at == memrchr(u->name.p, '@', u->name.n)))
            continue;
        u->is_gone = true;
        import_lose(e->i, u->place, import_text(e->i, "the user \"%.*s\"", (int)u->name.n, u->name.p),
                    DOMAIN_TEMPLATE " would give it another attribute than EMQX did; rename it");
    }
}

const char *emqx_attr_fit(const struct emqx *e, struct bytes text, uint32_t *n)
{
    const uint8_t *end =
        e->attrs && bytes_starts(text, bytes_str(ATTR_LEAD)) ? memchr(text.p, '}', text.n) : NULL;
    if (!end)
        return NULL;
    *n = (uint32_t)(end + 1 - text.p);
    const char *name = import_keep(e->i, text.p + strlen(ATTR_LEAD), *n - 1 - strlen(ATTR_LEAD));
    return *name && import_is_among(name, e->attrs) ? import_text(e->i, ATTR_LEAD "%s}", attr_name_fit(name))
                                                    : NULL;
}

bool emqx_attrs_are_known(const struct emqx *e, const char *text)
{
    uint32_t n;
    for (const char *p = text; (p = strstr(p, ATTR_LEAD)); p++) {
        const char *fitted = emqx_attr_fit(e, bytes_str(p), &n);
        if (!fitted || !bytes_eq(bytes_str(fitted), bytes_of(p, n)))
            return false;
    }
    return true;
}
