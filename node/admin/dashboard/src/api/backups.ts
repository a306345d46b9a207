// SPDX-License-Identifier: Apache-2.0
// The backups that the nodes keep.
import { http } from "./http";

export interface Backup {
  node: string;
  name: string;
  kind: "scheduled" | "manual";
  created_at: string;
  size: number;
  missing_nodes: string[];
  other_files: string[];
  missing_access?: string[];
  // These two are absent in a backup of an earlier release.
  missing_secrets?: { kind: "setting" | "connector" | "action"; name: string }[];
  encrypted?: boolean; // it has secrets, which need the passphrase
}
export interface BackupNode {
  node: string;
  directory: string;
  has_passphrase: boolean;
  running?: string;
  running_bytes?: number;
  error?: string;
}
// Durations are seconds, and 0 is off.
export interface BackupStatus {
  last_backup_at?: string;
  next_backup_at?: string;
  interval: number;
  offset: number;
  keep: number;
  max_age: number;
  nodes: BackupNode[];
}

const pathOf = (b: Backup) => `nodes/${encodeURIComponent(b.node)}/backups/${encodeURIComponent(b.name)}`;

export const backups = {
  list: () => http.get<Backup[]>("backups"),
  status: () => http.get<BackupStatus>("backups/status"),
  begin: (passphrase?: string) => http.post<{ node: string; name: string }>("backups", { passphrase }),
  download: (b: Backup) => http.file(pathOf(b)),
  delete: (b: Backup) => http.delete(pathOf(b)),
};
