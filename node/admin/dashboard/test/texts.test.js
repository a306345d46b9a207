// SPDX-License-Identifier: Apache-2.0
// Every text is there in both languages, with the same holes, and nothing is asked for that is not there.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";
import { dirname, join } from "node:path";
import test from "node:test";
import { fileURLToPath } from "node:url";
import { moduleTexts } from "../scripts/modules.js";
import { load } from "./load.js";

const src = join(dirname(fileURLToPath(import.meta.url)), "..", "src");
const flat = (o, at = "") => Object.entries(o).flatMap(([k, v]) => (typeof v === "object" ? flat(v, `${at}${k}.`) : [[at + k, v]]));
const parsed = (file) => JSON.parse(readFileSync(join(src, "i18n", `${file}.json`), "utf8"));
const alarms = (language) => Object.entries(moduleTexts("alarms")).flatMap(([kind, alarm]) => flat(alarm[language] ?? {}, `alarm.kinds.${kind}.`));
const read = (language) => new Map([...flat({ ...parsed(language), ...parsed(`${language}-administer`) }), ...alarms(language)]);
const en = read("en");
const zh = read("zh");
const holes = (text) => [...text.matchAll(/\{(\w+)\}/g)].map((m) => m[1]).filter((hole, i, all) => all.indexOf(hole) === i).sort().join(); // singular and plural share their holes

function sources(folder) {
  return readdirSync(folder, { withFileTypes: true }).flatMap((e) =>
    e.isDirectory() ? sources(join(folder, e.name)) : /\.(vue|ts)$/.test(e.name) ? [readFileSync(join(folder, e.name), "utf8")] : []);
}
const code = sources(src).join("\n");

test("both languages have the same keys", () => {
  assert.deepEqual([...en.keys()].filter((k) => !zh.has(k)), [], "missing in zh");
  assert.deepEqual([...zh.keys()].filter((k) => !en.has(k)), [], "missing in en");
});

test("no group of texts hides one of the other file", () => {
  for (const language of ["en", "zh"]) assert.deepEqual(Object.keys(parsed(`${language}-administer`)).filter((group) => group in parsed(language)), []);
});

test("both languages fill the same holes", () => {
  assert.deepEqual([...en].filter(([k, v]) => holes(v) !== holes(zh.get(k) ?? "")).map(([k]) => k), []);
});

test("Chinese texts are Chinese", () => {
  const names = /^(WebSocket(\(TLS\))?|MQTT(\(TLS\))?|HTTP API|JSON)$/; // the same in every language
  assert.deepEqual([...zh].filter(([, v]) => !/[\u4e00-\u9fff]/.test(v) && !names.test(v)).map(([k]) => k), []);
});

test("texts that are asked for are there", () => {
  const asked = [...code.matchAll(/\bt\(\s*"([\w.]+)"/g), ...code.matchAll(/\bt\([^()"]*\? "([\w.]+)" : "([\w.]+)"/g)].flatMap((m) => m.slice(1));
  assert.ok(asked.length > 150);
  assert.deepEqual([...new Set(asked)].filter((k) => k && !en.has(k)), []);
});

test("texts that are there are asked for", () => {
  // A key stands in the code as it is, or its group does before a part that the code computes: `peer.${state}`.
  const computed = new Set([...code.matchAll(/`([\w.]+\.)\w*\$\{/g)].map((m) => m[1]));
  const isUsed = (key) => code.includes(`"${key}"`) || code.includes(`'${key}'`) || [...computed].some((c) => key.startsWith(c));
  assert.deepEqual([...en.keys()].filter((k) => !isUsed(k)), []);
});

test("sentences of the node are translated with their values, and names stay", async () => {
  const table = Object.assign(moduleTexts("sentences"), ...["zh-said", "zh-joined"].map(parsed));
  const said = (await load("translate.ts")).translator(table);
  for (const [english, chinese] of [
    ["who: not an IP address, or network as 10.0.0.0/8", "who：不是 IP 地址，也不是 10.0.0.0/8 这样的网段"],
    ["sql: line 1, column 8: expected a value or FROM, found WHERE", "sql：第 1 行第 8 列：应为值 或 FROM，实际为 WHERE"],
    ["there is no function lenght(); did you mean length()?", "没有函数 lenght()，是否想写 length()？"],
    ["The user has too many connections (limits.user.max_connections)", "该用户的连接数过多（limits.user.max_connections）"],
    ["Denied: no entry of the ACL allows it", "拒绝：访问控制中没有允许该操作的条目"],
    ["3 of 16 partitions have no leader: start the nodes that are down", "16 个分区中有 3 个没有领导者：请启动已宕机的节点"],
    ["Sessions: 3 of 16 partitions have no leader: start the nodes that are down", "会话：16 个分区中有 3 个没有领导者：请启动已宕机的节点"],
    ["The plugin rule does not run: its process has ended with status 1.", "插件 rule 未运行：其进程已退出，状态码 1"],
    ['"1x" is not 64B', "“1x”不是 64B"],
    ['relation "haet" does not exist', 'relation "haet" does not exist'],
  ]) assert.equal(said(english), chinese);
  const left = Object.keys(table).filter((english) => !/[\u4e00-\u9fff]/.test(said(english.replaceAll("%s", "7"))));
  assert.deepEqual(left, []);
});
