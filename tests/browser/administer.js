// SPDX-License-Identifier: Apache-2.0
// A node with data has become a cluster of three by one command a machine (trio() in `run`). An operator sets the cluster up by
// mouse, and real clients check what the pages say.
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { addBridge, admitDevices, confirm, drainNode, limitListener, openTlsListener, setMessageSize } from "./administer_steps.js";
import { backupDownload } from "./backups.js";
import { check, env, hiddenWidth, isLong, openAsAdmin, picture, release, same, until } from "./browser.js";

const mqtt = createRequire(join(env.DASHBOARD, "package.json"))("mqtt");
const USE_ANOTHER_SERVER = 0x9c;
const NODES = env.TRIO_NAMES?.split(" ");
const ROBOT = { clientId: "robot", clean: false, properties: { sessionExpiryInterval: 3600 } };
const file = (name) => join(env.TRIO_CERTS, name);
const clients = [];

// Tries again until it is admitted: a change reaches the other nodes a moment later.
async function connect(url, options = {}, isWanted = () => true) {
  let client;
  await until(async () => {
    const attempt = (client = mqtt.connect(url, { protocolVersion: 5, reconnectPeriod: 0, ...options }));
    clients.push(attempt);
    attempt.payloads = [];
    attempt.on("message", (topic, payload) => attempt.payloads.push(String(payload)));
    attempt.on("disconnect", (packet) => (attempt.reason = packet.reasonCode));
    attempt.on("error", () => undefined);
    [attempt.connack] = await Promise.race([once(attempt, "connect"), once(attempt, "close")]).catch(() => []);
    if (attempt.connected && isWanted(attempt.connack)) return true;
    await attempt.endAsync(true);
    return false;
  }, `a client connects to ${url}`, 60);
  return client;
}

// A device that has logged in over TLS, and was told the limit that the operator has set.
const device = (node, options) => connect(`mqtts://127.0.0.1:${env.TRIO_TLS_PORTS.split(" ")[node]}`,
  { username: "pump", password: "pump-secret", ca: readFileSync(file("ca.pem")), ...options }, (connack) => connack.properties.maximumPacketSize === 65536);

async function dataCheck() {
  const robot = await connect(`mqtt://127.0.0.1:${env.TRIO_PORT}`, { ...ROBOT, reconnectPeriod: 200 }); // leaders may still be moving
  check(robot.connack.sessionPresent, "the third node lacks the session");
  await until(() => robot.payloads.includes("drop"), "the queued messages arrive", 60);
  same([...new Set(robot.payloads)].join(), "lift,turn,drop", "the queued messages");
  await robot.endAsync(true);
  const reader = await connect(`mqtt://127.0.0.1:${env.TRIO_PORT}`);
  await until(() => reader.subscribeAsync("state/#", { qos: 1 }).then(() => reader.payloads.includes("shut")), "the retained message arrives");
  await reader.endAsync();
}

// Returns the steps of each task, and the devices that are connected to the first two nodes.
async function story(page, pictures) {
  const steps = { backup: 0 };
  steps.listener = await openTlsListener(page, { name: "devices", certFile: file("server.pem"), keyFile: file("server.key"), shown: () => pictures("listener-form") });
  steps.passwords = await admitDevices(page, { csv: "\ufeffuser_id,password\r\npump,pump-secret\r\n", shown: () => pictures("import") });
  steps.limit = await setMessageSize(page, "64KB");
  const [first, second, third] = [await device(0, { clientId: "first" }), await device(1, { clientId: "second" }), await device(2, { clientId: "third" })];

  steps.bridge = await addBridge(page, { name: "office", server: env.OFFICE_ADDRESS, out: "plant/#", shown: () => pictures("bridge-form") });
  const office = await connect(`mqtt://127.0.0.1:${env.OFFICE_PORT}`);
  await office.subscribeAsync("plant/#");
  await until(() => third.publishAsync("plant/pump", "7", { qos: 1 }).then(() => office.payloads.includes("7"), () => false), "a message crosses the bridge");
  await pictures("bridges");

  const backup = await backupDownload(page, { passphrase: "a passphrase for the story", onStep: () => steps.backup++ });
  const verified = spawnSync(env.COVEY_BIN, ["verify-backup", backup], { encoding: "utf8", env: { PATH: env.PATH } });
  check(verified.status === 0 && verified.stdout.includes("with 3 nodes"), `verify-backup: ${verified.stdout}${verified.stderr}`);
  const whole = page.getByTestId("backups").locator("tbody tr").filter({ hasText: "needs its passphrase" });
  same(`${await whole.count()} ${await whole.getByTestId("lacks").count()}`, "1 0", "backups with a passphrase, and what they lack");
  await page.getByTestId("backup-now").click();
  await page.getByTestId("backup-begin").click();
  await page.getByTestId("lacks").getByText("The keys and passwords of listeners.ssl.devices").waitFor({ timeout: 90000 });
  await pictures("backups");

  steps.drain = await drainNode(page, NODES[2]);
  await until(() => third.reason === USE_ANOTHER_SERVER, "the drained node has sent its client away");
  same(`${first.connected} ${second.connected}`, "true true", "the other clients stay");
  const robot = await device(1, ROBOT);
  check(robot.connack.sessionPresent, "the drain has lost the session");
  await robot.endAsync(true);
  await pictures("nodes");
  return { steps, devices: [first, second] };
}

async function rebalanceAndKick(page, pictures, [first, second]) {
  // The first node also has the bridge's connection. The robot's clean start ends its session.
  const more = [second, await device(1, { clientId: ROBOT.clientId }), await device(1, { clientId: "a" }), await device(1, { clientId: "b" })];
  await page.getByTestId("rebalance-state").getByText("share: 1.").waitFor();
  await page.getByTestId("rebalance").click();
  await page.getByRole("dialog").getByText(`Clients that this disconnects: 1 (${NODES[1]}: 1)`).waitFor();
  await pictures("rebalance");
  await confirm(page, "Rebalance");
  await until(() => more.filter((client) => client.reason === USE_ANOTHER_SERVER).length === 1, "one client has moved");

  await page.getByTestId("nav-clients").click();
  await page.locator("tr[data-row='$bridge/office']").getByRole("link", { name: "Bridges" }).waitFor();
  await until(async () => (await page.getByTestId("tick").count()) === 4, "the list has the four devices");
  await page.getByTestId("tick-all").click();
  await pictures("clients");
  await page.getByTestId("kick-chosen").click();
  await page.getByRole("dialog").getByText("Disconnect the selected clients (4)?").waitFor();
  await page.getByRole("dialog").locator(".el-button--danger").click();
  await until(() => ![first, ...more].some((client) => client.connected), "all devices are disconnected");
}

async function listenersChange(page, pictures) {
  await limitListener(page, "ssl:devices", 500);
  same(await hiddenWidth(page), 0, "the table of listeners is cut off by");
  await pictures("listeners");
  await page.locator("tr[data-row='ssl:devices']").getByTestId("section-change").click();
  same(await page.locator("#section-ssl_options-key").inputValue(), "******", "the stored key");
  await page.locator("#section-ssl_options-key").fill(readFileSync(file("alice.key"), "utf8"));
  await page.getByTestId("section-save").click();
  await page.getByTestId("section-ssl_options-key-fault").getByText("is not the key of the first certificate").waitFor();
  await pictures("listener-refused");
  await page.keyboard.press("Escape");

  // The test's files give the default listener its address.
  await page.locator("tr[data-row='ws:default']").getByTestId("section-change").click();
  await page.getByTestId("overridden").getByText(/bind \(\S+covey.yaml/).waitFor();
  await page.locator("#section-bind").fill("127.0.0.1:8085");
  await pictures("listener-overridden");
  await page.getByTestId("section-save").click();
  await page.getByTestId("not-in-force").getByText(`overridden on ${NODES[1]}`).waitFor();
  await pictures("listeners-overridden");
}

async function loginsChange(page, pictures) {
  await page.getByTestId("nav-devices").click();
  await page.getByTestId("devices-logins").click();
  await page.getByTestId("login-jwt").getByTestId("section-change").click();
  await page.locator("#section-secret").fill("a secret that is long enough for this");
  await pictures("jwt-form");
  await page.getByTestId("section-save").click();
  await page.getByTestId("login-jwt").getByText("on", { exact: true }).waitFor();
  await pictures("logins");
  await page.getByTestId("login-jwt").getByTestId("section-delete").click();
  await confirm(page, "Delete");
  await page.getByTestId("login-jwt").getByText("off", { exact: true }).waitFor();
  await page.getByTestId("section-restore").click();
  await page.getByTestId("undo-values").getByText("Or a shared secret (HMAC): ******").waitFor();
  await confirm(page, "Undo");
  await page.getByTestId("login-jwt").getByText("on", { exact: true }).waitFor();

  await page.getByTestId("devices-sources").click();
  await page.getByTestId("source-add").click();
  await page.getByTestId("section-type").click();
  await page.getByRole("option", { name: "redis" }).click();
  await page.locator("#section-name").fill("fleet");
  await page.locator("#section-server").fill("127.0.0.1:1");
  await page.locator("#section-user_query").fill("HMGET mqtt_user:${username} password_hash salt");
  await pictures("source-form");
  await page.getByTestId("section-save").click();
  await page.getByText("The server has failed a trial from this node").waitFor();
  await page.getByRole("button", { name: "Save anyway" }).click();
  await page.locator(`tr[data-row='fleet ${NODES[1]}']`).waitFor();
}

export function administer({ browser }) {
  if (!env.TRIO_URL) return []; // only root can make network namespaces
  return [["administer_from_one_node_to_three", async () => {
    const page = await openAsAdmin(browser, env.TRIO_URL, ["400 (Bad Request)"]);
    const pictures = async (name) => {
      for (const language of isLong ? ["en", "zh"] : []) {
        await picture(page, `administer-${name}-${language}`);
        await page.getByTestId("language").dispatchEvent("click");
      }
    };
    try {
      await dataCheck();
      const { steps, devices } = await story(page, pictures);
      await rebalanceAndKick(page, pictures, devices);
      await listenersChange(page, pictures);
      await loginsChange(page, pictures);
      same(page.problems.join("\n"), "", "the browser complains");
      const total = Object.values(steps).reduce((sum, n) => sum + n);
      return { note: `${env.TRIO_COMMANDS} commands, then ${total} clicks and fields (${Object.entries(steps).map((task) => task.join(" ")).join(", ")})` };
    } finally {
      for (const client of clients) client.end(true);
      await release(page);
    }
  }]];
}
