// SPDX-License-Identifier: Apache-2.0
// An operator's tasks by mouse, from any page of an administrator. Each function waits until the page shows the result, and
// returns its number of steps: a step is a click or a filled field.
import { readFileSync } from "node:fs";

/** @typedef {import("playwright-core").Page} Page */

/** Runs the steps in their order, and counts them. @param {(() => Promise<unknown>)[]} steps */
async function counted(...steps) {
  for (const step of steps) await step();
  return steps.length;
}

/** @param {Page} page @param {string} button @param {string | object} file */
export async function upload(page, button, file) {
  const [chooser] = await Promise.all([page.waitForEvent("filechooser"), page.getByTestId(button).click()]);
  await chooser.setFiles(file);
}

/** Clicks the button of the question that is open. @param {Page} page @param {string} name */
export const confirm = (page, name) => page.getByRole("dialog").getByRole("button", { name, exact: true }).click();

/** Opens a TLS listener on port 8883, with an uploaded certificate and a pasted key. `shown` is called with the filled form.
 * @param {Page} page @param {{name: string, certFile: string, keyFile: string, nodes?: number, shown?: () => Promise<void>}} options */
export async function openTlsListener(page, { name, certFile, keyFile, nodes = 3, shown }) {
  const steps = await counted(
    () => page.getByTestId("nav-listeners").click(),
    () => page.getByTestId("listener-add").click(),
    () => page.locator("#section-name").fill(name),
    () => upload(page, "section-ssl_options-cert-file", certFile),
    () => page.locator("#section-ssl_options-key").fill(readFileSync(keyFile, "utf8")).then(shown),
    () => page.getByTestId("section-save").click());
  await page.locator(`tr[data-row='ssl:${name}']`).getByText(`running on ${nodes} of ${nodes} nodes`).waitFor();
  return steps;
}

/** Imports device users from a CSV text, and turns passwords on.
 * @param {Page} page @param {{csv: string, shown?: () => Promise<void>}} options */
export async function admitDevices(page, { csv, shown }) {
  return counted(
    () => page.getByTestId("nav-devices").click(),
    () => page.getByTestId("device-import").click(),
    () => upload(page, "import-file", { name: "users.csv", mimeType: "text/csv", buffer: Buffer.from(csv) }).then(shown),
    () => page.getByTestId("import-send").click(),
    () => confirm(page, "Turn on"));
}

/** Sets the most connections of a listener. @param {Page} page @param {string} id @param {number} most */
export async function limitListener(page, id, most) {
  const row = page.locator(`tr[data-row='${id}']`);
  const steps = await counted(
    () => page.getByTestId("nav-listeners").click(),
    () => row.getByTestId("section-change").click(),
    () => page.locator("#section-max_connections").fill(String(most)),
    () => page.getByTestId("section-save").click());
  await row.getByRole("cell", { name: String(most), exact: true }).waitFor();
  return steps;
}

/** Sets the largest message for all nodes. @param {Page} page @param {string} size */
export async function setMessageSize(page, size) {
  const steps = await counted(
    () => page.getByTestId("nav-settings").click(),
    () => page.getByLabel("Maximum message size", { exact: true }).fill(size),
    () => page.getByTestId("settings-save").click());
  await page.locator("[data-key].is-edited").waitFor({ state: "detached" });
  return steps;
}

/** Adds a bridge that sends one topic filter.
 * @param {Page} page @param {{name: string, server: string, out: string, shown?: () => Promise<void>}} options */
export async function addBridge(page, { name, server, out, shown }) {
  const steps = await counted(
    () => page.getByTestId("nav-bridges").click(),
    () => page.getByTestId("bridge-add").click(),
    () => page.locator("#section-name").fill(name),
    () => page.locator("#section-server").fill(server),
    () => page.locator("#section-out").fill(`${out}\n`).then(shown),
    () => page.getByTestId("section-save").click());
  await page.locator(`tr[data-row='${name}']`).getByText("connected", { exact: true }).waitFor();
  return steps;
}

/** Drains a node, and waits until it is empty. @param {Page} page @param {string} node */
export async function drainNode(page, node) {
  const row = page.locator(`[data-node='${node}']`);
  const steps = await counted(
    () => page.getByTestId("nav-nodes").click(),
    () => row.getByTestId("node-drain").click(),
    () => confirm(page, "Drain"));
  await row.getByText("drained, may stop").waitFor({ timeout: 90000 });
  return steps;
}
