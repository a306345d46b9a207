/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/sql/eval.h"
#include "proto/topic/topic.h"

/* SQL functions that return fields of the event, even if an alias shadows their names. */

#define FIELD(fn, field)                                                                    \
    static bool fn(struct eval *e, const struct value *args, uint32_t n, struct value *out) \
    {                                                                                       \
        (void)args;                                                                         \
        (void)n;                                                                            \
        *out = eval_field(e, bytes_str(field));                                             \
        return true;                                                                        \
    }
FIELD(clientid, "clientid")
FIELD(username, "username")
FIELD(qos, "qos")
FIELD(flags, "flags")
FIELD(msgid, "id")
FIELD(peerhost, "peerhost")

/* It is no field, so that the results of SELECT * stay as they were released. */
static bool api_clientid(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    (void)args;
    (void)n;
    *out = e->env->api_client ? value_text(bytes_str(e->env->api_client)) : value_undefined();
    return true;
}

static bool topic(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    struct value all = eval_field(e, bytes_str("topic"));
    struct bytes level;
    uint32_t at = 0;
    if (n == 0 || all.kind != VALUE_TEXT) {
        *out = all;
        return true;
    }
    e->arena->work += (uint64_t)all.n * 4;
    for (int64_t i = 1; topic_level_next(value_bytes(&all), &at, &level); i++)
        if (i == args[0].i)
            *out = value_text(level);
    return true;
}

static bool payload(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    struct step all = {.kind = STEP_KEY, .key = bytes_str("payload")};
    struct names names = e->names;
    e->names = (struct names){0};
    all.next = n ? path_of_text(e->arena, value_bytes(&args[0])) : NULL;
    bool ok = path_eval(e, &all, out);
    e->names = names;
    return ok;
}

static bool flag(struct eval *e, const struct value *args, uint32_t n, struct value *out)
{
    struct value all = eval_field(e, bytes_str("flags"));
    const struct value *v = value_field(&all, value_bytes(&args[0]));
    (void)n;
    *out = v ? *v : value_undefined();
    return true;
}

const struct rule_function functions_event[] = {
    {"topic", ";i", topic, "the topic, or its n-th level, counted from 1"},
    {"clientid", "", clientid, "the client id of the publisher"},
    {"api_clientid", "", api_clientid, "the clientid that a publish by the HTTP API has given"},
    {"username", "", username, "the user name of the publisher"},
    {"payload", ";t", payload, "the payload, or the value at a path such as 'a.b' in it"},
    {"qos", "", qos, "the QoS of the message"},
    {"flags", "", flags, "the flags of the message, as an object"},
    {"flag", "t", flag, "one flag of the message, as in flag('retain')"},
    {"msgid", "", msgid, "the id of the message"},
    {"clientip", "", peerhost, "the IP address of the client"},
    {"peerhost", "", peerhost, "the IP address of the client, like clientip"},
    {0},
};
