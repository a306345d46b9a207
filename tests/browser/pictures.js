// SPDX-License-Identifier: Apache-2.0
// Writes a picture for the documentation. pngquant reduces it to 256 colours, so that the repository stays small.
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { settled } from "./browser.js";

export async function save(page, file, clip) {
  await settled(page);
  writeFileSync(file, execFileSync("pngquant", ["--nofs", "--speed", "1", "--strip", "-"], { input: await page.screenshot({ clip }) }));
}
