// SPDX-License-Identifier: Apache-2.0
// Names that differ look different, whatever is in them.
import assert from "node:assert/strict";
import test from "node:test";
import { load } from "./load.js";

const { name, plain, plainLines } = await load("names.ts");
const { csvOf } = await load("csv.ts");

test("what is not seen has a code", () => {
  assert.equal(name("admin"), "admin");
  assert.equal(name("admin\u200b"), "admin\\u{200b}");
  assert.equal(name("\u202enimda"), "\\u{202e}nimda");
  assert.equal(name(" a  b "), "\\u{20}a\\u{20}\\u{20}b\\u{20}");
  assert.equal(name("\u4e00\u53f7\u6cf5 caf\u00e9"), "\u4e00\u53f7\u6cf5 caf\u00e9");
  assert.equal(plain("Kick a\nb ?"), "Kick a\\u{a}b ?");
});

test("long names are cut, and say how long they are", () => {
  const long = name("x".repeat(1500) + "end");
  assert.ok(long.length < 140);
  assert.match(long, /^x+\u2026x+end \(1503\)$/);
});

test("a payload keeps its lines, and cannot turn them around", () => {
  assert.equal(plainLines("a\n\tb\u202e"), "a\n\tb\\u{202e}");
});

test("no name becomes a formula in CSV", () => {
  const cell = (value) => csvOf([{ a: value }]).slice('\ufeff"a"\r\n'.length, -2);
  for (const formula of ["=1+1", "+1", "-1", "@SUM(A1)", " =1", "\uff1d1"]) assert.equal(cell(formula), `"'${formula}"`);
  assert.equal(cell("x;=1\t=2\n=3"), `"x;'=1\t'=2\n'=3"`);
  assert.equal(cell('say "a,b"'), '"say ""a,b"""');
  assert.equal(cell("sensor-1"), '"sensor-1"');
  assert.equal(cell(-1), "-1");
  assert.equal(csvOf([{ a: 1, b: null }, { c: true }]), '\ufeff"a","b","c"\r\n1,,\r\n,,true\r\n');
});
