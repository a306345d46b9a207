// SPDX-License-Identifier: Apache-2.0
// What a new user does without the manual, against real nodes. Each task counts its clicks and fields.
import { readFileSync } from "node:fs";
import { check, env, go, same, until } from "./browser.js";
import { task } from "./operate.js";
import { confirmWith } from "./watch.js";

const SLOW = { timeout: 90000 };

// The README's last step, typed as it says.
async function alertInSight({ page, click, done, pictures }) {
  await page.getByTestId("first-steps").waitFor();
  await go(page, "rules", click);
  await click(page.getByTestId("rule-add"));
  await click(page.getByRole("group", { name: "Keys of the message, to compare" }).getByRole("button", { name: /^t / }));
  await page.locator("input[data-test='value']:focus").waitFor();
  await page.keyboard.type("30");
  same(await page.locator("input[data-test='value']").inputValue(), "30", "what is typed replaces the suggestion");
  await page.getByTestId("sql").getByText("30").waitFor();
  await click(page.getByTestId("add-republish"));
  await click(page.getByTestId("rule-save"));
  await page.getByTestId("arrived").getByText("Waiting for a message on alert").waitFor();
  await click(page.getByTestId("own-publish"));
  await page.getByTestId("arrived").getByText(/^\{"t": ?31(\.5)?\}$/).waitFor();
  done(6);
  await pictures("alert");
  await go(page, "rules");
  await page.getByTestId("rule-delete").click();
  await confirmWith(page, "Delete");
  await page.getByText("No rules yet.").waitFor();
}

// The payload is larger than one response of the API, and than what the viewer shows at first.
async function deadLetterWhole({ page, click, done, connect, pictures }) {
  const port = Number(env.PAIR_PORT), group = "$share/mail/bills/#";
  const bill = JSON.stringify({ lines: Array.from({ length: 300 }, (_, i) => `${i} `.padEnd(1000, "x")), total: "the last field" });
  const worker = await connect("cashier", { port, clean: false, properties: { sessionExpiryInterval: 600 } });
  worker.handleMessage = () => worker.stream.destroy();
  await worker.subscribeAsync(group, { qos: 1 });
  const properties = { contentType: "application/json", responseTopic: "bills/paid", correlationData: Buffer.from("bill-7"), userProperties: { shop: "<b>north</b>" } };
  await (await connect("shop", { port })).publishAsync("bills/7", bill, { qos: 1, properties });

  await go(page, "alarms", click);
  await click(page.locator(`[data-alarm='dead_letters/${group}']`).getByRole("link", { name: "Read the dead letters" }));
  await click(page.getByTestId("dead-letters").getByTestId("view"));
  const dialog = page.getByRole("dialog");
  for (const fact of ["bills/7", "its worker disconnected", "cashier", "application/json", "bills/paid", "bill-7", "shop: <b>north</b>"]) await dialog.getByTestId("job-facts").getByText(fact, { exact: true }).waitFor();
  await click(dialog.getByTestId("show-all"));
  await dialog.getByTestId("show-all").waitFor({ state: "detached" });
  check((await dialog.getByTestId("payload").textContent()).endsWith('"total": "the last field"\n}'), "the payload is shown to its end");
  done(4);
  await pictures("dead-letter");
  const [download] = await Promise.all([page.waitForEvent("download"), dialog.getByTestId("download").click()]);
  check(readFileSync(await download.path(), "utf8") === bill, "the download is the payload");
  await dialog.getByTestId("delete").click();
  await confirmWith(page, "Delete");
  await page.getByTestId("dead-letters").waitFor({ state: "detached" });
  await (await connect("cashier", { port })).endAsync(); // a clean start ends its session
}

async function deadLettersOn({ page, click, fill, done, connect }) {
  await (await connect("clerk", { port: Number(env.PAIR_PORT) })).subscribeAsync("$share/tax/returns", { qos: 1 });
  await go(page, "groups", click);
  await click(page.getByRole("link", { name: "tax", exact: true }));
  await click(page.getByTestId("letters-on"));
  await fill(page.locator("#section-max_attempts"), "5");
  await click(page.getByTestId("section-save"));
  await page.getByRole("dialog").waitFor({ state: "hidden" });
  await page.getByTestId("group-facts").locator("div", { hasText: "Attempts per job" }).getByText("5", { exact: true }).waitFor();
  done(5);
  await go(page, "groups");
  await page.locator("[data-group='tax']").getByTestId("section-delete").click();
  await confirmWith(page, "Delete");
  await page.locator("[data-group='tax']").waitFor({ state: "detached" });
}

async function upgrade({ page, click, done, pictures }) {
  const [, second, third] = env.TRIO_NAMES.split(" ").map((name) => ({ name, card: page.locator(`[data-node='${name}']`) }));
  await page.getByTestId("verdict").getByText("Yes", { exact: true }).waitFor(SLOW);
  await until(async () => /Leaders\s+\d+ \/ \d+\s+Disk\s+[\d.]+ \w+ free\s+Memory\s+[\d.]+ \w+\s+CPU\s+[\d.]+ %/.test(await third.card.innerText()), "the node's figures are drawn");
  await pictures("verdict");
  await go(page, "nodes", click);
  await click(third.card.getByTestId("node-drain"));
  await click(page.locator(".el-message-box").getByRole("button", { name: "Drain" }));
  await third.card.getByText("drained, may stop").waitFor(SLOW);
  done();

  await second.card.getByTestId("node-drain").click();
  await page.getByText(`Already down or drained: ${third.name}. Nodes left to take clients: 1.`).waitFor();
  await confirmWith(page, "Drain");
  await second.card.getByTestId("drain-note").getByText(third.name).waitFor(SLOW);
  await second.card.getByText("must not stop yet").waitFor();
  await pictures("two-drains");
  for (const { card } of [second, third]) {
    await card.getByTestId("node-resume").click();
    await card.getByText("running", { exact: true }).waitFor(SLOW);
  }
}

// They come before the other tests of these clusters, and leave them as they were.
export const newcomer = ({ browser }) => [
  ["newcomer_sees_the_alert_of_a_first_rule", task(browser, env.PAIR_URL, alertInSight)],
  ["newcomer_turns_on_dead_letters", task(browser, env.PAIR_URL, deadLettersOn)],
  ["newcomer_reads_a_dead_letter_whole", task(browser, env.PAIR_URL, deadLetterWhole)],
  ...(env.TRIO_URL ? [["newcomer_drains_a_node_for_an_upgrade", task(browser, env.TRIO_URL, upgrade)]] : []), // only root can make network namespaces
];
