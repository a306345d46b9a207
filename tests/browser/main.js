// SPDX-License-Identifier: Apache-2.0
// Runs the tests one after the other, each as [name, what it does]; started by `run`.
import { join } from "node:path";
import { spawnSync } from "node:child_process";
import { administer } from "./administer.js";
import { env, isLong, isMock, launch } from "./browser.js";
import { backups } from "./backups.js";
import { builtIn } from "./built_in.js";
import { deviceRights } from "./device_rights.js";
import { devices } from "./devices.js";
import { dialogs } from "./dialogs.js";
import { edges } from "./edges.js";
import { examplePage } from "./example_page.js";
import { logins } from "./logins.js";
import { fleet } from "./fleet.js";
import { fleetStory } from "./fleet_story.js";
import { flow } from "./flow.js";
import { looks } from "./looks.js";
import { manual } from "./manual.js";
import { newcomer } from "./newcomer.js";
import { operate } from "./operate.js";
import { ruleEditor } from "./rule_editor.js";
import { rules } from "./rules.js";
import { settings } from "./settings.js";
import { sso } from "./sso.js";
import { tabs } from "./tabs.js";
import { tenants } from "./tenants.js";
import { history } from "./history.js";
import { topic } from "./topic.js";
import { watchPages } from "./watch.js";

// No GPU is emulated, and no script runs long enough to repay the optimizing compilers.
const CHROMIUM_FLAGS = ["--disable-gpu", "--disable-software-rasterizer", "--js-flags=--no-opt --no-maglev --min-semi-space-size=16"];
const { serve } = await import(join(env.DASHBOARD, "test", "mock.js"));
const wanted = process.argv[2] ?? "";
let passed = 0;
let failed = 0;

async function test(name, run, isNeeded = false) {
  if (!isNeeded && !wanted.split(",").some((part) => name.includes(part))) return true;
  const started = Date.now();
  let problem = "";
  let note;
  try {
    note = (await run())?.note;
    passed++;
  } catch (e) {
    problem = e.stack ?? String(e);
    failed++;
  }
  console.log(`${problem ? "FAIL" : "ok  "} ${name} (${((Date.now() - started) / 1000).toFixed(1)} s)${note ? `: ${note}` : ""}`);
  if (problem) console.log(problem.replace(/^/gm, "     "));
  return !problem;
}

function command(program, ...args) {
  const done = spawnSync(program, args, { cwd: env.DASHBOARD, encoding: "utf8", timeout: 300000 });
  if (done.status !== 0) throw new Error(`${program} ${args.join(" ")}\n${done.stdout}${done.stderr}${done.error ?? ""}`);
}

// The types are checked by tests/lint.
if (isMock) {
  await test("texts", () => command("node", "--test", "test/texts.test.js"));
  await test("names", () => command("node", "--test", "test/names.test.js"));
  await test("key_values", () => command("node", "--test", "test/key_values.test.js"));
  await test("payloads", () => command("node", "--test", "test/payload.test.js"));
  await test("acl_order", () => command("node", "--test", "test/acl_order.test.js"));
  await test("csv", () => command("node", "--test", "test/csv.test.js"));
  await test("connect_line", () => command("node", "--test", "test/connect_line.test.js"));
  await test("peaks", () => command("node", "--test", "test/peaks.test.js"));
  await test("pauses", () => command("node", "--test", "test/pauses.test.js"));
  await test("alarm_rows", () => command("node", "--test", "test/alarm_rows.test.js"));
  await test("manual_links", () => command("node", "--test", "test/manual.test.js"));
  await test("check_node", () => command("node", "--test", "test/check_node.test.js"));
}
const isBuilt = !isMock || env.DASHBOARD_DIST || (await test("build", () => command("node", "scripts/bundle.js"), true));

if (isBuilt) {
  const browser = await launch(CHROMIUM_FLAGS);
  try {
    const context = { browser, serve };
    // The flow checks more with the broker. With the mock server it shows only that the mock is true to it.
    for (const part of isMock ? [...(isLong ? [flow] : []), edges, examplePage, watchPages, fleet, tabs, logins, dialogs, rules, ruleEditor, devices, builtIn, settings, looks] : [flow, rules, ruleEditor, devices, manual, newcomer, operate, deviceRights, topic, history, settings, backups, administer, tenants, fleetStory, sso]) {
      const mock = isMock ? await serve({ wsPort: Number(env.BROKER_WS_PORT) }) : undefined;
      context.url = mock?.url ?? env.BROKER_URL;
      context.state = mock?.state;
      for (const [name, run] of part(context)) await test(name, run);
      await mock?.stop();
    }
  } finally {
    await browser.close();
  }
}
console.log(`${passed} passed, ${failed} failed`);
process.exit(failed || !passed ? 1 : 0);
