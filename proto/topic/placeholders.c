/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/topic/placeholders.h"

#include "proto/base/check.h"

#define SPELLED(text) text, sizeof(text) - 1

/* A name and a closing brace follow a spelling that ends with a dot. */
static const struct spelling {
    const char *text;
    uint32_t n;
    enum placeholder_kind kind;
    unsigned variant;
} spellings[] = {
    {SPELLED("${clientid}"), PLACEHOLDER_CLIENT_ID, 0},
    {SPELLED("${username}"), PLACEHOLDER_USERNAME, 0},
    {SPELLED("%c"), PLACEHOLDER_CLIENT_ID, PLACEHOLDERS_SHORT},
    {SPELLED("%u"), PLACEHOLDER_USERNAME, PLACEHOLDERS_SHORT},
    {SPELLED("${client_attrs."), PLACEHOLDER_ATTR, 0},
    {SPELLED("${cert_common_name}"), PLACEHOLDER_CERT_NAME, 0},
    {SPELLED("${clientid:path}"), PLACEHOLDER_CLIENT_ID, PLACEHOLDERS_PATH},
    {SPELLED("${username:path}"), PLACEHOLDER_USERNAME, PLACEHOLDERS_PATH},
    {SPELLED("${peerhost}"), PLACEHOLDER_PEERHOST, 0},
    {SPELLED("${username_domain}"), PLACEHOLDER_USERNAME_DOMAIN, 0},
    {SPELLED("${cert_organization}"), PLACEHOLDER_CERT_ORGANIZATION, 0},
    {SPELLED("${cert_unit}"), PLACEHOLDER_CERT_UNIT, 0},
    {SPELLED("${jwt."), PLACEHOLDER_JWT, 0},
    {SPELLED("${login."), PLACEHOLDER_LOGIN, 0},
};

static struct bytes bytes_behind(struct bytes text, uint32_t n)
{
    return bytes_of(text.p + n, text.n - n);
}

/* The name of a claim may be a path or a URL. */
static bool placeholder_name_read(struct bytes rest, struct placeholder *p)
{
    const uint8_t *end = memchr(rest.p, '}', rest.n < ATTR_VALUE_BYTES_MAX ? rest.n : ATTR_VALUE_BYTES_MAX);
    if (!end)
        return false;
    p->name = bytes_of(rest.p, (size_t)(end - rest.p));
    p->text.n += p->name.n + 1;
    return p->kind == PLACEHOLDER_JWT ? attr_value_is_valid(p->name) && !memchr(p->name.p, '{', p->name.n)
                                      : attr_name_is_valid(p->name);
}

bool placeholder_parse(struct bytes text, unsigned kinds, struct placeholder *out)
{
    if (text.n < 2 || (text.p[0] != '$' && text.p[0] != '%'))
        return false;
    for (const struct spelling *s = spellings; s < spellings + array_len(spellings); s++) {
        if ((s->kind | s->variant) & ~kinds || !bytes_starts(text, bytes_of(s->text, s->n)))
            continue;
        *out = (struct placeholder){
            .kind = s->kind, .is_path = s->variant == PLACEHOLDERS_PATH, .text = bytes_of(text.p, s->n)};
        return s->text[s->n - 1] != '.' || placeholder_name_read(bytes_behind(text, s->n), out);
    }
    return false;
}

bool placeholder_next(struct bytes *text, unsigned kinds, struct placeholder *out)
{
    for (; text->n; *text = bytes_behind(*text, 1)) {
        if (placeholder_parse(*text, kinds, out)) {
            *text = bytes_behind(*text, out->text.n);
            return true;
        }
    }
    return false;
}

static struct bytes domain_of(struct bytes username)
{
    for (uint32_t n = username.n; n; n--)
        if (username.p[n - 1] == '@')
            return bytes_behind(username, n);
    return bytes_of(NULL, 0);
}

struct bytes placeholder_value(const struct placeholder *p, const struct client_values *v)
{
    switch (p->kind) {
    case PLACEHOLDER_CLIENT_ID:
        return v->client_id;
    case PLACEHOLDER_USERNAME:
        return v->username;
    case PLACEHOLDER_PEERHOST:
        return v->peerhost;
    case PLACEHOLDER_CERT_NAME:
        return v->cert_name;
    case PLACEHOLDER_ATTR:
        return attrs_find(v->attrs, p->name);
    case PLACEHOLDER_USERNAME_DOMAIN:
        return domain_of(v->username);
    case PLACEHOLDER_CERT_ORGANIZATION:
        return v->cert_organization;
    case PLACEHOLDER_CERT_UNIT:
        return v->cert_unit;
    case PLACEHOLDER_JWT:
    case PLACEHOLDER_LOGIN:
        break;
    }
    return attrs_find(v->login_values, p->text);
}

struct bytes placeholder_value_in_topic(const struct placeholder *p, const struct client_values *v)
{
    const struct bytes value = placeholder_value(p, v);
    return p->kind != PLACEHOLDER_ATTR || attr_value_is_level(value) ? value : bytes_of(NULL, 0);
}

bool template_has(struct bytes template, unsigned kinds)
{
    struct placeholder p;
    return placeholder_next(&template, kinds, &p);
}

bool template_has_unknown(struct bytes template, unsigned kinds)
{
    for (struct placeholder p; template.n; template = bytes_behind(template, 1))
        if (bytes_starts(template, bytes_str("${")) && !placeholder_parse(template, kinds, &p))
            return true;
    return false;
}

struct bytes placeholders_fill(struct bytes template, unsigned kinds, const struct client_values *v,
                               uint8_t *out, uint32_t n_max)
{
    uint32_t n = 0;
    for (struct placeholder p; template.n;) {
        const bool is_placeholder = placeholder_parse(template, kinds, &p);
        const struct bytes part = is_placeholder ? placeholder_value(&p, v) : bytes_of(template.p, 1);
        if (!part.n || part.n > n_max - n)
            return bytes_of(NULL, 0);
        bytes_put(out + n, part);
        n += part.n;
        template = bytes_behind(template, is_placeholder ? p.text.n : 1);
    }
    return bytes_of(out, n);
}
