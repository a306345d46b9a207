// SPDX-License-Identifier: Apache-2.0
import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./load.js";

const { alarmsJoined } = await load("alarmRows.ts");

test("an alarm that several nodes raise at once is one row", () => {
  const events = [[100, "n1", "alarm_on"], [12, "n2", "alarm_off"], [11, "n1", "alarm_off"], [2, "n2", "alarm_on"], [1, "n1", "alarm_on"], [0, "n1", "started"], [0, "n2", "started"]]
    .map(([s, node, event]) => ({ at: new Date(s * 1000).toISOString(), node, event, subject: "node_down/n3" }));
  assert.deepEqual(alarmsJoined(events).map((e) => `${e.event} ${e.node}`), ["alarm_on n1", "alarm_off n1, n2", "alarm_on n1, n2", "started n1", "started n2"]);
});
