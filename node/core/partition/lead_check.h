/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PARTITION_LEAD_CHECK_H
#define COVEY_CORE_PARTITION_LEAD_CHECK_H

/* A leader that has stalled, or whose links have changed, may be deposed without knowing it, and its clients
 * may have connected again at its successor. A retained will and a disconnect event take effect without a
 * commit. So such a leader ends no connection, and publishes no will, before it has committed once more. */

struct partition;

/* Returns true if the leader has committed since its last stall or change of links. */
bool partition_lead_is_checked(const struct partition *p);
/* The same. If it returns false, the commit is requested, and the partition's tunnels are resumed after it.
 */
bool partition_lead_check(struct partition *p);

#endif
