/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_LEASE_DISPATCH_H
#define COVEY_CORE_BACKLOG_LEASE_DISPATCH_H

/* Gives a backlog's jobs to its consumers, and takes back those that are held too long. */

struct group_backlog;

/* Sends jobs to the consumers that have room. The backlog has a session. */
void leases_dispatch(struct group_backlog *b);
/* Takes back the jobs that have been held too long. */
void leases_tick(struct group_backlog *b);
/* Once a second: offers the jobs again that are declined, or parked at a busy consumer. */
void leases_look(struct group_backlog *b);

#endif
