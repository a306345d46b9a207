<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { api } from "../api/broker";
import type { Node, Peer } from "../api/types";
import { said } from "../i18n/said";
import { activeAlarms } from "../lib/alarms";
import { NONE, bytes, count, duration, size, time } from "../lib/format";
import { cpuOf, drainNote, nodeState } from "../lib/nodes";
import { usePoll } from "../lib/poll";
import { inOrder } from "../lib/samples";
import AlarmList from "../components/AlarmList.vue";
import DamagedRecords from "../components/DamagedRecords.vue";
import DataTable from "../components/DataTable.vue";
import Facts from "../components/Facts.vue";
import LiveChart from "../components/LiveChart.vue";
import PageHead from "../components/PageHead.vue";
import Problem from "../components/Problem.vue";
import StateTag from "../components/StateTag.vue";

const WINDOW_S = 300;
const { t, te } = useI18n();
const name = String(useRoute().params.node);
const node = shallowRef<Node | null>(null);
const peers = shallowRef<Peer[]>([]);
const figures = shallowRef<[string, number][]>([]);
const search = ref("");
const chart = ref<InstanceType<typeof LiveChart>>();

const numbers = (o: Record<string, unknown>) => Object.entries(o).filter((e): e is [string, number] => typeof e[1] === "number");

const poll = usePoll(async () => {
  node.value = await api.node(name);
  const cluster = await api.cluster().catch(() => null);
  peers.value = node.value.peers ?? (cluster?.self === name ? (cluster.members ?? []).filter((m) => !m.self) : []);
}, 5000);
let isDrawn = false;
usePoll(async () => {
  if (!isDrawn) {
    const past = inOrder(await api.history(WINDOW_S, name).catch(() => []));
    chart.value?.history(past.map((p) => [p.at, [p.received, p.sent]]));
    isDrawn = true;
  }
  const m = await api.monitor(name);
  chart.value?.append(Date.now() / 1000, [m.received_msg_rate, m.sent_msg_rate]);
}, 2000);
const metrics = usePoll(async () => {
  const [stats, counters] = await Promise.all([api.nodeStats(name), api.nodeMetrics(name)]);
  figures.value = [...numbers(stats), ...numbers(counters)].sort(([a], [b]) => (a < b ? -1 : 1));
}, 5000);

const isSilent = computed(() => poll.error.value?.status === 503);
const alarms = computed(() => activeAlarms.value?.filter((a) => a.nodes.includes(name)) ?? []);
const shown = computed(() => figures.value.filter(([key]) => key.includes(search.value.trim().toLowerCase())));
const about = computed(() => {
  const n = node.value;
  if (!n) return [];
  return [
    { label: t("node.version"), value: n.version ?? NONE },
    ...(n.zone ? [{ label: t("node.zone"), value: n.zone }] : []),
    { label: t("node.uptime"), value: duration(n.uptime) },
    { label: t("overview.connections"), value: count(n.live_connections ?? n.connections) },
    { label: t("overview.sessions"), value: count(n.cluster_sessions ?? n.connections) },
    { label: t("node.cpu"), value: n.cpus ? t("node.cpuOf", { share: cpuOf(n), n: n.cpus }, n.cpus) : cpuOf(n) },
    { label: t("node.loads"), value: [n.load1, n.load5, n.load15].map((l) => l ?? NONE).join(" / ") },
    { label: t("node.memory"), value: `${size(n.memory_used)} / ${size(n.memory_total)}` },
    { label: t("node.diskFree"), value: `${bytes(n.disk_free_bytes)} / ${bytes(n.disk_total_bytes)}` },
    { label: t("node.fds"), value: count(n.max_fds) },
    { label: t("node.log"), value: n.log_path || NONE, isCode: true },
  ];
});
const columns = computed(() => [
  { key: "name", label: t("node.name"), isCode: true },
  { key: "state", label: t("cluster.state") },
  { key: "since", label: t("peer.sinceHead") },
  { key: "link", label: t("peer.link") },
  { key: "routes", label: t("peer.routes"), isNumber: true },
  { key: "ring_bytes", label: t("peer.waiting"), isNumber: true },
  { key: "forwarded", label: t("peer.forwarded"), isNumber: true },
  { key: "received", label: t("peer.received"), isNumber: true },
  { key: "why", label: t("peer.why") },
]);
const stateKind = (p: Peer) => (p.state === "alive" ? "good" : p.state === "suspect" ? "warn" : p.state === "left" ? "none" : "bad");
</script>

<template>
  <page-head :title="name" back="/nodes" :back-title="t('nav.nodes')">
    <state-tag v-if="node" :kind="nodeState(node).kind">{{ t(nodeState(node).word) }}</state-tag>
  </page-head>
  <p v-if="isSilent" class="problem" role="alert">{{ t("node.noAnswer", { name }) }} <router-link to="/nodes">{{ t("node.whatOthersSay") }}</router-link></p>
  <problem v-else-if="poll.error.value" :error="poll.error.value" />
  <template v-if="node && !isSilent">
    <p v-if="drainNote(node)" class="card notice" role="status">{{ drainNote(node) }}</p>
    <section v-if="alarms.length" class="card flush" :aria-label="t('nav.alarms')"><alarm-list :alarms="alarms" /></section>
    <damaged-records v-if="alarms.some((a) => a.kind === 'store_damaged')" :node="name" />
  </template>
  <div v-show="!isSilent" class="two">
    <facts v-if="node" :title="t('node.about')" :facts="about" />
    <live-chart ref="chart" :title="t('overview.messages')" :unit="t('unit.perS')" :window-s="WINDOW_S"
      :lines="[{ label: t('overview.in'), color: '--line-1' }, { label: t('overview.out'), color: '--line-2' }]" />
  </div>
  <section v-if="peers.length" class="card flush">
    <h2>{{ t("peer.title") }}</h2>
    <data-table :columns="columns" :rows="peers" :row-key="(p) => p.name" :caption="t('peer.title')" empty="">
      <template #state="{ row }"><state-tag :kind="stateKind(row)">{{ te(`peer.${row.state}`) ? t(`peer.${row.state}`) : row.state }}</state-tag></template>
      <template #since="{ row }">{{ time(row.since) }}</template>
      <template #link="{ row }"><state-tag v-if="row.link" :kind="row.link === 'up' ? 'good' : 'warn'">{{ t(row.link === "up" ? "peer.up" : "peer.down") }}</state-tag></template>
      <template #why="{ row }">{{ said(row.why) || NONE }}</template>
      <template #routes="{ row }">{{ count(row.routes) }}</template>
      <template #ring_bytes="{ row }">{{ bytes(row.ring_bytes) }}</template>
      <template #forwarded="{ row }">{{ count(row.forwarded) }}</template>
      <template #received="{ row }">{{ count(row.received) }}</template>
    </data-table>
  </section>
  <section v-show="!isSilent" class="card">
    <h2>{{ t("node.figures") }}</h2>
    <problem v-if="metrics.error.value" :error="metrics.error.value" />
    <el-input v-model="search" :placeholder="t('node.figuresSearch')" :aria-label="t('node.figuresSearch')" clearable style="max-width: 320px" />
    <dl class="figures">
      <div v-for="[key, value] in shown" :key="key" :class="{ faint: value === 0 }"><dt class="code">{{ key }}</dt><dd>{{ count(value) }}</dd></div>
    </dl>
    <p v-if="!shown.length && figures.length" class="hint">{{ t("list.noMatch") }}</p>
  </section>
</template>
