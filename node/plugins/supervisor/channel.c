/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/supervisor/supervisor_i.h"

#include "node/core/shard.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "sdk/covey_plugin.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

/* The supervisor's side of the frame protocol (node/plugins/hooks/frame.h), and the capture of a plugin
 * process's stdout and stderr. */

enum { LINE_BYTES_MAX = 4096, PIPE_BYTES = 64 << 10 };

/* ---- frames to the plugin process ------------------------------------------------------------------- */

bool channel_write(struct channel *ch)
{
    while (ch->sent < ch->out.n) {
        ssize_t n = send(ch->fd, ch->out.p + ch->sent, ch->out.n - ch->sent, MSG_NOSIGNAL | MSG_DONTWAIT);
        if (n < 0 && errno != EINTR)
            return errno == EAGAIN;
        ch->sent += n > 0 ? (size_t)n : 0;
    }
    ch->sent = ch->out.n = 0;
    return true;
}

static void options_put(struct plugin *p)
{
    plugin_put(&p->primary.out, p->conf.options_n);
    for (size_t i = 0; i < p->conf.options_n; i++) {
        plugin_put_bytes(&p->primary.out, bytes_str(p->conf.options[i].key));
        plugin_put_bytes(&p->primary.out, bytes_str(p->conf.options[i].value));
    }
}

void load_put(struct plugin *p)
{
    size_t begin = plugin_frame_begin(&p->primary.out, PLUGIN_FRAME_LOAD);
    plugin_put_bytes(&p->primary.out, bytes_str(p->conf.file));
    options_put(p);
    plugin_put(&p->primary.out, p->conf.timeout_ms);
    plugin_put(&p->primary.out, p->conf.allows_special_chars);
    plugin_put(&p->primary.out, p->conf.wants_certificates);
    plugin_frame_end(&p->primary.out, begin);
}

void reload_put(struct plugin *p)
{
    size_t begin = plugin_frame_begin(&p->primary.out, PLUGIN_FRAME_RELOAD);
    options_put(p);
    plugin_frame_end(&p->primary.out, begin);
}

void stop_put(struct plugin *p)
{
    plugin_frame_end(&p->primary.out, plugin_frame_begin(&p->primary.out, PLUGIN_FRAME_STOP));
}

/* ---- frames from the plugin process ----------------------------------------------------------------- */

static void text_copy(char *to, size_t room, struct bytes from)
{
    snprintf(to, room, "%.*s", (int)from.n, (const char *)from.p);
}

void log_line_add(struct supervisor *sup, struct plugin *p, enum log_level level, struct bytes text)
{
    char shown[LOG_ESCAPED_MAX];
    text_copy(p->lines[p->lines_n++ % PLUGIN_LOG_LINES], sizeof p->lines[0], text);
    LOG(sup->conf.log, level, "plugin says name=%s text=\"%s\"", p->conf.name, log_escape(shown, text));
}

static void on_log(struct supervisor *sup, struct plugin *p, struct cursor *c)
{
    uint64_t level = 0;
    struct bytes text;
    if (!plugin_get(c, &level) || !plugin_get_bytes(c, &text))
        return;
    if (level == MOSQ_LOG_ERR && p->state == PLUGIN_STARTING && !p->warning[0])
        text_copy(p->warning, sizeof p->warning, text);
    log_line_add(sup, p,
                 level == MOSQ_LOG_ERR       ? LOG_ERROR
                 : level == MOSQ_LOG_WARNING ? LOG_WARNING
                 : level == MOSQ_LOG_NOTICE  ? LOG_NOTICE
                 : level == MOSQ_LOG_INFO    ? LOG_INFO
                                             : LOG_DEBUG,
                 text);
}

static void on_register(struct supervisor *sup, struct plugin *p, struct cursor *c)
{
    uint64_t bits = 0, interface = 0, hooks = 0;
    struct bytes title, release, topics;
    if (!plugin_get(c, &bits) || !plugin_get(c, &interface) || !plugin_get_bytes(c, &title) ||
        !plugin_get_bytes(c, &release) || !plugin_get(c, &hooks) || !plugin_get_bytes(c, &topics))
        return;
    free((void *)(uintptr_t)p->topics.p);
    p->topics = bytes_of(mem_dup(topics.p, topics.n), topics.n);
    p->hooks = (uint32_t)hooks;
    p->events = (uint32_t)bits;
    p->refused = (uint32_t)(bits >> 32);
    p->interface = (int)interface;
    text_copy(p->title, sizeof p->title, title);
    text_copy(p->release, sizeof p->release, release);
    /* A process that is about to be replaced says nothing about the configuration of the next one. */
    bool is_current = !p->should_restart && p->state != PLUGIN_STOPPING;
    if (is_current && (!p->has_last_events || p->last_events != p->events)) {
        p->has_last_events = true;
        p->last_events = p->events;
        state_events_save(sup, p);
    }
    if (p->state == PLUGIN_STARTING)
        plugin_state_set(sup, p, PLUGIN_RUNNING);
    chain_resume(sup, p);
    registration_publish(sup);
}

/* A message for one client is posted to every shard, since only the client's home shard knows it. Any other
 * message is published by shard 0. */
static void on_publish(struct supervisor *sup, struct cursor *c)
{
    struct plugin_message m;
    struct bytes client;
    if (!plugin_get_bytes(c, &client) || !plugin_get_message(c, &m))
        return;
    for (uint32_t i = 0; i < (client.n ? sup->conf.shards : 1); i++)
        mailbag_push(&sup->bags[i], UINT32_MAX,
                     &(struct mail){.kind = MAIL_CALL,
                                    .u.fn = plugin_publish,
                                    .drop = free,
                                    .arg = plugin_publication_new(&m, client)});
}

/* The will is posted to every shard, since only the client's home shard knows the client. */
static void on_will(struct supervisor *sup, struct cursor *c)
{
    struct plugin_message m;
    struct bytes client;
    uint64_t delay_s;
    if (!plugin_get_bytes(c, &client) || !plugin_get_message(c, &m) || !plugin_get(c, &delay_s))
        return;
    for (uint32_t i = 0; i < sup->conf.shards; i++) {
        struct plugin_publication *post = plugin_publication_new(&m, client);
        post->delay_s = (uint32_t)delay_s;
        mailbag_push(&sup->bags[i], UINT32_MAX,
                     &(struct mail){.kind = MAIL_CALL, .u.fn = plugin_will_set, .drop = free, .arg = post});
    }
}

static void on_kick(struct supervisor *sup, struct cursor *c)
{
    uint64_t how;
    struct bytes name;
    if (!plugin_get_bytes(c, &name) || !plugin_get(c, &how))
        return;
    for (uint32_t i = 0; i < sup->conf.shards; i++)
        mailbag_push(&sup->bags[i], UINT32_MAX,
                     &(struct mail){.kind = MAIL_CALL,
                                    .u.fn = plugin_kick,
                                    .drop = free,
                                    .arg = plugin_kick_new(name, how & 1, how >> 1 & 1)});
}

static void on_frame(struct supervisor *sup, struct plugin *p, struct channel *ch, enum plugin_frame kind,
                     struct bytes body)
{
    struct cursor c = cursor_of(body);
    struct plugin_response resp;
    struct bytes error;
    switch (kind) {
    case PLUGIN_FRAME_RESPONSE:
        if (plugin_get_response(&c, &resp))
            chain_on_response(sup, p, ch, &resp);
        break;
    case PLUGIN_FRAME_LOG:
        on_log(sup, p, &c);
        break;
    case PLUGIN_FRAME_REGISTER:
        on_register(sup, p, &c);
        break;
    case PLUGIN_FRAME_PUBLISH:
        on_publish(sup, &c);
        break;
    case PLUGIN_FRAME_KICK:
        on_kick(sup, &c);
        break;
    case PLUGIN_FRAME_WILL:
        on_will(sup, &c);
        break;
    case PLUGIN_FRAME_FAILED:
        p->has_reported_error = plugin_get_bytes(&c, &error);
        if (p->has_reported_error)
            text_copy(p->error, sizeof p->error, error);
        break;
    case PLUGIN_FRAME_LOADED: /* PLUGIN_FRAME_REGISTER follows */
    case PLUGIN_FRAME_LOAD:
    case PLUGIN_FRAME_REQUEST:
    case PLUGIN_FRAME_EVENT:
    case PLUGIN_FRAME_REPLAY:
    case PLUGIN_FRAME_RELOAD:
    case PLUGIN_FRAME_STOP:
        break;
    }
}

struct sender {
    struct supervisor *supervisor;
    struct plugin *plugin;
    struct channel *channel;
};

static void on_channel_frame(void *ctx, enum plugin_frame kind, struct bytes body)
{
    const struct sender *s = ctx;
    on_frame(s->supervisor, s->plugin, s->channel, kind, body);
}

bool channel_read(struct supervisor *sup, struct plugin *p, struct channel *ch)
{
    struct buffer *in = &ch->in;
    const size_t room = plugin_read_room(in);
    ssize_t got = recv(ch->fd, in->p + in->n, room, MSG_DONTWAIT);
    if (got <= 0)
        return got < 0 && (errno == EAGAIN || errno == EINTR);
    in->n += (size_t)got;
    if (!plugin_frames_take(in, on_channel_frame, &(struct sender){sup, p, ch}))
        return false;
    return (size_t)got < room || channel_read(sup, p, ch);
}

/* ---- stdout and stderr ------------------------------------------------------------------------------ */

static void line_end(struct supervisor *sup, struct plugin *p)
{
    if (p->partial_line.n)
        log_line_add(sup, p, LOG_INFO, bytes_of(p->partial_line.p, p->partial_line.n));
    p->partial_line.n = 0;
}

void output_read(struct supervisor *sup, struct plugin *p)
{
    uint8_t data[LINE_BYTES_MAX];
    ssize_t n = read(p->output, data, sizeof data);
    if (n == 0 || (n < 0 && errno != EAGAIN)) {
        close(p->output);
        p->output = -1;
    }
    for (ssize_t i = 0; i < n; i++) {
        if (data[i] != '\n')
            plugin_put_raw(&p->partial_line, bytes_of(&data[i], 1));
        if (data[i] == '\n' || p->partial_line.n == LINE_BYTES_MAX)
            line_end(sup, p);
    }
}

void output_drain(struct supervisor *sup, struct plugin *p)
{
    for (int left = PIPE_BYTES / LINE_BYTES_MAX; left && p->output >= 0; left--)
        output_read(sup, p);
    line_end(sup, p);
}
