// SPDX-License-Identifier: Apache-2.0
// Gathers the files dashboard.json below node/, in which modules bring their texts. src/env.d.ts has their form.
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { join } from "node:path";

const DASHBOARD = join(import.meta.dirname, "..");

const foldersBelow = (folder) => readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isDirectory())
  .map(({ name }) => join(folder, name)).filter((path) => path !== DASHBOARD).sort().flatMap((path) => [path, ...foldersBelow(path)]);
const moduleFolders = () => foldersBelow(join(DASHBOARD, "../.."));
const textFiles = () => moduleFolders().map((folder) => join(folder, "dashboard.json")).filter(existsSync);

// Returns one member of all files, "alarms" or "sentences", as one map.
export const moduleTexts = (member) => Object.assign({}, ...textFiles().map((file) => {
  try {
    return JSON.parse(readFileSync(file, "utf8"))[member];
  } catch (error) {
    throw new Error(`${file}: ${error.message}`, { cause: error });
  }
}));

// Lets the pages import "modules:alarms" and "modules:sentences".
export const modulesPlugin = {
  name: "modules",
  setup(bundler) {
    bundler.onResolve({ filter: /^modules:/ }, ({ path }) => ({ path: path.split(":")[1], namespace: "modules" }));
    bundler.onLoad({ filter: /./, namespace: "modules" }, ({ path }) => {
      const watched = { watchFiles: textFiles(), watchDirs: moduleFolders() };
      try {
        return { ...watched, contents: JSON.stringify(moduleTexts(path)), loader: "json" };
      } catch (error) {
        return { ...watched, errors: [{ text: error.message }] }; // dev.js must still see the file's correction
      }
    });
  },
};
