<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- One row for each bridge, with the state of the node that runs it and the counts of all nodes. -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { settings } from "../api/settings";
import type { BridgeRow } from "../api/types_admin";
import { said } from "../i18n/said";
import { act } from "../lib/act";
import { NONE, count } from "../lib/format";
import { name as shortName } from "../lib/names";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import MainButton from "../components/MainButton.vue";
import PageHead from "../components/PageHead.vue";
import StateTag from "../components/StateTag.vue";
import { outcomeText } from "../sections/change";
import { BRIDGE_FORM } from "../sections/fields";
import SectionButtons from "../sections/SectionButtons.vue";
import SectionDialog from "../sections/SectionDialog.vue";
import SectionNotes from "../sections/SectionNotes.vue";
import { useSections } from "../sections/sections";

// From the state that tells most.
const KINDS = { connected: "good", syncing: "good", disconnected: "bad", connecting: "warn", paused: "warn", idle: "none", standby: "none", off: "none" } as const;
const rank = (row: BridgeRow) => Object.keys(KINDS).indexOf(row.state);

const { t } = useI18n();
const bridges = shallowRef<BridgeRow[]>([]);
const edited = ref<string | null>(null); // the name in the form; "": a new bridge
const sections = useSections(/^bridges\./, () => poll.now());
const keyOf = (name: string) => `bridges.${name}`;

function joined(name: string, all: BridgeRow[]): BridgeRow {
  const rows = all.filter((row) => row.name === name).sort((a, b) => rank(a) - rank(b));
  const sum = (field: "out" | "in" | "dropped" | "queued") => rows.reduce((n, row) => n + (row[field] ?? 0), 0);
  const first = rows[0] ?? { name, state: "off", server: String(sections.find(keyOf(name))?.value.server ?? "") };
  return { ...first, node: ["standby", "off"].includes(first.state) ? "" : first.node, out: sum("out"), in: sum("in"), dropped: sum("dropped"), queued: sum("queued") };
}
const poll = usePoll(async () => {
  const [rows] = await Promise.all([api.bridges(), sections.load()]);
  const names = new Set([...rows.map((row) => row.name), ...sections.stored.value.map((s) => s.key.split(".")[1])]);
  bridges.value = [...names].sort().map((name) => joined(name, rows));
}, 2000);
const columns = computed(() => [
  { key: "name", label: t("section.name"), isCode: true },
  { key: "server", label: t("bridge.serverAndTopics"), isCode: true },
  { key: "state", label: t("cluster.state") },
  { key: "node", label: t("node.name"), isCode: true },
  ...["queued", "out", "in", "dropped"].map((key) => ({ key, label: t(`bridge.count.${key}`), isNumber: true })),
]);

const testing = ref("");

function topicsOf(row: BridgeRow): string[] {
  return (["out", "in"] as const).filter((way) => row[`topics_${way}`]?.length)
    .map((way) => t(`bridge.topics.${way}`, { topics: shortName(row[`topics_${way}`]?.join(", ")) }));
}
async function test({ name }: BridgeRow) {
  testing.value = name;
  await act(t("bridge.tested"), () => settings.bridgeTest(name));
  testing.value = "";
}
// The stored setting decides, since the state follows it a moment later.
const verbOf = ({ name }: BridgeRow) => (String(sections.find(keyOf(name))?.value.paused) === "true" ? "resume" : "pause");
async function pauseOrResume(row: BridgeRow) {
  const verb = verbOf(row);
  let message = "";
  await act(() => message, async () => (message = outcomeText(t(`bridge.done.${verb}`, { name: row.name }), await settings.bridgeAct(row.name, verb))));
  await poll.now();
}
async function changed() {
  edited.value = null;
  await poll.now();
}
</script>

<template>
  <page-head :title="t('nav.bridges')" />
  <main-button data-test="bridge-add" @click="edited = ''">{{ t("bridge.add") }}</main-button>
  <p class="hint lead">{{ t("bridge.about") }}</p>
  <section-notes :sections="sections" />
  <section class="card flush bridges">
    <data-table :columns="columns" :rows="bridges" :row-key="(b) => b.name" :caption="t('nav.bridges')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('bridge.none')">
      <template #server="{ row }">
        <div>{{ shortName(row.server) || NONE }}<div v-for="text in topicsOf(row)" :key="text" class="hint">{{ text }}</div></div>
      </template>
      <template #state="{ row }">
        <state-tag :kind="row.error && KINDS[row.state] === 'good' ? 'warn' : KINDS[row.state]">{{ t(`bridge.state.${row.state}`) }}</state-tag>
        <div v-if="row.error" class="hint" data-test="bridge-error">{{ said(row.error) }}</div>
        <div v-if="row.last_drop" class="hint">{{ t("bridge.lastDrop", { what: said(row.last_drop) }) }}</div>
      </template>
      <template #node="{ row }">{{ row.node || NONE }}</template>
      <template #queued="{ row }">
        <router-link v-if="row.queued" :to="`/clients/${encodeURIComponent(`$bridge/${row.name}`)}`">{{ count(row.queued) }}</router-link>
        <template v-else>0</template>
      </template>
      <template #out="{ row }">{{ count(row.out) }}</template>
      <template #in="{ row }">{{ count(row.in) }}</template>
      <template #dropped="{ row }">{{ count(row.dropped) }}</template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" :loading="testing === row.name" data-test="bridge-test" @click="test(row)">{{ t("bridge.test") }}</el-button>
        <el-button v-if="sections.find(keyOf(row.name))" size="small" :data-test="`bridge-${verbOf(row)}`" @click="pauseOrResume(row)">
          {{ t(`bridge.verb.${verbOf(row)}`) }}
        </el-button>
        <br />
        <section-buttons :sections="sections" :setting="keyOf(row.name)" :question="t('bridge.deleteSure', { name: row.name })"
          @edit="edited = row.name" />
      </template>
    </data-table>
  </section>
  <section-dialog v-if="edited !== null" :title="edited || t('bridge.add')" :about="t('bridge.formAbout')" :prefix="keyOf(edited)" :form="BRIDGE_FORM"
    :stored="sections.find(keyOf(edited))" :taken="edited ? undefined : bridges.map((b) => b.name)" :test="settings.bridgeTest" @changed="changed" @close="edited = null" />
</template>
