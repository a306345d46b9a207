// SPDX-License-Identifier: Apache-2.0
import { api } from "../api/broker";
import type { Client } from "../api/types";
import { t } from "../i18n";
import { act, isSureOf } from "./act";
import { NONE, count } from "./format";
import { jobsLostWith } from "./hits";

const VERSIONS: Record<number, string> = { 3: "MQTT 3.1", 4: "MQTT 3.1.1", 5: "MQTT 5.0" };

async function jobsLost(c: Client): Promise<string> {
  return jobsLostWith((await api.clientSubscriptions(c.clientid)).map((s) => s.topic));
}

// Asks, and disconnects the client. Its session stays, unless that ends with its connection. False: nothing has changed.
export async function kick(c: Client): Promise<boolean> {
  const id = c.clientid;
  const lost = async () => (c.expiry_interval === 0 ? jobsLost(c) : "");
  return (await isSureOf(t("client.kick"), lost, t(c.expiry_interval === 0 ? "client.kickCleanSure" : "client.kickSure", { id })))
    && act(t("client.kicked", { id }), () => api.clientKick(id));
}

// Asks, and ends the client's session. False: nothing has changed.
export async function discard(c: Client): Promise<boolean> {
  const id = c.clientid;
  const queued = c.mqueue_len ? ` ${t("client.queueLost", { n: count(c.mqueue_len) })}` : "";
  return (await isSureOf(t("client.discard"), () => jobsLost(c), t("client.discardSure", { id }) + queued))
    && act(t("client.discarded", { id }), () => api.clientDiscard(id));
}

export function protocol(c: Client): string {
  return c.proto_ver ? (VERSIONS[c.proto_ver] ?? `${c.proto_name ?? "MQTT"} ${c.proto_ver}`) : NONE;
}
