/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/routes.h"
#include "node/admin/timeline/timeline.h"
#include "node/admin/walk.h"
#include "proto/base/clock.h"

static void list(struct api_call *c)
{
    const char *kind = json_str(c->query, "kind");
    const uint64_t latest_ms = (uint64_t)json_int(c->query, "latest", 0) * 1000, now_ms = wall_ms();
    json_t *rows = json_array(),
           *from = json_of_time(latest_ms && latest_ms < now_ms ? now_ms - latest_ms : 0);
    for (enum timeline_kind k = 0; k < TIMELINE_KINDS; k++) {
        if (kind ? strcmp(kind, timeline_kind_name(k)) != 0
                 : json_bool(c->query, "marks", false) && k <= TIMELINE_CHANGE)
            continue;
        json_t *all = timeline_rows(c->env->timeline, k);
        for (size_t i = 0; i < json_array_size(all); i++)
            if (strcmp(json_str(json_array_get(all, i), "at"), json_string_value(from)) >= 0)
                json_push(rows, json_incref(json_array_get(all, i)));
        json_decref(all);
    }
    json_decref(from);
    walk_answer(c, rows);
}

API_SHAPE(event_shape, "timeline_event", API_HAS("at", TIME, "When"),
          API_HAS("node", STRING, "The node that recorded it"),
          API_HAS_WORD("kind", TIMELINE_KIND_NAMES, "What it is about"),
          API_HAS("event", STRING,
                  "login, login_failed, logout, api, ctl, reloaded, reload_failed, started, "
                  "started_after_crash, stopped, join_token_used, alarm_on or alarm_off"),
          API_MAY("route", STRING, "The call or command without its arguments"),
          API_MAY("by", STRING, "The user or API key"),
          API_MAY("address", STRING, "Where the call came from"),
          API_MAY("subject", STRING, "The call, the command, the changed keys, the alarm, or the version"),
          API_MAY("text", STRING, "The reason, the message, or the fields that a call has changed"));
static const struct api_field query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("at|node|kind|event|by|address|subject|text", "any text"),
    API_MAY("node", STRING, "Only those of this node"),
    {"kind", API_STRING, 0, 0, 0, TIMELINE_KIND_NAMES, NULL, "Only those of this kind"},
    API_MAY("marks", BOOL, "Only those that charts mark: no logins and changes"),
    {"latest", API_INT, 0, 1, 1000000000, NULL, NULL, "Only those of the last so many seconds"},
    {0},
};

const struct api_route api_routes_timeline[] = {
    {.method = API_GET,
     .path = "/events",
     .scope = API_ALL,
     .role = API_ADMIN,
     .run = list,
     .query = query,
     .answer = API_PAGE,
     .shape = &event_shape,
     .tag = "Timeline",
     .summary = "A page of the logins, changes, bans, reloads, starts and alarms; sort=at puts the nodes in "
                "one order"},
    {0},
};
