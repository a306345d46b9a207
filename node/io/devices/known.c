/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/devices/known.h"

#include <stdio.h>

bool known_find(struct known *out, const struct known_places *p, enum vet_step step, struct bytes name)
{
    *out = (struct known){0};
    if (step == VET_DATABASE) {
        enum registry_state state = registry_state(p->registry);
        enum registry_answer answer =
            p->registry ? registry_user(p->registry, name, &out->account) : REGISTRY_EMPTY;
        out->is_known = answer == REGISTRY_KNOWN && state != REGISTRY_FILLING;
        out->is_unsure = state != REGISTRY_CURRENT;
        return answer != REGISTRY_EMPTY || out->is_unsure;
    }
    if (!p->users)
        return false;
    const struct user *u = users_find(p->users, name);
    out->is_known = u != NULL;
    snprintf(out->account.hash, sizeof out->account.hash, "%s", u ? u->hash : p->dummy);
    return true;
}

bool known_later(const struct known_places *p, enum vet_step step, const struct vet_chain *chain,
                 struct bytes name)
{
    enum vet_step other = step == VET_DATABASE ? VET_PASSWORD_FILE : VET_DATABASE;
    struct known unused;
    bool is_behind = false;
    for (uint32_t i = 0; i < chain->n; i++) {
        if (is_behind && chain->step[i] == other)
            return known_find(&unused, p, other, name);
        is_behind |= chain->step[i] == step;
    }
    return false;
}
