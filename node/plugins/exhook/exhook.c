/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/exhook/exhook.h"

#include "node/plugins/exhook/exhook_i.h"
#include "node/plugins/exhook/fields.h"
#include "node/plugins/exhook/pipe.h"
#include "node/plugins/exhook/requests.h"
#include "node/plugins/exhook/registry.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "sdk/covey_plugin.h"

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

enum { START_MS = 9000, RECONNECT_MS = 200, WARN_INTERVAL_MS = 1000, END_MS = 2000 };

static struct grpc *server;
static struct stream_conf to;
static uint32_t timeout_ms = 5000;
static unsigned version = 2; /* the version of the gRPC service: emqx.exhook.v2 or v3 */
static bool is_loaded, is_ended;

/* ---- the server ------------------------------------------------------------------------------------ */

void server_call(const char *method, struct bytes message,
                 void (*done)(void *arg, const struct grpc_reply *r), void *arg)
{
    char path[96];
    snprintf(path, sizeof path, "/emqx.exhook.v%u.HookProvider/%s", version, method);
    grpc_call(server, path, message, done, arg);
}

void server_warn(const char *method, const char *error)
{
    static uint64_t next_ms;
    uint64_t now = mono_ms();
    if (now < next_ms)
        return;
    next_ms = now + WARN_INTERVAL_MS;
    pipe_log(MOSQ_LOG_WARNING, "%s: %s", method, error);
}

/* Reports a fatal error to the node and exits. The supervisor starts a new process. */
static void fail(const char *error)
{
    size_t begin = plugin_frame_begin(&pipe_out, PLUGIN_FRAME_FAILED);
    plugin_put_bytes(&pipe_out, bytes_str(error));
    plugin_frame_end(&pipe_out, begin);
    pipe_flush();
    _exit(1);
}

/* ---- registration of hooks -------------------------------------------------------------------------- */

static void on_hook(const char *name, char *const *topics, size_t n)
{
    if (!registry_add(name, topics, n))
        pipe_log(MOSQ_LOG_WARNING, "there is no hook %s", name);
}

static void registration_send(void)
{
    char release[8];
    size_t begin = plugin_frame_begin(&pipe_out, PLUGIN_FRAME_REGISTER);
    snprintf(release, sizeof release, "v%u", version);
    plugin_put(&pipe_out, registry_events());
    plugin_put(&pipe_out, version);
    plugin_put_bytes(&pipe_out, bytes_str("ExHook"));
    plugin_put_bytes(&pipe_out, bytes_str(release));
    plugin_put(&pipe_out, registry_hooks());
    plugin_put_bytes(&pipe_out, registry_topics());
    plugin_frame_end(&pipe_out, begin);
}

static void on_provider_loaded(void *arg, const struct grpc_reply *r);

static void provider_load(void)
{
    server_call("OnProviderLoaded", request_loaded(), on_provider_loaded, NULL);
}

static void on_provider_loaded(void *arg, const struct grpc_reply *r)
{
    char error[300];
    (void)arg;
    if (r->status == GRPC_UNIMPLEMENTED && version == 2) {
        version = 3;
        provider_load();
        return;
    }
    registry_reset();
    if (r->status != GRPC_OK || !loaded_read(r->message, on_hook)) {
        snprintf(error, sizeof error, "OnProviderLoaded: %s",
                 r->status == GRPC_OK ? "its answer is not understood" : r->text);
        fail(error);
    }
    is_loaded = true;
    registration_send();
}

/* ---- frames ---------------------------------------------------------------------------------------- */

static void option_take(const char *key, const char *value)
{
    const struct {
        const char *key;
        const char **to;
    } texts[] = {{"cacertfile", &to.ca_file}, {"certfile", &to.cert_file},
                 {"keyfile", &to.key_file},   {"server_name_indication", &to.server_name},
                 {"node", &requester.node},   {"cluster", &requester.cluster}};
    for (size_t i = 0; i < array_len(texts); i++)
        if (strcmp(key, texts[i].key) == 0)
            *texts[i].to = mem_text(value);
    if (strcmp(key, "request_timeout_ms") == 0)
        timeout_ms = (uint32_t)strtoul(value, NULL, 10);
    if (strcmp(key, "verify") == 0)
        to.is_unverified = strcmp(value, "verify_none") == 0;
}

static char *text_of(struct bytes b)
{
    return mem_dup(b.p, b.p ? b.n : 0);
}

static void on_load(struct bytes body)
{
    struct cursor c = cursor_of(body);
    char error[300];
    uint64_t n = 0;
    struct bytes url, key, value;
    plugin_get_bytes(&c, &url);
    plugin_get(&c, &n);
    for (; n && plugin_get_bytes(&c, &key) && plugin_get_bytes(&c, &value); n--) {
        char *k = text_of(key), *v = text_of(value);
        option_take(k, v);
        free(k);
        free(v);
    }
    char *text = text_of(url);
    CHECK(exhook_url_parse(text, &to.url) == NULL); /* the configuration was validated */
    free(text);
    server = grpc_new(&to, timeout_ms);
    if (!grpc_connect(server, mono_ms() + START_MS, error, sizeof error))
        fail(error);
    provider_load();
}

static void on_unloaded(void *arg, const struct grpc_reply *r)
{
    (void)arg, (void)r;
    is_ended = true;
}

static void on_reload(struct bytes body)
{
    (void)body;
    provider_load();
}

static void on_stop(struct bytes body)
{
    (void)body;
    server_call("OnProviderUnloaded", request_unloaded(), on_unloaded, NULL);
}

static struct plugin_handlers handlers = {{
    [PLUGIN_FRAME_LOAD] = on_load,
    [PLUGIN_FRAME_REQUEST] = verdict_request_add,
    [PLUGIN_FRAME_EVENT] = event_enqueue,
    [PLUGIN_FRAME_RELOAD] = on_reload,
    [PLUGIN_FRAME_STOP] = on_stop,
}};

/* ---- the main loop ---------------------------------------------------------------------------------- */

/* Reconnects, and loads the provider again, since a restarted server may want other hooks. Requests wait
 * meanwhile. If the server stays away for longer than the request timeout, the process exits and the failure
 * policy applies. */
static void reconnect(void)
{
    char error[300];
    uint64_t until = mono_ms() + (timeout_ms < START_MS ? timeout_ms : START_MS);
    while (!grpc_connect(server, until, error, sizeof error)) {
        if (mono_ms() + RECONNECT_MS >= until)
            fail(error);
        poll(&(struct pollfd){.fd = PIPE_FD, .events = POLLRDHUP}, 1, RECONNECT_MS);
    }
    provider_load();
}

static int wait_ms(void)
{
    uint64_t now = mono_ms(), due = server ? grpc_due_ms(server) : UINT64_MAX;
    return due == UINT64_MAX ? -1 : due > now ? (int)(due - now) : 0;
}

const char *exhook_build_error(void)
{
    return NULL;
}

int exhook_main(void)
{
    struct sockaddr none;
    if (getsockname(PIPE_FD, &none, &(socklen_t){sizeof none}) != 0) {
        fputs("covey exhook-host is run by the node, for each of its servers of hooks.\n", stderr);
        return 2;
    }
    prctl(PR_SET_DUMPABLE, 0);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    while (!is_ended) {
        while (server && !is_ended && !grpc_turn(server))
            reconnect();
        pipe_flush();
        if (is_ended)
            break;
        struct pollfd p[] = {
            {.fd = PIPE_FD, .events = POLLIN},
            {.fd = server ? grpc_fd(server) : -1, .events = server ? grpc_events(server) : 0}};
        if (poll(p, 2, wait_ms()) > 0 && p[0].revents && !pipe_read(&handlers))
            return 0;
    }
    return 0;
}
