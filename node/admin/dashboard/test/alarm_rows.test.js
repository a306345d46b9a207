// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";
import { moduleTexts } from "../scripts/modules.js";
import { load } from "./load.js";

const { activeRows, alarmsJoined } = await load("alarmRows.ts");
const { REMEDIES } = await load("remedies.ts");
const read = (path) => readFileSync(new URL(path, import.meta.url), "utf8");

test("an alarm that several nodes raise at once is one row", () => {
  const events = [[100, "n1", "alarm_on"], [12, "n2", "alarm_off"], [11, "n1", "alarm_off"], [2, "n2", "alarm_on"], [1, "n1", "alarm_on"], [0, "n1", "started"], [0, "n2", "started"]]
    .map(([s, node, event]) => ({ at: new Date(s * 1000).toISOString(), node, event, subject: "node_down/n3" }));
  assert.deepEqual(alarmsJoined(events).map((e) => `${e.event} ${e.node}`), ["alarm_on n1", "alarm_off n1, n2", "alarm_on n1, n2", "started n1", "started n2"]);
});

test("active alarms come once each, the gravest first", () => {
  const alarms = [
    ["n1", "node_stopped/n4", 0, { severity: "notice" }], // of an earlier release
    ["n2", "backlog_old/$share/jobs/a/#", 3, { level: "warning" }],
    ["n2", "node_down/n3", 2, { severity: "warning" }],
    ["n1", "node_down/n3", 4, { level: "warning" }],
    ["n1", "no_quorum", 9, { level: "critical" }],
  ].map(([node, name, s, more]) => ({ node, name, activate_at: new Date(s * 1000).toISOString(), ...more }));
  assert.deepEqual(activeRows(alarms).map((a) => [a.level, a.kind, a.subject, ...a.nodes].join(" ")),
    ["critical no_quorum  n1", "warning node_down n3 n1 n2", "warning backlog_old $share/jobs/a/# n2", "notice node_stopped n4 n1"]);
});

// The reference is generated from the program's tables, and tests/e2e/test_references.py fails while it is stale.
test("every alarm of the program has a title, advice and a remedy, in both languages", () => {
  const alarms = [...read("../../../../docs/reference/alarms.md").matchAll(/^- \*\*`(\w+)(\/[^`]+)?`\*\*/gm)];
  assert.ok(alarms.length > 50);
  for (const language of ["en", "zh"]) {
    const { kinds, remedies } = JSON.parse(read(`../src/i18n/${language}.json`)).alarm;
    for (const [kind, alarm] of Object.entries(moduleTexts("alarms"))) kinds[kind] = alarm[language];
    const isWhole = ([, kind, subject]) => kinds[kind]?.title && kinds[kind].advice && kinds[kind].title.includes("{subject}") === Boolean(subject);
    assert.deepEqual(alarms.filter((alarm) => !isWhole(alarm)).map(([, kind]) => kind), [], `dashboard.json of their module, or ${language}.json, lacks these alarms or their {subject}`);
    assert.deepEqual(Object.keys(remedies).sort(), Object.keys(REMEDIES).sort());
    assert.deepEqual(Object.values(REMEDIES).flat().sort(), Object.keys(kinds).sort(), "each kind has one of the remedies of lib/remedies.ts");
  }
});
