// SPDX-License-Identifier: Apache-2.0
// Rows as CSV (RFC 4180) for spreadsheets. Clients choose their own names, so no cell may become a formula.

// A spreadsheet of another locale also begins a cell behind a semicolon, a tab or a line break.
const FORMULA = /(^|[;\t\r\n])(?=[ "]*[=+\-@\uff1d\uff0b\uff0d\uff20])/g;

function cell(value: unknown): string {
  if (value === undefined || value === null) return "";
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return `"${text.replace(FORMULA, "$1'").replace(/"/g, '""')}"`;
}

// The columns are the fields of all rows. The byte order mark tells Excel that the file is UTF-8.
export function csvOf(rows: object[]): string {
  const names = new Set<string>();
  for (const row of rows) for (const name of Object.keys(row)) names.add(name);
  const fields = [...names];
  const lines = [fields, ...rows.map((row) => fields.map((name) => (row as Record<string, unknown>)[name]))];
  return `\ufeff${lines.map((line) => `${line.map(cell).join(",")}\r\n`).join("")}`;
}
