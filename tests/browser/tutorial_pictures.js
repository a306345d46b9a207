// SPDX-License-Identifier: Apache-2.0
// Takes the tutorial's pictures of the dashboard. ./tutorial-pictures runs this on the first machine, and names the folder.
import { join } from "node:path";
import { go, launch, openAsAdmin, settled } from "./browser.js";
import { save } from "./pictures.js";

const MARGIN = 12;

async function take(page, name, awaitedText, lastPart) {
  await page.getByText(awaitedText).first().waitFor();
  await settled(page);
  const { x, width } = await page.locator("main").boundingBox();
  const last = await page.locator(lastPart).boundingBox();
  await save(page, join(process.argv[2], `tutorial-${name}.png`), { x, y: 0, width, height: last.y + last.height + MARGIN });
}

const browser = await launch();
try {
  const page = await openAsAdmin(browser, "http://127.0.0.1:18083/");
  await page.getByText("covey@10.0.0.3").first().waitFor();
  await page.getByText(/^[0-3] \/ 16$/).first().waitFor({ state: "hidden", timeout: 90000 }); // each node leads its share
  await page.getByTestId("active-alarms").waitFor({ state: "hidden", timeout: 90000 }); // an alarm may outlast the joins
  await take(page, "overview", "covey@10.0.0.3", ".nodes-card");
  await go(page, "listeners");
  await take(page, "listeners", "0.0.0.0:8883", ".table-frame");
} finally {
  await browser.close();
}
