/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/device_change.h"

#include "node/core/node.h"
#include "node/kit/hlc.h"
#include "proto/base/clock.h"

#include <stdio.h>

enum { ID_STAMP_N = 16 };

void device_change_init(struct device_change *change, struct node *node, uint64_t stamp,
                        enum device_change_mode mode)
{
    *change = (struct device_change){.list = json_array(), .lists_new_users = mode == DEVICE_CHANGE_DRY_RUN};
    snprintf(change->id, sizeof change->id, "%016llx%04x",
             (unsigned long long)(stamp ? stamp : node_stamp(node, own_now_ms())),
             (unsigned)(merge_hash(bytes_str(node_conf(node)->name)) >> 48));
    if (mode == DEVICE_CHANGE_DRY_RUN)
        change->candidate = json_pack("{s[] s{}}", "devices", "switches");
}

void device_change_fini(struct device_change *change)
{
    json_decref(change->list);
    json_decref(change->candidate);
}

bool device_change_note(struct device_change *change, const struct device_edit *e)
{
    if (device_state_equals(e->before, e->after))
        return false;
    change->changed++;
    if ((change->lists_new_users || e->kind != REGISTRY_USER || e->before.exists) &&
        json_array_size(change->list) < DEVICE_CHANGE_LISTED)
        json_push(change->list, device_edit_json(e));
    return true;
}

json_t *device_change_json(const struct device_change *change)
{
    return json_pack("{so sO so*}", "changed", json_of_u64(change->changed), "changes", change->list,
                     "not_judged", change->not_judged ? json_of_u64(change->not_judged) : NULL);
}

bool device_change_id_is_valid(const char *id)
{
    return id && strspn(id, "0123456789abcdef") == DEVICE_CHANGE_ID_N && !id[DEVICE_CHANGE_ID_N];
}

uint64_t device_change_id_ms(const char *id)
{
    char stamp[ID_STAMP_N + 1] = "";
    memcpy(stamp, id, ID_STAMP_N);
    return hlc_ms(strtoull(stamp, NULL, 16));
}
