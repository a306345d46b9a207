// SPDX-License-Identifier: Apache-2.0
// A node, as the pages show it.
import { api } from "../api/broker";
import { ApiError, errorText } from "../api/http";
import type { Cluster, Node } from "../api/types";
import { t } from "../i18n";
import { act } from "./act";
import { NONE, count, short } from "./format";

export const nodePath = (name: string): string => `/nodes/${encodeURIComponent(name)}`;

export function nodeKind(node: Node | undefined): "good" | "bad" {
  return node && (node.node_status ?? "running").toLowerCase() === "running" ? "good" : "bad";
}

// How it is, as the colour and the key of the word: one that runs may have told nothing of itself.
export function nodeState(node: Node | undefined): { kind: "good" | "warn" | "bad"; word: string } {
  if (nodeKind(node) === "bad") return { kind: "bad", word: "node.stopped" };
  if (node?.draining && node.drained) return { kind: "good", word: "maintenance.drained" };
  if (node?.draining) return { kind: "warn", word: node.drain_left ? "maintenance.draining" : "maintenance.needed" };
  if (node?.answered !== false) return { kind: "good", word: "node.running" };
  return { kind: "warn", word: node.reason === "no_http" ? "node.withoutHttp" : "node.silent" };
}

// What a node that is being drained waits for before it may stop.
export function drainNote(node: Node): string {
  if (!node.draining || node.drained) return "";
  if (node.drain_left) return t("maintenance.left", { n: count(node.drain_left) });
  return node.drain_waits_for?.length ? t("maintenance.waitsFor", { nodes: node.drain_waits_for.join(", ") }) : t("maintenance.replicasNeeded");
}

export const cpuOf = (node: Node): string => (node.cpu_use === undefined ? NONE : `${short(node.cpu_use)} %`);

// Counted in the cluster's view, which also covers nodes of earlier releases.
export function partitionsOf(cluster: Cluster | null, node: Node): { all: number; led: number; held: number } {
  const partitions = cluster?.replication?.partitions ?? [];
  return { all: partitions.length, led: partitions.filter((p) => p.leader === node.node).length, held: partitions.filter((p) => p.copies.includes(node.node)).length };
}

// Lets the nodes read their files again; without names, all nodes. Returns an error for each node that has failed.
export async function reloadErrorsOf(names?: string[]): Promise<string[]> {
  const errors: string[] = [];
  for (const node of names ?? (await api.nodes()).map((n) => n.node)) {
    try {
      await api.configReload(node);
    } catch (e) {
      if (!(e instanceof ApiError)) throw e;
      errors.push(`${node}: ${errorText(e)}`);
    }
  }
  return errors;
}

// Reloads, and says how it went.
export const nodesReload = (names?: string[]): Promise<boolean> => act(t("node.reloaded"), async () => {
  const errors = await reloadErrorsOf(names);
  if (errors.length) throw new ApiError(400, "", errors.join("; "));
});
