// SPDX-License-Identifier: Apache-2.0
// Where the actions of a rule send, in a few words each.
import { t } from "../i18n";
import { KINDS, addressOf } from "./kinds";
import type { Connector, RuleAction, ServerAction } from "./types";

export interface Servers {
  actions: ServerAction[];
  connectors: Connector[];
}

export function targetOf(action: RuleAction, { actions, connectors }: Servers): string {
  if (typeof action !== "string") return action.function === "republish" ? action.args?.topic ?? "" : action.function === "console" ? t("trace.log") : action.function;
  const found = actions.find((a) => `${a.type}:${a.name}` === action);
  const connector = connectors.find((c) => c.type === found?.type && c.name === found.connector);
  if (!found || !connector) return action;
  const { path = "", topic = "" } = found.parameters;
  if (found.type === "http") return `${addressOf(connector).replace(/\/$/, "")}${path && !/^[/?]/.test(path) ? "/" : ""}${path}`;
  return `${KINDS[found.type]?.title ?? found.type} ${addressOf(connector)} ${String(topic)}`.trim();
}
