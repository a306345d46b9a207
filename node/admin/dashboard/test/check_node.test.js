// SPDX-License-Identifier: Apache-2.0
// The build accepts the versions of Node.js that package.json names, and refuses older ones before it installs anything.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import manifest from "../package.json" with { type: "json" };

const MAJOR_MIN = Number(manifest.engines.node.replace(">=", ""));
const script = (name, ...args) => spawnSync(join(import.meta.dirname, "../scripts", name), args, { encoding: "utf8" });

function fakeNode(folder, version) {
  const path = join(folder, "node");
  writeFileSync(path, `#!/bin/sh\necho ${version}\n`, { mode: 0o755 });
  return path;
}

test("the oldest supported Node.js and newer ones are accepted", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "covey-node-"));
  for (const major of [MAJOR_MIN, 100]) assert.equal(script("check-node", fakeNode(folder.path, `v${major}.0.0`)).status, 0);
});

test("the build refuses an older Node.js, and names both versions", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "covey-node-"));
  for (const version of [`v${MAJOR_MIN - 1}.9.0`, "v8.17.0"]) {
    const node = fakeNode(folder.path, version);
    const { status, stderr } = script("build", folder.path, "false", node);
    assert.deepEqual([status, stderr], [1, `The dashboard needs Node.js ${MAJOR_MIN} or later; ${node} is ${version}.\n`]);
  }
});

test("a missing Node.js is refused", () => {
  const { status, stderr } = script("check-node", "/nonexistent/node");
  assert.equal(status, 1);
  assert.match(stderr, /node is not usable/);
});
