/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_REPLICATION_IO_FILE_LOAN_H
#define COVEY_REPLICATION_IO_FILE_LOAN_H

/* Lends the file of the replicated store to other threads, for backups and compaction. The replication thread
 * closes that file when it sets it aside, and first waits for all borrowers. */

#include "storage/store.h"

#include <pthread.h>

struct file_loan {
    pthread_rwlock_t lock;
    struct store *file;
};

void file_loan_init(struct file_loan *l);
void file_loan_fini(struct file_loan *l);
/* On the replication thread: the file that is open, or NULL before it is closed. */
void file_loan_offer(struct file_loan *l, struct store *file);

/* The functions of struct replication_ops, on any thread. */
struct store *file_loan_begin(struct file_loan *l);
void file_loan_end(struct file_loan *l);
MUST_USE enum err file_rows_begin(struct store_reader **out, struct store *file, uint32_t partition);
void file_rows_end(struct store_reader *rows);

/* Whether a copy in the store has a session. Rows that cannot be read may have one. */
bool file_has_sessions(struct store *file, uint32_t partitions);

#endif
