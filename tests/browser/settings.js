// SPDX-License-Identifier: Apache-2.0
// Settings by subject, and the forms of groups, listeners and bridges, as a new user meets them. Real clients check the results.
import { confirm } from "./administer_steps.js";
import { PASSWORD, check, env, go, isMock, openAsAdmin, release, same, until } from "./browser.js";
import { task } from "./operate.js";

const SUBJECTS = ["mqtt", "sessions", "limits", "retained", "access", "log"];
const CHINESE = /[\u4e00-\u9fff]/;
const REFUSED = ["400 (Bad Request)"];
const rowOf = (page, key) => page.locator(`[data-key='${key}']`);
const languageSwitch = (page) => page.getByTestId("language").dispatchEvent("click");

// Returns the key, label and help of each row on the pages of all subjects.
async function subjectRows(page) {
  const rows = [];
  for (const subject of SUBJECTS) {
    await page.getByTestId(`settings-${subject}`).click();
    await page.locator(`[data-test='settings-${subject}'][aria-current]`).waitFor();
    await page.locator("[data-key]").first().waitFor();
    rows.push(...await page.locator("[data-key]").evaluateAll((all) =>
      all.map((row) => ({ key: row.dataset.key, label: row.querySelector("label").textContent, help: row.querySelector("[data-test='help']").textContent }))));
  }
  return rows;
}

async function labelsAndSearch({ page }) {
  const [described] = await Promise.all([page.waitForResponse(/configs\/keys$/).then((response) => response.json()), go(page, "settings")]);
  const english = await subjectRows(page);
  const keys = (rows) => rows.map(({ key }) => key).join(" ");
  same(keys(described.filter(({ key }) => /^(mqtt|limits|retainer|log)\./.test(key) && !english.some((row) => row.key === key))), "", "keys without a page");
  same(keys(english.filter(({ key, label, help }) => label === key || !help)), "", "keys without a label in en-keys.json");

  const search = page.getByRole("search").getByRole("textbox");
  for (const [words, first] of [["message size", "mqtt.max_packet_size"], ["queue length", "mqtt.max_mqueue_len"], ["pictures", "mqtt.max_packet_size"]]) {
    await search.fill(words);
    await until(async () => (await page.locator("[data-key]").first().getAttribute("data-key")) === first, `"${words}" finds ${first} first`);
  }
  for (const [words, found] of [["retry", page.getByTestId("link-groups")], ["rate limit", rowOf(page, "limits.user.messages_rate")], ["dead letter", page.getByTestId("link-groups")],
    ["backup.keep", page.getByTestId("others-found")]]) {
    await search.fill(words);
    await found.waitFor();
  }

  await languageSwitch(page);
  // A help that only names another key by its Chinese label is still English.
  same(keys((await subjectRows(page)).filter(({ label, help }) => !CHINESE.test(label) || !CHINESE.test(help.replace(/\u201c.*?\u201d/g, "")))), "", "keys without Chinese in zh-keys.json");
}

async function messageSize({ page, click, fill, done, connect }) {
  const row = rowOf(page, "mqtt.max_packet_size"), size = row.getByLabel("Maximum message size", { exact: true });
  const announces = (bytes) => until(async () => (await connect("sized")).connackPacket.properties.maximumPacketSize === bytes, `clients may send ${bytes} bytes`);
  await go(page, "settings", click);
  await fill(size, "10");
  await click(page.getByTestId("settings-save"));
  await row.getByTestId("reset").waitFor();
  done(3);
  await announces(10 << 20);
  await row.getByTestId("new-connections").waitFor();
  await row.getByTestId("retained-limit").getByRole("button", { name: "Raise it to 10MB too" }).click();
  await page.getByTestId("settings-save").click();
  await page.getByText("Maximum size of a retained message is saved.").waitFor();
  same(await row.getByTestId("retained-limit").count(), 0, "notes on the limit of retained messages");

  await size.fill("999");
  await page.keyboard.press("Enter");
  await row.getByRole("alert").getByText('"999MB" is not a size from 64B to 256MB').waitFor();
  await languageSwitch(page);
  await row.getByRole("alert").getByText("64B \u5230 256MB").waitFor();
  await languageSwitch(page);
  await page.getByTestId("settings-log").click();
  await page.getByRole("dialog").getByText("discard your changes (1)").waitFor();
  await confirm(page, "Cancel");
  await row.locator(".el-select").click();
  await page.getByRole("option", { name: "KB", exact: true }).click();
  await page.getByTestId("settings-save").click();
  await page.getByRole("dialog").getByText("get a stricter max_packet_size").waitFor();
  await confirm(page, "Save anyway");
  await announces(999 << 10);

  await page.locator("[data-key].is-edited").waitFor({ state: "detached" });
  await row.getByTestId("undo").click();
  await page.getByRole("dialog").getByText("brings back this value of Maximum message size: 10MB").waitFor();
  await confirm(page, "Undo");
  await until(async () => (await size.inputValue()) === "10", "the field has the value that came back");
  await row.getByTestId("reset").click();
  await confirm(page, "Reset anyway");
  await announces(1 << 20);

  await go(page, "diagnostics/slow");
  await rowOf(page, "slow_subs.enable").locator(".el-switch").click();
  await page.getByTestId("settings-save").click();
  await page.getByText("Clients that took 500 ms or longer").waitFor();
  await rowOf(page, "slow_subs.enable").getByTestId("reset").click();
  await page.getByTestId("off-note").waitFor();
}

async function deadLetters({ page, click, fill, search, done, connect }) {
  await go(page, "settings", click);
  await search("dead letter");
  await click(page.getByTestId("group-add"));
  await fill(page.locator("#section-name"), "printers");
  await fill(page.getByLabel("Attempts before a job becomes a dead letter"), "1");
  await click(page.getByTestId("section-save"));
  const row = page.locator("[data-group='printers']");
  await row.getByTestId("section-change").click();
  done(6);
  same(await page.locator("#section-max_attempts").inputValue(), "1", "the stored attempts");
  await page.locator("#section-ack_timeout").fill("soon");
  await page.locator("#section-dead_letter_topic").fill("dead");
  await page.getByTestId("section-save").click();
  await page.getByTestId("section-ack_timeout-fault").waitFor();
  await page.locator("#section-ack_timeout").fill("200ms");
  await page.getByTestId("section-save").click();
  await page.getByRole("dialog").waitFor({ state: "hidden" });
  await page.getByText("Group configuration printers is saved.").last().waitFor();
  await row.getByTestId("section-change").click();
  await page.getByTestId("section-undo").click();
  same(await page.getByTestId("undo-values").innerText(), "Acknowledgement timeout: 200ms \u2192 not set\nDead letter topic (optional): dead \u2192 not set", "what Undo changes");
  await confirm(page, "Cancel");

  const [watcher, worker] = [await connect("undertaker"), await connect("printer", { customHandleAcks: () => undefined })];
  const letters = [];
  watcher.on("message", (topic, payload) => letters.push(String(payload)));
  await watcher.subscribeAsync("dead/#");
  await worker.subscribeAsync("$share/printers/print", { qos: 1 });
  await watcher.publishAsync("print", "page 1", { qos: 1 });
  await until(() => letters.includes("page 1"), "the job becomes a dead letter");
}

async function listenerForm({ page, connect }) {
  const host = "127.0.0.77", row = page.locator("tr[data-row='tcp:lab']"), bind = page.locator("#section-bind");
  await go(page, "listeners");
  await page.locator("tr[data-row='tcp:default']").getByTestId("section-change").click();
  same(await bind.inputValue(), `127.0.0.1:${env.BROKER_PORT}`, "the address in force");
  same(await page.getByTestId("section-allow_anonymous").innerText(), "Allow: anybody who reaches the port can connect", "anonymous clients in force");
  await page.keyboard.press("Escape");

  await page.getByTestId("listener-add").click();
  await page.getByTestId("section-why-not").getByText("Name; Certificate, with its chain (PEM); Private key (PEM)").waitFor();
  await page.getByTestId("listener-type").click();
  await page.getByRole("option", { name: "MQTT", exact: true }).click();
  await page.locator("#section-name").fill("lab");
  await page.getByTestId("section-allow_anonymous").click();
  await page.getByRole("option", { name: "Allow: anybody" }).click();
  await bind.fill(new URL(env.BROKER_URL).host);
  await page.getByTestId("section-save").click();
  await page.getByTestId("section-bind-fault").getByText("is taken by the dashboard").waitFor();
  await bind.fill(`${host}:${env.BROKER_PORT}`);
  await page.getByTestId("section-save").click();
  await row.getByText("running").waitFor();

  const client = await connect("in-the-lab", { servers: [{ host, port: Number(env.BROKER_PORT) }] });
  await row.getByTestId("section-change").click();
  await page.getByTestId("section-undo").click();
  await page.getByText("so Undo deletes it").waitFor();
  await page.getByTestId("cost").getByText("Clients of tcp:lab that are disconnected: 1.").waitFor();
  await confirm(page, "Cancel");
  await page.getByTestId("section-undo").click();
  await page.getByTestId("cost").waitFor();
  check(client.connected, "a question has disconnected the client");
  await confirm(page, "Undo");
  await until(() => !client.connected, "the listener has closed");
  await row.waitFor({ state: "detached" });
}

async function bridgeButtons({ page, connect }) {
  const row = page.locator("tr[data-row='pair']"), server = page.locator("#section-server");
  await go(page, "bridges");
  await page.getByTestId("bridge-add").click();
  await page.locator("#section-name").fill("pair");
  await page.locator("#section-out").fill("across/#/x");
  await server.fill(`127.0.0.77:${env.PAIR_PORT}`);
  await page.getByTestId("section-save").click();
  await page.getByTestId("section-out-fault").waitFor();
  await page.locator("#section-out").fill("across/#");
  await page.getByTestId("section-test").click();
  await page.getByRole("dialog").locator(".problem").getByText(/connect/i).waitFor();
  await server.fill(`mqtt://127.0.0.1:${env.PAIR_PORT}`);
  await page.getByTestId("section-test").click();
  await page.getByTestId("section-tested").waitFor();
  await page.getByTestId("section-save").click();
  await row.getByText("sends across/#").waitFor();
  await row.getByText("connected", { exact: true }).waitFor();
  await row.getByTestId("bridge-test").click();
  await page.locator(".el-message").getByText("has accepted the connection").waitFor();

  await row.getByTestId("bridge-pause").click();
  await row.getByText("paused", { exact: true }).waitFor();
  const [sender, reader] = [await connect("sender"), await connect("reader", { port: env.PAIR_PORT })];
  const arrived = new Set();
  reader.on("message", (topic) => arrived.add(topic));
  await reader.subscribeAsync("across/#", { qos: 1 });
  for (const n of [1, 2, 3]) await sender.publishAsync(`across/${n}`, "", { qos: 1 });
  await row.getByTestId("section-delete").click();
  await page.getByTestId("cost").getByText("the bridge pair no longer sends: 3.").waitFor();
  await confirm(page, "Cancel");
  await row.getByTestId("bridge-resume").click();
  await until(() => arrived.size === 3, "the messages of the pause arrive");
  await row.getByTestId("section-delete").click();
  await confirm(page, "Delete");
  await page.getByTestId("section-restore").waitFor();
}

// Only the mock server has a listener that runs on some nodes, and one at the usual port.
function withMock({ browser, url, state }) {
  Object.assign(state.users.get("admin"), { password: PASSWORD, mustChange: false });
  return [["settings_listener_start_and_free_port", async () => {
    state.listeners.find((l) => l.id === "tcp:default").status.running = false;
    const page = await openAsAdmin(browser, url);
    await go(page, "listeners");
    const start = page.locator("tr[data-row='tcp:default']").getByTestId("listener-start");
    await start.click();
    await start.waitFor({ state: "detached" });
    await page.getByTestId("listener-add").click();
    same(await page.locator("#section-bind").inputValue(), "0.0.0.0:8884", "the suggested address");
    same(page.problems.join("\n"), "", "the browser complains");
    await release(page);
  }]];
}

export function settings(context) {
  const { browser, url } = context;
  return isMock ? withMock(context) : [
    ["settings_have_labels_and_are_found", task(browser, url, labelsAndSearch)],
    ["settings_raise_the_message_size", task(browser, url, messageSize, REFUSED)],
    ["settings_turn_on_dead_letters", task(browser, url, deadLetters, REFUSED)],
    ["settings_listener_form_and_its_cost", task(browser, url, listenerForm, REFUSED)],
    ["settings_bridge_test_pause_and_cost", task(browser, url, bridgeButtons, REFUSED)],
  ];
}
