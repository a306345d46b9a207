/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/outdated_store.h"

#include "node/admin/replica/stored_state.h"
#include "node/io/devices/registry_store.h"
#include "node/users/undo_log.h"

enum err outdated_store_renew(struct store *store, const struct outdated *o, struct log_sink *log)
{
    struct store_batch b = {0};
    enum err e = outdated_rows_drop(&b, store, o);
    store_batch_del(&b, STORE_META, bytes_str("node_id"));
    if (o->is_unused) { /* a large fleet may have deleted more users than its nodes keep tombstones */
        registry_records_delete(&b);
        store_batch_del_prefix(&b, STORE_META, bytes_str(UNDO_LOG_PREFIX));
        stored_salvage_mark(&b);
    }
    e = e == OK ? store_commit(store, &(const struct store_batch *){&b}, 1) : e;
    store_batch_fini(&b);
    if (e != OK)
        LOG(log, LOG_ERROR,
            "store outdated records not deleted error=\"%s\" what=\"free some space, or empty the data "
            "directory, and start the node again\"",
            err_name(e));
    return e;
}
