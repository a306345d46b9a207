// SPDX-License-Identifier: Apache-2.0
// Imports a module of src/lib that needs no browser.
import { join } from "node:path";
import { build } from "esbuild";
import { modulesPlugin } from "../scripts/modules.js";

const root = join(import.meta.dirname, "..");

export async function load(file) {
  const built = await build({ entryPoints: [join(root, "src", "lib", file)], bundle: true, format: "esm", write: false, plugins: [modulesPlugin] });
  return import(`data:text/javascript,${encodeURIComponent(built.outputFiles[0].text)}`);
}
