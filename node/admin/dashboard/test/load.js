// SPDX-License-Identifier: Apache-2.0
// Imports a module of src/lib that needs no browser.
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "vite";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");

export async function load(file) {
  const built = await build({
    root, configFile: false, logLevel: "error",
    build: { write: false, minify: false, lib: { entry: join(root, "src", "lib", file), formats: ["es"] } },
  });
  return import(`data:text/javascript,${encodeURIComponent(built[0].output[0].code)}`);
}
