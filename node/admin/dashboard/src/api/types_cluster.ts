// SPDX-License-Identifier: Apache-2.0
// The nodes of a cluster, its verdict, and its alarms. Fields that a node of an earlier release lacks are optional.

// How one node sees another.
export interface Peer {
  name: string;
  state?: string; // alive, suspect, dead, left
  link?: string; // up, down
  since?: string;
  link_since?: string;
  why?: string;
  link_ended?: string;
  draining?: boolean;
  address?: string;
  routes?: number;
  routes_complete?: boolean;
  ring_bytes?: number; // waiting on the link
  forwarded?: number;
  received?: number;
  dropped?: number;
}

export interface Node {
  node: string;
  node_status?: string; // running, stopped
  answered?: boolean; // false: there is no more to tell
  reason?: string; // then: down, no_http, no_answer
  draining?: boolean;
  drain_left?: number;
  drained?: boolean; // it may stop
  drain_waits_for?: string[]; // the nodes because of which it may not stop yet
  zone?: string;
  cpu_use?: number; // per cent of its processors
  cpus?: number;
  disk_free_bytes?: number;
  disk_total_bytes?: number;
  version?: string;
  uptime?: number; // ms
  connections?: number;
  live_connections?: number;
  cluster_sessions?: number;
  load1?: number | string;
  load5?: number | string;
  load15?: number | string;
  max_fds?: number;
  memory_total?: string | number;
  memory_used?: string | number;
  role?: string;
  edition?: string;
  log_path?: string;
  sys_path?: string;
  workers?: number;
  peers?: Peer[];
}

export interface Cluster {
  name?: string;
  self?: string;
  nodes?: string[];
  members?: (Peer & { self?: boolean })[];
  replication?: { partitions: { leader: string | null; copies: string[] }[] }; // where sessions are replicated
  verdict?: Verdict;
}

// Whether the persistent sessions would survive the loss of any one node.
export interface Verdict {
  survives: boolean;
  reason: string;
  nodes: string[]; // those that the reason is about
  partitions: number;
  partitions_at_risk: number;
  message: string;
}

export type AlarmLevel = "critical" | "warning" | "notice";

export interface Alarm {
  node?: string;
  name: string;
  message?: string;
  severity?: string; // warning, notice
  level?: AlarmLevel;
  advice?: string;
  details?: unknown;
  duration?: number; // ms
  activate_at?: string;
  deactivate_at?: string;
}

export interface DamagedRecord {
  node: string;
  table: string;
  kind: string; // what the record was; "pages": a part of the table
  subject?: string;
  key: string;
  found_at: string;
  in_store: boolean; // false: it has been deleted or replaced since
  restricts_access: boolean;
}
