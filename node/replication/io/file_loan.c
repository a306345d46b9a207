/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/io/file_loan.h"

#include "cluster/raft/rows_view.h"
#include "node/replication/entries.h"
#include "storage/store_ops.h"
#include "storage/walk.h"

void file_loan_init(struct file_loan *l)
{
    pthread_rwlock_init(&l->lock, NULL);
    l->file = NULL;
}

void file_loan_fini(struct file_loan *l)
{
    pthread_rwlock_destroy(&l->lock);
}

void file_loan_offer(struct file_loan *l, struct store *file)
{
    if (l->file == file)
        return;
    pthread_rwlock_wrlock(&l->lock);
    l->file = file;
    pthread_rwlock_unlock(&l->lock);
}

struct store *file_loan_begin(struct file_loan *l)
{
    pthread_rwlock_rdlock(&l->lock);
    return l->file;
}

void file_loan_end(struct file_loan *l)
{
    pthread_rwlock_unlock(&l->lock);
}

enum err file_rows_begin(struct store_reader **out, struct store *file, uint32_t partition)
{
    struct store *view;
    enum err e = rows_view_new(&view, file, partition);
    if (e != OK)
        return e;
    e = store_look_begin(out, view);
    if (e != OK) {
        store_close(view);
        return e;
    }
    if (!entries_are_unfinished(*out))
        return OK;
    file_rows_end(*out);
    return ERR_AGAIN;
}

void file_rows_end(struct store_reader *rows)
{
    struct store *view = rows->store;
    store_look_end(rows);
    store_close(view);
}

bool file_has_sessions(struct store *file, uint32_t partitions)
{
    bool is_found = false;
    for (uint32_t i = 0; i < partitions && !is_found; i++) {
        struct store_walk w = {.table = STORE_SESSIONS};
        const enum err e = file_rows_begin(&w.reader, file, i);
        is_found = e == OK ? store_walk_next(&w) : e != ERR_CLOSED;
        if (e == OK)
            file_rows_end(w.reader);
    }
    return is_found;
}
