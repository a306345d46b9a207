/* SPDX-License-Identifier: Apache-2.0 */
#include "node/tenants/scan_serve.h"

#include "node/admin/api_parts.h"
#include "node/admin/serve.h"
#include "node/tenants/logins.h"
#include "node/tenants/scan.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { SERVED_SCAN_IDLE_MS = 15000, SERVED_SCAN_POLL_MS = 100 };

/* A served scan is a call, so that the node ends it when it stops. The call's body is the request. */
struct served_scan {
    struct tenant_scan scan;
    uint64_t until_ms;
};

static void served_scan_free(void *state)
{
    tenant_scan_fini(&((struct served_scan *)state)->scan);
    free(state);
}

static json_t *scan_answer_new(const struct tenant_scan *s)
{
    const struct settings *node = node_settings(s->call->env->conf.node);
    json_t *listeners = json_array();
    for (uint32_t i = 0; i < node->listeners_n; i++)
        if (listener_has_other_logins(&node->listeners[i], s->tenant))
            json_push(listeners, json_of_str(node->listeners[i].listener));
    return json_pack("{sO* sb sb sI sI so}", "row",
                     json_object_getn(s->rows, (const char *)s->tenant.p, s->tenant.n), "has_copies",
                     s->has_copies, "is_unsettled", s->is_unsettled, "partitions",
                     (json_int_t)s->leads.partitions, "partitions_led", (json_int_t)s->partitions_led,
                     "other_logins", listeners);
}

static bool served_scan_step(struct api_call *c)
{
    struct served_scan *s = c->state;
    if (mono_ms() >= s->until_ms)
        return false;
    if (tenant_scan_step(&s->scan))
        return true;
    if (!c->status)
        api_reply(c, 200, scan_answer_new(&s->scan));
    c->step_pause_ms = SERVED_SCAN_POLL_MS;
    return true;
}

static void served_scan_run(struct api_call *c)
{
    struct served_scan *s = c->state = mem_zalloc(sizeof *s);
    tenant_scan_init(&s->scan, c, json_bool(c->body, "deletes", false) ? SCAN_DELETE : SCAN_DRY_RUN,
                     json_bytes(c->body, "tenant"));
    c->state_free = served_scan_free;
    c->step = served_scan_step;
}

static void on_served_scan_end(struct api_call *c, void *unused)
{
    (void)unused;
    api_call_free(c);
}

static struct api_call *served_scan_get(struct api *api, json_t *request)
{
    static const struct api_route route = {.scope = API_HERE, .run = served_scan_run};
    list_each (l, &api->calls) {
        struct api_call *c = container_of(l, struct api_call, link);
        if (c->route == &route && json_equal(c->body, request))
            return c;
    }
    struct api_call *c = api_call_new(api, &route);
    c->body = json_incref(request);
    api_call_run(c, on_served_scan_end, NULL);
    return c;
}

static void scan_answer_send(const struct peer_request *r, int status, json_t *answer)
{
    size_t n;
    char *text = serve_answer_write(status, answer, &n);
    r->done(r->arg, bytes_of(text, n));
    free(text);
}

bool tenant_scan_serve(struct admin_env *env, const struct peer_request *r)
{
    json_t *request = json_object_get(r->json, "tenant_scan");
    if (!json_bytes(request, "tenant").n || !env->api)
        return false;
    if (json_bool(request, "is_probe", false)) {
        scan_answer_send(r, 200, NULL);
        return true;
    }
    const struct api_call *c = served_scan_get(env->api, request);
    ((struct served_scan *)c->state)->until_ms = c->status ? 0 : mono_ms() + SERVED_SCAN_IDLE_MS;
    scan_answer_send(r, c->status ? c->status : 202, c->answer);
    return true;
}
