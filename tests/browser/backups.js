// SPDX-License-Identifier: Apache-2.0
// The Backups page, against a real cluster.
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { check, env, openAsAdmin, picture, release, same } from "./browser.js";
import { passwordSet } from "./rules.js";

const mqtt = createRequire(join(env.DASHBOARD, "package.json"))("mqtt");

// From any page, makes a backup and downloads it. Calls onStep for each click and filled field. Returns the path of the file, which lasts as long as the page's context.
export async function backupDownload(page, { passphrase, onStep = () => undefined } = {}) {
  const click = (locator) => (onStep(), locator.click());
  await click(page.getByTestId("nav-backups"));
  await click(page.getByTestId("backup-now"));
  for (const field of passphrase ? ["#backup-passphrase", "#backup-again"] : []) await page.locator(field).fill(passphrase).then(onStep);
  const [begun] = await Promise.all([
    page.waitForResponse((r) => r.request().method() === "POST" && r.url().endsWith("/backups")), click(page.getByTestId("backup-begin"))]);
  const { name } = await begun.json();
  const [saved] = await Promise.all([
    page.waitForEvent("download", { timeout: 90000 }), click(page.locator(`tr[data-row="${name}"]`).getByTestId("download"))]);
  same(saved.suggestedFilename(), name);
  return saved.path();
}

// Returns the store that `covey restore` makes of the file.
function restored(file) {
  const folder = mkdtempSync(join(tmpdir(), "covey-restored-"));
  try {
    const done = spawnSync(env.COVEY_BIN, ["restore", file], { encoding: "utf8", env: { PATH: env.PATH, COVEY_NODE__DATA_DIR: folder } });
    check(done.status === 0 && done.stdout.includes("with 2 nodes"), `restore: ${done.stdout}${done.stderr}`);
    return readFileSync(join(folder, "store"));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

export function backups({ browser }) {
  return [["backups_download_restore_and_schedule", async () => {
    await passwordSet(env.PAIR_URL);
    const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${env.PAIR_PORT}`, { clientId: "saved-by-mouse", clean: false, reconnectPeriod: 0 }, false);
    await client.subscribeAsync("saved/by/mouse", { qos: 1 });
    await client.endAsync();
    const page = await openAsAdmin(browser, env.PAIR_URL);
    try {
      const store = restored(await backupDownload(page));
      check(store.includes("saved-by-mouse") && store.includes("saved/by/mouse"), "the restored store lacks the session");

      const rows = page.getByTestId("backups").locator("tbody tr"), facts = page.getByTestId("backup-facts");
      await page.getByTestId("schedule").click();
      await page.getByTestId("backup-offset").click();
      await page.getByRole("option", { name: "03:00 UTC" }).click();
      await picture(page, "backups-schedule");
      await page.getByTestId("schedule-save").click();
      await facts.getByText("11:00:00").first().waitFor(); // the browser is in Shanghai
      await rows.filter({ hasText: "scheduled" }).first().waitFor({ timeout: 60000 });
      await rows.filter({ hasText: "manual" }).getByTestId("delete").click();
      await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
      await rows.filter({ hasText: "manual" }).waitFor({ state: "detached" });
      same(page.problems.join("\n"), "", "the browser complains");
    } finally {
      await release(page);
    }
  }]];
}
