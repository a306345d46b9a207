// SPDX-License-Identifier: Apache-2.0
// The order of tables that the page sorts itself. It follows the node's: numbers in texts count as numbers, and empty cells come last.
export interface Order {
  sort: string; // a column's key; "": as the rows came
  order: "asc" | "desc";
}

export const UNSORTED: Order = { sort: "", order: "asc" };
export const NEWEST_FIRST: Order = { sort: "at", order: "desc" };

const natural = new Intl.Collator("en", { numeric: true });
const isEmpty = (v: unknown) => v === undefined || v === null;

export function sorted<T>(rows: T[], { sort, order }: Order, valueOf = (row: T): unknown => (row as Record<string, unknown>)[sort]): T[] {
  if (!sort) return rows;
  const compare = (a: unknown, b: unknown) => {
    if (isEmpty(a) || isEmpty(b)) return Number(isEmpty(a)) - Number(isEmpty(b));
    const by = typeof a === "string" || typeof b === "string" ? natural.compare(String(a), String(b)) : Number(a) - Number(b);
    return order === "desc" ? -by : by;
  };
  return rows.map((row) => ({ row, value: valueOf(row) })).sort((a, b) => compare(a.value, b.value)).map(({ row }) => row);
}
