/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/io/request.h"

#include "storage/store.h"

#include <stdlib.h>
#include <unistd.h>

void request_free(struct request *q)
{
    if (q->batch)
        store_batch_fini(q->batch);
    if (q->news) {
        free(q->news->mesh.peers);
        secret_fini(&q->news->secret);
    }
    if (q->what == REQUEST_ACCEPT && q->fd >= 0)
        close(q->fd);
    free(q->batch);
    free(q->news);
    free(q);
}
