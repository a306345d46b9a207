// SPDX-License-Identifier: Apache-2.0
import type { TimelineEvent } from "../api/types";

const SAME_MS = 30000;

// Every node raises its own alarm about a node that fails: they become one row, with the names of all these nodes.
export function alarmsJoined(events: TimelineEvent[]): TimelineEvent[] {
  const rows: TimelineEvent[] = [];
  for (const e of events) {
    const same = e.event.startsWith("alarm_") && rows.find((r) => r.event === e.event && r.subject === e.subject &&
      Math.abs(Date.parse(r.at) - Date.parse(e.at)) < SAME_MS && !r.node.split(", ").includes(e.node));
    if (same) same.node = [...same.node.split(", "), e.node].sort().join(", ");
    else rows.push({ ...e });
  }
  return rows;
}
