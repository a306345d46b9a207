// SPDX-License-Identifier: Apache-2.0
// One can type as soon as a dialog that adds something is open.
import { PASSWORD, openAsAdmin, release, settled } from "./browser.js";

// The page, its button, and the first field of the dialog.
const DIALOGS = [
  ["settings/users", "user-add", "user-name"], ["histories", "history-new", "history-topic"],
  ["connectors", "connector-add", "connector-name"],
];

export function dialogs({ browser, url, state }) {
  Object.assign(state.users.get("admin"), { password: PASSWORD, mustChange: false });
  return [
    ["dialogs_focus_their_first_field", async () => {
      const page = await openAsAdmin(browser, url);
      for (const [path, button, field] of DIALOGS) {
        await page.goto(`${url}#/${path}`);
        await page.getByTestId(button).click();
        await page.locator(`#${field}:focus`).waitFor();
        await settled(page);
      }
      await release(page);
    }],
  ];
}
