// SPDX-License-Identifier: Apache-2.0
// The values of configuration keys and the refusals of a node, between the node's strings and the fields of a form.

// The units that a form offers for each type of key, as the node writes them.
export const UNITS: Record<string, string[]> = {
  number: [""],
  duration: ["ms", "s", "m", "h", "d"],
  size: ["B", "KB", "MB", "GB", "TB"],
  rate: ["/s"],
  byte_rate: ["B/s", "KB/s", "MB/s", "GB/s"],
};
const USUAL_UNITS: Record<string, string> = { duration: "s", size: "MB", rate: "/s", byte_rate: "MB/s" };
const NUMBER = /^\d+(\.\d+)?/;

export interface Amount {
  number: string; // "": the key's keyword, such as infinity
  unit: string;
}

// A value without one of the type's units stays whole.
export function amountOf(value: string, type: string, keyword?: string): Amount {
  const number = NUMBER.exec(value)?.[0] ?? "", unit = value.slice(number.length);
  if (number && UNITS[type].includes(unit)) return { number, unit };
  return { number: value === keyword ? "" : value, unit: USUAL_UNITS[type] ?? "" };
}

// What is not a bare number goes to the node as it was typed, so "10MB" works, and the node refuses nonsense.
export function amountText({ number, unit }: Amount, keyword = ""): string {
  const typed = number.trim();
  return !typed ? keyword : NUMBER.exec(typed)?.[0] === typed ? typed + unit : typed;
}

// NaN for what is no size, such as infinity.
export function sizeBytes(value: string): number {
  const { number, unit } = amountOf(value.toUpperCase().replace(/ /g, ""), "size");
  return Number(number) * 1024 ** UNITS.size.indexOf(unit);
}

// Splits a list as the node writes it: [a, b], or with each entry in quotes, in which a quote is doubled.
export const entriesOf = (list: string): string[] =>
  [...list.replace(/^\[(.*)\]$/, "$1").matchAll(/"((?:[^"]|"")*)"|'((?:[^']|'')*)'|[^,\s][^,]*/g)]
    .map(([bare, double, single]) => double?.replace(/""/g, '"') ?? single?.replace(/''/g, "'") ?? bare.trim());

export const listText = (entries: string[]): string =>
  `[${entries.map((entry) => entry.trim()).filter(Boolean).map((entry) => (/[,[\]"']/.test(entry) ? `"${entry.replace(/"/g, '""')}"` : entry)).join(", ")}]`;

// Returns the values of nested maps by their paths with dots. Lists and empty maps are values.
export const flatEntries = (map: object, parent = ""): [string, unknown][] => Object.entries(map).flatMap(([name, value]): [string, unknown][] =>
  value && typeof value === "object" && !Array.isArray(value) && Object.keys(value).length ? flatEntries(value, `${parent}${name}.`) : [[parent + name, value]]);

// Returns each path at which two nested maps differ, with both values. A value that a map lacks is undefined.
export function differences(from: object, to: object): [string, unknown, unknown][] {
  const [a, b] = [from, to].map((map) => new Map(flatEntries(map)));
  return [...new Set([...b.keys(), ...a.keys()])].filter((path) => JSON.stringify(a.get(path)) !== JSON.stringify(b.get(path))).map((path) => [path, a.get(path), b.get(path)]);
}

// Splits a refusal into the key that it blames and the cause. "bridges: office.server: must be given" blames bridges.office.server.
export function faultOf(message: string): { path: string; cause: string } {
  const head = /^([\w.[\]-]+: )*/.exec(message)![0];
  return { path: head.slice(0, -2).replace(/: /g, "."), cause: message.slice(head.length) };
}

// Returns the field of the section `key` that a refusal blames, if the form has it.
export function fieldBlamed(message: string, key: string, fields: string[]): string | undefined {
  const path = faultOf(message).path.replace(/\[\d+\]/g, "");
  return fields.find((field) => `${path}.`.startsWith(`${key}.${field}.`));
}

// Returns the first port from `usual` on that none of the addresses has.
export function freePort(usual: number, addresses: string[]): number {
  const taken = addresses.map((address) => Number(/\d+$/.exec(address)?.[0]));
  let port = usual;
  while (taken.includes(port)) port++;
  return port;
}
