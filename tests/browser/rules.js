// SPDX-License-Identifier: Apache-2.0
// Rules drawn with the mouse, and by keyboard; what they do is looked at from outside. The messages are real ones in both runs.
import { spawn, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { PASSWORD, check, env, go, isMock, logIn, open, picture, release, same, until } from "./browser.js";

const mosquitto = ["-h", "127.0.0.1", "-p", env.BROKER_PORT];
export const publish = (topic, text, ...more) => {
  const done = spawnSync("mosquitto_pub", [...mosquitto, "-q", "1", "-t", topic, "-m", text, ...more], { encoding: "utf8" });
  same(done.status, 0, `mosquitto_pub ${done.stderr}`);
};

function subscriber(topic) {
  const child = spawn("stdbuf", ["-oL", "mosquitto_sub", ...mosquitto, "-t", topic, "-v", "-d"]);
  child.text = "";
  child.stdout.on("data", (part) => (child.text += part));
  return child;
}

// Somebody's server: keeps what it is sent.
async function server() {
  const got = [];
  const http = createServer((request, response) => {
    let body = "";
    request.on("data", (part) => (body += part));
    request.on("end", () => {
      got.push({ method: request.method, path: request.url, body });
      response.end("{}");
    });
  });
  await new Promise((done) => http.listen(0, "127.0.0.1", done));
  return { got, url: `http://127.0.0.1:${http.address().port}`, stop: () => {
    http.close();
    http.closeAllConnections();
  } };
}

// The first password may have been changed by the tests before.
export async function passwordSet(url) {
  const call = (path, body, token) => fetch(new URL(`api/v5/${path}`, url), {
    method: "POST", body: JSON.stringify(body), headers: { "Content-Type": "application/json", ...(token ? { Authorization: `Bearer ${token}` } : {}) } });
  if ((await call("login", { username: "admin", password: PASSWORD })).ok) return;
  const old_pwd = env.DASHBOARD_PASSWORD ?? "public";
  const { token } = await (await call("login", { username: "admin", password: old_pwd })).json();
  same((await call("users/admin/change_pwd", { old_pwd, new_pwd: PASSWORD }, token)).status < 300, true, "the password is changed");
}

export function rules({ browser, url, state }) {
  let page;
  const clean = () => same(page.problems.join("\n"), "", "the browser complains");
  const field = (name, at = page) => at.locator(`input[data-test="${name}"], textarea[data-test="${name}"]`);
  const sql = () => page.getByTestId("sql").evaluate((e) => e.cmView?.view?.state.doc.toString() ?? [...e.querySelectorAll(".cm-line")].map((l) => l.innerText.replace(/\n$/, "")).join("\n"));
  const write = async (text) => {
    await page.getByTestId("sql").focus();
    await page.keyboard.press("Control+A");
    await page.keyboard.insertText(text);
  };
  const isSql = (wanted) => until(async () => (await sql()) === wanted, { toString: () => `the SQL is ${JSON.stringify(wanted)}` }, 5).catch(async (e) => {
    throw new Error(`${e.message}\nit is ${JSON.stringify(await sql())}`);
  });
  const create = async () => {
    await page.goto(`${url}#/rules`);
    await page.getByTestId("rule-add").click();
    await page.getByTestId("flow").waitFor();
  };

  return [
    ["rules_open", async () => {
      await passwordSet(url);
      page = await open(browser, url);
      await logIn(page, "admin", PASSWORD);
      await page.getByTestId("nav-rules").click();
      await page.getByRole("heading", { name: "Rules" }).waitFor();
      clean();
    }],
    // Who knows no SQL: when plant/# has t above 30, publish to alert and POST to my server.
    ["rules_drawn_with_the_mouse", async () => {
      const mine = await server();
      const alerts = subscriber("alert");
      const started = Date.now();
      try {
        await until(() => alerts.text.includes("SUBACK"), "mosquitto_sub subscribes");
        await create();
        await page.locator("#rule-id").fill("too_hot");
        await field("filter").fill("plant/#");
        await page.getByTestId("listen").click();
        await page.getByText("listening", { exact: true }).waitFor();
        await until(async () => {
          publish("plant/1", '{"t": 28.1, "unit": "oven"}');
          return page.getByTestId("heard").first().isVisible();
        }, "a message is heard");
        await page.getByRole("group", { name: "Keys of the message, to compare" }).getByRole("button", { name: /^t / }).click();
        await field("value").fill("30");
        await page.getByText("filtered out", { exact: true }).first().waitFor();
        await page.getByText("payload.t > 30: 28.1").first().waitFor();
        await isSql('SELECT *\nFROM "plant/#"\nWHERE payload.t > 30');
        publish("plant/2", '{"t": 31.5, "unit": "oven"}');
        await page.getByText("fires", { exact: true }).first().waitFor();
        await page.getByTestId("add-republish").click();
        await field("deed-topic").fill("alert");
        await page.getByTestId("add-http").click();
        await field("deed-url").fill(`${mine.url}/in`);
        await page.getByTestId("deed-republish").getByTestId("sent").getByText('{"t": 31.5, "unit": "oven"}').waitFor();
        await page.getByTestId("probe").click();
        await page.getByText("is reachable.").waitFor();
        await picture(page, "rules-drawn");
        await page.getByTestId("rule-save").click();
        await page.getByText("too_hot is saved.").waitFor();
        console.log(`     drawn in ${((Date.now() - started) / 1000).toFixed(1)} s`);
        if (isMock) {
          const { sql: text, actions } = state.rules.get("too_hot");
          same(text, 'SELECT *\nFROM "plant/#"\nWHERE payload.t > 30');
          same(JSON.stringify(actions), JSON.stringify([{ function: "republish", args: { topic: "alert", payload: "${payload}", qos: 0, retain: false } }, "http:too_hot_1"]));
          same(state.connectors.get(`http:${state.actions.get("http:too_hot_1").connector}`).url, mine.url);
        } else {
          publish("plant/3", '{"t": 29}');
          publish("plant/3", '{"t": 44}');
          await until(() => alerts.text.includes('alert {"t": 44}'), "the message is published to alert");
          await until(() => mine.got.length > 0, "the server gets it");
          same(JSON.stringify(mine.got.filter((g) => g.path !== "/")), JSON.stringify([{ method: "POST", path: "/in", body: '{"t": 44}' }]));
          check(!alerts.text.includes("29"), "what is not above 30 is not published");
          await page.getByText("Passed 1, failed 0").waitFor();
          // The server goes away: the page says so.
          mine.stop();
          publish("plant/3", '{"t": 55}');
          await page.getByTestId("trouble").waitFor();
          console.log(`     ${await page.getByTestId("trouble").innerText()}`);
          // The same rule in the configuration file.
          const [saved] = await Promise.all([page.waitForEvent("download"), page.getByTestId("rule-yaml").click()]);
          same(saved.suggestedFilename(), "too_hot.yaml");
          const file = join(env.PICTURES, "too_hot.yaml");
          await saved.saveAs(file);
          const judged = spawnSync(env.COVEY_BIN, ["--config", file, "check-config"], { encoding: "utf8", env: { PATH: env.PATH } });
          check(judged.status === 0 && !/rule_engine/.test(judged.stdout + judged.stderr), `the node takes it: ${judged.stdout}${judged.stderr}\n${readFileSync(file, "utf8")}`);
        }
        clean();
      } finally {
        alerts.kill();
        mine.stop();
      }
    }],
    // Who clicks and types nothing has a rule that works, and sees it work.
    ["rules_by_clicks_alone", async () => {
      const alerts = subscriber("alert");
      try {
        await until(() => alerts.text.includes("SUBACK"), "mosquitto_sub subscribes");
        await create();
        await page.getByRole("group", { name: "Keys of the message, to compare" }).getByRole("button", { name: /^t / }).click();
        await page.getByText("Passes", { exact: true }).waitFor();
        await isSql('SELECT *\nFROM "plant/#"\nWHERE payload.t > 31');
        await page.getByTestId("add-http").click();
        await page.getByText("Fill this in to save the rule").waitFor();
        check(await page.getByTestId("rule-save").isDisabled(), "an address is missing");
        await page.getByTestId("deed-http").getByTestId("deed-remove").click();
        await page.getByTestId("add-republish").click();
        await page.getByTestId("deed-republish").getByTestId("sent").getByText('{"t": 31.5}').waitFor();
        await page.getByTestId("rule-save").click();
        await page.getByTestId("own-publish").click();
        await page.getByText("Published to plant/1.").waitFor();
        if (!isMock) await until(() => alerts.text.includes('alert {"t"'), "the rule publishes to alert");
        clean();
      } finally {
        alerts.kill();
      }
    }],
    // Who knows EMQX: the statement works as it is, and the drawing changes only what is touched.
    ["rules_pasted_sql_stays", async () => {
      await create();
      const pasted = "SELECT\n  payload.temp as t, -- °C\n  clientid\nFROM\n  \"t/#\", 'u/+'\nWHERE\n  t > 20 and (payload.on = true or qos > 0)\n  and topic =~ 't/+/温度'";
      await write(pasted);
      await until(async () => (await field("filter").count()) === 2, "both topics are drawn");
      same(await field("field").nth(0).inputValue(), "t");
      same(await field("field").nth(1).inputValue(), "(payload.on = true or qos > 0)");
      same(await field("value").nth(1).inputValue(), "t/+/温度");
      await field("value").first().fill("25");
      await isSql(pasted.replace("20", "25"));
      await page.getByTestId("undo").click();
      await isSql(pasted);
      await write("SELECT a FORM t");
      await page.getByTestId("sql-problem").getByText("line 1, column 15: expected").waitFor();
      check(await page.getByTestId("rule-save").isDisabled(), "what is wrong is not saved");
      await write('SELECT * FROM "t" WHERE payload.m = "auto"');
      await page.getByText("Put a string in single quotes: 'auto'").waitFor();
      await write("FOREACH payload.l AS x\nDO x.v AS v, CASE WHEN x.v > 1 THEN 'many' ELSE 'one' END AS size\nFROM \"t/1\"");
      await until(async () => (await field("each").count()) === 1, "FOREACH is drawn");
      same(await field("each").inputValue(), "payload.l AS x\nDO x.v AS v, CASE WHEN x.v > 1 THEN 'many' ELSE 'one' END AS size");
      await field("own-payload").fill('{"l":[{"v":1},{"v":2}]}');
      await page.getByTestId("result").getByText('"size": "many"').waitFor();
      await picture(page, "rules-foreach");
      await write('SELECT clientid, event FROM "$events/client_connected", "$events/client_disconnected"');
      await page.getByTestId("event-more").getByText("Client disconnected").waitFor();
      clean();
    }],
    ["rules_by_keyboard", async () => {
      await create();
      await page.locator("#rule-id").fill("by_keys");
      await field("filter").focus();
      await page.keyboard.press("Tab"); // another topic
      await page.keyboard.press("Tab"); // the first key of the message that can be typed
      await page.keyboard.press("Enter");
      await page.keyboard.press("Control+A");
      await page.keyboard.type("on");
      await isSql("SELECT *\nFROM \"plant/#\"\nWHERE payload.t > 'on'");
      await page.getByTestId("condition-remove").focus();
      await page.keyboard.press("Enter");
      await isSql('SELECT *\nFROM "plant/#"');
      await page.getByTestId("add-console").focus();
      await page.keyboard.press("Enter");
      await page.getByTestId("rule-save").focus();
      await page.keyboard.press("Enter");
      await page.getByText("by_keys is saved.").waitFor();
      clean();
    }],
    ["rules_opened_again", async () => {
      if (!isMock) return; // what it has is looked at after it was drawn
      await page.goto(`${url}#/rules/hot_units`);
      await until(async () => (await field("own-payload").inputValue()) === '{"celsius":21,"ok":true}', "there is a message that it lets pass");
      await page.getByText("fires", { exact: true }).waitFor();
      await page.getByTestId("deed-http").getByTestId("sent").getByText("/heat/plant%2F1%2F1%2Fstate").waitFor();
      await page.getByTestId("deed-republish").getByTestId("sent").getByText("21 at plant/1/1/state").waitFor();
      check(await page.getByTestId("rule-save").isDisabled(), "there is nothing to save");
      await field("value").first().fill("25");
      await page.getByText("filtered out", { exact: true }).waitFor();
      await page.getByTestId("rule-save").click();
      await page.getByText("hot_units is saved.").waitFor();
      same(state.rules.get("hot_units").sql, 'SELECT payload.celsius AS t, topic\nFROM "plant/+/+/state" -- every unit\nWHERE payload.celsius > 25\n  AND payload.ok = true');
      same(state.actions.get("http:hot_units_1").parameters.path, "/heat/${topic}", "its action is kept");
      await page.goto(`${url}#/rules/orders`);
      await page.getByText("is defined in the configuration file").waitFor();
      same(await page.getByTestId("rule-save").count(), 0, "what stands in the file is not changed here");
      clean();
    }],
    ["rules_connectors", async () => {
      const mine = await server();
      try {
        await go(page, "rules/connectors");
        await page.getByTestId("connector-add").click();
        await page.locator("#connector-name").fill("mine");
        await page.locator("#connector-url").fill(mine.url);
        await page.locator("#connector-headers").fill("X-Key: 5");
        await page.getByTestId("connector-probe").click();
        await page.getByText("is reachable.").waitFor();
        await page.getByTestId("connector-save").click();
        const row = page.locator("tr[data-row='http:mine']");
        await row.getByText("connected", { exact: true }).waitFor();
        await picture(page, "rules-connectors");
        await row.getByTestId("connector-delete").click();
        await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
        await row.waitFor({ state: "detached" });
      } finally {
        mine.stop();
      }
      clean();
    }],
    // A server of another kind than HTTP; nothing listens there.
    ["rules_to_another_kind_of_server", async () => {
      await go(page, "rules/connectors");
      await page.getByTestId("connector-add").click();
      await page.getByTestId("connector-type").click();
      await page.getByRole("option", { name: "Kafka" }).click();
      await page.locator("#connector-name").fill("events");
      check(await page.getByTestId("connector-save").isDisabled(), "the servers are missing");
      await page.locator("#connector-bootstrap_hosts").fill("127.0.0.1:9");
      same(await page.locator("#connector-authentication-password").count(), 0, "no login, no password");
      await page.getByTestId("connector-authentication-mechanism").click();
      await page.getByRole("option", { name: "plain" }).click();
      await page.locator("#connector-authentication-username").fill("plant");
      await page.locator("#connector-authentication-password").fill("hush");
      await picture(page, "rules-connector-kafka");
      await page.getByTestId("connector-save").click();
      await page.locator("tr[data-row='kafka:events']").getByText("127.0.0.1:9", { exact: true }).waitFor(); // a failed connection names it too
      await create();
      await page.locator("#rule-id").fill("to_events");
      await page.getByTestId("add-server").click();
      await page.getByTestId("deed-server").getByTestId("deed-server").click();
      await page.getByRole("option", { name: "events (Kafka)" }).click();
      await page.getByTestId("deed-server").getByLabel("Topic").fill("plant");
      await page.getByTestId("rule-save").click();
      await page.getByText("to_events is saved.").waitFor();
      if (isMock) {
        same(JSON.stringify(state.actions.get("kafka:to_events_1").parameters), JSON.stringify({ topic: "plant" }));
        same(state.connectors.get("kafka:events").authentication.password, "hush");
      }
      await page.reload();
      await page.getByTestId("deed-server").getByText("events (Kafka)").waitFor();
      same(await page.getByTestId("deed-server").getByLabel("Topic").inputValue(), "plant");
      clean();
    }],
    ["rules_switched_off_and_deleted", async () => {
      await page.goto(`${url}#/rules`);
      const row = page.locator("tr[data-row='by_keys']");
      await row.getByTestId("rule-switch").click();
      await page.getByText("by_keys is off.").waitFor();
      await until(async () => (await row.getByRole("switch").getAttribute("aria-checked")) === "false", "it is off");
      await picture(page, "rules-list");
      await row.getByTestId("rule-delete").click();
      await page.getByRole("dialog").getByRole("button", { name: "Delete" }).click();
      await row.waitFor({ state: "detached" });
      clean();
      await release(page);
    }],
  ];
}
