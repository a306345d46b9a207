// SPDX-License-Identifier: Apache-2.0
// The backups of the mock server.
const DAY_S = 86400;

export function backupRoutes({ at, ago, nodes }) {
  const rows = [0, 1, 2, 3].map((days) => ({
    node: nodes[days % 2], name: `${nodes[days % 2]}-${days}.backup`, kind: days === 2 ? "manual" : "scheduled", created_at: ago(3600 + days * DAY_S),
    size: 48e6 - days * 1e6, missing_nodes: days ? [] : [nodes[2]], other_files: days < 2 ? ["dynsec.json"] : [],
    missing_access: days === 1 ? ["authorization.file"] : [],
    encrypted: days === 2, missing_secrets: days === 2 ? [] : [{ kind: "setting", name: "listeners.ssl.devices" }],
  }));
  const states = [{ running: "next.backup", running_bytes: 12e6 }, { error: "/var/lib/covey/backups: less than 256 MB would stay free (backup.min_free_space)" }];
  return [
    ["GET", at("/backups"), () => [200, rows]],
    ["GET", at("/backups/status"), () => [200, {
      last_backup_at: rows[0].created_at, next_backup_at: ago(3600 - DAY_S), interval: DAY_S, offset: 0, keep: 7, max_age: 2 * DAY_S,
      nodes: states.map((state, i) => ({ node: nodes[i], directory: "/var/lib/covey/backups", has_passphrase: false, ...state })),
    }]],
  ];
}
