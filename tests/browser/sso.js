// SPDX-License-Identifier: Apache-2.0
// Single sign-on at a real node: by oidc-provider, and behind a reverse proxy that knows the user by a cookie.
import { createServer, request } from "node:http";
import { check, env, open, picture, same, settled } from "./browser.js";

const OWN_CONTEXT = { locale: "en-GB" }; // cookies must not reach the next test
const heading = (page, name) => page.getByRole("heading", { name, exact: true }).waitFor();

async function atProvider(page, login, groups, button = "Continue") {
  await page.getByTestId("sso-oidc").click();
  await page.locator("[name=login]").fill(login);
  await page.locator("[name=groups]").fill(groups);
  await page.getByRole("button", { name: button }).click();
}

async function end(page) {
  await settled(page);
  same(page.problems.join("\n"), "", "the browser complains");
  await page.context().close();
}

// Serves the dashboard below /mqtt/. /enter sets the cookie, without which every request is refused.
function reverseProxy() {
  const server = createServer((incoming, response) => {
    if (incoming.url === "/enter") return response.writeHead(302, { "Set-Cookie": "user=paula", Location: "/mqtt/#/clients" }).end();
    if (!incoming.headers.cookie?.includes("user=paula")) return response.writeHead(403).end();
    const headers = { ...incoming.headers, "x-forwarded-user": "paula", "x-forwarded-groups": "staff", "covey-proxy-secret": env.SSO_PROXY_SECRET };
    const outgoing = request(new URL(incoming.url.replace("/mqtt/", "/"), env.SSO_URL), { method: incoming.method, headers },
      (answer) => answer.pipe(response.writeHead(answer.statusCode, answer.headers)));
    return incoming.pipe(outgoing.on("error", () => response.destroy()));
  });
  return new Promise((done) => server.listen(0, "127.0.0.1", () => done(server)));
}

export function sso({ browser }) {
  const url = env.SSO_URL;
  const allowed = ["/login/proxy"]; // the page tries the proxy first, and gets 401 without one
  return [
    ["sso_oidc_returns_to_the_page_that_was_asked_for", async () => {
      // Opened under another name than dashboard_url, where the provider sends the browser back to.
      const page = await open(browser, `${url.replace("127.0.0.1", "localhost")}#/timeline`, OWN_CONTEXT, allowed);
      await page.getByTestId("sso-oidc").waitFor();
      await settled(page);
      await picture(page, "login-sso");
      await atProvider(page, "anna", "ops");
      await heading(page, "Events");
      same(page.url(), `${url}#/timeline`, "the code has left the address");
      await page.getByText("anna@example.com (oidc:id-anna)").waitFor();
      await page.getByTestId("user").getByText("anna@example.com").click();
      await page.getByTestId("logout").waitFor();
      same(await page.getByText("Change password").count(), 0, "there is no password to change");
      await page.getByTestId("logout").click();
      await heading(page, "Log in");
      await end(page);
    }],
    ["sso_oidc_refusals_say_why", async () => {
      const page = await open(browser, `${url}?code=of-somebody-else&state=theirs`, OWN_CONTEXT, [...allowed, "status of 403"]);
      await page.getByRole("alert").getByText("not started in this tab").waitFor();
      await atProvider(page, "", "", "Cancel");
      await page.getByRole("alert").getByText("access_denied: <b>cancelled</b>").waitFor();
      await atProvider(page, "eve", "sales,<i>x</i>");
      await page.getByRole("alert").getByText("[sales, <i>x</i>]").waitFor();
      check(await page.locator("#password").isVisible(), "a password is still a way in");
      await end(page);
    }],
    ["sso_proxy_logs_in_without_a_click", async () => {
      const proxy = await reverseProxy();
      try {
        const page = await open(browser, `http://127.0.0.1:${proxy.address().port}/enter`, OWN_CONTEXT);
        await heading(page, "Clients");
        await page.getByTestId("user").getByText("paula").click();
        await page.getByTestId("logout").click();
        await page.getByTestId("sso-proxy").click();
        await heading(page, "Overview");
        await end(page);
      } finally {
        proxy.closeAllConnections();
        proxy.close();
      }
    }],
  ];
}
