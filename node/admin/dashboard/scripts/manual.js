// SPDX-License-Identifier: Apache-2.0
// The manual that a node serves: pages of docs/ as the articles of one HTML file, whose style sheet shows the one that the
// address names. See docs/internals/decisions/0166-manual-in-the-dashboard.md.
import { readFileSync, readdirSync } from "node:fs";
import { join, relative } from "node:path";
import { buildSync } from "esbuild";
import { escapeHtml, render } from "./markdown.js";

const DASHBOARD = join(import.meta.dirname, "..");
const REPOSITORY = join(DASHBOARD, "../../..");
const CONTENTS = "docs/README.md";
const FOLDERS = ["docs/guide", "docs/operations"];
const REFERENCES = ["alarms", "metrics", "reason-codes", "sql-functions"].map((name) => `docs/reference/${name}.md`);
// The dashboard shows these references itself, from the node's tables.
const IN_DASHBOARD = { "docs/reference/settings.md": "./#/settings/configuration", "docs/reference/http-api.md": "./#/tools/http" };

const pagesIn = (folder) => readdirSync(join(REPOSITORY, folder)).filter((name) => /^\w.*\.md$/.test(name)).sort().map((name) => `${folder}/${name}`);
const pageSources = () => [CONTENTS, ...FOLDERS.flatMap(pagesIn), ...REFERENCES];
// As in "guide/rules" and "guide/rules/actions". HelpLink.vue makes the same ids.
const idOf = (source, anchor) => [source === CONTENTS ? "contents" : source.slice("docs/".length, -".md".length), anchor].filter(Boolean).join("/");

// Returns the files and folders that the manual is made of. A folder changes when a page comes or goes.
export const manualInputs = () => [...FOLDERS, ...pageSources()].map((path) => join(REPOSITORY, path));

function sectionList([title, ...headings]) {
  const links = headings.filter(({ tag }) => tag === "h2").map(({ id, text }) => `<li><a href="#${id}">${escapeHtml(text)}</a></li>`);
  return links.length > 1 ? `<nav aria-label="${escapeHtml(title.text)}"><ul>${links.join("")}</ul></nav>` : "";
}

function article(source, sources) {
  const text = readFileSync(join(REPOSITORY, source), "utf8");
  const forUsers = source === CONTENTS ? text.split(/^(?=## )/m).filter((section) => !section.startsWith("## Internals")).join("") : text;
  const { html, headings } = render(forUsers, source, {
    idOf: (anchor) => idOf(source, anchor),
    urlOf: (path, anchor) => (sources.includes(path) ? `#${idOf(path, anchor)}` : IN_DASHBOARD[path]),
  });
  return `<article id="${escapeHtml(idOf(source))}"><div>${html}</div>${sectionList(headings)}</article>\n`;
}

// Returns the files of the manual, as a map from path to content. The script is no module, so it runs before the first paint.
export function manualFiles() {
  const sources = pageSources();
  const frame = readFileSync(join(DASHBOARD, "src/manual/manual.html"), "utf8");
  const { outputFiles } = buildSync({
    absWorkingDir: DASHBOARD, entryPoints: ["src/manual/manual.css", "src/manual/manual.ts"], outdir: ".", bundle: true, minify: true, target: "es2020", write: false,
  });
  return new Map([
    ["manual.html", frame.replace("</main>", () => `${sources.map((source) => article(source, sources)).join("")}</main>`)],
    ...outputFiles.map(({ path, contents }) => [relative(DASHBOARD, path), contents]),
  ]);
}
