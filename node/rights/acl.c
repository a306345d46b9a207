/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rights/acl_i.h"

#include "node/kit/pattern.h"
#include "node/rights/acl_padding.h"
#include "node/rights/acl_user.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/client_identity.h"
#include "proto/topic/attrs.h"
#include "proto/topic/intersect.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

struct acl *acl_ref(struct acl *a)
{
    if (a)
        __atomic_add_fetch(&a->refs, 1, __ATOMIC_RELAXED);
    return a;
}

void acl_unref(struct acl *a)
{
    if (!a || __atomic_sub_fetch(&a->refs, 1, __ATOMIC_ACQ_REL))
        return;
    if (a->is_shared)
        acl_shared_del(a);
    for (uint32_t i = a->starts[ACL_USER_RE]; a->order && i < a->n; i++)
        pattern_free(a->rules[a->order[i]].pattern);
    for (uint32_t i = 0; !a->order && i < a->n; i++)
        pattern_free(a->rules[i].pattern);
    for (uint32_t i = 0; i < a->trimmed_n; i++)
        free(a->trimmed[i]);
    free(a->trimmed);
    free(a->rules);
    free(a->order);
    free(a->counts);
    free(a->unquoted);
    free(a->text);
    free(a);
}

struct bytes acl_text(const struct acl *a)
{
    return a ? bytes_of(a->text + a->made_n, a->text_n - a->made_n) : bytes_of(NULL, 0);
}

void acl_mark_incomplete(struct acl *a)
{
    a->is_incomplete = true;
}

bool acl_is_incomplete(const struct acl *a)
{
    return a->is_incomplete;
}

struct acl_digests acl_digests(const struct acl *a)
{
    return a ? a->digests : (struct acl_digests){0};
}

bool acl_has_conditions(const struct acl *a)
{
    return a && a->has_conditions;
}

bool acl_names_past(const struct acl *a)
{
    return a && a->names_past;
}

uint32_t acl_rules(const struct acl *a)
{
    return a->n;
}

const struct acl_rule *acl_rule(const struct acl *a, uint32_t i)
{
    CHECK(i < a->n);
    return &a->rules[i];
}

uint64_t acl_refused(const struct acl *a, uint32_t i)
{
    return __atomic_load_n(&a->counts[i].refused, __ATOMIC_RELAXED);
}

void acl_count_refusal(struct acl *a, uint32_t verdict)
{
    verdict -= acl_rule_is_trimmed_copy(a, verdict);
    __atomic_add_fetch(&a->counts[verdict].refused, 1, __ATOMIC_RELAXED);
}

bool acl_allows(const struct acl *a, uint32_t verdict)
{
    return (verdict < a->n ? a->rules[verdict].effect : a->no_match) == ACL_ALLOW;
}

bool acl_rule_has_filter(const struct acl *a, uint32_t verdict)
{
    return verdict < a->n && a->rules[verdict].has_filter;
}

bool acl_decides(const struct acl *a, uint32_t verdict)
{
    return verdict < a->n || !a->is_partial;
}

bool acl_yields_to_file(const struct acl *a, uint32_t verdict)
{
    return verdict < a->n && a->rules[verdict].is_after_file;
}

const char *acl_why(const struct acl *a, uint32_t verdict)
{
    if (verdict < a->n)
        return a->rules[verdict].why;
    return a->is_own ? "Denied: the token does not allow it" : "Denied: no entry of the ACL allows it";
}

bool acl_address(const char *text, uint8_t out[ACL_ADDRESS_N])
{
    static const uint8_t mapped[12] = {[10] = 0xff, [11] = 0xff};
    if (inet_pton(AF_INET6, text, out) == 1)
        return true;
    memcpy(out, mapped, sizeof mapped);
    return inet_pton(AF_INET, text, out + sizeof mapped) == 1;
}

/* ---- the rules of a client ------------------------------------------------------------------------ */

/* Rules that may concern a client, in the order of the file: numbers from a->order. */
struct run {
    const uint32_t *at;
    const uint32_t *end;
    bool denies_only; /* the client may or may not be meant: what allows does not count */
};

enum { RUNS_MAX = ACL_WHOS + 2 }; /* a user name and a client id have two forms each */

struct runs {
    struct run v[RUNS_MAX];
    uint32_t n;
};

/* Of the rules in order[from..to), all of one who, the first whose name is not below (or: is above) name. */
static uint32_t bound(const struct acl *a, uint32_t from, uint32_t to, struct bytes name, int above)
{
    while (from < to) {
        uint32_t mid = from + (to - from) / 2;
        int d = bytes_cmp(a->rules[a->order[mid]].name, name);
        if (d < 0 || (above && d == 0))
            from = mid + 1;
        else
            to = mid;
    }
    return from;
}

static void run_add(struct runs *r, const struct acl *a, uint32_t from, uint32_t to, bool denies_only)
{
    if (from < to)
        r->v[r->n++] = (struct run){a->order + from, a->order + to, denies_only};
}

static void run_add_name(struct runs *r, const struct acl *a, enum acl_who who, struct bytes name)
{
    uint32_t from = a->starts[who], to = a->starts[who + 1];
    if (!name.p || from == to)
        return;
    from = bound(a, from, to, name, 0);
    run_add(r, a, from, bound(a, from, to, name, 1), false);
}

static void runs_add_forms(struct runs *r, const struct acl *a, enum acl_who who, const struct acl_client *c,
                           struct bytes own)
{
    if (likely(!a->has_qualified_names) || !own.p) {
        run_add_name(r, a, who, own);
        return;
    }
    const struct bytes tenant =
        c->has_tenant && c->client_id.n ? client_id_tenant(c->client_id) : attrs_tenant(c->attrs);
    char *qualified = client_id_full_new(tenant, own);
    run_add_name(r, a, who, bytes_str(qualified));
    free(qualified);
    if (client_name_matches_itself(tenant, own))
        run_add_name(r, a, who, own);
}

static void runs_of(struct runs *r, const struct acl *a, const struct acl_client *c)
{
    r->n = 0;
    run_add(r, a, a->starts[ACL_ALL], a->starts[ACL_ALL + 1], false);
    runs_add_forms(r, a, ACL_USER, c, c->username.n ? c->username : bytes_of("", 0));
    runs_add_forms(r, a, ACL_CLIENT, c, client_id_own(c->client_id, c->has_tenant));
    if (c->is_partial)
        run_add(r, a, a->n, a->certs_end, true);
    else
        run_add_name(r, a, ACL_CERT, c->cert_name);
    run_add(r, a, a->starts[ACL_ADDRESS], a->starts[ACL_ADDRESS + 1], c->is_partial);
    run_add(r, a, a->starts[ACL_USER_RE], a->starts[ACL_USER_RE + 1], false);
    run_add(r, a, a->starts[ACL_CLIENT_RE], a->starts[ACL_CLIENT_RE + 1], false);
}

static bool is_in(const struct acl_rule *r, const uint8_t *address)
{
    uint32_t whole = r->address_bits / 8, rest = r->address_bits % 8;
    if (!address || memcmp(r->address, address, whole) != 0)
        return false;
    return !rest || (uint8_t)((r->address[whole] ^ address[whole]) >> (8 - rest)) == 0;
}

/* What takes too long to find out fits a rule that denies. */
static bool is_like(const struct acl_rule *r, struct bytes name)
{
    enum pattern_verdict v = name.n ? pattern_find(r->pattern, name) : PATTERN_NO;
    return v == PATTERN_YES || (v == PATTERN_UNDECIDED && r->effect == ACL_DENY);
}

/* Is the client of the run of the rule meant by it? */
static bool is_meant(const struct acl_rule *r, const struct acl_client *c)
{
    switch ((enum acl_who)r->who) {
    case ACL_ADDRESS:
        return is_in(r, c->address);
    case ACL_USER_RE:
        return is_like(r, c->username);
    case ACL_CLIENT_RE:
        return is_like(r, client_id_own(c->client_id, c->has_tenant));
    case ACL_ALL:
    case ACL_USER:
    case ACL_CLIENT:
    case ACL_CERT:
    case ACL_WHOS:
        break;
    }
    return true;
}

/* Did the client come by the listener that the rule names? */
static bool is_by_listener(const struct acl_rule *r, const struct acl_client *c)
{
    if (!r->listener.n)
        return true;
    return c->is_partial ? r->effect == ACL_ALLOW : bytes_eq(r->listener, c->listener);
}

/* The next rule that concerns the client, or a->n. */
static uint32_t runs_next(struct runs *r, const struct acl *a, const struct acl_client *c)
{
    for (;;) {
        struct run *first = NULL;
        for (uint32_t i = 0; i < r->n; i++)
            if (r->v[i].at < r->v[i].end && (!first || *r->v[i].at < *first->at))
                first = &r->v[i];
        if (!first)
            return a->n;
        uint32_t i = *first->at++;
        const struct acl_rule *rule = &a->rules[i];
        if (is_by_listener(rule, c) && (first->denies_only ? rule->effect == ACL_DENY : is_meant(rule, c)))
            return i;
    }
}

uint32_t acl_client_rules(const struct acl *a, const struct acl_client *c, const struct acl_rule **out,
                          uint32_t n_max)
{
    struct runs runs;
    uint32_t n = 0;
    runs_of(&runs, a, c);
    for (uint32_t i; n < n_max && (i = runs_next(&runs, a, c)) < a->n;)
        out[n++] = &a->rules[i];
    return n;
}

/* ---- verdicts ------------------------------------------------------------------------------------- */

static bool is_about(const struct acl_rule *r, unsigned request)
{
    return r->actions & request && (!(request & ACL_OF_PAST) || r->names_past || r->effect == ACL_ALLOW);
}

static bool conditions_hold(const struct acl_rule *r, unsigned request)
{
    const unsigned retain_left_out = request & ACL_PUBLISH ? r->retain_left_out : 0;
    if (!(request & ACL_HAS_PACKET))
        return r->effect == ACL_ALLOW || !(r->qos_left_out | retain_left_out);
    return !(r->qos_left_out & 1u << (request >> ACL_QOS_SHIFT & 3)) &&
           !(retain_left_out & (request & ACL_RETAINS ? 2 : 1));
}

uint32_t acl_on_topic(const struct acl *a, const struct acl_client *c, unsigned request, struct bytes topic)
{
    struct runs runs;
    uint32_t i;
    runs_of(&runs, a, c);
    while ((i = runs_next(&runs, a, c)) < a->n) {
        const struct acl_rule *r = &a->rules[i];
        if (is_about(r, request) && !r->is_subscribe_only && conditions_hold(r, request) &&
            (request & ACL_SUBSCRIBE ? acl_shows(r, c, topic) : acl_covers(r, c, topic)))
            break;
    }
    return i;
}

/* Returns true if the rule may allow a delivery within the filter, or denies all of them. */
static bool decides_any_topic(const struct acl_rule *r, const struct acl_client *c, struct bytes filter)
{
    if (r->is_subscribe_only || !conditions_hold(r, ACL_SUBSCRIBE))
        return false;
    if (r->effect == ACL_DENY)
        return acl_covers(r, c, filter) && acl_meets(r, c, filter);
    return r->is_eq ? topic_filters_intersect(r->filter, filter, NULL) : acl_meets(r, c, filter);
}

uint32_t acl_on_subscribe(const struct acl *a, const struct acl_client *c, unsigned request,
                          struct bytes filter, bool *is_whole)
{
    struct runs runs;
    uint32_t i;
    *is_whole = true;
    runs_of(&runs, a, c);
    while ((i = runs_next(&runs, a, c)) < a->n) {
        const struct acl_rule *r = &a->rules[i];
        if (!is_about(r, request))
            continue;
        if (request & ACL_ANY_TOPIC
                ? decides_any_topic(r, c, filter)
                : !r->is_receive_only && conditions_hold(r, request) && acl_covers(r, c, filter)) {
            *is_whole &= !r->is_subscribe_only;
            break;
        }
        if (r->effect == ACL_DENY && acl_meets(r, c, filter))
            *is_whole = false;
    }
    return i;
}

uint32_t acl_first_denial(const struct acl *a, const struct acl_client *c, struct bytes filter)
{
    struct runs runs;
    uint32_t i;
    runs_of(&runs, a, c);
    while ((i = runs_next(&runs, a, c)) < a->n) {
        const struct acl_rule *r = &a->rules[i];
        if (r->effect == ACL_DENY && is_about(r, ACL_SUBSCRIBE) && acl_meets(r, c, filter))
            break;
    }
    return i;
}

/* ---- the rules of a user name --------------------------------------------------------------------- */

/* The next rule that acl_user.h counts, or NULL. */
static const struct acl_rule *user_rule_next(struct runs *runs, const struct acl *a,
                                             const struct acl_client *c)
{
    for (uint32_t i; (i = runs_next(runs, a, c)) < a->n;) {
        const struct acl_rule *r = &a->rules[i];
        if (r->who == ACL_ALL || r->who == ACL_USER || r->who == ACL_USER_RE)
            return r;
    }
    return NULL;
}

static bool decides_all_topics(const struct acl_rule *r, const struct acl_client *c, enum acl_action action)
{
    if (r->has_placeholder || !conditions_hold(r, action))
        return false;
    if (r->is_eq && (r->effect == ACL_DENY || action == ACL_PUBLISH))
        return false;
    return acl_covers(r, c, bytes_str("#")) || bytes_eq(r->filter, bytes_str("+/#"));
}

static enum acl_reach reach_of(const struct acl *a, const struct acl_client *c, enum acl_action action)
{
    struct runs runs;
    const struct acl_rule *r;
    bool allows_some = false, denies_some = false;
    runs_of(&runs, a, c);
    while ((r = user_rule_next(&runs, a, c))) {
        if (!(r->actions & action) || r->is_subscribe_only)
            continue;
        if (decides_all_topics(r, c, action))
            break;
        allows_some |= r->effect == ACL_ALLOW;
        denies_some |= r->effect == ACL_DENY && acl_meets(r, c, bytes_str("#"));
    }
    if ((r ? r->effect : a->no_match) == ACL_ALLOW)
        return denies_some ? ACL_REACH_NOT_DENIED : ACL_REACH_ALL;
    return allows_some ? ACL_REACH_ALLOWED : ACL_REACH_NONE;
}

enum acl_reach acl_user_reach(const struct acl *a, struct bytes username)
{
    const struct acl_client c = {.username = username, .is_partial = true};
    const enum acl_reach publish = reach_of(a, &c, ACL_PUBLISH), subscribe = reach_of(a, &c, ACL_SUBSCRIBE);
    return publish > subscribe ? publish : subscribe;
}

uint32_t acl_user_rules(const struct acl *a, struct bytes username, const struct acl_rule **out,
                        uint32_t n_max)
{
    const struct acl_client c = {.username = username, .is_partial = true};
    struct runs runs;
    uint32_t n = 0;
    runs_of(&runs, a, &c);
    for (const struct acl_rule *r; n < n_max && (r = user_rule_next(&runs, a, &c));)
        if (!n || r->text.p != out[n - 1]->text.p) /* a padded line has two rules */
            out[n++] = r;
    return n;
}
