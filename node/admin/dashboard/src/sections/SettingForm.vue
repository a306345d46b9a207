<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Keys as a form, in cards, each with its label, help and control. The page's main button saves what was edited, for all nodes. -->
<script setup lang="ts">
import { computed, nextTick, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { onBeforeRouteLeave, onBeforeRouteUpdate } from "vue-router";
import { api } from "../api/broker";
import { ApiError, errorText } from "../api/http";
import type { Change } from "../api/settings";
import type { ConfigKey, SettingStatus } from "../api/types";
import { said } from "../i18n/said";
import { act, isSure } from "../lib/act";
import { faultOf, sizeBytes } from "../lib/keyValues";
import { usePoll } from "../lib/poll";
import { mayAct, session } from "../lib/session";
import MainButton from "../components/MainButton.vue";
import Problem from "../components/Problem.vue";
import { settingChange } from "./change";
import { isOverridden } from "./fields";
import SettingInput from "./SettingInput.vue";
import { CARDS, cardOf, choiceText, hasWords, helpOf, isForNewConnections, labelOf, linkText, searchText, withLabels } from "./subjects";

const MESSAGE_SIZE = "mqtt.max_packet_size";

// cards: the names of those to show. A search shows what it finds in all cards instead.
const props = defineProps<{ cards: string[]; search?: string }>();
const emit = defineEmits<{ changed: [] }>();
const { t } = useI18n();
const keys = shallowRef<ConfigKey[]>([]);
const exceptions = shallowRef<SettingStatus[]>([]);
const drafts = reactive(new Map<string, string>());
const faults = reactive(new Map<string, string>()); // the node's sentences, which are translated when they are shown
const isBusy = ref(false);
const poll = usePoll(async () => {
  const [found, statuses] = await Promise.all([api.configKeys(), api.settingStatuses()]);
  keys.value = found;
  exceptions.value = statuses.filter((row) => row.status !== "in_force");
}, 0);

// An edited key stays in sight whatever is searched, since Save would change it.
const shown = computed(() => {
  const { search, cards } = props;
  return CARDS.map((card) => {
    const isWanted = (text: string) => (search ? hasWords(`${text} ${t(`subject.card.${card.name}`)}`, search) : cards.includes(card.name));
    return {
      name: card.name,
      links: Object.entries(card.links ?? {}).filter(([name]) => isWanted(linkText(name))),
      keys: keys.value.filter((k) => cardOf(k) === card && (drafts.has(k.key) || isWanted(searchText(k)))),
    };
  }).filter((card) => card.keys.length || card.links.length);
});
const othersFound = computed(() => keys.value.filter((k) => !cardOf(k) && hasWords(searchText(k), props.search ?? "")).length);

const idOf = (k: ConfigKey): string => `setting-${k.key.replace(/\./g, "-")}`;
const isFixed = (k: ConfigKey): boolean => !mayAct() || Boolean(k.read_only) || isOverridden(k);
function defaultText(k: ConfigKey): string {
  if (k.keyword && (k.default === k.keyword || (k.keyword === "infinity" && k.default === "0"))) return t(`subject.keyword.${k.keyword}`);
  return ["", "[]"].includes(k.default) ? t("subject.empty") : k.choices.length ? choiceText(k.default) : k.default;
}
const valueOf = (k: ConfigKey): string => drafts.get(k.key) ?? k.value;
// The limit of retained messages, while clients may send larger ones.
const retainedLimit = computed(() => {
  const [size, limit] = [MESSAGE_SIZE, "retainer.max_payload_size"].map((key) => keys.value.find((k) => k.key === key));
  return size && limit && sizeBytes(valueOf(size)) > (sizeBytes(valueOf(limit)) || Infinity) ? limit : undefined;
});
function edit(k: ConfigKey, value: string): void {
  faults.delete(k.key);
  if (value === k.value) drafts.delete(k.key);
  else drafts.set(k.key, value);
}

// Returns the message of success, or "". A refusal goes to the key's row.
async function changeOne(key: string, change: Change): Promise<string> {
  faults.delete(key);
  try {
    return await settingChange(key, { ...change, version: keys.value.find((k) => k.key === key)?.version }, { name: labelOf(key) });
  } catch (e) {
    if (!(e instanceof ApiError)) throw e;
    const { path, cause } = faultOf(e.message);
    faults.set(key, e.status !== 400 ? errorText(e) : path === key ? cause : e.message);
    return "";
  }
}
async function changeAll(changes: [string, Change][]): Promise<void> {
  if (isBusy.value) return;
  isBusy.value = true;
  const done = new Map<string, string>();
  for (const [key, change] of changes) {
    const message = await changeOne(key, change);
    if (message) done.set(key, message);
  }
  await act([...done.values()].join(" "), poll.now);
  for (const key of done.keys()) drafts.delete(key);
  isBusy.value = false;
  if (done.size) emit("changed");
  await nextTick();
  document.querySelector<HTMLElement>(".setting.is-error :is(input, textarea)")?.focus();
}
const save = (): Promise<void> => changeAll([...drafts].map(([key, value]) => [key, { verb: "set", value }]));

async function mayLeave(): Promise<boolean> {
  if (drafts.size && session.token && !(await isSure(t("subject.unsavedTitle"), t("subject.unsaved", { n: drafts.size }), t("subject.discard")))) return false;
  drafts.clear();
  faults.clear();
  return true;
}
onBeforeRouteLeave(mayLeave);
onBeforeRouteUpdate((to, from) => to.path === from.path || mayLeave());
</script>

<template>
  <main-button :disabled="!drafts.size" :loading="isBusy" :title="drafts.size ? undefined : t('subject.nothingEdited')" data-test="settings-save" @click="save">
    {{ drafts.size ? t("subject.saveSome", { n: drafts.size }) : t("act.save") }}
  </main-button>
  <problem v-if="poll.error.value" :error="poll.error.value" />
  <form v-if="keys.length" class="settings" @submit.prevent="save">
    <section v-for="card in shown" :key="card.name" class="card flush">
      <h2>{{ t(`subject.card.${card.name}`) }}</h2>
      <div v-for="[name, path] in card.links" :key="name" class="setting" :data-test="`link-${name}`">
        <div><strong>{{ t(`subject.link.${name}`) }}</strong><p class="field-note">{{ t(`subject.linkHelp.${name}`) }}</p></div>
        <div><slot :name="name" /><router-link :to="path">{{ t(`subject.linkTo.${name}`) }}</router-link></div>
      </div>
      <div v-for="k in card.keys" :key="k.key" class="setting" :class="{ 'is-edited': drafts.has(k.key), 'is-error': faults.has(k.key) }" :data-key="k.key">
        <div>
          <label :for="idOf(k)">{{ labelOf(k.key) ?? k.key }}</label><span class="key-name">{{ k.key }}</span>
          <p class="field-note" data-test="help">{{ withLabels(helpOf(k)) }}</p>
        </div>
        <div>
          <setting-input :id="idOf(k)" :setting="k" :is-fixed="isFixed(k)" :model-value="valueOf(k)" @update:model-value="edit(k, $event)" />
          <p v-if="faults.has(k.key)" class="field-note bad" role="alert">{{ withLabels(said(faults.get(k.key))) }}</p>
          <p v-else-if="k.key === MESSAGE_SIZE && retainedLimit" class="field-note warn" role="status" data-test="retained-limit">
            {{ t("subject.retainedLimit", { limit: valueOf(retainedLimit) }) }}
            <button v-if="!isFixed(retainedLimit)" type="button" @click="edit(retainedLimit, valueOf(k))">{{ t("subject.retainedRaise", { size: valueOf(k) }) }}</button>
          </p>
          <p v-if="isForNewConnections(k) && (drafts.has(k.key) || k.can_undo)" class="field-note" data-test="new-connections">{{ t("subject.newConnections") }}</p>
          <p v-for="row in exceptions.filter(({ key }) => key === k.key)" :key="row.node" class="field-note bad" role="status">
            {{ t("subject.notOn", { node: row.node, why: said(row.reason) }) }}
          </p>
          <p v-if="k.read_only" class="field-note">{{ t("settings.readOnly", { why: said(k.read_only) }) }}</p>
          <p v-else-if="isOverridden(k)" class="field-note">{{ t("settings.overriddenHere", { place: k.from }) }}</p>
          <p v-if="!k.read_only" class="field-note">
            {{ t("subject.default", { value: defaultText(k) }) }}
            <template v-if="mayAct()">
              <button v-if="k.stored !== undefined" type="button" data-test="reset" @click="changeAll([[k.key, { verb: 'unset' }]])">{{ t("subject.reset") }}</button>
              <button v-if="k.can_undo" type="button" data-test="undo" @click="changeAll([[k.key, { verb: 'undo' }]])">{{ t("section.undo") }}</button>
            </template>
          </p>
        </div>
      </div>
    </section>
    <p v-if="search && othersFound" class="hint lead">
      <router-link :to="{ path: '/settings/configuration', query: { search } }" data-test="others-found">{{ t("subject.othersFound", { n: othersFound }) }}</router-link>
    </p>
    <p v-else-if="!shown.length" class="empty">{{ t("list.noMatch") }}</p>
    <button type="submit" hidden />
  </form>
</template>
