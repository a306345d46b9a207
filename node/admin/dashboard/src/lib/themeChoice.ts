// SPDX-License-Identifier: Apache-2.0
// Light or dark, as the user has chosen. The manual shares this file, so it does not use Vue.
export type Theme = "system" | "light" | "dark";
const KEPT = "covey.theme";
export const systemDark = matchMedia("(prefers-color-scheme: dark)");

export function themeLoad(): Theme {
  const stored = localStorage.getItem(KEPT);
  return stored === "light" || stored === "dark" ? stored : "system";
}

export const themeStore = (theme: Theme): void => localStorage.setItem(KEPT, theme);

// Returns whether the page is dark now.
export const themeApply = (theme: Theme): boolean =>
  document.documentElement.classList.toggle("dark", theme === "dark" || (theme === "system" && systemDark.matches));
