// SPDX-License-Identifier: Apache-2.0
// node scripts/embed.js DIST OUT.c: the built files, compressed, as the table of node/admin/kit/static_file.h.
// OUT.c.d tells the build system which files of docs/ the table depends on.
import { createHash } from "node:crypto";
import { readFileSync, readdirSync, writeFileSync } from "node:fs";
import { extname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { CONTENT_TYPES } from "./content_types.js";
import { manualInputs } from "./manual.js";

// A compiler reads a string literal many times faster than a list of numbers.
const ESCAPES = Array.from({ length: 256 }, (_, byte) => `\\${byte.toString(8)}`);
const LINE_BYTES = 512;
const [dist, out] = process.argv.slice(2);

function files(folder) {
  return readdirSync(join(dist, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return files(path);
    if (!CONTENT_TYPES[extname(path)]) throw new Error(`${path}: of what type is it?`);
    return [path];
  });
}

const data = [];
const rows = files("").sort().map((path, i) => {
  const gz = gzipSync(readFileSync(join(dist, path)), { level: 9 });
  const lines = [];
  for (let at = 0; at < gz.length; at += LINE_BYTES) lines.push(gz.subarray(at, at + LINE_BYTES).reduce((line, byte) => line + ESCAPES[byte], ""));
  data.push(`static const uint8_t file_${i}[] =\n"${lines.join('"\n"')}";\n`);
  const etag = createHash("sha256").update(gz).digest("hex").slice(0, 20);
  return `    {"${path}", "${CONTENT_TYPES[extname(path)]}", "\\"${etag}\\"", file_${i}, ${gz.length}, ${path.startsWith("/assets/")}},\n`;
});
writeFileSync(out, `/* Written by scripts/embed.js. */\n#include "node/admin/kit/static_file.h"\n\n${data.join("")}\nconst struct static_file static_files[] = {\n${rows.join("")}    {0},\n};\n`);
const makeEscaped = (path) => path.replace(/[ #]/g, "\\$&").replaceAll("$", "$$$$");
writeFileSync(`${out}.d`, `${makeEscaped(out)}: ${manualInputs().map(makeEscaped).join(" ")}\n`);
