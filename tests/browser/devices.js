// SPDX-License-Identifier: Apache-2.0
// Users of devices and their rules, with the keyboard alone.
import { PASSWORD, isMock, logIn, open, openAsAdmin, picture, release, same } from "./browser.js";
import { passwordSet } from "./rules.js";

export function devices({ browser, url, state }) {
  return [["devices_by_keyboard", async () => {
    await passwordSet(url);
    const page = await open(browser, url, {}, ["rules/users/olaf"]); // 404: the user has no ACL yet
    const press = async (...keys) => {
      for (const key of keys) await page.keyboard.press(key);
    };
    await logIn(page, "admin", PASSWORD);
    await page.getByTestId("nav-devices").focus();
    await press("Enter");
    await page.getByTestId("device-add").focus();
    await press("Enter");
    await page.locator("#device-name:focus").waitFor();
    await page.keyboard.type("olaf 1@acme"); // the mock server takes the tenant from the user name
    await press("Tab");
    await page.keyboard.type("halle-8");
    await page.locator("[data-test='device-save']:enabled").waitFor();
    await press("Enter");
    same(await page.getByTestId("login-password").innerText(), "halle-8");
    await page.getByTestId("login-done").press("Enter");
    await page.getByRole("cell", { name: "olaf 1@acme", exact: true }).waitFor();
    await picture(page, "devices-users");

    await page.getByTestId("devices-rules").focus();
    await press("Enter");
    await page.getByTestId("rules-add").focus();
    await press("Enter");
    await page.locator("#rules-name").waitFor();
    await page.locator("#rules-name").focus();
    await page.keyboard.type("olaf 1@acme");
    await page.getByLabel("Topic filter").focus();
    await page.keyboard.type("press/${username}/#");
    await press("Enter");
    await page.getByText("olaf 1@acme is saved.").last().waitFor();
    await page.getByText("allow publish and subscribe press/${username}/#").waitFor();
    await picture(page, "devices-rules");
    same(page.problems.join("\n"), "", "the browser complains");
    await release(page);
  }], ["devices_silent_for_a_day", async () => {
    if (!isMock) return; // its records are seconds old
    await passwordSet(url);
    const page = await openAsAdmin(browser, url, ["status of 404"]);
    await page.getByTestId("nav-clients").click();
    await page.getByTestId("silent").click();
    await page.locator("tr[data-row='=valve']").getByText("Its node went down").waitFor();
    same(await page.locator("tbody tr").count(), 2, "silent devices");
    await page.getByRole("link", { name: "<b>pump</b>" }).click();
    await page.getByTestId("last-connection").getByText("Keep alive timeout").waitFor();
    same(page.problems.join("\n"), "", "the browser complains");
    await release(page);
  }], ["devices_user_source_trial", async () => {
    if (!isMock) return; // it has no user source
    await passwordSet(url);
    const page = await openAsAdmin(browser, url);
    await page.goto(`${url}#/devices/sources`);
    await page.getByRole("cell", { name: "db:5432" }).waitFor();
    await page.getByTestId("source-user").fill("anna");
    await page.getByTestId("source-try").click();
    await page.getByTestId("source-verdict").getByText("Found; the password was not checked").waitFor();
    await page.getByTestId("source-verdict").getByText('allow all publish "<b>/#"').waitFor();
    await page.getByTestId("source-steps").getByText("WHERE name = $1 · anna").waitFor();
    await picture(page, "devices-sources");
    same(page.problems.join("\n"), "", "the browser complains");
    await release(page);
  }], ["devices_that_are_not_asked_about", async () => {
    if (!isMock) return; // it has a password file
    Object.assign(state, { plugins: [], devices: { ...state.devices, isAsked: false } });
    const page = await open(browser, url);
    await logIn(page, "admin", PASSWORD);
    for (const [path, section] of [["devices/users", "authentication"], ["devices/rules", "authorization"]]) {
      await page.goto(`${url}#/${path}`);
      await page.getByTestId("device-switch").getByText(section === "authentication" ? /^Off: these users/ : /^Off: the ACL entries/).waitFor();
      await picture(page, `off-${section}`);
    }
    await page.goto(`${url}#/plugins`);
    await page.getByTestId("plugin-add").click();
      await page.getByText("Add it to /etc/covey/covey.yaml on each node as below").waitFor();
    await picture(page, "plugins-none");
    same(page.problems.join("\n"), "", "the browser complains");
    await release(page);
  }]];
}
