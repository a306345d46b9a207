// SPDX-License-Identifier: Apache-2.0
// After an upgrade of the node all chunks have new names, so an open page fails to load them and must be reloaded.
const RELOADED = "covey.reloaded";
const RELOAD_AGAIN_MS = 20000;

// Reloads the page, unless that was tried a moment ago.
export function reloadOnce(): void {
  if (Date.now() - Number(sessionStorage.getItem(RELOADED) ?? 0) < RELOAD_AGAIN_MS) return;
  sessionStorage.setItem(RELOADED, String(Date.now()));
  location.reload();
}

// Wraps a dynamic import so that its failure reloads the page.
export function lazy<T>(load: () => Promise<T>): () => Promise<T> {
  return () => load().catch((error: unknown) => {
    reloadOnce();
    throw error;
  });
}
