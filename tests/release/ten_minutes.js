// SPDX-License-Identifier: Apache-2.0
// The README's "Ten minutes in the dashboard", against a node at the default ports. Started by test_release.py.
import { spawn, spawnSync } from "node:child_process";
import { PASSWORD, env, go, launch, logIn, open, same, until } from "../browser/browser.js";

const browser = await launch();
const terminal = spawn("stdbuf", ["-oL", "mosquitto_sub", "-t", "test", "-t", "alert", "-v", "-d"]);
let printed = "";
terminal.stdout.on("data", (part) => (printed += part));
const publish = (topic, text) => same(spawnSync("mosquitto_pub", ["-t", topic, "-m", text]).status, 0, "mosquitto_pub");

try {
  const page = await open(browser, "http://127.0.0.1:18083/");
  const received = (text) => page.getByTestId("received").locator("tbody tr", { hasText: text });
  const field = (name) => page.locator(`input[data-test="${name}"], textarea[data-test="${name}"]`);

  await logIn(page, "admin", env.DASHBOARD_PASSWORD);
  await page.locator("#password-new").fill(PASSWORD);
  await page.locator("#password-again").fill(PASSWORD);
  await page.keyboard.press("Enter");
  await page.getByRole("heading", { name: "Overview", exact: true }).waitFor();

  await until(() => printed.includes("SUBACK"), "mosquitto_sub subscribes");
  await go(page, "tools");
  await page.getByTestId("connect").click();
  await page.getByTestId("socket-state").getByText("connected", { exact: true }).waitFor();
  await page.getByTestId("subscribe").click();
  await page.getByTestId("subscribed").waitFor();
  await page.locator("#publish-payload").fill("from the browser");
  await page.getByTestId("publish").click();
  await until(() => printed.includes("test from the browser"), "the terminal hears the browser");
  publish("test", "hello");
  await received("hello").waitFor();

  await go(page, "plugins");
  const toggle = page.locator("tbody tr", { hasText: "stamp" }).getByTestId("toggle");
  if ((await toggle.innerText()).includes("Start")) await toggle.click();
  await toggle.getByText("Stop").waitFor();
  await go(page, "tools");
  publish("test", "stamped");
  await received("stamped").getByText(/received: \d{4}-/).waitFor();

  await go(page, "rules");
  await page.getByTestId("rule-add").click();
  await field("filter").fill("plant/#");
  await page.getByRole("group", { name: "Keys of the message, to compare" }).getByRole("button", { name: /^t / }).click();
  await field("value").fill("31");
  await page.getByTestId("add-republish").click();
  await field("deed-topic").fill("alert");
  await page.getByTestId("rule-save").click();
  await page.getByText("is saved.").waitFor();
  await page.getByTestId("own-publish").click();
  await until(() => /^alert /m.test(printed), "the rule publishes to alert");
  await page.getByText("Passed 1, failed 0").waitFor();
  same(page.problems.join("\n"), "", "the browser complains");
} finally {
  terminal.kill();
  await browser.close();
}
