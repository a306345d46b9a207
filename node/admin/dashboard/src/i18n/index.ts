// SPDX-License-Identifier: Apache-2.0
import moduleAlarms from "modules:alarms";
import { createI18n } from "vue-i18n";
import enAdminister from "./en-administer.json";
import enGeneral from "./en.json";
import zhAdminister from "./zh-administer.json";
import zhGeneral from "./zh.json";

// The files *-administer.json have the texts of the pages that change settings. No group of texts is in both files of a language.
const en = { ...enGeneral, ...enAdminister };
const zh = { ...zhGeneral, ...zhAdminister };
for (const [kind, alarm] of Object.entries(moduleAlarms)) {
  Object.assign(en.alarm.kinds, { [kind]: alarm.en });
  Object.assign(zh.alarm.kinds, { [kind]: alarm.zh });
}

export type Language = "en" | "zh";
const KEPT = "covey.language";

function first(): Language {
  const kept = localStorage.getItem(KEPT);
  if (kept === "en" || kept === "zh") return kept;
  return navigator.language.toLowerCase().startsWith("zh") ? "zh" : "en";
}

export const i18n = createI18n({ legacy: false, locale: first() as string, fallbackLocale: "en", messages: { en, zh } });
document.documentElement.lang = i18n.global.locale.value === "zh" ? "zh-CN" : "en";

export function languageSet(language: Language) {
  i18n.global.locale.value = language;
  document.documentElement.lang = language === "zh" ? "zh-CN" : "en";
  localStorage.setItem(KEPT, language);
}

// For code outside of components: the text of a key in the language of now.
export const t = (key: string, values: Record<string, unknown> = {}) => i18n.global.t(key, values);
