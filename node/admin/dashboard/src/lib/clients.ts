// SPDX-License-Identifier: Apache-2.0
import type { Client } from "../api/types";
import { t } from "../i18n";
import { NONE, count } from "./format";

const VERSIONS: Record<number, string> = { 3: "MQTT 3.1", 4: "MQTT 3.1.1", 5: "MQTT 5.0" };

// The question before a client's session ends.
export function kickQuestion(c: Client): [title: string, text: string] {
  const isOffline = c.connected === false;
  const lost = c.mqueue_len ? ` ${t("client.queueLost", { n: count(c.mqueue_len) })}` : "";
  return [t(isOffline ? "client.discard" : "client.kick"), t(isOffline ? "client.discardSure" : "client.kickSure", { id: c.clientid }) + lost];
}

export function protocol(c: Client): string {
  return c.proto_ver ? (VERSIONS[c.proto_ver] ?? `${c.proto_name ?? "MQTT"} ${c.proto_ver}`) : NONE;
}
