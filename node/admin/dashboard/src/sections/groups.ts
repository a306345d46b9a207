// SPDX-License-Identifier: Apache-2.0
// The settings of shared groups.
import type { ConfigKey } from "../api/types";
import type { Values } from "../rules/kinds";
import { isOverridden, type Form } from "./fields";

export const groupKey = (name: string): string => `shared_groups.${name}`;

export const GROUP_FORM: Form = {
  fields: [{ path: "max_attempts" }, { path: "ack_timeout" }, { path: "dead_letter_topic" }, { path: "prefetch" }],
  more: [{ path: "max_dead_letters" }, { path: "keep_filters", as: "words" }, { path: "keep_for" }, { path: "max_backlog_len" }, { path: "max_backlog_bytes" }],
};

// The groups that have settings on this node, by their share names. `file` is the place in the node's file or environment that names groups.
export function groupsInForce(keys: ConfigKey[]): { groups: Map<string, Values | null>; file?: string } {
  const all = keys.find((k) => k.key === "shared_groups");
  return { groups: new Map(Object.entries(JSON.parse(all?.value || "{}"))), file: all && isOverridden(all) ? all.from : undefined };
}
