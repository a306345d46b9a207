// SPDX-License-Identifier: Apache-2.0
// The browser's part of single sign-on. This tab keeps what ties the provider's answer to its own request.
import { api } from "../api/broker";
import type { Login, OidcStart } from "../api/types";
import { t } from "../i18n";

const PENDING = "covey.oidc";
const LOGGED_OUT = "covey.loggedOut";
const PROXY_PAUSE_MS = 10000;

type Pending = Omit<OidcStart, "url"> & { next: string };
// A login that has failed in the browser or at the provider.
export class SsoError extends Error {}

let callback: URLSearchParams | null = null;
let proxyTriedAt = -Infinity;

// The provider appends its answer to the dashboard's URL. Call before the router reads the address: the code
// leaves the address bar and the history, and the login page opens.
export function oidcCallbackTake(): void {
  const query = new URLSearchParams(location.search);
  if (!query.has("state") || !(query.has("code") || query.has("error"))) return;
  callback = query;
  history.replaceState(null, "", `${location.pathname}#/login`);
}

export const hasOidcCallback = (): boolean => callback !== null;

// Leaves the page. next is the page of the dashboard to open after the login.
export async function oidcStart(next: string): Promise<void> {
  const { url, ...kept } = await api.oidcStart();
  sessionStorage.setItem(PENDING, JSON.stringify({ ...kept, next } satisfies Pending));
  location.assign(url);
}

export async function oidcFinish(): Promise<{ login: Login; next: string }> {
  const query = callback ?? new URLSearchParams();
  const pending = JSON.parse(sessionStorage.getItem(PENDING) ?? "null") as Pending | null;
  callback = null;
  sessionStorage.removeItem(PENDING);
  // Without this check, a link could log somebody in as its author.
  if (!pending || pending.state !== query.get("state")) throw new SsoError(t("login.foreignState"));
  if (query.has("error")) throw new SsoError(t("login.providerSaid", { said: [query.get("error"), query.get("error_description")].filter(Boolean).join(": ") }));
  return { login: await api.oidcLogin(query.get("code") ?? "", pending.nonce, pending.code_verifier), next: pending.next };
}

// After a logout, the proxy must not log the user in again at once.
export function loggedOutSet(isOut: boolean): void {
  if (isOut) sessionStorage.setItem(LOGGED_OUT, "yes");
  else sessionStorage.removeItem(LOGGED_OUT);
}

// Returns whether to try the proxy without a click. The pause ends the loop with a node that refuses each new token.
export function proxyIsDue(): boolean {
  if (sessionStorage.getItem(LOGGED_OUT) || performance.now() - proxyTriedAt < PROXY_PAUSE_MS) return false;
  proxyTriedAt = performance.now();
  return true;
}
