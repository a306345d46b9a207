// SPDX-License-Identifier: Apache-2.0
// Takes the README's picture of the dashboard. ./readme-picture runs this after the loss of a node, and names the file.
import { launch, openAsAdmin } from "./browser.js";
import { save } from "./pictures.js";

const browser = await launch();
try {
  const page = await openAsAdmin(browser, "http://127.0.0.1:18083/");
  await page.getByTestId("survived").waitFor();
  await page.getByText("All alarms (2)").waitFor();
  await page.getByText("Active devices").waitFor();
  await page.locator("canvas").first().waitFor();
  const aboveCharts = (await page.getByTestId("chart-span").boundingBox()).y - 4;
  await save(page, process.argv[2], { x: 0, y: 0, width: page.viewportSize().width, height: aboveCharts });
} finally {
  await browser.close();
}
