// SPDX-License-Identifier: Apache-2.0
// The help links, and the manual as a real node serves it.
import { seriousFindings } from "./axe.js";
import { check, env, go, open, openAsAdmin, picture, release, same, until, watch } from "./browser.js";

const shownTitle = async (page) => (await page.locator("h1:visible").allInnerTexts()).join();
const showsPage = (page, title) => until(async () => (await shownTitle(page)) === title, `the manual shows only "${title}"`);
const isInSight = (page, selector) => page.locator(selector).evaluate((e) => e.getBoundingClientRect().top >= 48 && e.getBoundingClientRect().top < innerHeight);

async function followHelp(page) {
  const [tab] = await Promise.all([page.context().waitForEvent("page"), page.getByTestId("help").press("Enter")]);
  await tab.waitForURL(/manual\.html/);
  return tab;
}

export function manual({ browser }) {
  const url = env.PLAIN_URL;

  return [
    ["manual_opens_at_the_section_of_a_page", async () => {
      const page = await openAsAdmin(browser, url);
      const asked = [];
      page.context().on("request", (request) => asked.push(request.url()));
      await go(page, "devices");
      await page.getByTestId("devices-rules").click();
      await page.locator('[data-test="help"][href$="#guide/authorization"]').waitFor();
      await go(page, "alarms/timeline");
      await page.getByTestId("theme").click();
      check(!asked.some((address) => address.includes("/manual.")), "the dashboard loads the manual before anybody asks for it");
      const tab = await followHelp(page);
      const problems = watch(tab);
      await until(() => isInSight(tab, "h2:target"), "the section is in sight");
      const title = await tab.locator('[id="guide/dashboard-pages"] h1').innerText();
      await showsPage(tab, title);
      await tab.locator("html.dark").waitFor();
      await picture(tab, "dark-manual");

      await tab.getByRole("link", { name: "Contents", exact: true }).click();
      await tab.locator('#contents a[href="#guide/work-queues"]').first().click();
      const next = await tab.locator('[id="guide/work-queues"] h1').innerText();
      await showsPage(tab, next);
      await until(async () => (await tab.title()) === `${next} - Covey manual`, "the tab has the page's title");
      await tab.goBack();
      await tab.goBack();
      await showsPage(tab, title);
      await tab.reload();
      await until(() => isInSight(tab, "h2:target"), "the section is in sight again");
      same(asked.filter((address) => !address.startsWith(url)).join(), "", "requests to other origins");
      same([...page.problems, ...problems].join("\n"), "", "the browser complains");
      await page.context().close();
    }],
    ["manual_needs_no_login_and_fits_a_phone", async () => {
      const page = await open(browser, url, { locale: "zh-CN", viewport: { width: 390, height: 800 } });
      check((await page.getByTestId("help").innerText()).includes("英文"), "the Chinese link does not say that the manual is English");
      await page.goto(`${url}manual.html`);
      await showsPage(page, await page.locator("#contents h1").innerText());
      await page.goto(`${url}manual.html#guide/dashboard-pages`);
      await picture(page, "phone-manual");
      same((await seriousFindings(page, ["header", '[id="guide/dashboard-pages"]', "footer"])).join("\n"), "", "axe-core finds");
      await page.getByRole("link", { name: "All pages" }).click();
      await page.locator('[id="reference/alarms"]').waitFor();
      same(await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth), 0, "a page is wider than the screen by");
      same(page.problems.join("\n"), "", "the browser complains");
      await release(page);
    }],
  ];
}
