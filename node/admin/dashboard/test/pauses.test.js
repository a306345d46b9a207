// SPDX-License-Identifier: Apache-2.0
// A chart's line breaks at an outage, and nowhere else.
import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./load.js";

const { pausesOf } = await load("pauses.ts");
const steady = (from, step) => Array.from({ length: 30 }, (_, i) => from + i * step);

test("an outage is a pause", () => assert.deepEqual(pausesOf([...steady(0, 1), ...steady(68, 1)], 1), [[29, 68]]));

test("slow topics, a change of rate and jitter have none", () => {
  for (const times of [[], [0, 900], steady(0, 3600), [...steady(0, 60), ...steady(1800, 1)], [...steady(0, 0.01), ...steady(2, 0.01)]])
    assert.deepEqual(pausesOf(times, 1), []);
});
