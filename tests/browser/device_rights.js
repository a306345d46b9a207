// SPDX-License-Identifier: Apache-2.0
// The forms for ACLs against a real node: what its clients may do afterwards is what the page has said.
import { PASSWORD, check, env, go, same } from "./browser.js";
import { task } from "./operate.js";

const RULES = "authorization/sources/built_in_database/rules";
const DENIED = 0x87;
const entry = (permission, topic) => ({ permission, action: "all", topic });

// Returns a function that calls the API as a second administrator.
async function colleague() {
  let token;
  async function call(method, path, body) {
    const response = await fetch(new URL(`api/v5/${path}`, env.PLAIN_URL), {
      method, body: JSON.stringify(body), headers: { "Content-Type": "application/json", ...(token ? { Authorization: `Bearer ${token}` } : {}) } });
    const text = await response.text();
    check(response.ok, `${method} ${path}: ${text}`);
    return text && JSON.parse(text);
  }
  ({ token } = await call("POST", "login", { username: "admin", password: PASSWORD }));
  return call;
}

// A test begins with an empty ACL that is enforced, and without passwords.
const withAcl = (browser, run) => task(browser, env.PLAIN_URL, async (tools) => {
  const call = await colleague();
  await call("DELETE", RULES);
  await call("PUT", "device_switches/authentication", { enable: false });
  await call("PUT", "device_switches/authorization", { enable: true });
  // Returns those of the topics to which the user may publish.
  async function allowed(username, ...topics) {
    const client = await tools.connect("", { port: Number(env.PLAIN_PORT), username });
    const codes = await Promise.all(topics.map((topic) => client.publishAsync(topic, "x", { qos: 1 }).then(() => 0, (e) => e.code)));
    check(codes.every((code) => [0, DENIED].includes(code)), `the node answers ${codes}`);
    return topics.filter((_, i) => !codes[i]).join(" ");
  }
  await run({ ...tools, call, allowed });
}, ["status of 404", "status of 409"]);

async function save(page, button) {
  await page.getByTestId(button).click();
  await page.getByTestId(button).waitFor({ state: "detached" });
}

async function beginAcl(page, name, topic) {
  await page.goto(`${env.PLAIN_URL}#/devices/rules`);
  await page.getByTestId("rules-add").click();
  await page.locator("#rules-name").fill(name);
  await page.getByLabel("Topic filter").fill(topic);
}

async function addAppends({ page, call, allowed }) {
  await beginAcl(page, "backend", "commands/#");
  await call("PUT", `${RULES}/users/backend`, { rules: [entry("deny", "commands/stop"), entry("allow", "sensors/#")] });
  await save(page, "rules-save");
  same(await allowed("backend", "sensors/1", "commands/go", "commands/stop"), "sensors/1 commands/go");
}

async function staleFormIsRefused({ page, call, allowed }) {
  await call("PUT", `${RULES}/users/backend`, { rules: [entry("allow", "sensors/#")] });
  await page.goto(`${env.PLAIN_URL}#/devices/rules`);
  await page.getByTestId("rules-change").click();
  await call("PUT", `${RULES}/users/backend`, { rules: [entry("deny", "sensors/vault"), entry("allow", "sensors/#")] });
  await page.getByTestId("rules-save").click();
  await page.getByText(/is saved|has changed since/).waitFor();
  same(await allowed("backend", "sensors/1", "sensors/vault"), "sensors/1");
  await page.getByText("deny publish and subscribe sensors/vault").waitFor();
  await page.getByRole("dialog").getByLabel("Close").click();
  await page.getByTestId("rules-change").click();
  await page.getByLabel("Topic filter").first().fill("sensors/1");
  await save(page, "rules-save");
  same(await allowed("backend", "sensors/1", "sensors/vault"), "sensors/vault");
}

async function addKeepsSection({ page, call }) {
  await go(page, "groups");
  await page.getByTestId("group-add").click();
  await page.locator("#section-name").fill("post");
  await page.locator("#section-max_attempts").fill("5");
  await call("PUT", "cluster_settings/shared_groups.post", { value: { max_attempts: 7 } });
  await page.getByTestId("section-save").click();
  await page.getByText("Somebody has set this up in the meantime.").or(page.locator(".el-message--success")).waitFor();
  same(String((await call("GET", "configs/sections")).find((s) => s.key === "shared_groups.post").value.max_attempts), "7");
}

export const deviceRights = ({ browser }) => [
  ["rights_add_acl_appends", withAcl(browser, addAppends)],
  ["rights_a_stale_acl_form_is_refused", withAcl(browser, staleFormIsRefused)],
  ["rights_add_replaces_no_section", withAcl(browser, addKeepsSection)],
];
