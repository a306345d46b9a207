/* SPDX-License-Identifier: Apache-2.0 */
/* What a salvage means for access control. */
#include "node/app/salvage/node_salvage.h"

#include "node/admin/settings/setting_file.h"
#include "node/admin/settings/setting_table.h"
#include "node/users/switch_table.h"
#include "proto/base/check.h"
#include "proto/rpc/messages.h"

/* In STORE_META: users and ACL entries of devices, users and keys of the API, switches, cluster settings. */
static const char *const access_prefixes[] = {"devices/", "http/", "switches/", "settings/"};

static bool nearly_starts(struct bytes key, struct bytes prefix)
{
    uint32_t wrong = 0;
    for (uint32_t i = 0; i < prefix.n && i < key.n; i++)
        wrong += key.p[i] != prefix.p[i];
    return key.n >= prefix.n && wrong <= 1;
}

/* The damage may be in a suspect key, or in the number of its table. So either one is enough. */
static bool suspect_may_restrict(enum store_table t, struct bytes key)
{
    enum { BAN_KEY_BYTES = 16 };
    for (size_t i = 0; i < array_len(access_prefixes); i++) {
        const struct bytes prefix = bytes_str(access_prefixes[i]);
        const bool is_one_bit_off = (t & (t - 1)) == 0; /* from STORE_META, which is 0 */
        if (t == STORE_META ? nearly_starts(key, prefix) : is_one_bit_off && bytes_starts(key, prefix))
            return true;
    }
    return t == STORE_BANS || (key.n == BAN_KEY_BYTES && key.p[0] >= BAN_CLIENT_ID && key.p[0] < BAN_AS_END);
}

bool salvage_may_lack_access(struct salvage *s)
{
    bool may_lack = salvage_may_lack(s, STORE_BANS, bytes_of(NULL, 0));
    for (size_t i = 0; i < array_len(access_prefixes); i++)
        may_lack |= salvage_has_gap(s, STORE_META, bytes_str(access_prefixes[i]));
    for (enum store_table t = 0; t < STORE_JOURNAL; t++)
        for (struct salvage_walk w = {.salvage = s, .table = t, .is_of_suspects = true}; salvage_next(&w);)
            may_lack |= suspect_may_restrict(t, w.key);
    return may_lack;
}

/* Takes the batch's one record if the store lacks it, or with `replaces` may lack its last change. */
static bool record_offer(struct salvage *s, struct store_batch *b, bool replaces)
{
    struct store_op op;
    size_t at = 0;
    const bool is_taken =
        store_batch_next(b, &at, &op) &&
        (!salvage_has(s, op.table, op.key) || (replaces && salvage_may_lack(s, op.table, op.key)));
    if (is_taken)
        salvage_apply(s, b);
    store_batch_reset(b);
    return is_taken;
}

/* The data directory has files with the switches and settings that were last in force. The records get the
 * lowest stamp, so that those of other nodes win. A setting without a value refuses the clients that it
 * concerns. */
void salvage_access_close(struct salvage *s, const char *data_dir, struct text *report)
{
    struct store_batch b = {0};
    bool is_on[SWITCHES];
    const char *key;
    json_t *value, *settings = setting_file_read(data_dir);
    switch_file_read(data_dir, is_on);
    for (enum device_switch which = 0; which < SWITCHES; which++) {
        if (is_on[which])
            switch_restore(&b, which, 1);
        if (record_offer(s, &b, true))
            text_printf(report, "The switch %s stays on.\n", switch_name(which));
    }
    json_object_foreach (settings, key, value) {
        if (setting_is_sound(bytes_str(key), bytes_str("{}")))
            setting_restore(&b, bytes_str(key), bytes_str("{}"), 1);
        if (record_offer(s, &b, false))
            text_printf(report, "The cluster setting %s has lost its value.\n", key);
    }
    json_decref(settings);
    store_batch_fini(&b);
}
