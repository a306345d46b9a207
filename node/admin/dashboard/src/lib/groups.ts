// SPDX-License-Identifier: Apache-2.0
// A shared subscription, as its list and its page show it.
import type { SharedGroup } from "../api/types";
import { i18n, t } from "../i18n";
import { NONE, count, duration } from "./format";

const FULL_PERCENT = 80; // where the alarm backlog_full begins

export const groupPath = (topic: string) => `/groups/${encodeURIComponent(topic)}`;
export const jobsOf = (g: SharedGroup) => (g.backlog ?? 0) + (g.inflight ?? 0);
export const isNearlyFull = (g: SharedGroup) => (g.backlog_percent ?? 0) >= FULL_PERCENT;
export const oldestOf = (g: SharedGroup) => (jobsOf(g) ? duration((g.oldest_age ?? 0) * 1000) : NONE);
export const nodesOf = (g: SharedGroup) => g.nodes?.map((n) => `${n.node}: ${count(n.members)}`).join(", ") || NONE;
export const strategyOf = (g: SharedGroup) => (i18n.global.te(`group.strategies.${g.strategy}`) ? t(`group.strategies.${g.strategy}`) : (g.strategy ?? NONE));
export const reasonOf = (reason = ""): string => (i18n.global.te(`group.reasons.${reason}`) ? t(`group.reasons.${reason}`) : reason);
