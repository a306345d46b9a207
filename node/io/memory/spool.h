/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SPOOL_H
#define COVEY_IO_SPOOL_H

/* The spool keeps the output of slow clients in mapped files, which a thread of its own writes. The files
 * have no names and are never synced, so they end with the process. They take at most a third of the disk
 * space that would be free without them. */

#include "node/core/partition/tunnel/spool_ops.h"

struct spool;

/* The thread starts with the first job. */
struct spool *spool_new(const char *folder);
struct spool_ops *spool_ops_of(struct spool *s);
/* Ends the thread; waiting jobs stay unfinished. NULL is fine. */
void spool_stop(struct spool *s);
/* No connection reads from the files any more. NULL is fine. */
void spool_free(struct spool *s);

/* For a transport that reads the output itself, where a bad block would end the process. If the n vectors
 * from outbuf_iov() have spooled bytes, cuts them short and reads them in. Returns false after a read error.
 */
bool spool_output_load(const struct outbuf *out, struct iovec *iov, int *n);

#endif
