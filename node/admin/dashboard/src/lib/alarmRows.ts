// SPDX-License-Identifier: Apache-2.0
import type { Alarm, AlarmLevel, TimelineEvent } from "../api/types";

// One problem, with all nodes that report it.
export interface AlarmRow extends Alarm {
  kind: string;
  subject: string;
  level: AlarmLevel;
  nodes: string[];
}

const SAME_MS = 30000;
const LEVELS: AlarmLevel[] = ["critical", "warning", "notice"];

// "node_down/covey@n3" has the kind node_down and the subject covey@n3.
export function alarmNamed(name: string): { kind: string; subject: string } {
  const [kind, ...subject] = name.split("/");
  return { kind, subject: subject.join("/") };
}

// A node of an earlier release tells only a severity.
export function alarmRowOf(a: Alarm): AlarmRow {
  return { ...a, ...alarmNamed(a.name), level: a.level ?? (a.severity === "notice" ? "notice" : "warning"), nodes: a.node ? [a.node] : [] };
}

// Each active alarm once: the gravest first, and of those the oldest, which is the likeliest cause of the others.
export function activeRows(alarms: Alarm[]): AlarmRow[] {
  const since = (a: Alarm) => Date.parse(a.activate_at ?? "") || 0;
  const rows = new Map<string, AlarmRow>();
  for (const row of alarms.map(alarmRowOf).sort((a, b) => LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level) || since(a) - since(b))) {
    const first = rows.get(row.name);
    if (first) first.nodes = [...first.nodes, ...row.nodes].sort();
    else rows.set(row.name, row);
  }
  return [...rows.values()];
}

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
