/* SPDX-License-Identifier: Apache-2.0 */
/* The module that carries past alarms, the counts of rules and the journal over a restart. */
#include "node/admin/module.h"
#include "node/admin/snapshot/snapshot.h"

extern const struct admin_module snapshot_module;

/* The rules, whose counts are restored, have started by now. */
static void snapshot_ready(struct admin_env *env)
{
    module_state_set(env, &snapshot_module, snapshot_new(env));
}

static void snapshot_finish(struct admin_env *env)
{
    snapshot_free(module_state(env, &snapshot_module));
}

const struct admin_module snapshot_module = {
    .ready = snapshot_ready,
    .finish = snapshot_finish,
};
