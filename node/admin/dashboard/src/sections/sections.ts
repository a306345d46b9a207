// SPDX-License-Identifier: Apache-2.0
// The cluster settings of one kind, such as the bridges, for the page that lists them.
import { ref, shallowRef } from "vue";
import { api } from "../api/broker";
import type { SettingStatus } from "../api/types";
import type { Section } from "../api/types_admin";
import { i18n, t } from "../i18n";
import { act } from "../lib/act";
import { mayAct } from "../lib/session";
import { settingChange } from "./change";

const LOGIN_METHODS: Record<string, string> = { "authentication.jwt": "jwt", "authentication.http": "http", "authorization.http": "httpAcl" };

// Returns what the pages call the section of a key, as "Listener ssl:devices".
export function sectionName(key: string): string {
  if (key in LOGIN_METHODS) return t(`loginMethod.title.${LOGIN_METHODS[key]}`);
  const [kind, ...name] = key.split(".");
  return i18n.global.te(`section.named.${kind}`) ? t(`section.named.${kind}`, { name: name.join(":") }) : key;
}

// refresh: loads the page again, and calls load() while it does.
export function useSections(pattern: RegExp, refresh: () => Promise<void>) {
  const stored = shallowRef<Section[]>([]);
  const exceptions = shallowRef<SettingStatus[]>([]);
  const deleted = ref(""); // the key that was deleted last on this page
  return {
    stored, exceptions, deleted,
    find: (key: string): Section | undefined => stored.value.find((s) => s.key === key),
    async load(): Promise<void> {
      const [sections, statuses] = await Promise.all([mayAct() ? api.configSections() : [], api.settingStatuses()]);
      stored.value = sections.filter((s) => pattern.test(s.key));
      exceptions.value = statuses.filter((row) => pattern.test(row.key) && row.status !== "in_force");
      if (stored.value.some((s) => s.key === deleted.value)) deleted.value = "";
    },
    async remove(key: string, question: string): Promise<void> {
      let message = "";
      await act("", async () => (message = await settingChange(key, { verb: "unset" }, { name: sectionName(key), question })));
      if (message) deleted.value = key;
      await refresh();
    },
    async restore(): Promise<void> {
      let message = "";
      await act(() => message, async () => (message = await settingChange(deleted.value, { verb: "undo" }, { name: sectionName(deleted.value) })));
      await refresh();
    },
  };
}
export type Sections = ReturnType<typeof useSections>;
