// SPDX-License-Identifier: Apache-2.0
// How many clients or messages a change will hit, as a sentence for the question before it.
import { api } from "../api/broker";
import type { Page, Query } from "../api/types";
import { t } from "../i18n";
import { count } from "./format";
import { jobsOf } from "./groups";
import { name } from "./names";

const EXAMPLES = 3;

function sentence(of: "Clients" | "Messages" | "Jobs", { meta }: Page<unknown>, names: string[]): string {
  const n = meta.count ?? 0;
  const examples = names.length ? ` (${names.map((one) => name(one, 40)).join(", ")}${n > names.length ? ", …" : ""})` : "";
  return `${n ? t(`act.hits${of}`, { n: count(n), examples }) : t(`act.hitsNone.${of}`)}${meta.missing?.length ? ` ${t("list.missing", { nodes: meta.missing.join(", ") })}` : ""}`;
}

// A sorted list is always counted.
export async function clientsHit(query: Query): Promise<string> {
  const page = await api.clients({ ...query, conn_state: "connected", sort: "clientid", limit: EXAMPLES });
  return sentence("Clients", page, page.data.map((c) => c.clientid));
}

export async function retainedHit(query: Query): Promise<string> {
  const page = await api.retained({ ...query, sort: "topic", limit: EXAMPLES });
  return sentence("Messages", page, page.data.map((m) => m.topic));
}

export async function jobsHit(topic: string): Promise<string> {
  const page = await api.groups({ topic });
  return sentence("Jobs", { ...page, meta: { ...page.meta, count: page.data.reduce((n, g) => n + jobsOf(g), 0) } }, []);
}

// The backlogs that end with these subscriptions of some clients: those are their last members, and the settings do not name the group.
export async function jobsLostWith(topics: string[]): Promise<string> {
  const shared = topics.map((topic) => topic.replace(/^\$queue\//, "$share/$queue/")).filter((topic) => topic.startsWith("$share/"));
  const pages = await Promise.all([...new Set(shared)].map((topic) => api.groups({ topic })));
  return pages.flatMap((page) => page.data).filter((g) => g.members <= shared.filter((topic) => topic === g.topic).length && !g.settings && jobsOf(g))
    .map((g) => t("group.lostWithMember", { topic: g.topic, n: count(jobsOf(g)) })).join(" ");
}
