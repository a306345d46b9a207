// SPDX-License-Identifier: Apache-2.0
// The tabs of Clients and of Topics.
import { t } from "../i18n";
import { mayAct } from "./session";

export const clientTabs = () => [
  { path: "/clients", label: t("client.all") }, { path: "/refused", label: t("refused.title") }, { path: "/limits", label: t("limits.title") },
];

export const topicPath = (topic: string): string => `/topics/${encodeURIComponent(topic)}`;

// Viewers may not see payloads as they pass.
export const topicTabs = () => [...(mayAct() ? [{ path: "/topic-tree", label: t("tree.title") }] : []), { path: "/topics", label: t("topic.filters") }];
