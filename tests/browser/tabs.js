// SPDX-License-Identifier: Apache-2.0
// One login serves all tabs of a browser.
import { PASSWORD, openAsAdmin } from "./browser.js";

export function tabs({ browser, url, state }) {
  Object.assign(state.users.get("admin"), { password: PASSWORD, mustChange: false });

  return [
    ["tabs_another_tab_is_logged_in", async () => {
      const page = await openAsAdmin(browser, url);
      const tab = await page.context().newPage();
      await tab.goto(`${url}#/clients`);
      await tab.getByRole("heading", { name: "Clients", exact: true }).waitFor();
      await page.close();
      await tab.reload();
      await tab.getByRole("heading", { name: "Clients", exact: true }).waitFor();
      await tab.context().close();
    }],
    ["tabs_another_tab_answers_while_the_login_page_loads", async () => {
      const page = await openAsAdmin(browser, url);
      const tab = await page.context().newPage();
      await tab.addInitScript(() => {
        const post = BroadcastChannel.prototype.postMessage;
        BroadcastChannel.prototype.postMessage = function (data) {
          window.postNow = () => post.call(this, data);
        };
      });
      await tab.route(/\/Login-[^/]*\.js$/, async (route) => {
        await tab.evaluate(() => window.postNow());
        await tab.waitForFunction(() => sessionStorage.getItem("covey.session"));
        await route.continue();
      });
      await tab.goto(`${url}#/clients`);
      await tab.getByRole("heading", { name: "Clients", exact: true }).waitFor();
      await tab.context().close();
    }],
    ["tabs_one_from_before_an_upgrade_reloads", async () => {
      const page = await openAsAdmin(browser, url);
      await page.route(/\/Alarms-[^/]*\.js$/, (route) => route.fulfill({ status: 404 }), { times: 1 });
      await Promise.all([page.waitForEvent("load"), page.getByTestId("nav-alarms").click()]);
      await page.getByTestId("nav-alarms").click();
      await page.getByRole("heading", { name: "Alarms", exact: true }).waitFor();
      await page.context().close();
    }],
  ];
}
