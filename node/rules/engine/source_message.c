/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/engine/source_message.h"

#include "node/core/clock/own_time.h"
#include "node/core/publication.h"
#include "node/core/session/pending.h"
#include "node/core/shard_i.h"
#include "node/rules/engine/shard_rules_i.h"

static void on_stored(struct shard *sh, void *arg, enum reason code)
{
    struct rules_source_message *a = arg;
    (void)sh;
    a->done(a, code < RC_UNSPECIFIED_ERROR);
    a->drop(a);
}

static void emit(struct shard *sh, const struct rules_source_message *a)
{
    struct engine *e = rules_engine(sh);
    struct event_fields f;
    uint8_t id[EVENT_ID_N];
    uint64_t now_ms = own_time_clock(sh);
    rules_open(sh);
    engine_id(e, now_ms, id);
    fields_begin(&f, &e->arena, a->source, sh->node->conf.name, now_ms);
    fields_add(&f, "server", value_text(bytes_str(a->server)));
    fields_add_message(&f, &a->m, a->is_dup, id, now_ms, RULE_WANTS_ALL);
    fields_add(&f, "retain", value_bool(a->m.retain));
    fields_add(&f, "dup", value_bool(a->is_dup));
    fields_add(&f, "message_received_at", value_int((int64_t)now_ms));
    engine_source_message(e, a->source, &f, rules_hops_before(a->m.props), now_ms, shard_random(sh));
}

void rules_on_source_message(struct shard *sh, void *message)
{
    struct rules_source_message *a = message;
    struct pending *pending = pending_new_call(on_stored, a->drop, a);
    struct publication of = {.m = a->m, .pending = pending};
    /* Skip a message that this cluster has sent itself: when rules write to and read from the same broker,
     * it would come back as a duplicate. */
    if (rules_engine(sh) && rules_engine(sh)->set && !rules_has_sent(sh, a->m.props)) {
        emit(sh, a);
        rules_run(sh, &of);
    }
    /* A full queue drops the message for that action. To fetch it again would repeat the other actions. */
    pending_release(sh, pending, RC_SUCCESS);
}
