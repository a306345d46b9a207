// SPDX-License-Identifier: Apache-2.0
// An operator follows a tenant from its limits to its clients and subscriptions, on a real node.
import { env, openAsAdmin, release, same, until } from "./browser.js";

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
  }]];
}
