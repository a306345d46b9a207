// SPDX-License-Identifier: Apache-2.0
// An operator sets up a cluster of three nodes by mouse, and real clients check what the pages say.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { addBridge, confirm, drainNode, limitListener, openTlsListener, setLimit, upload } from "./administer_steps.js";
import { env, hiddenWidth, isLong, openAsAdmin, picture, release, same, until } from "./browser.js";

const mqtt = createRequire(join(env.DASHBOARD, "package.json"))("mqtt");
const USE_ANOTHER_SERVER = 0x9c;

export function administer({ browser }) {
  if (!env.TRIO_URL) return []; // only root can make network namespaces
  return [["administer_three_nodes_by_mouse", async () => {
    const page = await openAsAdmin(browser, env.TRIO_URL, ["400 (Bad Request)"]);
    const clients = [], file = (name) => join(env.TRIO_CERTS, name);
    const connect = async (url, options) => {
      const client = await mqtt.connectAsync(url, { protocolVersion: 5, reconnectPeriod: 0, ...options }, false);
      client.on("disconnect", (packet) => (client.reason = packet.reasonCode));
      clients.push(client);
      return client;
    };
    // A new user reaches the other nodes a moment later.
    const device = async (node, clientId) => {
      let client;
      const options = { clientId, username: "pump", password: "pump-secret", ca: readFileSync(file("ca.pem")) };
      await until(async () => (client = await connect(`mqtts://127.0.0.1:${env.TRIO_TLS_PORTS.split(" ")[node]}`, options).catch(() => null)), "a device connects");
      return client;
    };
    const pictures = async (name) => {
      for (const language of isLong ? ["en", "zh"] : []) {
        await picture(page, `administer-${name}-${language}`);
        await page.getByTestId("language").dispatchEvent("click");
      }
    };
    try {
      let steps = await openTlsListener(page, { name: "devices", certFile: file("server.pem"), keyFile: file("server.key"), shown: () => pictures("listener-form") });
      steps += await limitListener(page, "ssl:devices", 500);
      same(await hiddenWidth(page), 0, "the table of listeners is cut off by");
      await pictures("listeners");
      await page.locator("tr[data-row='ssl:devices']").getByTestId("section-change").click();
      same(await page.locator("#section-ssl_options-key").inputValue(), "******", "the stored key");
      await page.locator("#section-ssl_options-key").fill(readFileSync(file("alice.key"), "utf8"));
      await page.getByTestId("section-save").click();
      await page.getByRole("dialog").getByText("is not the key of the first certificate").waitFor();
      await pictures("listener-refused");
      await page.keyboard.press("Escape");

      await page.getByTestId("nav-devices").click();
      await page.getByTestId("device-import").click();
      await upload(page, "import-file", { name: "users.csv", mimeType: "text/csv", buffer: Buffer.from("\ufeffuser_id,password\r\npump,pump-secret\r\n") });
      await pictures("import");
      await page.getByTestId("import-send").click();
      await page.getByRole("cell", { name: "pump", exact: true }).waitFor();
      await page.getByTestId("device-switch").locator(".el-switch").click();
      await confirm(page, "Turn on");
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
      await page.getByTestId("login-jwt").getByText("on", { exact: true }).waitFor();

      steps += await setLimit(page, "limits.user.max_connections", "50");
      steps += await addBridge(page, { name: "office", server: env.OFFICE_ADDRESS, out: "plant/#", shown: () => pictures("bridge-form") });
      const [first, second, third] = [await device(0, "first"), await device(1, "second"), await device(2, "third")];
      const office = await connect(`mqtt://127.0.0.1:${env.OFFICE_PORT}`), arrived = [];
      office.on("message", (topic) => arrived.push(topic));
      await office.subscribeAsync("plant/#");
      await until(() => third.publishAsync("plant/pump", "7", { qos: 1 }).then(() => arrived.length, () => false), "a message crosses the bridge");
      await pictures("bridges");

      steps += await drainNode(page, "covey@n3");
      await until(() => third.reason === USE_ANOTHER_SERVER, "the drained node has sent its client away");
      same(`${first.connected} ${second.connected}`, "true true", "the other clients stay");
      await pictures("nodes");

      // The first node also has the bridge's connection.
      const more = [second, await device(1, "a"), await device(1, "b"), await device(1, "c")];
      await page.getByTestId("rebalance-state").getByText("share: 1.").waitFor();
      await page.getByTestId("rebalance").click();
      await page.getByRole("dialog").getByText("Clients that this disconnects: 1 (covey@n2: 1)").waitFor();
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

      await page.getByTestId("nav-devices").click();
      await page.getByTestId("devices-sources").click();
      await page.getByTestId("source-add").click();
      await page.getByTestId("section-type").click();
      await page.getByRole("option", { name: "redis" }).click();
      await page.locator("#section-name").fill("fleet");
      await page.locator("#section-server").fill("127.0.0.1:1");
      await page.locator("#section-user_query").fill("HMGET mqtt_user:${username} password_hash salt");
      await pictures("source-form");
      await page.getByTestId("section-save").click();
      await page.locator("tr[data-row='fleet covey@n2']").waitFor();

      // The test's files give the default listener its address.
      await page.getByTestId("nav-listeners").click();
      await page.locator("tr[data-row='ws:default']").getByTestId("section-change").click();
      await page.getByTestId("overridden").getByText(/bind \(\S+covey.yaml/).waitFor();
      await page.locator("#section-bind").fill("127.0.0.1:8085");
      await pictures("listener-overridden");
      await page.getByTestId("section-save").click();
      await page.getByTestId("not-in-force").getByText("overridden on covey@n2").waitFor();
      await pictures("listeners-overridden");
      same(page.problems.join("\n"), "", "the browser complains");
      return { note: `${steps} steps for a listener, two limits, a bridge and a drain` };
    } finally {
      for (const client of clients) client.end(true);
      await release(page);
    }
  }]];
}
