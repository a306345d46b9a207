// SPDX-License-Identifier: Apache-2.0
// The table of the people who are logged in, with the mock server.
import { PASSWORD, openAsAdmin, release, same } from "./browser.js";

export function logins({ browser, url, state }) {
  Object.assign(state.users.get("admin"), { password: PASSWORD, mustChange: false });
  return [
    ["logins_of_one_person_end", async () => {
      state.tokens.set("of-the-screen", state.users.get("watch"));
      const page = await openAsAdmin(browser, url, []);
      const rowOf = (name) => page.getByTestId("logged-in").getByRole("row").filter({ hasText: name });
      await page.goto(`${url}#/settings/users`);
      await rowOf("watch").getByRole("button", { name: "End logins" }).click();
      await page.getByRole("dialog").getByRole("button", { name: "End logins" }).click();
      await rowOf("watch").waitFor({ state: "detached" });
      same(state.tokens.has("of-the-screen"), false, "the token has ended");
      await rowOf("admin").waitFor();
      same(page.problems.join("\n"), "", "the browser complains");
      await release(page);
    }],
  ];
}
