/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rights/acl_i.h"
#include "proto/base/tenant_id.h"
#include "proto/topic/placeholders.h"
#include "proto/topic/topic.h"

/* A rule's filter against a topic or a filter, level by level. */

enum { PATH_BYTES_MAX = 4096 }; /* a longer client id makes no topic here */

enum fit { FIT_NO, FIT_YES, FIT_UNUSABLE /* a value that cannot stand there */ };

/* The value of the placeholder that p begins with; takes it from p. */
static bool value_take(struct bytes *p, const struct acl_client *c, struct bytes *value)
{
    struct placeholder found;
    if (!placeholder_parse(*p, PLACEHOLDERS_OF_ACL, &found))
        return false;
    const struct client_values values = {.client_id = client_id_own(c->client_id, c->has_tenant),
                                         .username = c->username,
                                         .cert_name = c->cert_name,
                                         .attrs = c->attrs};
    *value = placeholder_value_in_topic(&found, &values);
    *p = bytes_of(p->p + found.text.n, p->n - found.text.n);
    return true;
}

static bool is_usable(struct bytes v, bool is_first)
{
    return v.n && !memchr(v.p, '+', v.n) && !memchr(v.p, '#', v.n) && !memchr(v.p, '/', v.n) &&
           !(is_first && v.p[0] == '$');
}

/* One level of the rule, with placeholders, against one of the other side. */
static enum fit level_fits(struct bytes p, const struct acl_client *c, struct bytes level, bool is_first)
{
    for (bool begins = is_first; p.n; begins = false) {
        struct bytes part;
        if (value_take(&p, c, &part)) {
            if (!is_usable(part, begins))
                return FIT_UNUSABLE;
        } else {
            part = bytes_of(p.p, 1);
            p = bytes_of(p.p + 1, p.n - 1);
        }
        if (!bytes_starts(level, part))
            return FIT_NO;
        level = bytes_of(level.p + part.n, level.n - part.n);
    }
    return level.n ? FIT_NO : FIT_YES;
}

static bool is_word(struct bytes level, char c)
{
    return level.n == 1 && level.p[0] == (uint8_t)c;
}

static bool is_wild(struct bytes level)
{
    return is_word(level, '+') || is_word(level, '#');
}

enum relation { COVERS, MEETS };

/* What one level says: FIT_YES and FIT_NO end the comparison only with *ends. */
static enum fit step(const struct acl_rule *r, struct bytes p, const struct acl_client *c, struct bytes f,
                     bool is_first, enum relation rel, bool *ends)
{
    bool is_system = is_first && f.n && f.p[0] == '$'; /* [MQTT-4.7.2-1] */
    *ends = true;
    if (is_word(p, '#'))
        return is_system ? FIT_NO : FIT_YES;
    if (rel == MEETS && is_word(f, '#'))
        return is_first && p.n && p.p[0] == '$' && p.n > 1 && p.p[1] != '{' ? FIT_NO : FIT_YES;
    *ends = false;
    if (is_word(p, '+'))
        return is_system || is_word(f, '#') ? FIT_NO : FIT_YES;
    if (rel == MEETS && is_word(f, '+'))
        return FIT_YES;
    if (!r->has_placeholder)
        return bytes_eq(p, f) ? FIT_YES : FIT_NO;
    return level_fits(p, c, f, is_first);
}

static bool levels_relate(const struct acl_rule *r, const struct acl_client *c, struct bytes filter,
                          enum relation rel)
{
    struct bytes p, f;
    uint32_t p_at = 0, f_at = 0;
    for (bool is_first = true;; is_first = false) {
        bool has_p = topic_level_next(r->filter, &p_at, &p);
        bool has_f = topic_level_next(filter, &f_at, &f);
        bool ends;
        if (!has_p && !has_f)
            return true;
        if (!has_f)
            return is_word(p, '#'); /* a/# takes in a */
        if (!has_p)
            return rel == MEETS && is_word(f, '#');
        enum fit fit = step(r, p, c, f, is_first, rel, &ends);
        if (fit == FIT_UNUSABLE)
            return r->effect == ACL_DENY;
        if (fit == FIT_NO || ends)
            return fit == FIT_YES;
    }
}

/* The rule's filter with the client's values in it, when one of them has slashes where it may; else n is 0,
 * and the filter is looked at as it stands. Values are put in at one time, so that none is taken for a
 * placeholder.
 */
static struct bytes path_fill(const struct acl_rule *r, const struct acl_client *c,
                              uint8_t out[PATH_BYTES_MAX])
{
    struct bytes rest = r->filter, value;
    uint32_t n = 0;
    bool has_slash = false;
    while (rest.n) {
        bool may_have_slash =
            bytes_starts(rest, bytes_str("${clientid:")) || bytes_starts(rest, bytes_str("${username:"));
        bool is_value = value_take(&rest, c, &value);
        if (!is_value) {
            value = bytes_of(rest.p, 1);
            rest = bytes_of(rest.p + 1, rest.n - 1);
        }
        bool has_one = is_value && value.n && memchr(value.p, '/', value.n);
        if (is_value && (!value.n || memchr(value.p, '+', value.n) || memchr(value.p, '#', value.n) ||
                         (has_one && !may_have_slash) || (!n && value.p[0] == '$')))
            return (struct bytes){0};
        if (value.n > PATH_BYTES_MAX - n)
            return (struct bytes){0};
        bytes_put(out + n, value);
        n += value.n;
        has_slash |= has_one;
    }
    return bytes_of(out, has_slash ? n : 0);
}

static bool relates(const struct acl_rule *r, const struct acl_client *c, struct bytes filter,
                    enum relation rel)
{
    uint8_t text[PATH_BYTES_MAX];
    struct bytes filled = r->has_path ? path_fill(r, c, text) : (struct bytes){0};
    if (!filled.n)
        return levels_relate(r, c, filter, rel);
    const struct acl_rule plain = {.filter = filled, .effect = r->effect};
    return levels_relate(&plain, c, filter, rel);
}

bool acl_covers(const struct acl_rule *r, const struct acl_client *c, struct bytes filter)
{
    if (!r->has_filter)
        return true;
    if (!bytes_starts(filter, bytes_of(r->filter.p, r->prefix_n)))
        return false;
    if (r->is_eq)
        return bytes_eq(r->filter, filter);
    return relates(r, c, filter, COVERS);
}

bool acl_shows(const struct acl_rule *r, const struct acl_client *c, struct bytes topic)
{
    if (r->is_eq && r->effect == ACL_ALLOW)
        return topic_match(r->filter, topic);
    return acl_covers(r, c, topic);
}

/* A text for eq that is no topic name is never the topic of a message. */
static bool is_name(struct bytes text)
{
    struct bytes level;
    for (uint32_t at = 0; topic_level_next(text, &at, &level);)
        if (is_wild(level))
            return false;
    return true;
}

bool acl_meets(const struct acl_rule *r, const struct acl_client *c, struct bytes filter)
{
    if (!r->has_filter)
        return true;
    if (r->is_eq)
        return is_name(r->filter) && topic_match(filter, r->filter);
    return relates(r, c, filter, MEETS);
}
