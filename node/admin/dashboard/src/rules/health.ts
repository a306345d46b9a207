// SPDX-License-Identifier: Apache-2.0
// The stalled actions of a rule, in words.
import { t } from "../i18n";
import { said } from "../i18n/said";
import { count } from "../lib/format";
import { plain } from "../lib/names";
import type { RuleHealth } from "./types";

// One text for each stalled action, by its id. The messages of all nodes are added up.
export function stallsOf(health: RuleHealth | null | undefined): Map<string, string> {
  const all = health?.stalled_actions ?? [];
  return new Map(all.map(({ action, reason }) => {
    const n = all.filter((s) => s.action === action).reduce((sum, s) => sum + s.queuing, 0);
    return [action, plain(t("rule.stalled", { why: said(reason).replace(/\.$/, ""), n: count(n) }))];
  }));
}
