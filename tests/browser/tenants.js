// SPDX-License-Identifier: Apache-2.0
// A service takes a customer on and removes it, and an operator follows a tenant from its limits to its clients. On real nodes.
import { execFileSync } from "node:child_process";
import { confirm } from "./administer_steps.js";
import { PASSWORD, check, env, go, logIn, open, openAsAdmin, release, same, until } from "./browser.js";
import { task } from "./operate.js";
import { call } from "./topic.js";

const ODD = "o'<b>$(id) %41?.com"; // has a meaning for a shell, in HTML, in a URL and in a key
const [BAD_LOGIN, NOT_AUTHORIZED, BANNED, QUOTA] = [0x86, 0x87, 0x8a, 0x97];

const pasted = (line) => execFileSync("ip", ["netns", "exec", env.SERVICE_SPACE, "sh", "-c", `exec ${line}`], { encoding: "utf8", timeout: 60000 });
const refusal = ({ connect }, login, port = env.SERVICE_PORT) => connect("probe", { port, ...login }).then((client) => client.endAsync().then(() => 0), (e) => e.code);
const answers = (tools, code, login, port) => until(async () => (await refusal(tools, login, port)) === code, `${login.username} gets ${code}`);

// Sends the form of a new login, and returns what it shows.
async function loginTake({ page, pictures }, username, picture) {
  if (picture) await pictures(`${picture}-form`);
  await page.getByTestId("login-save").click();
  const login = { username, password: await page.getByTestId("login-password").innerText(), line: await page.getByTestId("login-line").innerText() };
  if (picture) await pictures(`${picture}-login`);
  await page.getByTestId("login-done").click();
  return login;
}

async function tenantAdd(tools, tenant, picture) {
  await tools.page.getByTestId("tenant-add").click();
  await tools.page.locator("#tenant-name").fill(tenant);
  return loginTake(tools, `device@${tenant}`, picture);
}

async function setUp({ page, connect, pictures }) {
  await connect("early", { port: env.SERVICE_PORT });
  await go(page, "clients/tenants");
  await page.getByTestId("tenants-set-up").waitFor();
  await pictures("tenants-off");
  await page.getByTestId("tenants-set-up").click();
  await pictures("tenants-set-up");
  await page.getByTestId("setup-save").click();
  await page.getByTestId("cost").waitFor();
  await pictures("tenants-cost");
  await confirm(page, "Save anyway");
  await page.getByTestId("setup-save").waitFor({ state: "detached", timeout: 120000 });
  await page.getByTestId("common-limits").getByText("Messages/s").waitFor();
}

// An entry for all clients, as the tutorial has, allows the new logins some topics, but not those of their commands.
async function aclTurnOn(page) {
  await call(page, "PUT", "authorization/sources/built_in_database/rules/all", { rules: [{ permission: "allow", action: "all", topic: "sensors/${username}/#" }] });
  await call(page, "PUT", "device_switches/authorization", { enable: true });
  await page.reload();
}

async function deviceWithoutTenantIsRefused(page) {
  await go(page, "devices");
  await page.getByTestId("device-add").click();
  await page.locator("#device-name").fill("pump-7");
  await page.getByTestId("device-save").click();
  await page.getByText("as in pump-7@acme").waitFor();
  await page.keyboard.press("Escape");
  await go(page, "clients/tenants");
}

// Gives the tenant low limits, and exceeds them. Returns its client.
async function flood(tools, odd, beta) {
  const { page, connect, pictures } = tools, link = page.getByRole("table").getByRole("link", { name: ODD });
  await link.click();
  await page.getByTestId("limits-change").click();
  await page.locator("#limit-max_connections").fill("1");
  await page.locator("#limit-messages_rate").fill("20");
  await pictures("tenant-limits");
  await page.getByTestId("limits-save").click();
  await page.locator("tr[data-row='messages_rate']").getByText("own").waitFor();
  let loud; // the nodes may still count the tenant's last connection
  await until(async () => (loud = await connect("dev1", { port: env.SERVICE_PORT, ...odd }).catch(() => undefined)), "the tenant connects");
  await answers(tools, QUOTA, odd);
  const sending = setInterval(() => loud.publish("noise", "x"), 10);
  try {
    await page.locator("tr[data-row='messages_rate'] td:last-child .bad").waitFor();
    await (await connect("dev1", { port: env.SERVICE_PORT, ...beta })).publishAsync("door", "shut", { qos: 1 });
  } finally {
    clearInterval(sending);
  }
  await page.getByTestId("refused").getByText("max_connections").first().waitFor();
  await pictures("tenant");
  await page.getByRole("link", { name: "Connections" }).click();
  await until(async () => (await tools.ids()) === `$tenant/${ODD}/dev1`, "the tenant's clients are listed");
  await go(page, "clients/tenants");
  await page.getByTestId("near-limit").getByRole("link", { name: ODD }).waitFor();
  await link.waitFor();
  for (const id of ["hits", "refusals"]) same((await page.getByTestId(id).allInnerTexts()).map((text) => /\d/.test(text)).join(), "false,true", `tenants with ${id}`);
  await pictures("tenants");
  await link.click();
  return loud;
}

async function stopAndDelete(tools, odd, client) {
  const { page, pictures } = tools, agree = (name) => page.locator(".el-message-box").getByRole("button", { name, exact: true }).click();
  await page.getByTestId("kick").click();
  await agree("Disconnect");
  await until(() => !client.connected, "the tenant is disconnected");
  await page.getByTestId("ban").click();
  await page.getByTestId("ban-save").click();
  await agree("Ban");
  await answers(tools, BANNED, odd);
  await page.getByTestId("lift").click();
  await agree("Unban");
  await page.getByTestId("tenant-banned").waitFor({ state: "detached" });
  await page.getByTestId("delete").click();
  await page.getByTestId("cost").getByText("retained").waitFor();
  await pictures("tenant-delete");
  await agree("Delete");
  await until(async () => (await tools.ids()) === "beta", "only the other tenant is left", 60);
  await answers(tools, BAD_LOGIN, odd);
}

async function viewerCheck(browser, admin) {
  await call(admin, "POST", "users", { username: "guest", password: PASSWORD, role: "viewer" });
  const page = await open(browser, `${env.SERVICE_URL}#/tenants`);
  const buttons = async () => (await page.locator(":is(main, #page-main) .el-button:not(.pager *)").allInnerTexts()).join();
  await logIn(page, "guest", PASSWORD);
  await page.getByTestId("back-ends").getByText("Only for backend, billing").waitFor();
  await page.getByRole("link", { name: ODD }).waitFor();
  same(await buttons(), "Search,Copy link,Export CSV", "a viewer's buttons in the list");
  await page.getByRole("link", { name: ODD }).click();
  await page.locator("tr[data-row='max_connections']").getByText("1,000").waitFor();
  same(await page.getByTestId("count-retained").locator("dd").innerText(), "0", "retained messages of the new customer");
  same(`${await buttons()}${page.problems}`, "", "a viewer's buttons, and complaints");
  await release(page);
}

async function story(browser, tools) {
  const { page } = tools;
  await setUp(tools);
  await aclTurnOn(page);
  const odd = await tenantAdd(tools, ODD, "tenant-add"), beta = await tenantAdd(tools, "beta");
  await page.getByTestId("back-end-add").click();
  const backEnd = await loginTake(tools, "backend", "back-end");
  await page.getByTestId("back-ends").getByText("Only for backend").waitFor();
  await page.getByTestId("back-end-add").click();
  await page.locator("#back-end-user").fill("billing");
  const billing = await loginTake(tools, "billing");
  await deviceWithoutTenantIsRefused(page);
  pasted(odd.line);
  same(pasted(`${backEnd.line} -C 1`), `tenants/${ODD}/hello world\n`, "what the back end reads");
  await answers(tools, 0, billing, env.SERVICE_BACK_END_PORT);
  await answers(tools, NOT_AUTHORIZED, odd, env.SERVICE_BACK_END_PORT);
  check(!JSON.stringify(await call(page, "GET", "alarms")).includes("tenants_bypassed"), "the set-up raises an alarm");
  await stopAndDelete(tools, odd, await flood(tools, odd, beta));
  await tenantAdd(tools, ODD);
  await viewerCheck(browser, page);
}

export function tenants({ browser }) {
  return [["tenants_have_limits_filters_and_attributes", async () => {
    const page = await openAsAdmin(browser, env.TENANTS_URL);
    const clients = page.getByRole("link", { name: "/dev1" });
    const shows = (...names) => until(async () => String(await clients.allInnerTexts()) === String(names.map((name) => `$tenant/${name}/dev1`)), `the clients of ${names}`);
    await page.goto(`${env.TENANTS_URL}#/limits`);
    await page.getByRole("row").filter({ hasText: "25 %" }).getByRole("link", { name: "acme" }).click();
    await shows("acme");
    await clients.click();
    for (const text of ["acme", "Attribute site", "berlin"]) await page.getByText(text, { exact: true }).waitFor();
    await page.goto(`${env.TENANTS_URL}#/subscriptions`);
    await shows("acme", "beta");
    await page.getByLabel("Tenant", { exact: true }).fill("beta");
    await page.keyboard.press("Enter");
    await shows("beta");
    same(page.problems.join("\n"), "", "the browser complains");
    await release(page);
  }], ...(env.SERVICE_URL ? [["tenants_a_service_takes_a_customer_on", task(browser, env.SERVICE_URL, (tools) => story(browser, tools), ["status of 404"])]] : [])];
}
