// SPDX-License-Identifier: Apache-2.0
// The cluster settings of one kind, such as the bridges, for the page that lists them.
import { ref, shallowRef } from "vue";
import { api } from "../api/broker";
import { ApiError, errorText } from "../api/http";
import type { SettingStatus } from "../api/types";
import type { Section } from "../api/types_admin";
import { t } from "../i18n";
import { act, isSure } from "../lib/act";
import { mayAct } from "../lib/session";

export const savedText = (key: string, { not_in_force }: { not_in_force: SettingStatus[] }): string =>
  t(not_in_force.length ? "settings.savedExcept" : "settings.saved", { key, nodes: not_in_force.map((row) => row.node).join(", ") });

// Asks before it saves a login method or user source whose server fails the node's trial.
export async function settingSave(key: string, value: string | Section["value"]): Promise<{ not_in_force: SettingStatus[] }> {
  try {
    return await api.settingSet(key, value, true);
  } catch (e) {
    if (!(e instanceof ApiError) || e.code !== "TRIAL_FAILED") throw e;
    if (!(await isSure(t("settings.trialFailed"), errorText(e), t("settings.saveAnyway")))) throw e;
    return api.settingSet(key, value);
  }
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
      if (!(await isSure(t("section.delete"), question, t("section.delete")))) return;
      if (await act("", () => api.settingUnset(key))) deleted.value = key;
      await refresh();
    },
    async restore(): Promise<void> {
      let text = "";
      await act(() => text, async () => (text = savedText(deleted.value, await api.settingUndo(deleted.value))));
      await refresh();
    },
  };
}
export type Sections = ReturnType<typeof useSections>;
