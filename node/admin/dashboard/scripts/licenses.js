// SPDX-License-Identifier: Apache-2.0
// The text of licenses.txt: the licences of all packages of which code is in the bundle.
import { readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

const packageOf = (path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path)?.[0];

function entry(folder) {
  const { name, version, license, author } = JSON.parse(readFileSync(join(folder, "package.json"), "utf8"));
  const file = readdirSync(folder).find((f) => /^licen[cs]e/i.test(f));
  const who = typeof author === "object" ? author?.name : author;
  const text = file ? readFileSync(join(folder, file), "utf8").trim() : `${who ?? name}`;
  return `${name} ${version}, ${license}\n\n${text}\n`;
}

// inputs: the paths of the bundled modules, relative to root.
export function licenses(root, inputs) {
  const folders = new Set(inputs.map(packageOf).filter(Boolean));
  return [...folders].map((folder) => entry(join(root, folder))).sort().join(`\n${"-".repeat(78)}\n\n`);
}
