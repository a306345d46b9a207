// SPDX-License-Identifier: Apache-2.0
// An event of the timeline in words.
import type { TimelineEvent } from "../api/types";
import { i18n, t } from "../i18n";
import { alarmTitle } from "./alarms";

export const eventName = (e: TimelineEvent): string => (i18n.global.te(`timeline.event.${e.event}`) ? t(`timeline.event.${e.event}`) : e.event);

export const isOfAlarm = (e: TimelineEvent): boolean => e.event.startsWith("alarm_");
export const eventSubject = (e: TimelineEvent): string => (e.subject && isOfAlarm(e) ? alarmTitle(e.subject) : e.subject ?? "");

export const isTrouble = (e: TimelineEvent): boolean => ["alarm_on", "login_failed", "reload_failed", "started_after_crash"].includes(e.event);

// The calls of the API, by the beginning of their path: what they are about.
const OBJECTS: [RegExp, string][] = [
  [/^rules\b/, "rule"], [/^connectors\b/, "connector"], [/^actions\b/, "action"], [/^sources\b/, "source"], [/^api_key\b/, "key"], [/^users\b/, "user"],
  [/^authentication\/[^/]+\/users\b/, "device"], [/^authorization\/sources\/built_in_database\/rules(\/(users|clients))?/, "acl"], [/^banned(\/\w+)?/, "ban"],
  [/^dashboard_logins\b/, "logins"], [/^histories\b/, "history"],
  [/^cluster_settings\b/, "setting"], [/^device_switches\b/, "setting"], [/^listeners\b/, "listener"], [/^plugins\b/, "plugin"], [/^trace\b/, "trace"],
  [/^clients\b/, "session"], [/^mqtt\/retainer\/messages?/, "retained"], [/^mqtt\/delayed\/messages/, "delayed"], [/^mqtt\/topic_metrics/, "metric"],
];
const VERBS: Record<string, string> = { POST: "created", PUT: "updated", DELETE: "deleted" };
// A POST to one object is an operation on it, which the last part of the path names.
const OPERATIONS = /\/(start|stop|restart|disconnect|undo|change_pwd)$/;

// "POST /rules rule_1 enable=true" as "Created rule rule_1". null: the call is shown as it was recorded.
export function changeText(e: TimelineEvent): string | null {
  const [, method, call, enable] = /^(POST|PUT|DELETE) \/(.*?)(?: enable=(true|false))?$/s.exec(e.event === "api" ? e.subject ?? "" : "") ?? [];
  const [pattern, object] = OBJECTS.find(([p]) => p.test(call ?? "")) ?? [];
  if (!pattern) return null;
  const rest = call.replace(pattern, "");
  const operation = method === "POST" || object === "plugin" || object === "trace" ? OPERATIONS.exec(rest)?.[1] : undefined;
  const isOther = method === "POST" ? rest.startsWith("/") : method === "PUT" && /\/(metrics\/reset|enable\/\w+)$/.test(rest);
  if (isOther && !operation) return null;
  const name = (operation ? rest.replace(OPERATIONS, "") : rest).slice(1).replace(/^(\S+) \1$/, "$1"); // path and body may both have it
  const text = t(`timeline.did.${operation ?? VERBS[method]}`, { what: t(`timeline.objects.${object}`), name }).trim();
  return enable ? `${text} (${t(enable === "true" ? "key.on" : "key.off")})` : text;
}
