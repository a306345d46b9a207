// SPDX-License-Identifier: Apache-2.0
// The built-in features on the Plugins page, with the states of the mock server.
import { PASSWORD, openAsAdmin, release, same } from "./browser.js";

export function builtIn({ browser, url, state }) {
  Object.assign(state.users.get("admin"), { password: PASSWORD, mustChange: false });

  return [["built_in_features_have_states_and_links", async () => {
    const page = await openAsAdmin(browser, url);
    await page.goto(`${url}#/plugins`);
    const row = (name) => page.getByTestId("built-in").locator(`tr[data-row='${name}']`);
    await row("auth_jwt").getByText("failing on covey@10.0.0.2").waitFor();
    await row("rewrite").getByText("on at 1 of 2 nodes").waitFor();
    await row("slow_subs").getByText("off", { exact: true }).waitFor();
    same(await row("delayed").getByTestId("feature").getAttribute("href"), "#/delayed", "a feature with a page");
    await page.getByLabel("Name or description").fill("Topic rew");
    await row("delayed").waitFor({ state: "detached" });
    await row("rewrite").getByTestId("feature").click();
    await page.getByRole("heading", { name: "Settings", exact: true }).waitFor();
    same(await page.getByRole("search").getByRole("textbox").inputValue(), "rewrite.", "the settings of a feature without a page");
    same(page.problems.join("\n"), "", "the browser complains");
    await release(page);
  }]];
}
