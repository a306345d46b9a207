// SPDX-License-Identifier: Apache-2.0
// The responses of the calls for listeners, bridges and the nodes' maintenance.

// A listener, bridge, user source or login method that is a cluster setting. Its secrets are masked.
export interface Section {
  key: string;
  value: Record<string, unknown>;
  can_undo: boolean;
  version: string;
}

export type BridgeState = "off" | "paused" | "standby" | "idle" | "connecting" | "syncing" | "connected" | "disconnected";

// One bridge on one node.
export interface BridgeRow {
  name: string;
  node: string;
  state: BridgeState;
  server: string;
  since?: string;
  error?: string;
  last_drop?: string;
  out: number;
  in: number;
  dropped: number;
  queued?: number;
  topics_out?: string[];
  topics_in?: string[];
}

export interface RebalancePlan {
  disconnect: number;
  rate: number; // clients a second, of each node
  nodes: { node: string; connections: number; disconnect: number; accept: number; left: number }[];
}

export interface DashboardLogin {
  username: string;
  display_name?: string;
  method: "password" | "oidc" | "proxy";
  role?: string;
  logins: number;
  last_used_at: string;
}
