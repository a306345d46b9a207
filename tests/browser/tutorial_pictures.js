// SPDX-License-Identifier: Apache-2.0
// Takes the tutorial's pictures of the dashboard. ./tutorial-pictures runs this on the first machine, and names the folder.
import { join } from "node:path";
import { go, launch, openAsAdmin, settled } from "./browser.js";

async function take(page, name, awaitedText, height) {
  await page.getByText(awaitedText).first().waitFor();
  await settled(page);
  const { x, width } = await page.locator("main").boundingBox();
  await page.screenshot({ path: join(process.argv[2], `tutorial-${name}.png`), clip: { x, y: 0, width, height } });
}

const browser = await launch();
try {
  const page = await openAsAdmin(browser, "http://127.0.0.1:18083/");
  await page.setViewportSize({ width: 1280, height: 900 });
  await page.getByText("covey@10.0.0.3").first().waitFor();
  await page.getByText(/^[0-3] \/ 16$/).first().waitFor({ state: "hidden", timeout: 90000 }); // the restarted node leads its share again
  await take(page, "overview", "covey@10.0.0.3", 408);
  await go(page, "listeners");
  await take(page, "listeners", "0.0.0.0:8883", 280);
} finally {
  await browser.close();
}
