/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/io/links.h"

#include "cluster/io/sockaddr.h"
#include "cluster/raft/io/channel.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdlib.h>
#include <unistd.h>

enum { TICK_MS = 200, SILENCE_MS = 5000, HANDSHAKE_MS = 2000, STRANGERS_MAX = 64, GREETING_BYTES = 16 };

/* A member's link, or an accepted channel whose member is not known yet. */
struct link {
    struct list in_links;
    struct links *links;
    struct link_target target; /* member 0: not known */
    struct channel *channel;   /* NULL: none */
    bool is_up;
    const char *last_reason;
};

struct links {
    struct links_conf conf;
    struct event *tick;
    struct list all;
    uint32_t strangers;
};

static struct link *link_at(struct list *at)
{
    return container_of(at, struct link, in_links);
}

static struct link *link_find(const struct links *l, uint64_t member)
{
    list_each (at, &l->all) {
        if (member && link_at(at)->target.member == member)
            return link_at(at);
    }
    return NULL;
}

static struct link *link_new(struct links *l, struct link_target target)
{
    struct link *link = mem_alloc(sizeof *link);
    *link = (struct link){.links = l, .target = target};
    list_init(&link->in_links);
    list_push(&l->all, &link->in_links);
    l->strangers += !target.member;
    return link;
}

static void link_up(struct link *link)
{
    link->is_up = true;
    link->links->conf.on_link(link->links->conf.ctx, link->target.member, true);
}

static void link_down(struct link *link, const char *reason)
{
    const struct links_conf *conf = &link->links->conf;
    char address[NET_ADDR_TEXT_N];
    if (link->channel && (link->is_up || reason != link->last_reason))
        LOG(conf->log, LOG_INFO, "raft link_down peer=%s reason=\"%s\"",
            net_addr_text(address, &link->target.address), reason);
    link->last_reason = reason;
    channel_free(link->channel);
    link->channel = NULL;
    if (link->is_up)
        conf->on_link(conf->ctx, link->target.member, false);
    link->is_up = false;
}

static void link_free(struct link *link, const char *reason)
{
    link_down(link, reason);
    link->links->strangers -= !link->target.member;
    list_del(&link->in_links);
    free(link);
}

/* ---- channels ---- */

static void on_open(void *ctx)
{
    struct link *link = ctx;
    uint8_t greeting[GREETING_BYTES];
    if (!link->target.member)
        return;
    be64_put(be64_put(greeting, link->links->conf.self), link->target.member);
    channel_send(link->channel, bytes_of(greeting, sizeof greeting), bytes_of(NULL, 0));
    link_up(link);
}

/* An accepted channel has named its member, and takes the place of that member's link. */
static bool on_greeting(struct link *link, struct bytes frame)
{
    struct links *l = link->links;
    struct link *old = frame.n == GREETING_BYTES ? link_find(l, be64_get(frame.p)) : NULL;
    if (!old || !old->target.address.port || be64_get(frame.p + 8) != l->conf.self)
        return false;
    link->target = old->target;
    l->strangers--;
    link_free(old, "the peer has dialled again");
    link_up(link);
    return true;
}

static bool on_frame(void *ctx, struct bytes frame)
{
    struct link *link = ctx;
    const struct links_conf *conf = &link->links->conf;
    return link->is_up ? conf->on_frame(conf->ctx, link->target.member, frame) : on_greeting(link, frame);
}

static void on_partial(void *ctx)
{
    const struct link *link = ctx;
    if (link->is_up)
        link->links->conf.on_partial(link->links->conf.ctx, link->target.member);
}

static void on_close(void *ctx, const char *reason)
{
    struct link *link = ctx;
    if (link->target.member)
        link_down(link, reason);
    else
        link_free(link, reason);
}

static struct channel_conf channel_conf_of(struct link *link)
{
    static const struct channel_owner owner = {on_open, on_frame, on_partial, on_close};
    const struct links_conf *conf = &link->links->conf;
    return (struct channel_conf){conf->base, conf->secret, &owner, link, conf->frame_bytes_max};
}

/* With too many open handshakes the oldest is closed: an honest one is short, and is hit last. */
void links_accept(struct links *l, int fd)
{
    list_each_safe (at, &l->all) {
        if (l->strangers == STRANGERS_MAX && !link_at(at)->target.member)
            link_free(link_at(at), "too many handshakes at once");
    }
    struct link_target stranger = {0};
    struct sockaddr_storage from;
    if (getpeername(fd, (struct sockaddr *)&from, &(socklen_t){sizeof from}) != 0 ||
        !sockaddr_read(&stranger.address, &from)) {
        close(fd);
        return;
    }
    struct link *link = link_new(l, stranger);
    struct channel_conf conf = channel_conf_of(link);
    link->channel = channel_accept(&conf, fd);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    struct links *l = arg;
    (void)fd;
    (void)what;
    list_each_safe (at, &l->all) {
        struct link *link = link_at(at);
        struct channel_conf conf = channel_conf_of(link);
        if (!link->channel && link->target.member > l->conf.self && link->target.address.port)
            link->channel = channel_dial(&conf, &link->target.address);
        else if (link->channel &&
                 mono_ms() - channel_heard_ms(link->channel) >= (link->is_up ? SILENCE_MS : HANDSHAKE_MS))
            on_close(link, "silent");
        else if (link->channel && channel_is_revoked(link->channel))
            on_close(link, "its secret has been removed");
    }
}

/* ---- the interface ---- */

struct links *links_new(const struct links_conf *conf)
{
    struct links *l = mem_zalloc(sizeof *l);
    l->conf = *conf;
    list_init(&l->all);
    l->tick = event_new(conf->base, -1, EV_PERSIST, on_tick, l);
    CHECK(l->tick);
    event_add(l->tick, &(struct timeval){.tv_usec = TICK_MS * 1000L});
    return l;
}

void links_free(struct links *l)
{
    if (!l)
        return;
    list_each_safe (at, &l->all) {
        link_free(link_at(at), "this node stops");
    }
    event_free(l->tick);
    free(l);
}

void links_set_members(struct links *l, const struct link_target *members, uint32_t n)
{
    list_each_safe (at, &l->all) {
        struct link *link = link_at(at);
        uint32_t i = 0;
        while (i < n && members[i].member != link->target.member)
            i++;
        if (i < n)
            link->target = members[i];
        else if (link->target.member)
            link_free(link, "no longer a member");
    }
    for (uint32_t i = 0; i < n; i++) {
        if (members[i].member != l->conf.self && !link_find(l, members[i].member))
            link_new(l, members[i]);
    }
}

void links_reset(struct links *l)
{
    list_each (at, &l->all) {
        if (link_at(at)->target.member)
            link_down(link_at(at), "this node starts again");
    }
}

void links_send(struct links *l, uint64_t member, struct bytes head, struct bytes body)
{
    struct link *link = link_find(l, member);
    if (link && link->is_up && channel_backlog(link->channel) <= l->conf.frame_bytes_max)
        channel_send(link->channel, head, body);
}

size_t links_backlog(const struct links *l, uint64_t member)
{
    const struct link *link = link_find(l, member);
    return link && link->is_up ? channel_backlog(link->channel) : 0;
}
