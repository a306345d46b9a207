// SPDX-License-Identifier: Apache-2.0
// The node gives reasons and errors in English. zh-said.json has the Chinese of those that operators meet most, with the
// conversions of printf where the node puts in a value. Any other sentence stays English.
import { i18n } from ".";
import zh from "./zh-said.json";

const CONVERSION = /%(?:s|d|u|ll[du])/;
const escaped = (text: string) => text.replace(/[.*+?^${}()|[\]\\]/g, "\\$&");
const PATTERNS = Object.entries(zh).map(([english, chinese]) => [new RegExp(`^${english.split(CONVERSION).map(escaped).join("(.*?)")}\\.?$`, "is"), chinese] as const);
const LENGTH_MAX = 1000;

function translated(text: string): string | undefined {
  for (const [pattern, chinese] of PATTERNS) {
    const values = pattern.exec(text)?.slice(1);
    if (values) return chinese.replace(/%s/g, () => values.shift() ?? "");
  }
  return undefined;
}

// An error about a field begins with the field's name.
export function said(text = ""): string {
  if (i18n.global.locale.value !== "zh" || text.length > LENGTH_MAX) return text;
  const [, field, rest] = /^([\w.[\]]+): (.*)$/s.exec(text) ?? [];
  const ofField = field && translated(rest);
  return ofField ? `${field}\uff1a${ofField}` : (translated(text) ?? text);
}
