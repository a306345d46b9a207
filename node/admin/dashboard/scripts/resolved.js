// SPDX-License-Identifier: Apache-2.0
// node scripts/resolved.js REGISTRY: prints package-lock.json with the usual URL of each package in that registry.
// Without URLs npm first fetches the list of all versions of each package, which is larger than the packages.
import { readFileSync } from "node:fs";

const registry = process.argv[2].replace(/\/$/, "");
const lock = JSON.parse(readFileSync("package-lock.json", "utf8"));
for (const [path, entry] of Object.entries(lock.packages)) {
  const name = entry.name ?? path.split("node_modules/").pop();
  if (path) entry.resolved = `${registry}/${name}/-/${name.split("/").pop()}-${entry.version}.tgz`;
}
console.log(JSON.stringify(lock));
