/* SPDX-License-Identifier: Apache-2.0 */
#include "node/sso/api_sso.h"

#include "node/admin/api/api_login.h"
#include "node/admin/api_parts.h"
#include "node/admin/login/logins.h"
#include "node/admin/module.h"
#include "node/admin/routes.h"
#include "node/sso/oidc_flow.h"
#include "node/sso/proxy_login.h"
#include "proto/base/mem.h"

#include <curl/curl.h>
#include <stdlib.h>

/* The calls of single sign-on. They end in a login token as POST /login does, but there is no account: the
 * token has the entry of dashboard.sso that admitted the person. */

enum {
    OIDC_QUEUE_MS_MAX = 20000, /* a login that has waited longer is not begun: its browser gives up soon */
    GROUPS_SHOWN_BYTES_MAX = 4096,
};

/* ---- the end of a login --------------------------------------------------------------------------- */

static void sso_refuse(struct api_call *c, int status, const char *code, const char *why)
{
    char text[LOG_ESCAPED_MAX];
    LOG(c->env->conf.log, LOG_WARNING, "api single sign-on refused address=%s why=\"%s\"", c->who.address,
        log_escape(text, bytes_str(why)));
    api_reply(c, status, api_error(code, why));
}

/* Says which claims that might have matched an entry are missing, and why. */
static void missing_claims_add(struct text *why, const struct oidc_flow *f)
{
    if (*f->claims.unverified_email && !f->claims.person.username)
        text_printf(
            why, "; the address %s does not count because the provider has not verified it (email_verified)",
            f->claims.unverified_email);
    if (f->claims.has_linked_groups && !f->claims.has_groups)
        text_add(
            why,
            "; the provider has sent only a link to the groups (_claim_names) because there are too many");
    if (f->lacks_userinfo)
        text_printf(why, "; %s", f->why);
}

/* flow NULL: the person has come through the proxy. */
static void no_role_refuse(struct api_call *c, const struct sso_person *p, const struct oidc_flow *flow)
{
    struct text groups = {0}, why = {0};
    uint32_t shown = 0;
    text_add(&groups, "[");
    for (; shown < p->groups_n && groups.n < GROUPS_SHOWN_BYTES_MAX; shown++)
        text_printf(&groups, "%s%.255s", shown ? ", " : "", p->groups[shown]);
    text_add(&groups, shown < p->groups_n ? ", ...]" : "]");
    text_printf(&why, "No entry of dashboard.sso matches the user %.255s, whose groups are %.*s",
                p->username ? p->username : p->subject, (int)groups.n, groups.p);
    if (flow)
        missing_claims_add(&why, flow);
    text_printf(&why, "%c", 0);
    text_fini(&groups);
    sso_refuse(c, 403, "NO_ROLE", why.p);
    text_fini(&why);
}

/* The person's groups may have changed since their earlier logins. entry NULL: all of these end. */
static void stale_logins_end(struct api *a, const char *user, const char *entry)
{
    json_t *ended = tokens_sso_end(a->tokens, user, entry, mono_ms()), *item;
    size_t i;
    json_array_foreach (ended, i, item)
        replica_tell(a->replica, json_incref(item), NULL, NULL);
    if (json_array_size(ended))
        logins_write(a->logins, NULL, NULL);
    json_decref(ended);
}

/* flow NULL: the person has come through the proxy. Returns true if the call goes on. */
static bool person_admit(struct api_call *c, const struct sso_person *p, const struct oidc_flow *flow)
{
    const struct sso_roles *roles = &c->env->conf.sso.roles;
    const char *entry = sso_entry_find(roles, p);
    struct token_sso sso = {0};
    char token[TOKEN_TEXT_N];
    sso_person_id(p, flow ? SSO_METHOD_OIDC : SSO_METHOD_PROXY, c->who.name);
    sso_person_name(p, c->who.display_name);
    stale_logins_end(c->api, c->who.name, entry);
    if (!entry) {
        no_role_refuse(c, p, flow);
        return false;
    }
    snprintf(sso.name, sizeof sso.name, "%s", c->who.display_name);
    snprintf(sso.entry, sizeof sso.entry, "%s", entry);
    token_make_sso(c->api->tokens, c->who.name, flow ? sso_issuer_since(flow->conf.issuer) : SSO_ANY_ISSUER,
                   &sso, mono_ms(), token);
    c->who.role = sso_entry_role(roles, entry) == SSO_ADMINISTRATOR ? API_PERSON : API_VIEWER;
    return login_reply(c, token);
}

static bool is_configured(struct api_call *c, bool is_on)
{
    c->who.is_person = true;
    if (!is_on)
        api_fail(c, 404, "NOT_CONFIGURED", "This way to log in is not configured.");
    return is_on;
}

/* ---- OpenID Connect ------------------------------------------------------------------------------- */

struct oidc_thread {
    struct offload *offload;
    bool is_stopping; /* atomic */
};

static struct oidc_thread *oidc_thread_get(struct api *a)
{
    struct oidc_thread *t = module_state(a->env, &sso_module);
    if (!t) {
        curl_global_init(CURL_GLOBAL_DEFAULT);
        t = mem_zalloc(sizeof *t);
        t->offload = offload_new(a->env->base);
        module_state_set(a->env, &sso_module, t);
    }
    return t;
}

void oidc_thread_free(struct oidc_thread *t)
{
    if (!t)
        return;
    __atomic_store_n(&t->is_stopping, true, __ATOMIC_RELAXED);
    offload_free(t->offload);
    curl_global_cleanup();
    free(t);
}

struct oidc_job {
    struct api_call *call;
    struct oidc_flow flow;
    const char *code, *verifier, *nonce; /* in the call's body; NULL: the first half */
    uint64_t until_ms;
    bool has_run;
    json_t *started; /* the result of the first half */
};

static void oidc_job_free(void *state)
{
    struct oidc_job *j = state;
    oidc_flow_fini(&j->flow);
    json_decref(j->started);
    free(j);
}

static void oidc_job_work(void *arg)
{
    struct oidc_job *j = arg;
    j->has_run = mono_ms() < j->until_ms && !__atomic_load_n(j->flow.is_stopping, __ATOMIC_RELAXED);
    if (j->has_run && j->code)
        oidc_flow_finish(&j->flow, j->code, j->verifier, j->nonce);
    else if (j->has_run)
        j->started = oidc_flow_start(&j->flow);
}

static void oidc_job_done(void *arg)
{
    const struct oidc_job *j = arg;
    api_call_wake(j->call);
}

/* Some providers refuse or sign UserInfo. A missing claim gives no rights, so the ID token is enough if it
 * admits the person. It also decides if it has the groups or their link. */
static bool id_token_decides(const struct oidc_claims *claims, const struct sso_roles *roles)
{
    return claims->has_groups || claims->has_linked_groups || sso_entry_find(roles, &claims->person);
}

static bool oidc_job_answer(struct api_call *c)
{
    struct oidc_job *j = c->state;
    if (j->flow.lacks_userinfo && id_token_decides(&j->flow.claims, &c->env->conf.sso.roles))
        j->flow.outcome = OIDC_OK;
    if (!j->has_run)
        api_fail(c, 503, "BUSY", "Too many logins wait for the identity provider: try again.");
    else if (strcmp(j->flow.conf.issuer, c->env->conf.sso.oidc.issuer) != 0)
        sso_refuse(c, 401, "SSO_REFUSED", "The identity provider was changed during the login");
    else if (j->flow.outcome == OIDC_UNAVAILABLE)
        sso_refuse(c, 503, "PROVIDER_UNAVAILABLE", j->flow.why);
    else if (j->flow.outcome == OIDC_REFUSED)
        sso_refuse(c, 401, "SSO_REFUSED", j->flow.why);
    else if (j->started)
        api_reply(c, 200, json_incref(j->started));
    else
        return person_admit(c, &j->flow.claims.person, &j->flow);
    return false;
}

/* Runs the second half if the call has a body with a code, else the first. */
static void oidc_run(struct api_call *c)
{
    const struct oidc_conf *conf = &c->env->conf.sso.oidc;
    if (!is_configured(c, *conf->issuer != 0))
        return;
    struct oidc_thread *thread = oidc_thread_get(c->api);
    struct oidc_job *j = mem_alloc(sizeof *j);
    *j = (struct oidc_job){.call = c,
                           .code = json_str(c->body, "code"),
                           .verifier = json_str(c->body, "code_verifier"),
                           .nonce = json_str(c->body, "nonce"),
                           .until_ms = mono_ms() + OIDC_QUEUE_MS_MAX};
    oidc_flow_init(&j->flow, conf, &thread->is_stopping);
    c->state = j;
    c->state_free = oidc_job_free;
    c->step = oidc_job_answer;
    c->is_waiting = offload_run(thread->offload, oidc_job_work, oidc_job_done, j);
}

/* ---- the other calls ------------------------------------------------------------------------------ */

static void proxy_run(struct api_call *c)
{
    const struct proxy_login_conf *conf = &c->env->conf.sso.proxy;
    struct sso_person person = {0};
    const char *why;
    if (!is_configured(c, conf->from_n != 0))
        return;
    if (!proxy_login_is_attempted(c->headers))
        api_fail(c, 401, "NO_PROXY",
                 "The request has not come through the proxy: it lacks the header Covey-Proxy-Secret.");
    else if ((why = proxy_login_read(conf, c->headers, c->who.address, &person)))
        sso_refuse(c, 401, "SSO_REFUSED", why);
    else
        person_admit(c, &person, NULL);
    sso_person_fini(&person);
}

static void methods_list(struct api_call *c)
{
    const struct sso_conf *conf = &c->env->conf.sso;
    json_t *o = json_object();
    json_put(o, "password", json_boolean(!conf->is_only));
    json_put(o, "oidc", json_boolean(*conf->oidc.issuer));
    json_put(o, "proxy", json_boolean(conf->proxy.from_n));
    if (*conf->oidc.issuer)
        json_put(o, "dashboard_url", json_of_str(conf->oidc.dashboard_url));
    api_reply(c, 200, o);
}

/* ---- the table ------------------------------------------------------------------------------------ */

API_SHAPE(methods_shape, "login_methods", API_HAS("password", BOOL, "By POST /login"),
          API_HAS("oidc", BOOL, "By POST /login/oidc/start"), API_HAS("proxy", BOOL, "By POST /login/proxy"),
          API_MAY("dashboard_url", STRING, "Where the identity provider sends the browser back to"));
API_SHAPE(oidc_start_shape, "oidc_start", API_HAS("url", STRING, "Where to send the browser"),
          API_HAS("state", STRING, "Must come back with the code"),
          API_HAS("nonce", STRING, "To keep for POST /login/oidc"),
          API_HAS("code_verifier", STRING, "To keep for POST /login/oidc"));
API_SHAPE(oidc_body, "oidc_login",
          {"code", API_STRING, API_REQUIRED, 1, 8192, NULL, NULL, "From the identity provider"},
          {"nonce", API_STRING, API_REQUIRED, 16, 128, NULL, NULL, "From POST /login/oidc/start"},
          {"code_verifier", API_STRING, API_REQUIRED, 43, 128, NULL, NULL, "From POST /login/oidc/start"});

const struct api_route api_routes_sso[] = {
    {.method = API_GET,
     .path = "/login/methods",
     .role = API_OPEN,
     .run = methods_list,
     .answer = API_ONE,
     .shape = &methods_shape,
     .tag = "Login",
     .summary = "The ways to log in that this node offers"},
    {.method = API_POST,
     .path = "/login/oidc/start",
     .role = API_OPEN,
     .run = oidc_run,
     .answer = API_ONE,
     .shape = &oidc_start_shape,
     .is_unaudited = true,
     .tag = "Login",
     .summary = "Begin a login at the OpenID Connect provider",
     .refusals = "401 SSO_REFUSED, 404 NOT_CONFIGURED, 503 BUSY, 503 PROVIDER_UNAVAILABLE"},
    {.method = API_POST,
     .path = "/login/oidc",
     .role = API_OPEN,
     .run = oidc_run,
     .body = &oidc_body,
     .body_form = API_ONE,
     .answer = API_ONE,
     .shape = &api_login_shape,
     .tag = "Login",
     .summary = "Log in with the code of the OpenID Connect provider",
     .refusals = "401 SSO_REFUSED, 403 NO_ROLE, 404 NOT_CONFIGURED, 503 BUSY, 503 PROVIDER_UNAVAILABLE"},
    {.method = API_POST,
     .path = "/login/proxy",
     .role = API_OPEN,
     .run = proxy_run,
     .answer = API_ONE,
     .shape = &api_login_shape,
     .tag = "Login",
     .summary = "Log in as the user that a trusted proxy names in its headers",
     .refusals = "401 NO_PROXY, 401 SSO_REFUSED, 403 NO_ROLE, 404 NOT_CONFIGURED"},
    {0},
};
