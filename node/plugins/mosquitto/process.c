/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/mosquitto/process.h"
#include "node/plugins/mosquitto/process_i.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

/* Responses are batched, unless the plugin is slow: then each is flushed before the next request runs. A
 * single slow callback among many does not count, since another process may have had the CPU; a very slow one
 * does. */
enum { SLOW_US = 1000, VERY_SLOW_US = 100000, SLOW_STEP = 64, SLOW_FROM = 2 * SLOW_STEP, SLOW_MAX = 4096 };
static int slowness;
static uint64_t now_us; /* when the last request completed */

static struct buffer ins[CHANNELS_MAX]; /* received bytes, by channel */

/* ---- the watchdog ----------------------------------------------------------------------------------- */

/* A callback hangs if the watchdog finds it still running at WATCHDOG_CHECKS_MAX checks in a row. The checks
 * are one request timeout apart. */
enum { WATCHDOG_CHECKS_MAX = 3, WATCHDOG_IDLE_MS = 1000 };
static uint64_t steps; /* atomic: odd while a callback runs */
/* atomic: interval of the checks; 0 while loading and unloading, which the node times itself. */
static int watchdog_ms;

/* Marks the entry into a callback, or the return from it. */
static void step(void)
{
    __atomic_store_n(&steps, steps + 1, __ATOMIC_RELAXED);
}

/* The watchdog thread. It also ends the process if the node exits while a callback hangs. */
static void *watchdog_run(void *arg)
{
    struct pollfd p = {.fd = PLUGIN_PROCESS_FD, .events = POLLRDHUP};
    uint64_t before = 0;
    for (int same = 0; same < WATCHDOG_CHECKS_MAX;) {
        int wait_ms = __atomic_load_n(&watchdog_ms, __ATOMIC_RELAXED);
        int ready = poll(&p, 1, wait_ms ? wait_ms : WATCHDOG_IDLE_MS);
        if (ready > 0)
            _exit(0);
        uint64_t now = __atomic_load_n(&steps, __ATOMIC_RELAXED);
        same = ready == 0 && wait_ms && now % 2 && now == before ? same + 1 : 0;
        before = now;
    }
    output_failure("it hangs, and was ended");
    _exit(1);
    return arg;
}

/* The node takes the first registration for the end of the start, so it must be complete. */
static bool is_loaded;

void registration_send(void)
{
    if (!is_loaded)
        return;
    struct buffer *b = output_begin();
    size_t begin = plugin_frame_begin(b, PLUGIN_FRAME_REGISTER);
    uint32_t events = callbacks_events();
    events |= events >> MOSQ_EVT_ACL_CHECK & 1 ? PLUGIN_BIT(PLUGIN_EVT_READ) : 0;
    plugin_put(b, (uint64_t)callbacks_refused() << 32 | events);
    plugin_put(b, (uint64_t)plugin.version);
    plugin_put_bytes(b, bytes_str(plugin_name()));
    plugin_put_bytes(b, bytes_str(plugin_release()));
    plugin_put(b, 0);                       /* hooks */
    plugin_put_bytes(b, bytes_of(NULL, 0)); /* all topics */
    plugin_frame_end(b, begin);
    output_end();
}

/* ---- frames ---------------------------------------------------------------------------------------- */

static struct mosquitto_opt *options_take(struct cursor *c, int *n)
{
    uint64_t count = 0;
    struct bytes key, value;
    plugin_get(c, &count);
    struct mosquitto_opt *o = mem_zalloc((count + 1) * sizeof *o);
    for (*n = 0; (uint64_t)*n < count && plugin_get_bytes(c, &key) && plugin_get_bytes(c, &value); ++*n)
        o[*n] = (struct mosquitto_opt){text_of(key), text_of(value)};
    return o;
}

static void on_load(struct bytes body)
{
    struct cursor c = cursor_of(body);
    struct bytes path;
    uint64_t timeout_ms = 0, allows_special_chars = 0, wants_certificates = 0;
    plugin_get_bytes(&c, &path);
    plugin.options = options_take(&c, &plugin.options_n);
    plugin_get(&c, &timeout_ms);
    plugin_get(&c, &allows_special_chars);
    plugin_get(&c, &wants_certificates);
    plugin.allows_special_chars = allows_special_chars;
    plugin.wants_certificates = wants_certificates;
    char *file = text_of(path);
    const char *error = plugin_load(file);
    free(file);
    struct buffer *b = output_begin();
    size_t begin = plugin_frame_begin(b, error ? PLUGIN_FRAME_FAILED : PLUGIN_FRAME_LOADED);
    plugin_put_bytes(b, bytes_str(error ? error : ""));
    plugin_frame_end(b, begin);
    output_end();
    is_loaded = !error;
    registration_send();
    output_flush();
    if (error)
        _exit(1);
    __atomic_store_n(&watchdog_ms, (int)timeout_ms, __ATOMIC_RELAXED);
}

static void on_reload(struct bytes body)
{
    struct cursor c = cursor_of(body);
    int n;
    struct mosquitto_opt *options = options_take(&c, &n);
    const char *error = plugin_reload(options, n);
    if (error) {
        output_failure(error);
        _exit(1);
    }
    reload_emit();
}

static void slowness_update(void)
{
    uint64_t before_us = now_us, took_us = (now_us = clock_us(CLOCK_MONOTONIC)) - before_us;
    if (took_us > VERY_SLOW_US)
        slowness = SLOW_MAX;
    else if (took_us > SLOW_US && slowness < SLOW_MAX)
        slowness += SLOW_STEP;
    else if (slowness)
        slowness--;
}

static void request_take(struct bytes body, bool needs_response)
{
    struct cursor c = cursor_of(body);
    struct plugin_request q = {0};
    if (!plugin_get_request(&c, &q))
        _exit(2);
    if (slowness > SLOW_FROM)
        output_flush();
    int channel =
        /* The output of an event goes to the primary channel: a shard reads its own only while it waits for
         * a response. */
        needs_response ? 0 : output_channel_set(0);
    request_run(&q, needs_response);
    if (channel)
        output_channel_set(channel);
    slowness_update();
}

static void on_request(struct bytes body)
{
    request_take(body, true);
}

static void on_event(struct bytes body)
{
    request_take(body, false);
}

static void on_replay(struct bytes body)
{
    is_replayed = true;
    request_take(body, true);
    is_replayed = false;
}

static void on_stop(struct bytes body)
{
    (void)body;
    __atomic_store_n(&watchdog_ms, 0, __ATOMIC_RELAXED);
    plugin_unload();
    output_flush();
    fflush(NULL);
    _exit(0);
}

static void on_frame(void *ctx, enum plugin_frame kind, struct bytes body)
{
    static const struct plugin_handlers handlers = {{
        [PLUGIN_FRAME_LOAD] = on_load,
        [PLUGIN_FRAME_REQUEST] = on_request,
        [PLUGIN_FRAME_EVENT] = on_event,
        [PLUGIN_FRAME_REPLAY] = on_replay,
        [PLUGIN_FRAME_RELOAD] = on_reload,
        [PLUGIN_FRAME_STOP] = on_stop,
    }};
    (void)ctx;
    step();
    if (!plugin_frame_handle(&handlers, kind, body))
        _exit(2);
    step();
}

/* ---- the main loop ---------------------------------------------------------------------------------- */

/* Reads once from a channel. Returns false if the node has closed it. */
static bool in_read(int fd, struct buffer *in)
{
    const size_t room = plugin_read_room(in);
    ssize_t n = recv(fd, in->p + in->n, room, 0);
    in->n += n > 0 ? (size_t)n : 0;
    return n > 0 || (n < 0 && errno == EINTR);
}

static bool is_socket(int fd)
{
    return getsockname(fd, &(struct sockaddr){0}, &(socklen_t){sizeof(struct sockaddr)}) == 0;
}

static int channels_find(struct pollfd *v)
{
    int n = 0;
    for (; n < CHANNELS_MAX && is_socket(PLUGIN_PROCESS_FD + n); n++)
        v[n] = (struct pollfd){.fd = PLUGIN_PROCESS_FD + n, .events = POLLIN};
    return n;
}

int plugin_process_main(void)
{
    pthread_t watchdog;
    struct pollfd channels[CHANNELS_MAX];
    int channels_n = channels_find(channels);
    if (!channels_n) {
        fputs("covey plugin-host is run by the node, for each of its plugins.\n", stderr);
        return 2;
    }
    prctl(PR_SET_DUMPABLE, 0);
    setrlimit(RLIMIT_CORE, &(struct rlimit){0, 0});
    setvbuf(stdout, NULL, _IOLBF, 0);
    output_init();
    if (pthread_create(&watchdog, NULL, watchdog_run, NULL) != 0)
        return 2;
    for (;;) {
        step();
        int wait_ms = plugin.version ? tick_run() : -1;
        step();
        output_flush();
        int ready = poll(channels, (nfds_t)channels_n, wait_ms);
        for (int i = 0; ready > 0 && i < channels_n; i++) {
            if (!channels[i].revents)
                continue;
            if (!in_read(PLUGIN_PROCESS_FD + i, &ins[i]))
                return 0;
            output_channel_set(i);
            now_us = clock_us(CLOCK_MONOTONIC);
            if (!plugin_frames_take(&ins[i], on_frame, NULL))
                _exit(2);
            output_channel_set(0);
            output_flush();
        }
    }
}
