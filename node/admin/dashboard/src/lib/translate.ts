// SPDX-License-Identifier: Apache-2.0
// Translates the English sentences of a node. The keys of the table have %s where the node puts in a value. A translation has
// %s for the next value, %2$s for the second one, and %S for a value that is a word of the node's own.
// Texts of other programs, such as a database's error, stay as they are.

interface Pattern {
  pieces: string[];
  translation: string;
}
const LENGTH_MAX = 1000;
const DEPTH_MAX = 6;
const SEPARATORS: Record<string, string> = { ": ": "\uff1a", "; ": "\uff1b", ", ": "\uff0c", " or ": " \u6216 " };
const HEADS = ["Denied", "Sessions"]; // single words before a colon that are no names
const lower = (text: string) => text.replace(/[A-Z]/g, (c) => c.toLowerCase());
// A space stands between a Chinese character and a Latin letter or a digit.
const gap = (chinese = "", latin = ""): string => (/[\u4e00-\u9fff]/.test(chinese) && /\w/.test(latin) ? " " : "");

// Returns the texts between the pieces, if the text consists of all of them in their order.
function valuesOf(text: string, folded: string, pieces: string[]): string[] | undefined {
  const last = pieces[pieces.length - 1], end = text.length - last.length, values = [];
  if (!folded.startsWith(pieces[0]) || !folded.endsWith(last)) return undefined;
  let at = pieces[0].length;
  for (const piece of pieces.slice(1, -1)) {
    const next = folded.indexOf(piece, at);
    if (next < 0) return undefined;
    values.push(text.slice(at, next));
    at = next + piece.length;
  }
  return at <= end ? [...values, text.slice(at, end)] : undefined;
}

export function translator(table: Record<string, string>): (text: string) => string {
  const exact = new Map(Object.entries(table).map(([english, translation]) => [lower(english), translation]));
  const size = (p: Pattern) => p.pieces.join("").length;
  const patterns = [...exact].filter(([english]) => english.includes("%s"))
    .map(([english, translation]) => ({ pieces: english.split("%s"), translation })).sort((a, b) => size(b) - size(a));

  function filled(translation: string, values: string[], depth: number): string {
    let next = 0;
    return translation.replace(/%(?:(\d)\$)?([sS])/g, (hole: string, place: string | undefined, kind: string, at: number) => {
      const value = values[place ? Number(place) - 1 : next++];
      const text = kind === "S" ? (exact.get(value) ?? value) : translated(value, depth + 1);
      return `${gap(translation[at - 1], text[0])}${text}${gap(translation[at + hole.length], text[text.length - 1])}`;
    });
  }

  function translated(whole: string, depth: number): string {
    const text = whole.replace(/\.$/, ""), folded = lower(text);
    if (depth > DEPTH_MAX || (depth && !text.includes(" "))) return whole; // a single word may be somebody's name
    const known = exact.get(folded);
    if (known) return known;
    const field = /^[\w.[\]()/-]+: /.test(text);
    for (const { pieces, translation } of field ? [] : patterns) {
      const values = valuesOf(text, folded, pieces);
      if (values) return filled(translation, values, depth);
    }
    for (const [separator, own] of Object.entries(SEPARATORS)) {
      const at = text.indexOf(separator);
      if (at < 0) continue;
      const parts = [text.slice(0, at), text.slice(at + separator.length)];
      const [head, rest] = parts.map((part) => (HEADS.includes(part) ? (exact.get(lower(part)) ?? part) : translated(part, depth + 1)));
      return head === parts[0] && rest === parts[1] ? whole : `${head}${own}${rest}`;
    }
    return whole;
  }

  return (text) => (text.length > LENGTH_MAX ? text : translated(text, 0));
}
