// SPDX-License-Identifier: Apache-2.0
// Names as clients have chosen them. What is not seen, or turns the line around, is written as its code, as `covey ctl`
// writes it: \u{200b}. So two names that differ look different.
const UNSEEN = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}\u00a0\u2800]/gu;
const LOST_BLANKS = /^ +| +$| {2,}/g; // which a page does not show
export const NAME_MAX = 120;
export const TEXT_MAX = 400;
const END = 24;

const code = (c: string) => `\\u{${c.codePointAt(0)!.toString(16)}}`;

// Of a text with names in it.
export const plain = (text: string): string => text.replace(UNSEEN, code);

// For payloads: line breaks and tabs stay.
export const plainLines = (text: string): string => text.replace(UNSEEN, (c) => ("\n\r\t".includes(c) ? c : code(c)));

// Of a long name its beginning, its end and its length.
export function name(text: string | null | undefined, most = NAME_MAX): string {
  const all = plain((text ?? "").replace(LOST_BLANKS, (blanks) => blanks.replace(/ /g, code)));
  if (all.length <= most) return all;
  const points = [...all];
  return `${points.slice(0, most - END).join("")}…${points.slice(-END).join("")} (${[...(text ?? "")].length})`;
}
