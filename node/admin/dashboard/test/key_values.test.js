// SPDX-License-Identifier: Apache-2.0
// What the forms of settings make of the node's values and refusals.
import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./load.js";

const { amountOf, amountText, entriesOf, fieldBlamed, listText } = await load("keyValues.ts");

test("a value has a number and a unit, and comes back as it was", () => {
  for (const [value, type, number, unit] of [["64KB", "size", "64", "KB"], ["500ms", "duration", "500", "ms"], ["1MB/s", "byte_rate", "1", "MB/s"],
    ["1.5", "number", "1.5", ""], ["infinity", "rate", "", "/s"], ["200us", "duration", "200us", "s"]]) {
    assert.deepEqual(amountOf(value, type, "infinity"), { number, unit });
    assert.equal(amountText({ number, unit }, "infinity"), value);
  }
  assert.equal(amountText({ number: " 10KB ", unit: "MB" }), "10KB");
});

test("a list keeps entries with commas, brackets and quotes", () => {
  const entries = ["allow 10.0.0.0/8", "cn=ops,dc=x", 'say "hi"', "it's", "[::1]"];
  assert.deepEqual(entriesOf(listText([...entries, " "])), entries);
  assert.deepEqual(entriesOf(`["a,b", 'it''s']`), ["a,b", "it's"]);
  assert.deepEqual(entriesOf("[]"), []);
});

test("a refusal finds its field", () => {
  const fields = ["bind", "ssl_options.key", "in", "out"];
  assert.equal(fieldBlamed("listeners.ssl.a.ssl_options: key: is not the key of the first certificate", "listeners.ssl.a", fields), "ssl_options.key");
  assert.equal(fieldBlamed("bridges: a.out[1]: must be a topic filter", "bridges.a", fields), "out");
  assert.equal(fieldBlamed("bridges.a.inflight: must be a number", "bridges.a", fields), undefined);
  assert.equal(fieldBlamed("listeners.tcp.other.bind: must be given", "listeners.tcp.a", fields), undefined);
});
