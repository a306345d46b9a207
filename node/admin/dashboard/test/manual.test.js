// SPDX-License-Identifier: Apache-2.0
// Each page of the dashboard has a help link, and no link into or within the manual is dead.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { manualFiles } from "../scripts/manual.js";
import { render } from "../scripts/markdown.js";

const read = (path) => readFileSync(new URL(`../src/${path}`, import.meta.url), "utf8");
const all = (text, pattern) => [...text.matchAll(pattern)].map((match) => match[1]);
const files = manualFiles();
const manual = files.get("manual.html");
const ids = all(manual, /<\w+ id="([^"]+)"/g);
const help = JSON.parse(read("manual/help.json"));
const rendered = (text) => render(text, "docs/guide/a.md", { idOf: (anchor) => `a/${anchor}`, urlOf: (path) => (path === "docs/guide/b.md" ? "#b" : undefined) }).html;

test("each route has a help link, and each help link a route", () => {
  const routes = all(read("router.ts"), /\{ path: "[^"]+", name: "(\w+)"/g);
  assert.equal(routes.length, all(read("router.ts"), /\b(component):/g).length);
  assert.deepEqual([...new Set(Object.keys(help).map((key) => key.split("/")[0]))].sort(), routes.sort());
});

test("the manual has the page and the heading of each help link", () => {
  assert.deepEqual(Object.values(help).filter((page) => !ids.includes(page.replace(".md", "").replace("#", "/"))), []);
});

test("each link of the manual leads to a heading, a file of the node or a web site", () => {
  const links = all(manual, /<\w+ [^<>]*?(?:href|src)="([^"]*)"/g);
  const exists = (url) => (url.startsWith("#") ? ids.includes(url.slice(1)) : files.has(url.slice(2)) || /^(\.\/(covey\.svg|#\/.*)?$|https?:)/.test(url));
  assert.ok(links.length > 500);
  assert.deepEqual(links.filter((url) => !exists(url)), []);
  assert.equal(new Set(ids).size, ids.length);
});

test("a link to a file that the manual lacks becomes text", () => {
  assert.equal(rendered("[B](b.md), [`fast`](../../bench/C.md#d), [sdk/e.c](../../sdk/e.c)"),
    '<p><a href="#b">B</a>, <code>fast</code> <span class="source">(bench/C.md)</span>, sdk/e.c</p>\n');
  assert.equal(rendered("![A <list>](../images/f.png)"), '<p><i>Picture: A &lt;list&gt;</i> <span class="source">(docs/images/f.png)</span></p>\n');
});

test("HTML stays text, and tables need no inline style", () => {
  assert.doesNotMatch(rendered("<script>a</script>\n\n```html\n<script>\n```\n\n[a](javascript:b)\n\n| a |\n|--:|\n| 1 |"), /<script|<a |style=/);
});

test("headings have the anchors that GitHub gives them, also in a file from Windows", () => {
  assert.deepEqual(all(rendered("\uFEFF# What's `a_b`, /c?\r\n## Limits\r\n## Limits"), /id="([^"]+)"/g), ["a/whats-a_b-c", "a/limits", "a/limits-1"]);
});
