// SPDX-License-Identifier: Apache-2.0
import { ref, watchEffect } from "vue";
import { systemDark, themeApply, themeLoad, themeStore, type Theme } from "./themeChoice";

export const theme = ref(themeLoad());
export const isDark = ref(false);

function apply() {
  isDark.value = themeApply(theme.value);
}
watchEffect(apply, { flush: "sync" });
systemDark.addEventListener("change", apply);

export function themeSet(next: Theme) {
  theme.value = next;
  themeStore(next);
}
