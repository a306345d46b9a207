/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/device_call.h"

#include "node/admin/api_parts.h"
#include "node/admin/api_call.h"
#include "node/users/devices.h"
#include "node/admin/replica/pending.h"
#include "node/admin/walk.h"
#include "proto/base/mem.h"

#include <stdlib.h>

struct storing {
    struct api_call *call;
    json_t *answer;
    int status;
    enum err result;
};

static void storing_free(void *state)
{
    struct storing *s = state;
    json_decref(s->answer);
    free(s);
}

static void on_stored(void *arg, enum err result)
{
    struct storing *s = arg;
    s->result = result;
    api_call_wake(s->call);
}

bool device_store_answer(struct api_call *c)
{
    struct storing *s = c->state;
    if (s->result != OK) {
        api_fail(c, 503, "SERVICE_UNAVAILABLE", "It cannot be stored: %s.", err_name(s->result));
        return false;
    }
    api_reply(c, s->status, s->answer);
    s->answer = NULL;
    return false;
}

static void silent_note(void *found, const char *node, enum tables_peer_state state)
{
    (void)node;
    *(bool *)found |= state == TABLES_PEER_SILENT;
}

bool device_change_awaits_member(const struct admin_env *env, enum registry_kind kind)
{
    bool is_silent = false;
    if (kind != REGISTRY_USER && env->conf.cluster && env->closes & CLOSES_CLIENTS)
        pending_each(env, silent_note, &is_silent);
    return is_silent;
}

void device_store(struct api_call *c, struct registry_record *v, uint32_t n, int status, json_t *reply)
{
    if (!devices_have_room(c->api->devices, v, n)) {
        json_decref(reply);
        api_fail(c, 400, "BAD_REQUEST", DEVICES_FULL);
        return;
    }
    if (n && device_change_awaits_member(c->env, v->kind)) {
        json_decref(reply);
        api_fail(c, 503, "STORE_DAMAGED", DEVICES_AWAIT_MEMBER);
        return;
    }
    struct storing *s = mem_alloc(sizeof *s);
    *s = (struct storing){.call = c, .answer = reply, .status = status};
    if (c->state_free)
        c->state_free(c->state);
    c->state = s;
    c->state_free = storing_free;
    c->step = device_store_answer;
    c->is_waiting = true;
    c->is_replicated = true;
    devices_put(c->api->devices, v, n, on_stored, s);
}

struct listed {
    uint64_t size;
    const struct registry_record *m;
    json_t *(*row)(const struct api_call *c, const struct registry_record *m);
};

static json_t *listed_row(const struct api_call *c, const void *record)
{
    const struct listed *l = record;
    return l->row(c, l->m);
}

WINDOW_KEY(by_name, struct listed, true, sort_text(r->m->name))
WINDOW_KEY(by_superuser, struct listed, true, sort_number(r->m->is_superuser))

void device_page(struct api_call *c, enum registry_kind kind, const char *like,
                 bool (*is_wanted)(const struct api_call *c, const struct registry_record *m),
                 json_t *(*row)(const struct api_call *c, const struct registry_record *m))
{
    static const struct window_column columns[] = {{"user_id", by_name},
                                                   {"is_superuser", by_superuser},
                                                   {"username", by_name},
                                                   {"clientid", by_name},
                                                   {0}};
    static const struct window_kind rows = {columns, listed_row};
    const struct registry *r = devices_registry(c->api->devices);
    const struct bytes search = json_bytes(c->query, "search");
    struct row_window w;
    row_window_init(&w, c, &rows);
    for (uint32_t at = 0; at < registry_places(r, kind); at++) {
        const struct registry_record *m = registry_at(r, kind, at);
        if (!m->is_gone && walk_contains(like, m->name) && search_finds(search, m->name) &&
            (!is_wanted || is_wanted(c, m)))
            row_window_offer(&w, &(struct listed){sizeof(struct listed), m, row});
    }
    row_window_answer(&w, json_of_u64(w.matched));
    row_window_fini(&w);
}
