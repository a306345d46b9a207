/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/transport_ws.h"

#include "node/io/own_name.h"
#include "node/io/ws_frame.h"
#include "node/io/ws_upgrade.h"
#include "proto/mqtt/packet.h"
#include "proto/base/check.h"

#include <stdlib.h>

enum {
    OWN_BYTES_MAX = 1024, /* pongs beyond this wait for nobody: a ping flood is not answered in full */
    CLOSE_NORMAL = 1000,  /* RFC 6455 7.4.1 */
    CLOSE_PROTOCOL_ERROR = 1002,
    CLOSE_UNSUPPORTED_DATA = 1003,
    CLOSE_TOO_BIG = 1009,
};

struct ws {
    struct transport t;
    const struct io_ws_conf *conf;
    uint8_t *head;      /* of the request, while it is not whole */
    uint8_t *own;       /* response, pongs, close frame: what waits to be sent at the next frame's boundary */
    uint8_t *control;   /* payload of a control frame that is not whole */
    struct ws_frame in; /* the frame that is coming in */
    uint64_t in_n;      /* of its payload that has come */
    uint64_t out_left;  /* of the payload of the frame that is going out */
    uint16_t head_n;
    uint16_t own_n;
    uint16_t own_off;
    uint8_t control_n;
    struct ws_head head_in; /* of the next frame, while it is not whole */
    uint8_t out_header[WS_FRAME_HEAD_OUT_MAX];
    uint8_t out_header_n;
    uint8_t out_header_off;
    bool in_frame;   /* the header has been seen, payload is missing */
    bool in_message; /* a fragment has come whose message goes on */
    bool close_sent; /* or queued */
    uint8_t fault;   /* enum transport_fault, to be told when what came before is read */
    bool is_ended;   /* the peer has sent its close frame */
};

static struct ws *ws_of(struct transport *t)
{
    return container_of(t, struct ws, t);
}

/* ---- what the filter itself has to say ------------------------------------------------------------- */

static bool is_between_frames(const struct ws *ws)
{
    return ws->out_left == 0 && ws->out_header_off == ws->out_header_n;
}

static void own_update(struct ws *ws)
{
    ws->t.wants_write = ws->own_n > 0 && is_between_frames(ws);
}

/* Appends: what is there may have been offered to the filter below already, and must not change. */
static void own_push(struct ws *ws, const uint8_t *p, size_t n)
{
    uint8_t *own = realloc(ws->own, ws->own_n + n);

    if (!own)
        return;
    memcpy(own + ws->own_n, p, n);
    ws->own = own;
    ws->own_n = (uint16_t)(ws->own_n + n);
    own_update(ws);
}

static void own_push_frame(struct ws *ws, enum ws_opcode opcode, const uint8_t *p, size_t n)
{
    uint8_t frame[WS_FRAME_HEAD_OUT_MAX + WS_CONTROL_MAX];
    size_t header_n = ws_head_put(frame, opcode, n);

    if (n)
        memcpy(frame + header_n, p, n);
    own_push(ws, frame, header_n + n);
}

static void own_push_close(struct ws *ws, uint16_t code)
{
    uint8_t payload[2];

    if (ws->close_sent)
        return;
    be16_put(payload, code);
    own_push_frame(ws, WS_CLOSE, payload, code ? 2 : 0);
    ws->close_sent = true;
}

/* 0: all is sent; or a code of transport.h. */
static ssize_t own_flush(struct ws *ws, struct transport_env *env)
{
    while (ws->own_n && is_between_frames(ws)) {
        struct iovec iov = {ws->own + ws->own_off, (size_t)ws->own_n - ws->own_off};
        ssize_t r = transport_send(ws->t.below, ws->t.fd, env, &iov, 1);
        if (r < 0)
            return r;
        ws->own_off = (uint16_t)(ws->own_off + r);
        if (ws->own_off < ws->own_n)
            return TRANSPORT_AGAIN;
        free(ws->own);
        ws->own = NULL;
        ws->own_n = ws->own_off = 0;
    }
    own_update(ws);
    return 0;
}

/* ---- frames in ------------------------------------------------------------------------------------- */

static uint16_t close_code(enum transport_fault f)
{
    switch (f) {
    case TRANSPORT_FAULT_WS_TEXT:
        return CLOSE_UNSUPPORTED_DATA;
    case TRANSPORT_FAULT_WS_TOO_BIG:
        return CLOSE_TOO_BIG;
    default:
        return CLOSE_PROTOCOL_ERROR;
    }
}

static void fail(struct ws *ws, enum transport_fault f)
{
    ws->fault = (uint8_t)f;
    own_push_close(ws, close_code(f));
}

/* Whether a good frame fits here, RFC 6455 5.4. */
static enum transport_fault frame_judge(const struct ws *ws)
{
    if (ws_is_control(ws->in.opcode))
        return TRANSPORT_FAULT_NONE;
    if (ws->in_message != (ws->in.opcode == WS_CONTINUATION))
        return TRANSPORT_FAULT_WS_PROTOCOL;
    if (ws->in.opcode == WS_TEXT) /* [MQTT-6.0.0-1] */
        return TRANSPORT_FAULT_WS_TEXT;
    return ws->in.payload_n > ws->conf->frame_bytes_max ? TRANSPORT_FAULT_WS_TOO_BIG : TRANSPORT_FAULT_NONE;
}

static bool is_close_code(uint16_t code)
{
    return (code >= 1000 && code <= 1014 && code != 1004 && code != 1005 && code != 1006) ||
           (code >= 3000 && code <= 4999);
}

static void on_close(struct ws *ws)
{
    uint16_t code = ws->control_n >= 2 ? be16_get(ws->control) : 0;

    if (ws->control_n == 1 || (ws->control_n >= 2 && !is_close_code(code))) {
        fail(ws, TRANSPORT_FAULT_WS_PROTOCOL);
        return;
    }
    own_push_close(ws, code);
    ws->is_ended = true;
}

static void on_control(struct ws *ws)
{
    if (ws->in.opcode == WS_CLOSE)
        on_close(ws);
    else if (ws->in.opcode == WS_PING && !ws->close_sent && ws->own_n < OWN_BYTES_MAX)
        own_push_frame(ws, WS_PONG, ws->control, ws->control_n);
    free(ws->control);
    ws->control = NULL;
    ws->control_n = 0;
}

static bool control_push(struct ws *ws, const uint8_t *p, size_t n)
{
    if (!ws->control && !(ws->control = malloc(WS_CONTROL_MAX)))
        return false;
    CHECK(ws->control_n + n <= WS_CONTROL_MAX);
    ws_unmask(ws->control + ws->control_n, p, n, ws->in.mask, ws->in_n);
    ws->control_n = (uint8_t)(ws->control_n + n);
    return true;
}

/* How many of the n bytes at p belong to a header. */
static size_t header_take(struct ws *ws, const uint8_t *p, size_t n)
{
    size_t taken = n;
    enum transport_fault fault = TRANSPORT_FAULT_WS_PROTOCOL;

    switch (ws_head_take(&ws->head_in, p, n, &taken, &ws->in)) {
    case WS_HEAD_MORE:
        return taken;
    case WS_HEAD_WHOLE:
        fault = frame_judge(ws);
        break;
    case WS_HEAD_BAD:
        break;
    }
    ws->in_frame = fault == TRANSPORT_FAULT_NONE;
    ws->in_n = 0;
    if (!ws->in_frame)
        fail(ws, fault);
    return taken;
}

static void frame_end(struct ws *ws)
{
    ws->in_frame = false;
    if (ws_is_control(ws->in.opcode))
        on_control(ws);
    else
        ws->in_message = !ws->in.is_last;
}

/* Takes the frames out of the n bytes at buf and leaves their payload there; how much that is. */
static size_t frames_decode(struct ws *ws, uint8_t *buf, size_t n)
{
    size_t at = 0, out = 0;

    while (at < n && !ws->fault && !ws->is_ended) {
        uint64_t left;
        if (!ws->in_frame)
            at += header_take(ws, buf + at, n - at);
        if (!ws->in_frame)
            continue;
        left = ws->in.payload_n - ws->in_n;
        size_t part = n - at < left ? n - at : (size_t)left;
        if (!ws_is_control(ws->in.opcode)) {
            ws_unmask(buf + out, buf + at, part, ws->in.mask, ws->in_n);
            out += part;
        } else if (!control_push(ws, buf + at, part)) {
            fail(ws, TRANSPORT_FAULT_WS_PROTOCOL);
        }
        at += part;
        ws->in_n += part;
        if (ws->in_n == ws->in.payload_n)
            frame_end(ws);
    }
    return out;
}

/* ---- the upgrade ----------------------------------------------------------------------------------- */

static bool head_push(struct ws *ws, const uint8_t *p, size_t n)
{
    uint8_t *head = realloc(ws->head, ws->head_n + n);

    if (!head)
        return false;
    memcpy(head + ws->head_n, p, n);
    ws->head = head;
    ws->head_n = (uint16_t)(ws->head_n + n);
    return true;
}

static void upgrade_fail(struct ws *ws, enum transport_fault f, const uint8_t *response, size_t n)
{
    ws->fault = (uint8_t)f;
    if (n)
        own_push(ws, response, n);
}

/* n more bytes of the request; how many of them were the head's: n when it is not whole yet. */
static size_t upgrade_feed(struct ws *ws, const uint8_t *p, size_t n)
{
    uint8_t response[WS_RESPONSE_MAX], ip[16];
    size_t had = ws->head_n, response_n = 0, end;
    size_t take = n < WS_HEAD_MAX - had ? n : WS_HEAD_MAX - had;
    enum transport_fault fault;
    bool is_relayed;

    if (had == 0 && !(p[0] >= 'A' && p[0] <= 'Z')) {
        upgrade_fail(ws, TRANSPORT_FAULT_WS_NOT_HTTP, NULL, 0);
        return n;
    }
    if (!head_push(ws, p, take)) {
        upgrade_fail(ws, TRANSPORT_FAULT_WS_REQUEST, NULL, 0);
        return n;
    }
    end = ws_upgrade_end(ws->head, ws->head_n);
    if (end == 0) {
        if (ws->head_n == WS_HEAD_MAX)
            upgrade_fail(ws, TRANSPORT_FAULT_WS_REQUEST, response, ws_upgrade_too_long(response));
        return n;
    }
    own_address(ip, ws->t.fd);
    fault = ws_upgrade(ws->conf, ip, ws->head, end, response, &response_n, &is_relayed);
    ws->t.is_relayed = is_relayed;
    free(ws->head);
    ws->head = NULL;
    ws->head_n = 0;
    if (fault != TRANSPORT_FAULT_NONE) {
        upgrade_fail(ws, fault, response, response_n);
        return n;
    }
    own_push(ws, response, response_n);
    ws->t.is_open = true;
    return end - had;
}

/* ---- the filter ------------------------------------------------------------------------------------ */

/* What is to be told when there are no more bytes to be read. */
static ssize_t ending(struct ws *ws, struct transport_env *env)
{
    if (ws->fault) {
        env->fault = (enum transport_fault)ws->fault;
        env->fault_text = ws->fault == TRANSPORT_FAULT_WS_ORIGIN ? "see websocket.allowed_origins" : NULL;
        return TRANSPORT_FAULT;
    }
    return ws->is_ended ? TRANSPORT_EOF : TRANSPORT_AGAIN;
}

static ssize_t ws_recv(struct transport *t, struct transport_env *env, uint8_t *buf, size_t cap)
{
    struct ws *ws = ws_of(t);
    size_t at = 0, out = 0;
    ssize_t n;

    t->has_input = false;
    if (ws->fault || ws->is_ended)
        return ending(ws, env);
    n = transport_recv(t->below, t->fd, env, buf, cap);
    if (n <= 0)
        return n == TRANSPORT_EOF ? TRANSPORT_LOST : n;
    if (!t->is_open) {
        at = upgrade_feed(ws, buf, (size_t)n);
        if (at < (size_t)n)
            memmove(buf, buf + at, (size_t)n - at);
    }
    if ((size_t)n > at)
        out = frames_decode(ws, buf, (size_t)n - at);
    if (out == 0)
        return ending(ws, env);
    t->has_input = ws->fault || ws->is_ended;
    return (ssize_t)out;
}

/* How long the packet is with which iov begins; all that is offered if that cannot be told. */
static uint64_t packet_bytes(const struct iovec *iov, int n, uint64_t all)
{
    uint8_t head[5]; /* the longest fixed header */
    size_t head_n = 0;
    struct frame f;

    for (int i = 0; i < n; i++)
        for (size_t k = 0; k < iov[i].iov_len && head_n < sizeof head; k++)
            head[head_n++] = ((const uint8_t *)iov[i].iov_base)[k];
    return frame_peek(head, head_n, &f) == FRAME_OK ? (uint64_t)f.header_n + f.body_n : all;
}

/* Begins a frame for all that is offered, or for the first packet of it. */
static void frame_out_begin(struct ws *ws, const struct iovec *iov, int n)
{
    uint64_t all = 0;

    for (int i = 0; i < n; i++)
        all += iov[i].iov_len;
    if (ws->conf->is_frame_a_packet)
        all = packet_bytes(iov, n, all);
    ws->out_header_off = 0;
    ws->out_header_n = (uint8_t)ws_head_put(ws->out_header, WS_BINARY, all);
    ws->out_left = all;
}

enum { IOV_BELOW_MAX = 64 };

/* The rest of the header, and of iov what belongs to this frame. */
static int frame_out_iov(struct ws *ws, const struct iovec *iov, int n, struct iovec *below)
{
    uint64_t left = ws->out_left;
    int k = 0;

    if (ws->out_header_off < ws->out_header_n)
        below[k++] = (struct iovec){ws->out_header + ws->out_header_off,
                                    (size_t)ws->out_header_n - ws->out_header_off};
    for (int i = 0; i < n && k < IOV_BELOW_MAX && left > 0; i++) {
        size_t len = iov[i].iov_len < left ? iov[i].iov_len : (size_t)left;
        below[k++] = (struct iovec){iov[i].iov_base, len};
        left -= len;
    }
    return k;
}

/* How many bytes of iov have gone, of the frame under way or a new one; never 0. */
static ssize_t frame_send(struct ws *ws, struct transport_env *env, const struct iovec *iov, int n)
{
    struct iovec below[IOV_BELOW_MAX];
    size_t header_left;
    ssize_t r;

    if (is_between_frames(ws)) {
        if (ws->close_sent)
            return TRANSPORT_LOST;
        frame_out_begin(ws, iov, n);
    }
    n = frame_out_iov(ws, iov, n, below);
    r = transport_send(ws->t.below, ws->t.fd, env, below, n);
    if (r < 0)
        return r;
    header_left = (size_t)ws->out_header_n - ws->out_header_off;
    if ((size_t)r < header_left) {
        ws->out_header_off = (uint8_t)(ws->out_header_off + r);
        return TRANSPORT_AGAIN;
    }
    ws->out_header_off = ws->out_header_n;
    r -= (ssize_t)header_left;
    ws->out_left -= (uint64_t)r;
    own_update(ws);
    return r > 0 ? r : TRANSPORT_AGAIN;
}

static ssize_t ws_send(struct transport *t, struct transport_env *env, const struct iovec *iov, int n)
{
    struct ws *ws = ws_of(t);
    struct iovec rest[IOV_BELOW_MAX];
    ssize_t sent, r = own_flush(ws, env);
    int k;

    if (r < 0)
        return r;
    if (n == 0)
        return transport_send(t->below, t->fd, env, NULL, 0);
    sent = r = frame_send(ws, env, iov, n);
    /* Only where each packet has its own frame is there more than one. */
    while (r > 0 && is_between_frames(ws) &&
           (k = transport_iov_behind(rest, IOV_BELOW_MAX, iov, n, (size_t)sent)) > 0) {
        if (ws->conf->is_frame_a_packet && !packet_bytes(rest, k, 0))
            break; /* the offer ends within a fixed header */
        r = frame_send(ws, env, rest, k);
        sent += r > 0 ? r : 0;
    }
    return sent;
}

static ssize_t ws_shutdown(struct transport *t, struct transport_env *env)
{
    struct ws *ws = ws_of(t);

    /* In the middle of a frame there is no place for another. */
    if (!is_between_frames(ws))
        return 0;
    if (t->is_open)
        own_push_close(ws, CLOSE_NORMAL);
    return own_flush(ws, env);
}

static void ws_free(struct transport *t, struct transport_env *env)
{
    struct ws *ws = ws_of(t);

    (void)env;
    free(ws->control);
    free(ws->head);
    free(ws->own);
    free(ws);
}

struct transport *transport_ws_new(const struct io_ws_conf *conf, int fd, struct transport *below)
{
    static const struct transport_ops ops = {"ws", ws_recv, ws_send, ws_shutdown, ws_free, NULL, NULL};
    struct ws *ws = calloc(1, sizeof *ws);

    if (!ws)
        return NULL;
    ws->t = (struct transport){.ops = &ops, .below = below, .fd = fd};
    ws->conf = conf;
    return &ws->t;
}
