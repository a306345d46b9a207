// SPDX-License-Identifier: Apache-2.0
// The rule editor shows what is stored and sent, and says why a rule does not work.
import { spawnSync } from "node:child_process";
import { PASSWORD, check, env, go, isMock, logIn, open, picture, release, same, until } from "./browser.js";
import { passwordSet, publish } from "./rules.js";

const rows = () => spawnSync(env.PSQL, ["-h", "127.0.0.1", "-p", env.POSTGRES_PORT, "-U", "postgres", "-Atc", "SELECT client, t FROM heat ORDER BY t"], { encoding: "utf8" }).stdout;

export function ruleEditor({ browser, url, state }) {
  let page;
  const clean = () => same(page.problems.join("\n"), "", "the browser complains");
  const field = (name) => page.locator(`input[data-test="${name}"], textarea[data-test="${name}"]`);
  const save = async () => {
    await Promise.all([page.waitForResponse((r) => /\/rules(\/\w+)?$/.test(r.url()) && r.request().method() !== "GET"), page.getByTestId("rule-save").click()]);
    await page.locator("[data-test='rule-save']:disabled:not(.is-loading)").waitFor();
  };
  const create = async (id) => {
    await page.goto(`${url}#/rules`);
    await page.getByTestId("rule-add").click();
    await page.locator("#rule-id").fill(id);
  };
  const take = (key) => page.getByRole("group", { name: "Keys of the message, to select" }).getByRole("button", { name: key }).click();

  const ofMock = [
    ["editor_a_change_that_is_taken_back_is_saved", async () => {
      await page.goto(`${url}#/rules/hot_units`);
      for (const address of ["http://192.0.2.7:8080/bad", "http://192.0.2.7:8080/heat/${topic}", "http://192.0.2.8/x", "http://192.0.2.7:8080/y"]) {
        await field("deed-url").fill(address);
        await save();
        const { connector, parameters } = state.actions.get("http:hot_units_1");
        same(state.connectors.get(`http:${connector}`).url + parameters.path, address, "what is stored");
      }
      await page.getByTestId("failures").getByText("the payload is no JSON").waitFor();
      await page.getByTestId("deed-http").getByTestId("deed-remove").click();
      await page.getByTestId("rule-save").click();
      await page.getByRole("dialog").getByText("Messages queued for a removed action: 7.").waitFor();
      await page.getByRole("dialog").getByRole("button", { name: "Cancel" }).click();
      check(state.actions.has("http:hot_units_1"), "the action stays");
      clean();
    }],
    ["editor_defaults_of_an_action_are_shown_and_kept", async () => {
      state.rules.set("bare", { id: "bare", sql: 'SELECT * FROM "a" WHERE qos = 1', enable: true, actions: [{ function: "republish", args: { topic: "b" } }] });
      let answer;
      const isAnswered = new Promise((done) => (answer = done));
      await page.route("**/rule_explain", async (route) => route.continue(await isAnswered));
      await page.goto(`${url}#/rules/bare`);
      await page.getByText("Nothing has matched yet").waitFor();
      same(await page.getByText("Every message passes").count(), 0, "a rule is not drawn before the node has read it");
      answer();
      await page.getByText("Original QoS").first().waitFor();
      same(await field("deed-payload").inputValue(), "${payload}");
      await field("deed-topic").fill("c");
      await save();
      same(JSON.stringify(state.rules.get("bare").actions[0].args), JSON.stringify({ topic: "c", payload: "${payload}", qos: "${qos}" }));
    }],
    ["editor_a_new_action_sends_what_is_taken", async () => {
      await create("taken");
      await field("own-payload").fill('{"air": {"temp": 21}, "secret": 1}');
      await page.getByText("Without an action the rule only counts.").waitFor();
      await page.getByTestId("add-republish").click();
      await take("air.temp");
      await page.getByTestId("deed-republish").getByTestId("sent").getByText('{"temp":21}').waitFor();
      await page.getByTestId("add-http").click();
      same(await field("deed-body").inputValue(), "${.}");
      await picture(page, "editor-taken");
      await page.getByTestId("deed-http").getByTestId("deed-remove").click();
      await page.getByTestId("deed-remove").click();
      await page.getByTestId("rule-save").click();
      await page.getByText("taken is saved. It has no action").waitFor();
      clean();
    }],
  ];

  const ofBroker = [
    ["editor_a_misspelled_table_is_red_until_it_is_corrected", async () => {
      const statement = (table) => page.getByTestId("deed-server").getByLabel("SQL statement").fill(`INSERT INTO ${table} (client, t) VALUES (\${clientid}, \${payload.t})`);
      await create("to_table");
      await field("filter").fill("oven/#");
      await page.getByTestId("listen").click();
      await until(async () => {
        publish("oven/1", '{"t": 1}', "-i", "oven-7");
        return page.getByTestId("heard").first().isVisible();
      }, "a message is heard");
      await page.getByTestId("add-server").click();
      await page.getByTestId("deed-connector-add").click();
      await page.locator("#connector-name").fill("plant");
      await page.locator("#connector-server").fill(`127.0.0.1:${env.POSTGRES_PORT}`);
      await page.locator("#connector-database").fill("postgres");
      await page.locator("#connector-username").fill("postgres");
      await page.getByTestId("connector-save").click();
      await statement("haet");
      await page.getByTestId("sent").getByText('VALUES ($1, $2) $1 = "oven-7" $2 = 1').waitFor();
      await page.getByTestId("rule-save").click();
      await page.getByRole("heading", { name: "to_table" }).waitFor();
      await page.getByTestId("heard").first().waitFor();

      for (const t of [2, 3, 4]) publish("oven/1", `{"t": ${t}}`, "-i", "oven-7");
      const why = /relation "haet" does not exist.*Messages queued on disk: 3\./;
      await page.getByTestId("stalled").getByText(why).waitFor();
      await page.locator(".step.is-bad").getByText(why).waitFor();
      await picture(page, "editor-stalled");
      await go(page, "rules/connectors");
      await page.getByTestId("refused").getByText(/to_table_1: .*haet/).waitFor();
      await page.getByTestId("nav-rules").click();
      await page.locator("tr[data-row='to_table']").getByText(why).waitFor();
      same(await page.locator("tr[data-row='to_table']").getByTestId("waiting").innerText(), "3");
      await picture(page, "editor-stalled-list");

      await page.getByRole("link", { name: "to_table" }).click();
      await statement("heat");
      await save();
      await page.getByText("3 succeeded, 0 failed, 0 queued").waitFor();
      same(await page.locator(".step.is-bad, [data-test='stalled']").count(), 0, "nothing is red");
      same(rows(), "oven-7|2\noven-7|3\noven-7|4\n");
      clean();
    }],
  ];

  return (isMock ? ofMock : ofBroker).map(([name, run]) => [name, async () => {
    await passwordSet(url);
    page = await open(browser, url);
    try {
      await logIn(page, "admin", PASSWORD);
      await page.getByTestId("nav-rules").waitFor();
      await run();
    } finally {
      await release(page);
    }
  }]);
}
