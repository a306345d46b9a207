// SPDX-License-Identifier: Apache-2.0
// What the tests share: the browser, a page that tells when something is wrong with it, and where things are.
import { existsSync } from "node:fs";
import { join } from "node:path";
import { chromium, selectors } from "playwright-core";

selectors.setTestIdAttribute("data-test");
export const env = process.env;
export const isMock = env.DASHBOARD_API !== "broker";
export const isLong = Boolean(env.COVEY_TEST_LONG);
export const PASSWORD = "a-password-of-my-own";
// The headless shell is Chromium without its user interface, which would be built for every context.
const PROGRAM = ["/usr/lib/chromium/chromium-headless-shell", "/usr/bin/chromium", "/usr/bin/chromium-browser", "/usr/bin/google-chrome"].find(existsSync);
const VIEWPORT = { width: 1440, height: 900 };
let spareTab;

export async function launch(args = []) {
  if (!PROGRAM) throw new Error("there is no chromium: tests/install-deps");
  // The sandbox needs user namespaces, which containers and root do not have; the pages are our own.
  // With slight hinting, text is as wide in the headless shell as in the full browser.
  return chromium.launch({ executablePath: PROGRAM, args: ["--no-sandbox", "--disable-dev-shm-usage", "--font-render-hinting=slight", ...args] });
}

// Whatever the browser complains about fails the test: errors of scripts, what the policy blocked, files not found.
export function watch(page, allowed = []) {
  const problems = [];
  const add = (text) => allowed.some((a) => text.includes(a)) || problems.push(text);
  page.on("console", (m) => ["error", "warning"].includes(m.type()) && add(`${m.type()}: ${m.text()} ${m.location().url}`));
  page.on("pageerror", (e) => add(`script: ${e.message}`));
  page.on("request", (r) => {
    const host = new URL(r.url()).hostname;
    if (!["127.0.0.1", "localhost", ""].includes(host)) add(`asked ${r.url()}`);
  });
  return problems;
}

// How many scripts and styles are on their way.
function count(page) {
  const loading = new Set();
  page.on("request", (r) => ["script", "stylesheet"].includes(r.resourceType()) && loading.add(r));
  for (const end of ["requestfinished", "requestfailed"]) page.on(end, (r) => loading.delete(r));
  return loading;
}

// Waits until the page has all its parts: one that is left, or whose server goes away, while a part loads complains about that part.
export async function settled(page) {
  let still = 0;
  await until(() => (still = page.loading.size ? 0 : still + 1) > 3, "the page has all its parts");
}

export async function reload(page) {
  await settled(page);
  await page.reload();
}

// Runs in the page. Without a GPU, every frame of an animation is drawn by the processor.
function stopAnimations() {
  const sheet = new CSSStyleSheet();
  sheet.replaceSync("*, ::before, ::after { transition: none !important; animation: none !important; caret-animation: manual }");
  document.adoptedStyleSheets.push(sheet);
}

async function newTab(browser, options) {
  const context = await browser.newContext({ viewport: VIEWPORT, locale: "en-GB", timezoneId: "Asia/Shanghai", ...options });
  context.setDefaultTimeout(30000);
  if (!isLong) await context.addInitScript(stopAnimations);
  return context.newPage();
}

// Ends a test's use of a page. The tab is reset and kept for the next open(): its process has compiled the scripts and
// loaded the fonts.
export async function release(page) {
  const context = page.context();
  if (!page.isReusable || spareTab || context.pages().length > 1) return context.close();
  for (const event of ["console", "pageerror", "request", "requestfinished", "requestfailed"]) page.removeAllListeners(event);
  await page.unrouteAll({ behavior: "ignoreErrors" });
  await page.goto(new URL("covey.svg", page.url()).href); // has the origin's storage, and no script that writes to it
  await page.evaluate(() => [localStorage, sessionStorage].forEach((storage) => storage.clear()));
  await Promise.all([context.clearPermissions(), page.setViewportSize(VIEWPORT), page.mouse.move(0, 0)]);
  spareTab = page;
}

// Loads the dashboard with empty storage. With options, the page gets a context of its own.
export async function open(browser, url, options = {}, allowed = []) {
  const isReusable = Object.keys(options).length === 0;
  const page = (isReusable && spareTab) || (await newTab(browser, options));
  if (page === spareTab) spareTab = undefined;
  page.isReusable = isReusable;
  page.problems = watch(page, allowed);
  page.loading = count(page);
  await page.goto(url);
  return page;
}

export async function logIn(page, name, password) {
  await page.getByLabel(/Username|用户名/).fill(name);
  await page.locator("#password").fill(password);
  await page.keyboard.press("Enter");
}

export async function openAsAdmin(browser, url, allowed = []) {
  const page = await open(browser, url, {}, allowed);
  await logIn(page, "admin", PASSWORD);
  await page.getByRole("heading", { name: "Overview", exact: true }).waitFor();
  return page;
}

// Goes to a page by the menu: "nodes" is an entry, and "topics/retained" the tab of /retained in the entry Topics.
export async function go(page, where, click = (locator) => locator.click()) {
  const [entry, ...tab] = where.split("/");
  for (const id of [`nav-${entry}`, ...(tab.length ? [`tab-${tab.join("-")}`] : [])]) {
    await click(page.getByTestId(id));
    await page.locator(`[data-test="${id}"][aria-current="page"]`).waitFor();
  }
}

// Returns how many pixels of the page's tables are out of sight.
export const hiddenWidth = (page) => page.locator(".table-frame").evaluateAll((all) => all.reduce((sum, e) => sum + e.scrollWidth - e.clientWidth, 0));

// Pictures are for people, and no test reads them: only --long takes them.
export async function picture(page, name) {
  if (isLong) await page.screenshot({ path: join(env.PICTURES, `${name}.png`), fullPage: true });
}

export function same(found, wanted, what = "") {
  if (found !== wanted) throw new Error(`${what}: found ${JSON.stringify(found)}, wanted ${JSON.stringify(wanted)}`);
}

export function check(condition, what) {
  if (!condition) throw new Error(what);
}

// Waits for a condition that is not of the page.
export async function until(condition, what, seconds = 20) {
  const end = Date.now() + seconds * 1000;
  while (!(await condition())) {
    if (Date.now() > end) throw new Error(`not within ${seconds} s: ${what}`);
    await new Promise((done) => setTimeout(done, 50));
  }
}
