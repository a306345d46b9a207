// SPDX-License-Identifier: Apache-2.0
// An operator's tasks against a real node. Each counts its steps: a step is a click or a filled field.
import { execFileSync } from "node:child_process";
import { readFileSync, renameSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { connect as tlsConnect } from "node:tls";
import { check, env, go, hiddenWidth, openAsAdmin, picture, release, same, until } from "./browser.js";
import { passwordSet } from "./rules.js";

const mqtt = createRequire(join(env.DASHBOARD, "package.json"))("mqtt");
const STEPS_MAX = 3;
const BANNED = 0x8a;
const SERVER_BUSY = 0x89; // on a busy machine, the check of a password may not get its turn

// Runs a task with the page of an administrator, and ends its clients afterwards.
export function task(browser, url, run, allowed = []) {
  return async () => {
    await passwordSet(url);
    const page = await openAsAdmin(browser, url, allowed);
    const clients = [];
    let steps = 0, counted = 0;
    const tools = {
      page,
      click: (locator) => (steps++, locator.click()),
      search: async (text) => {
        steps++;
        await page.getByRole("search").getByRole("textbox").first().fill(text);
        await page.keyboard.press("Enter");
      },
      fill: (locator, text) => (steps++, locator.fill(text)),
      done: (most = STEPS_MAX) => check((counted = steps) <= most, `${steps} steps`),
      connect: async (clientId, { port = env.BROKER_PORT, ...options } = {}) => {
        const client = await mqtt.connectAsync(`mqtt://127.0.0.1:${port}`, { clientId, protocolVersion: 5, reconnectPeriod: 0, ...options }, false);
        clients.push(client);
        return client;
      },
      ids: (of = page) => of.locator("tbody tr").evaluateAll((rows) => rows.map((row) => row.dataset.row).join(" ")),
      // In both languages.
      pictures: async (name) => {
        for (const language of ["en", "zh"]) {
          await picture(page, `operate-${name}-${language}`);
          await page.getByTestId("language").dispatchEvent("click");
        }
      },
    };
    try {
      await run(tools);
      same(page.problems.join("\n"), "", "the browser complains");
      return { note: counted && `${counted} ${counted === 1 ? "step" : "steps"}` };
    } finally {
      for (const client of clients) client.end(true);
      await release(page);
    }
  };
}

export function operate({ browser, url }) {
  return [
    ["operate_who_floods", task(browser, url, async ({ page, click, done, connect, ids, pictures }) => {
      for (let i = 0; i < 5; i++) await connect(`quiet-${i}`);
      const loud = await connect("loud");
      const flood = setInterval(() => loud.publish("flood", "x"), 10);
      try {
        await click(page.getByTestId("nav-clients"));
        await click(page.getByTestId("sort-recv_msg_rate"));
        await until(async () => page.url().includes("order=desc") && (await ids()).startsWith("loud "), "the loud client is on top");
        done();
        await pictures("clients");
      } finally {
        clearInterval(flood);
      }
    })],
    ["operate_send_and_export_a_filtered_list", task(browser, url, async ({ page, click, search, done, connect, ids }) => {
      for (const id of ["pump-10", "Pump-2", "=1+pump", "valve-1"]) await connect(id);
      await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
      await click(page.getByTestId("nav-clients"));
      await page.getByTestId("sort-clientid").waitFor();
      await search("PUMP");
      await page.getByText("3 rows").waitFor();
      same(await ids(), "=1+pump Pump-2 pump-10", "a short list is sorted by name");
      await click(page.getByTestId("list-link"));
      done();
      await page.getByText("Copied.").waitFor();
      check((await page.evaluate(() => navigator.clipboard.readText())).endsWith("#/clients?search=PUMP"), "the link has the filter");

      await page.getByTestId("sort-clientid").click();
      await until(async () => page.url().includes("sort=clientid") && (await ids()) === "=1+pump Pump-2 pump-10", "it is sorted");
      const colleague = await page.context().newPage();
      await colleague.goto(page.url());
      await until(async () => (await ids(colleague)) === "=1+pump Pump-2 pump-10", "the link shows the same rows");
      await colleague.close();
      await page.getByRole("link", { name: "Pump-2" }).click();
      await page.getByText("In flight").waitFor();
      await page.goBack();
      await until(async () => (await ids()) === "=1+pump Pump-2 pump-10", "Back keeps the filter");

      const [download] = await Promise.all([page.waitForEvent("download"), page.getByTestId("list-export").click()]);
      const lines = readFileSync(await download.path(), "utf8").trimEnd().split("\r\n");
      same(lines.map((line) => line.split(",")[0]).join(" "), `\ufeff"clientid" "'=1+pump" "Pump-2" "pump-10"`);
    })],
    ["operate_bans_and_deletions_say_how_many", task(browser, url, async ({ page, search, connect, ids, pictures }) => {
      const dots = await connect("..");
      await connect("bystander");
      for (const topic of ["old/1", "old/2", "new/1"]) await dots.publishAsync(topic, "x", { qos: 1, retain: true });
      await go(page, "topics/retained");
      await page.getByTestId("sort-payload_size").waitFor();
      await search("OLD/");
      await page.getByText("2 rows").waitFor();
      await page.getByTestId("clean").click();
      await page.getByText("Messages affected: 2 (old/1, old/2).").waitFor();
      await pictures("clean");
      await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
      await page.getByText("Nothing matches.").waitFor();
      await search("new/");
      await until(async () => (await ids()) === "new/1", "the other message stays");

      await page.getByTestId("nav-clients").click();
      await page.getByRole("link", { name: "..", exact: true }).click();
      await page.getByText("In flight").waitFor();
      await page.getByTestId("ban").click();
      await page.getByRole("dialog").locator(".el-select").first().click();
      await page.getByRole("option", { name: "Client ID pattern" }).click();
      await page.locator("#ban-who").fill("^[.]+$|^bystander");
      await page.getByTestId("ban-save").click();
      await page.getByText("Connected clients affected: 2 (.., bystander).").waitFor();
      await page.getByRole("button", { name: "Cancel" }).click();
      check(dots.connected, "nobody is banned");
    })],
    ["operate_why_is_a_device_offline", task(browser, url, async ({ page, click, done, connect, pictures }) => {
      const refusal = () => connect("press-4", { username: "anna", password: "wrong" }).then(() => 0, (e) => e.code);
      await until(async () => (await refusal()) !== SERVER_BUSY, "the password is checked", 60);
      await click(page.getByTestId("nav-clients"));
      await click(page.getByTestId("tab-refused"));
      await page.locator("tr", { hasText: "press-4" }).getByText("Bad user name or password").waitFor();
      await until(async () => /anna\s+127\.0\.0\.1/.test(await page.locator("tr", { hasText: "press-4" }).innerText()), "its user name and address are listed");
      await pictures("refused");
      await click(page.getByRole("link", { name: "press-4" }));
      await page.getByTestId("story").getByText("its last attempt to connect was refused").waitFor();
      done();
      await page.getByTestId("language").click();
      await page.getByTestId("story").getByText("用户名或密码错误").waitFor();
      await page.getByTestId("language").click();

      const lasting = { clean: false, properties: { sessionExpiryInterval: 3600 } };
      let twin;
      for (let i = 0; i < 5; i++) twin = await connect("twin", lasting);
      await page.goto(`${url}#/clients/twin`);
      await page.getByTestId("story").getByText("Two clients seem to use it").waitFor();
      await page.getByText("Connected from: 127.0.0.1").waitFor();
      await twin.subscribeAsync("orders/#", { qos: 1 });
      await twin.endAsync();
      await (await connect("office")).publishAsync("orders/7", "two crates", { qos: 1 });
      await page.getByTestId("story").getByText("twin is offline since").waitFor();
      await page.getByTestId("queue").getByText("two crates").waitFor();
      await page.getByTestId("why-events").getByText("Normal disconnect").waitFor();
      same(await page.title(), "twin - Clients - Covey");
      await pictures("client");
    }, ["status of 404"])],
    ["operate_last_values_under_a_topic", task(browser, url, async ({ page, click, search, done, connect, ids, pictures }) => {
      const device = await connect("gauge");
      await device.publishAsync("hall/1/mode", "auto", { qos: 1, retain: true });
      await click(page.getByTestId("nav-topics"));
      for (const name of ["hall", "hall/1"]) {
        const branch = page.locator(`tr[data-row='${name}']`).getByRole("button");
        if ((await branch.getAttribute("aria-expanded")) === "false") await click(branch);
      }
      await page.locator("tr[data-row='hall/1/mode']").getByText("auto").waitFor();
      done();
      for (const value of ['{"t": 20}', '{"t": 21.5}']) await device.publishAsync("hall/1/air", value, { qos: 1 });
      await page.locator("tr[data-row='hall/1/air']").getByText("21.5").waitFor();
      await pictures("tree");
      await search("/AIR");
      await until(async () => (await ids()) === "hall/1/air", "a search finds the topic");
    })],
    ["operate_what_changed_since_yesterday", task(browser, url, async ({ page, click, done, pictures }) => {
      const token = await page.evaluate(() => JSON.parse(sessionStorage.getItem("covey.session")).token);
      same((await fetch(`${url}api/v5/configs/reload`, { method: "POST", headers: { Authorization: `Bearer ${token}` } })).status, 200);
      await go(page, "alarms/timeline", click);
      await click(page.getByTestId("latest"));
      await click(page.getByRole("option", { name: "last 24 h" }));
      await page.getByText("Configuration reloaded").first().waitFor();
      done(4);
      await pictures("timeline");
      await page.getByTestId("nav-overview").click();
      await until(async () => Number(await page.locator(".chart").first().getAttribute("data-marks")) > 0, "the reload is marked");
      await pictures("overview");
      await go(page, "tools/tools/http");
      await page.getByRole("search").getByRole("textbox").fill("/banned");
      await page.locator("[data-call='POST /banned'] summary").click();
      await page.getByRole("cell", { name: "Who may not come in" }).first().waitFor();
      await pictures("api");
    })],
    ["operate_change_a_setting", task(browser, url, async ({ page, click, fill, done, connect, pictures }) => {
      const row = page.locator("tr[data-row='mqtt.max_clientid_len']");
      const connects = () => connect("x".repeat(31)).then(() => true, () => false);
      await page.goto(`${url}#/settings/configuration`);
      await page.getByPlaceholder("Key, help or value contains").fill("mqtt.max_");
      await click(row.getByRole("button", { name: "Change" }));
      await page.locator("#setting-value").fill("3");
      await page.keyboard.press("Enter");
      await page.getByRole("dialog").getByRole("alert").getByText("is not a number from 23").waitFor();
      await pictures("setting");
      await fill(page.locator("#setting-value"), "30");
      await click(page.getByRole("button", { name: "Save" }));
      await row.getByText("cluster setting").waitFor();
      done();
      await pictures("settings");
      same(await connects(), false, "a longer client id");
      await row.getByRole("button", { name: "Change" }).click();
      await page.getByRole("button", { name: "Undo last change" }).click();
      await page.getByRole("button", { name: "Undo", exact: true }).click();
      await row.getByText("default").waitFor();
      same(await connects(), true, "after the undo");
    }, ["400"])],
    ["operate_websocket_tool_with_the_login", task(browser, url, async ({ page, click, done, connect, pictures }) => {
      await click(page.getByTestId("nav-tools"));
      await click(page.getByTestId("connect"));
      await page.getByTestId("socket-state").getByText("connected", { exact: true }).waitFor();
      done();
      await page.locator("#subscribe-topic").fill("private/#"); // which the ACL denies to devices
      await page.getByTestId("subscribe").click();
      await page.getByTestId("subscribed").waitFor();
      const device = await connect("talker");
      const redraws = await page.getByTestId("received").locator("h2 .aside").evaluateHandle((total) => {
        const seen = { count: 0 };
        new MutationObserver(() => seen.count++).observe(total, { subtree: true, childList: true, characterData: true });
        return seen;
      });
      for (let i = 0; i < 510; i++) device.publish("private/a", `\u202e${i}`);
      await page.getByTestId("received").locator("h2").getByText("510").waitFor();
      check((await redraws.jsonValue()).count < 510, "the table is drawn again for each message of a burst");
      await page.getByTestId("received").getByText("\\u{202e}509").waitFor();
      const received = page.getByTestId("received");
      await received.getByTestId("pause").click();
      device.publish("private/Late", "while paused");
      await received.locator("h2").getByText("511").waitFor();
      same(await received.getByText("while paused").count(), 0, "rows that came during the pause");
      await received.getByTestId("pause").click();
      await received.getByLabel("Topic or payload contains").fill("/late");
      await until(async () => (await received.locator("tbody tr").count()) === 1, "the search leaves one row");
      await received.getByText("while paused").waitFor();
      await pictures("websocket");
      await page.getByTestId("socket-state").getByText("connected", { exact: true }).waitFor();
    })],
    ["operate_ban_a_subnet", task(browser, env.PAIR_URL, async ({ page, click, fill, done, connect, pictures }) => {
      const port = Number(env.PAIR_PORT), inside = await connect("inside", { port });
      await go(page, "clients/banned", click);
      await click(page.getByTestId("ban-add"));
      await click(page.getByRole("dialog").locator(".el-select").first());
      await click(page.getByRole("option", { name: "Network" }));
      await fill(page.locator("#ban-who"), "127.0.0.0/8");
      await click(page.getByTestId("ban-save"));
      await page.getByText("Connected clients affected: 1 (inside).").waitFor();
      check(inside.connected, "nobody is banned before the answer");
      await click(page.locator(".el-message-box").getByRole("button", { name: "Ban" }));
      await until(() => !inside.connected, "the client of the other node is disconnected");
      done(8);
      same(await connect("again", { port }).then(() => 0, (e) => e.code), BANNED);
      await page.getByRole("cell", { name: "127.0.0.0/8" }).waitFor();
      await pictures("banned");
      await page.getByTestId("lift").click();
      await page.locator(".el-message-box").getByRole("button", { name: "Unban" }).click();
      await until(() => connect("again", { port }).then(() => true, () => false), "the ban is lifted");
    })],
    ["operate_rotate_a_certificate", task(browser, env.PAIR_URL, async ({ page, click, done, pictures }) => {
      const file = (name) => join(env.PAIR_CERTS, name);
      const served = () => new Promise((resolve, reject) => {
        const socket = tlsConnect({ host: "127.0.0.1", port: Number(env.PAIR_TLS_PORT), rejectUnauthorized: false }, () => {
          resolve(socket.getPeerCertificate().subject.CN);
          socket.destroy();
        }).on("error", reject);
      });
      execFileSync("openssl", ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "10",
        "-subj", "/CN=rotated", "-keyout", file("new.key"), "-out", file("new.pem")], { stdio: "ignore" });
      await click(page.getByTestId("nav-listeners"));
      await page.locator("tr[data-row='ssl:default']").getByText(/\d{3} days left/).waitFor();
      for (const kind of ["key", "pem"]) renameSync(file(`new.${kind}`), file(`server.${kind}`));
      await page.locator("tr[data-row='ssl:default']").getByText(/^9 days left/).waitFor();
      done();
      same(await served(), "rotated");
      await pictures("listeners");
    })],
    ["operate_make_an_api_key", task(browser, url, async ({ page, click, fill, done, pictures }) => {
      await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
      await click(page.getByTestId("nav-settings"));
      await click(page.getByRole("link", { name: "API keys" }));
      await click(page.getByTestId("key-add"));
      await fill(page.locator("#key-name"), "monitoring");
      await click(page.getByRole("dialog").getByRole("button", { name: "Create" }));
      await click(page.getByRole("button", { name: "Copy key and secret" }));
      await page.getByText("Copied.").waitFor();
      done(6);
      const pair = await page.evaluate(() => navigator.clipboard.readText());
      same((await fetch(`${url}api/v5/clients`, { headers: { Authorization: `Basic ${btoa(pair)}` } })).status, 200);
      await pictures("key");
    })],
    ["operate_add_a_node", task(browser, env.PAIR_URL, async ({ page, click, done, pictures }) => {
      await page.context().grantPermissions(["clipboard-read", "clipboard-write"]);
      await click(page.getByTestId("nav-nodes"));
      await click(page.getByTestId("node-add"));
      await click(page.getByRole("button", { name: "Copy the command" }));
      done();
      await page.getByText("Copied.").waitFor();
      const copied = await page.evaluate(() => navigator.clipboard.readText());
      check(/^covey cluster join covey1_[\w-]{44}$/.test(copied), copied);
      await page.getByText("only nodes on the same machine can join").waitFor();
      await pictures("add-node");
    })],
    ["operate_add_a_node_to_a_single_one", task(browser, url, async ({ page }) => {
      await page.getByTestId("nav-nodes").click();
      await page.getByTestId("node-add").click();
      same(await page.getByTestId("node-command").innerText(), "covey cluster init");
    }, ["409"])],
    ["operate_compare_two_nodes", task(browser, env.PAIR_URL, async ({ page, click, done, connect, pictures }) => {
      const busy = await connect("busy", { port: Number(env.PAIR_PORT), clean: false, properties: { sessionExpiryInterval: 60 } });
      const load = setInterval(() => busy.publish("load", "x"), 20);
      const figure = async (node, label) => Number(await page.locator(`tr[data-row='${node}'] td[data-label='${label}']`).innerText());
      try {
        await click(page.getByTestId("nav-nodes"));
        await until(async () => (await figure("covey@n1", "In/s")) + (await figure("covey@n2", "In/s")) > 0, "the rates are shown");
        done();
        same(`${await figure("covey@n1", "Connections")} ${await figure("covey@n2", "Connections")}`, "0 1");
        same(await hiddenWidth(page), 0, "the table of nodes is cut off by");
        await pictures("nodes");
      } finally {
        clearInterval(load);
      }
    })],
    ["operate_look_into_a_backlog_and_purge_it", task(browser, env.PAIR_URL, async ({ page, click, done, connect, pictures }) => {
      const port = Number(env.PAIR_PORT), group = "$share/jobs/orders/#";
      const worker = async (id) => {
        const client = await connect(id, { port, clean: false, properties: { sessionExpiryInterval: 600, receiveMaximum: 2 } });
        await client.subscribeAsync(group, { qos: 1 });
        return client;
      };
      const cells = (row, ...labels) => Promise.all(labels.map((label) => row.locator(`td[data-label='${label}']`).innerText())).then(String);
      await (await worker("away")).endAsync();
      (await worker("hung")).handleMessage = () => undefined; // never calls back, so nothing is acknowledged
      const office = await connect("office", { port });
      for (let i = 0; i < 7; i++) await office.publishAsync(`orders/${i}`, `crate ${i}`, { qos: 1 });

      await click(page.getByTestId("nav-groups"));
      const row = page.locator(`tr[data-row='${group}']`);
      await until(async () => /^5,2,\d+ s$/.test(await cells(row, "Ready", "Unacknowledged", "Oldest job")), "depth and age are listed", 60);
      await pictures("groups");
      await click(row.getByTestId("members"));
      const member = (id) => cells(page.getByTestId("workers").locator("tr", { hasText: id }), "State", "Deliveries", "Unacknowledged");
      await until(async () => (await member("hung")) === "does not acknowledge,2,2", "the hung worker shows its jobs", 60);
      same(await member("away"), "offline,–,–");
      await page.getByTestId("queue").getByText("crate 6").waitFor();
      done();
      await pictures("group");

      await page.getByTestId("nav-alarms").click();
      await page.getByText(/^A job is not done after \d+ s/).waitFor();
      await page.getByTestId("language").click();
      await page.getByText(/^有任务在 \d+ 秒后仍未完成/).waitFor();
      await page.getByTestId("language").click();
      await page.locator(`[data-alarm='backlog_old/${group}']`).getByTestId("remedy").click();

      const answer = async (button) => {
        await page.getByTestId("purge").click();
        await page.getByText("Jobs affected: 7.").waitFor();
        await page.locator(".el-message-box").getByRole("button", { name: button }).click();
        await page.locator(".el-message-box").waitFor({ state: "detached" });
      };
      await answer("Cancel");
      await answer("Purge");
      await page.getByText("Jobs deleted: 7.").waitFor();
      await page.getByTestId("queue").waitFor({ state: "detached" });
    })],
    ["operate_retry_a_dead_letter_and_kick_a_worker", task(browser, env.PAIR_URL, async ({ page, connect, pictures }) => {
      const port = Number(env.PAIR_PORT), group = "$share/mail/letters/#", got = [];
      const worker = async (handle) => {
        const client = await connect("mailer", { port, clean: false, reconnectPeriod: 0, properties: { sessionExpiryInterval: 600, receiveMaximum: 1 } });
        client.handleMessage = (packet, acknowledge) => handle(String(packet.payload), client, acknowledge);
        await client.subscribeAsync([group, "$share/other/parcels"], { qos: 1 });
      };
      const answer = async (button) => {
        await page.locator(".el-message-box").getByRole("button", { name: button }).click();
        await page.locator(".el-message-box").waitFor({ state: "detached" });
      };
      await worker((_job, client) => client.stream.destroy());
      const office = await connect("post-office", { port });
      await office.publishAsync("letters/1", "no address", { qos: 1 });

      await page.getByTestId("nav-groups").click();
      await page.locator(`tr[data-row='${group}']`).getByTestId("members").click();
      const letter = page.getByTestId("dead-letters").locator("tr", { hasText: "no address" });
      await letter.getByText("its worker disconnected").waitFor();
      await pictures("dead-letters");
      await worker((job, _client, acknowledge) => job === "no address" && got.push(job) && acknowledge());
      await letter.getByTestId("retry").click();
      await until(async () => got.length === 1, "the worker gets the job again", 60);
      await page.getByTestId("dead-letters").waitFor({ state: "detached" });

      for (let i = 0; i < 3; i++) await office.publishAsync("parcels", `parcel ${i}`, { qos: 1 });
      await page.getByTestId("workers").getByRole("link", { name: "mailer" }).click();
      await page.getByTestId("kick").click();
      await answer("Kick");
      await page.getByText("mailer is disconnected.").waitFor();
      await page.goto(`${env.PAIR_URL}#/clients/mailer`);
      await page.getByTestId("discard").click();
      await page.getByText("This client is the last member of $share/other/parcels. Jobs that are deleted with its backlog: 3.").waitFor();
      await answer("Discard");
    })],
    ["operate_errors_and_the_name_of_a_rule_in_chinese", task(browser, url, async ({ page, pictures }) => {
      const write = async (text) => {
        await page.getByTestId("sql").focus();
        await page.keyboard.press("Control+A");
        await page.keyboard.insertText(text);
      };
      await page.getByTestId("language").click();
      await page.goto(`${url}#/rules/+`);
      await page.locator("#rule-id").fill("named");
      await page.locator("#rule-name").fill("温度过高");
      await page.locator("#rule-about").fill("a\u202eb");
      await write('SELECT lenght(topic) FROM "t"');
      await page.getByTestId("sql-problem").getByText("没有函数 lenght()，是否想写 length()？").waitFor();
      await write('SELECT topic FROM "t"');
      await page.getByTestId("sql-problem").waitFor({ state: "hidden" });
      await page.getByTestId("rule-save").click();
      await page.waitForURL(/rules\/named$/);
      await page.getByTestId("nav-rules").click();
      const row = page.locator("tr[data-row='named']");
      for (const text of ["温度过高", "a\\u{202e}b"]) await row.getByText(text).waitFor();
      await page.getByTestId("language").click();
      await pictures("rules");
    })],
    ["operate_passwords_and_one_topic_by_mouse", task(browser, env.PLAIN_URL, async ({ page, connect, pictures }) => {
      const port = Number(env.PLAIN_PORT), login = { port, username: "press", password: "secret" };
      const turnOn = (name) => page.getByRole("dialog", { name }).filter({ has: page.getByTestId("cost") }).getByRole("button", { name: "Turn on" }).click();
      await connect("anonymous", { port });
      await page.getByTestId("nav-devices").click();
      await page.getByTestId("device-add").click();
      for (const [field, text] of [["name", "press"], ["password", "secret"], ["topic", "press/#"]]) await page.locator(`#device-${field}`).fill(text);
      await page.getByTestId("device-save").click();
      await page.getByTestId("cost").waitFor();
      await pictures("devices");
      const press = await connect("press-1", login);
      await turnOn("Require passwords");
      await turnOn("Enforce the ACL");
      same(await page.getByTestId("login-line").innerText(), `mosquitto_sub -h 127.0.0.1 -p ${port} -u press -P secret -i press -t 'press/#' -v`);
      await page.getByTestId("device-online").waitFor();
      await pictures("device-online");
      await page.getByTestId("login-done").click();
      await page.locator("tr", { hasText: "allow user press all press/#" }).getByText("only allowed topics").waitFor();
      const refusal = (promise) => promise.then(() => 0, (e) => e.code);
      same(await refusal(connect("again", { port })), 0x87, "without a user name");
      let code;
      await until(async () => (code = await refusal(connect("again", { ...login, password: "wrong" }))) !== SERVER_BUSY, "the password is checked", 60);
      same(code, 0x86, "with a wrong password");
      same(await refusal(press.publishAsync("press/1", "x", { qos: 1 })), 0, "its own topic");
      same(await refusal(press.publishAsync("other", "x", { qos: 1 })), 0x87, "another topic");
    }, ["rules/users/press"])],
  ];
}
