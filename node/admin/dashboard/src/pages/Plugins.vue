<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Plugin, PluginNode } from "../api/types";
import { said } from "../i18n/said";
import { plain } from "../lib/names";
import { act, isSure } from "../lib/act";
import { confFile, confFileFind } from "../lib/confFile";
import { bytes, count, time } from "../lib/format";
import { nodesReload } from "../lib/nodes";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import BuiltInFeatures from "../components/BuiltInFeatures.vue";
import DataTable from "../components/DataTable.vue";
import Facts from "../components/Facts.vue";
import MainButton from "../components/MainButton.vue";
import PageHead from "../components/PageHead.vue";
import StateTag from "../components/StateTag.vue";

const DOES = ["basic_auth", "acl_check", "message", "control", "tick"]; // the events that people want to know of
const { t } = useI18n();
const plugins = shallowRef<Plugin[]>([]);
const part = ref("all");
const search = ref("");
const openName = ref("");
const isAdding = ref(false);
const poll = usePoll(async () => {
  plugins.value = await api.plugins();
}, 3000);

const running = (p: Plugin) => p.running_status.filter((n) => n.status === "running").length;
const isIn = (p: Plugin, which: string) => which === "all" || (running(p) > 0) === (which === "running");
const parts = computed(() => ["all", "running", "stopped"].map((key) => ({ key, n: plugins.value.filter((p) => isIn(p, key)).length })));
const shown = computed(() => plugins.value.filter((p) => isIn(p, part.value) && `${p.name} ${p.description}`.toLowerCase().includes(search.value.toLowerCase())));
const open = computed(() => plugins.value.find((p) => p.name === openName.value));
const columns = computed(() => [
  { key: "name", label: t("plugin.name"), isCode: true },
  { key: "description", label: t("plugin.description") },
  { key: "rel_vsn", label: t("plugin.version") },
  { key: "does", label: t("plugin.does"), value: does },
  { key: "state", label: t("cluster.state"), value: state },
]);
const does = (p: Plugin) => DOES.filter((e) => p.events.includes(e)).map((e) => t(`plugin.events.${e}`)).join(", ");
const faulty = (p: Plugin) => p.running_status.find((n) => n.state === "failed");
const warned = (p: Plugin) => p.running_status.find((n) => n.warning);
const kind = (p: Plugin) => (faulty(p) ? "bad" : warned(p) ? "warn" : running(p) ? "good" : "none");
const example = "plugins:\n  mosquitto:\n    my_plugin: {file: /path/to/my_plugin.so}";
confFileFind();
const state = (p: Plugin) => {
  const states = new Set(p.running_status.map((n) => n.state));
  if (states.size === 1) return t(`plugin.states.${[...states][0]}`);
  return t("plugin.onNodes", { n: running(p), all: p.running_status.length });
};
const factsOf = (n: PluginNode) => [
  { label: t("cluster.state"), value: t(`plugin.states.${n.state}`) },
  { label: t("plugin.since"), value: time(n.since) },
  { label: t("plugin.memory"), value: n.pid ? bytes(n.memory) : "–" },
  { label: t("plugin.asked"), value: count(n.asked) },
  { label: t("plugin.denied"), value: count(n.denied) },
  { label: t("plugin.changed"), value: count(n.changed) },
  { label: t("plugin.failed"), value: count(n.failed) },
  { label: t("plugin.restarts"), value: count(n.restarts) },
];

// Who checks clients or topics is missed by them.
const stopText = (p: Plugin) => {
  const isCheck = p.events.includes("basic_auth") || p.events.includes("acl_check");
  return t(isCheck ? (p.on_failure === "deny" ? "plugin.stopDenies" : "plugin.stopIgnores") : "plugin.stopSure", { name: p.name });
};

async function change(p: Plugin, verb: "start" | "stop" | "restart") {
  if (verb === "stop" && !(await isSure(t("plugin.stop"), stopText(p), t("plugin.stop")))) return;
  await act(t(`plugin.${verb}Done`, { name: p.name }), () => api.pluginAct(p.name, verb));
  await poll.now();
}
async function reload(): Promise<void> {
  if (await nodesReload()) isAdding.value = false;
  await poll.now();
}
</script>

<template>
  <page-head :title="t('nav.plugins')" />
  <main-button data-test="plugin-add" @click="isAdding = true">{{ t("plugin.add") }}</main-button>
  <div class="filters">
    <el-radio-group v-model="part" :aria-label="t('nav.plugins')">
      <el-radio-button v-for="one in parts" :key="one.key" :value="one.key">{{ t(`plugin.parts.${one.key}`) }} ({{ one.n }})</el-radio-button>
    </el-radio-group>
    <el-input v-model="search" :placeholder="t('plugin.search')" :aria-label="t('plugin.search')" clearable />
  </div>
  <section class="card flush">
    <data-table :columns="columns" :rows="shown" :row-key="(p) => p.name" :caption="t('nav.plugins')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t(plugins.length ? 'plugin.noneSuch' : 'plugin.none')" :empty-hint="plugins.length ? '' : t('plugin.noneHint')">
      <template #name="{ row }">
        <el-button link type="primary" :aria-expanded="openName === row.name" :data-test="`open-${row.name}`"
          @click="openName = openName === row.name ? '' : row.name">{{ row.name }}</el-button>
      </template>
      <template #description="{ row }"><span v-if="row.description">{{ plain(row.description) }}</span><span v-else class="code faint">{{ row.file.replace(/.*\//, "") }}</span></template>
      <template #does="{ row }">{{ does(row) || "–" }}</template>
      <template #state="{ row }">
        <state-tag :kind="kind(row)">{{ state(row) }}</state-tag>
        <div v-if="faulty(row)" class="hint" data-test="fault">{{ said(faulty(row)!.error) }}</div>
        <div v-else-if="warned(row)" class="hint" data-test="warning">{{ said(warned(row)!.warning) }}</div>
      </template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button v-if="running(row)" size="small" @click="change(row, 'restart')">{{ t("plugin.restart") }}</el-button>
        <el-button size="small" data-test="toggle" @click="change(row, running(row) ? 'stop' : 'start')">
          {{ t(running(row) ? "plugin.stop" : "plugin.start") }}
        </el-button>
      </template>
    </data-table>
  </section>
  <el-dialog v-if="isAdding" model-value :title="t('plugin.add')" width="min(600px, 94vw)" @close="isAdding = false">
    <p>{{ t("plugin.addHow", { file: confFile }) }}</p>
    <pre class="payload" data-test="plugin-example">{{ example }}</pre>
    <template #footer><el-button type="primary" data-test="plugin-reload" @click="reload">{{ t("alarm.remedies.reload") }}</el-button></template>
  </el-dialog>
  <template v-if="open">
    <facts v-for="n in open.running_status" :key="n.node" :title="`${open.name} · ${n.node}`" :facts="factsOf(n)">
      <p v-if="n.error" class="hint">{{ said(n.error) }}</p>
      <pre v-if="n.lines.length" class="payload small" tabindex="0" :aria-label="t('plugin.lines')">{{ n.lines.join("\n") }}</pre>
    </facts>
  </template>
  <built-in-features :search="search" />
</template>
