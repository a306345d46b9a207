/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/watch.h"

#include "node/admin/module.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <stdlib.h>

struct watch {
    struct admin_env *env;
    struct event *tick;
};

void watch_check(struct admin_env *env)
{
    uint64_t now_ms = wall_ms();
    env->awaits_alarm_check = false;
    alarms_begin(&env->alarms);
    modules_each (m)
        if (m->tick)
            m->tick(env, now_ms);
    alarms_end(&env->alarms, now_ms);
}

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    const struct watch *w = arg;
    (void)fd;
    (void)what;
    watch_check(w->env);
}

static void on_alarm(void *env, const struct alarm *alarm)
{
    modules_each (m)
        if (m->on_alarm)
            m->on_alarm(env, alarm);
}

struct watch *watch_new(struct admin_env *env)
{
    static const struct timeval every = {1, 0};
    struct watch *w = mem_zalloc(sizeof *w);
    w->env = env;
    env->awaits_alarm_check = true;
    env->alarms.log = env->conf.log;
    env->alarms.tell = on_alarm;
    env->alarms.tell_ctx = env;
    w->tick = event_new(env->base, -1, EV_PERSIST, on_tick, w);
    CHECK(w->tick && event_add(w->tick, &every) == 0);
    return w;
}

void watch_free(struct watch *w)
{
    if (!w)
        return;
    event_free(w->tick);
    free(w);
}
