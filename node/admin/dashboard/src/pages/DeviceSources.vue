<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The databases with users and ACLs: whether each node reaches them, and a trial login with its steps. -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { SourceTrial, UserSource } from "../api/types";
import { said } from "../i18n/said";
import { act } from "../lib/act";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import MainButton from "../components/MainButton.vue";
import StateTag from "../components/StateTag.vue";
import { SOURCE_FORM } from "../sections/fields";
import SectionButtons from "../sections/SectionButtons.vue";
import SectionDialog from "../sections/SectionDialog.vue";
import SectionNotes from "../sections/SectionNotes.vue";
import { useSections } from "../sections/sections";

const { t } = useI18n();
const sources = shallowRef<UserSource[]>([]);
const edited = ref<string | null>(null); // the name in the form; "": a new source
const sections = useSections(/^user_sources\./, () => poll.now());
const keyOf = (name: string) => `user_sources.${name}`;
const poll = usePoll(async () => {
  const [found] = await Promise.all([api.userSources(), sections.load()]);
  // A stored source that is disabled, or that no node can use, must still be there to be corrected.
  const unused = sections.stored.value.filter((s) => !found.some((one) => keyOf(one.name) === s.key))
    .map((s) => ({ name: s.key.split(".")[1], node: "", type: s.value.type, server: s.value.server }) as UserSource);
  sources.value = [...found, ...unused];
}, 5000);
const columns = computed(() => [
  { key: "name", label: t("userSource.name"), isCode: true },
  { key: "type", label: t("userSource.type") },
  { key: "server", label: t("userSource.server"), isCode: true },
  { key: "node", label: t("node.name"), isCode: true },
  { key: "status", label: t("userSource.state") },
]);

const KINDS = { accepted: "good", found: "good", unknown: "warn", unavailable: "warn", wrong_password: "bad", refused: "bad" } as const;
const form = reactive({ username: "", password: "", clientid: "", peerhost: "" });
const trial = shallowRef<SourceTrial | null>(null);
const isTrying = ref(false);
const steps = computed(() => trial.value?.steps.map((step, number) => ({ ...step, number })) ?? []);
const stepColumns = computed(() => [
  { key: "source", label: t("userSource.name"), isCode: true, sort: false as const },
  { key: "query", label: t("userSource.query"), isCode: true, isWhole: true, sort: false as const },
  { key: "rows", label: t("userSource.rows"), isNumber: true, sort: false as const },
  { key: "duration_ms", label: t("userSource.time"), isNumber: true, sort: false as const },
]);

async function tryLogin(): Promise<void> {
  isTrying.value = true;
  trial.value = null;
  await act("", async () => (trial.value = await api.userSourceTest(Object.fromEntries(Object.entries(form).filter(([, value]) => value)))));
  isTrying.value = false;
}
const refresh = (): Promise<boolean> => act(t("userSource.refreshed"), api.userSourcesRefresh);
async function changed(): Promise<void> {
  edited.value = null;
  await poll.now();
}
</script>

<template>
  <p class="hint lead">{{ t("userSource.about") }}</p>
  <section-notes :sections="sections" />
  <main-button data-test="source-add" @click="edited = ''">{{ t("userSource.add") }}</main-button>
  <section class="card flush">
    <data-table :columns="columns" :rows="sources" :row-key="(s) => `${s.name} ${s.node}`" :caption="t('device.sources')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('userSource.none')">
      <template #status="{ row }">
        <state-tag v-if="!row.status" kind="none">{{ t("builtIn.off") }}</state-tag>
        <state-tag v-else :kind="row.status === 'ok' ? 'good' : 'bad'">{{ t(`userSource.status.${row.status}`) }}</state-tag> {{ row.error ? said(row.error) : "" }}
        {{ row.unusable_row ? said(row.unusable_row) : "" }}
      </template>
      <template v-if="mayAct()" #actions="{ row }">
        <section-buttons :sections="sections" :setting="keyOf(row.name)" :question="t('loginMethod.deleteSure', { key: keyOf(row.name) })"
          @edit="edited = row.name" />
      </template>
    </data-table>
  </section>
  <form v-if="sources.length && mayAct()" class="filters" @submit.prevent="tryLogin">
    <el-input v-model="form.username" data-test="source-user" :placeholder="t('userSource.user')" :aria-label="t('userSource.user')" autocomplete="off" />
    <el-input v-model="form.password" data-test="source-password" type="password" :placeholder="t('userSource.password')" :aria-label="t('userSource.password')"
      autocomplete="new-password" />
    <el-input v-model="form.clientid" :placeholder="t('client.id')" :aria-label="t('client.id')" />
    <el-input v-model="form.peerhost" :placeholder="t('userSource.address')" :aria-label="t('userSource.address')" />
    <el-button native-type="submit" data-test="source-try" :loading="isTrying" :disabled="!form.username && !form.clientid">{{ t("userSource.try") }}</el-button>
    <el-button data-test="source-refresh" @click="refresh">{{ t("userSource.refresh") }}</el-button>
  </form>
  <template v-if="trial">
    <section class="card" data-test="source-verdict" aria-live="polite">
      <h2><state-tag :kind="KINDS[trial.verdict]">{{ t(`userSource.verdict.${trial.verdict}`) }}</state-tag></h2>
      <p v-if="trial.reason">{{ said(trial.reason) }}</p>
      <p v-for="(row, number) in trial.left_out" :key="number">{{ row.source }}: {{ said(row.reason) }}</p>
      <p v-if="trial.hash">{{ t("userSource.hash", { kind: trial.hash }) }}</p>
      <p v-if="trial.username">{{ t("userSource.named", { name: trial.username }) }}</p>
      <p v-if="trial.is_superuser">{{ t("userSource.superuser") }}</p>
      <template v-if="trial.acl">
        <p>{{ t(trial.acl.length ? "userSource.acl" : "userSource.noEntries") }}</p>
        <ol><li v-for="(line, number) in trial.acl" :key="number" class="code">{{ line }}</li></ol>
      </template>
    </section>
    <section v-if="steps.length" class="card flush" data-test="source-steps">
      <data-table :columns="stepColumns" :rows="steps" :row-key="(s) => String(s.number)" :caption="t('userSource.query')" empty="">
        <template #query="{ row }">{{ row.query.join(" · ") }}</template>
      </data-table>
    </section>
  </template>
  <section-dialog v-if="edited !== null" :title="edited || t('userSource.add')" :about="t('userSource.formAbout')" :prefix="keyOf(edited)" :form="SOURCE_FORM"
    :stored="sections.find(keyOf(edited))" :taken="edited ? undefined : sources.map((s) => s.name)" @changed="changed" @close="edited = null" />
</template>
