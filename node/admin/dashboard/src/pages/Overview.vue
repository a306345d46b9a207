<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Alarm, Cluster, Monitor, Node } from "../api/types";
import { steps } from "../lib/firstSteps";
import { duration, short, size, spanOf, time } from "../lib/format";
import { nodeKind, nodeState } from "../lib/nodes";
import { plain } from "../lib/names";
import { NEWEST_FIRST } from "../lib/order";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import { eventName, isTrouble } from "../lib/timeline";
import { said } from "../i18n/said";
import { inOrder, losses, type Point } from "../lib/samples";
import ClusterMap from "../components/ClusterMap.vue";
import DataTable from "../components/DataTable.vue";
import FirstSteps from "../components/FirstSteps.vue";
import LiveChart from "../components/LiveChart.vue";
import PageHead from "../components/PageHead.vue";
import Problem from "../components/Problem.vue";
import StateTag from "../components/StateTag.vue";

const RATES_MS = 2000;
const NODES_MS = 5000;
const WINDOWS_S = [600, 3600, 86400, 604800];

const { t } = useI18n();
const current = shallowRef<Monitor>({});
const nodes = shallowRef<Node[]>([]);
const cluster = shallowRef<Cluster | null>(null);
const alarms = shallowRef<Alarm[]>([]);
const messages = ref<InstanceType<typeof LiveChart>>();
const counts = ref<InstanceType<typeof LiveChart>>();
const dropped = ref<InstanceType<typeof LiveChart>>();
const windowS = ref(WINDOWS_S[0]);
let isDrawn = false;

// Of what lies further back there are fewer samples.
async function pastOf(span: number): Promise<Point[]> {
  const near = inOrder(await api.history(Math.min(span, 3600)).catch(() => []));
  if (span <= 3600) return near;
  const far = inOrder(await api.history(span, "", 600).catch(() => []));
  return [...far, ...near.filter((p) => p.at > (far.at(-1)?.at ?? 0))];
}
function historyDraw(past: Point[]) {
  messages.value?.history(past.map((p) => [p.at, [p.received, p.sent]]));
  dropped.value?.history(past.map((p) => [p.at, [p.dropped, p.unwanted]]));
  counts.value?.history(past.map((p) => [p.at, [p.connections, p.subscriptions]]));
}

const rates = usePoll(async () => {
  const span = windowS.value;
  if (!isDrawn) {
    const past = await pastOf(span);
    if (span !== windowS.value) return; // another one is on its way
    historyDraw(past);
    isDrawn = true;
  }
  const m = await api.monitor();
  const now = Date.now() / 1000;
  current.value = m;
  if (nodes.value.length === 1 && known.value === 1 && !(m.cluster_sessions ?? m.connections)) steps.begin();
  messages.value?.append(now, [m.received_msg_rate, m.sent_msg_rate]);
  dropped.value?.append(now, [lost(m).dropped, lost(m).unwanted]);
  counts.value?.append(now, [m.live_connections ?? m.connections, m.subscriptions]);
}, RATES_MS);

const MARKS_MAX = 200;
const marks = shallowRef<{ at: number; label: string; isTrouble: boolean }[]>([]);
const timeline = usePoll(async () => {
  if (!mayAct()) return;
  const { data } = await api.events({ marks: true, latest: windowS.value, ...NEWEST_FIRST, limit: MARKS_MAX });
  marks.value = data.map((e) => ({ at: Date.parse(e.at) / 1000, label: plain(`${eventName(e)} ${e.subject ?? ""} (${e.node})`), isTrouble: isTrouble(e) }));
}, 15000);

const lost = (m: Monitor) => losses(m.dropped_msg_rate, m.no_subscribers_msg_rate);
function windowSet() {
  isDrawn = false;
  void rates.now();
  void timeline.now();
}

const state = usePoll(async () => {
  const [n, c, a] = await Promise.all([
    api.nodes(),
    api.cluster().catch(() => null),
    api.alarms({ activated: true, limit: 100 }).catch(() => ({ data: [], meta: {} })),
  ]);
  nodes.value = n;
  cluster.value = c;
  alarms.value = a.data.filter((one, i, all) => all.findIndex((other) => other.name === one.name) === i); // every node reports a dead one
}, NODES_MS);

const running = computed(() => nodes.value.filter((n) => nodeKind(n) === "good").length);
const known = computed(() => Math.max(nodes.value.length, cluster.value?.nodes?.length ?? 0));
const tiles = computed(() => {
  const m = current.value;
  const perS = t("unit.perS");
  return [
    { label: t("overview.messagesIn"), value: short(m.received_msg_rate), unit: perS },
    { label: t("overview.messagesOut"), value: short(m.sent_msg_rate), unit: perS },
    { label: t("overview.dropped"), value: short(lost(m).dropped), unit: perS, isBad: (lost(m).dropped ?? 0) > 0 },
    { label: t("overview.connections"), value: short(m.live_connections ?? m.connections), to: "/clients" },
    { label: t("overview.sessions"), value: short(m.cluster_sessions ?? m.connections), to: "/clients" },
    { label: t("overview.subscriptions"), value: short(m.subscriptions), to: "/subscriptions" },
    { label: t("overview.topics"), value: short(m.topics), to: "/topics" },
    { label: t("overview.retained"), value: short(m.retained_msg_count), to: "/retained" },
  ];
});
const columns = computed(() => [
  { key: "node", label: t("node.name"), isCode: true },
  { key: "node_status", label: t("node.status") },
  { key: "version", label: t("node.version") },
  { key: "uptime", label: t("node.uptime"), isNumber: true },
  { key: "connections", label: t("overview.connections"), isNumber: true },
  { key: "load1", label: t("node.load"), isNumber: true },
  { key: "memory_used", label: t("node.memory"), isNumber: true },
]);
</script>

<template>
  <page-head :title="t('nav.overview')">
    <state-tag v-if="nodes.length" :kind="running === known ? 'good' : 'bad'" data-test="nodes-running">
      {{ t("overview.nodesRunning", { n: running, all: known }) }}
    </state-tag>
  </page-head>
  <problem v-if="rates.error.value" :error="rates.error.value" />
  <ul v-if="alarms.length" class="alarm-lines">
    <li v-for="a in alarms" :key="`${a.node} ${a.name}`" :class="{ mild: a.severity === 'notice' }">
      <router-link to="/alarms"><b class="code">{{ a.name }}</b> {{ said(a.message) }} <span class="faint">{{ a.node }}, {{ time(a.activate_at) }}</span></router-link>
    </li>
  </ul>
  <section class="tiles" :aria-label="t('overview.now')">
    <component :is="tile.to ? 'router-link' : 'div'" v-for="tile in tiles" :key="tile.label" :to="tile.to" class="tile" :class="{ bad: tile.isBad }">
      <span class="label">{{ tile.label }}</span>
      <span class="value">{{ tile.value }}<small v-if="tile.unit">{{ tile.unit }}</small></span>
    </component>
  </section>
  <first-steps v-if="steps.isOpen.value" @close="steps.close()" />
  <div class="filters">
    <router-link v-if="marks.length" class="hint" :to="{ path: '/timeline' }">{{ t("timeline.marks") }}</router-link>
    <span class="grow"></span>
    <el-radio-group v-model="windowS" size="small" :aria-label="t('chart.span')" data-test="chart-span" @change="windowSet">
      <el-radio-button v-for="s in WINDOWS_S" :key="s" :value="s">{{ spanOf(s) }}</el-radio-button>
    </el-radio-group>
  </div>
  <div class="charts">
    <live-chart ref="messages" :title="t('overview.messages')" :unit="t('unit.perS')" :window-s="windowS" :marks="marks"
      :lines="[{ label: t('overview.in'), color: '--line-1' }, { label: t('overview.out'), color: '--line-2' }]" />
    <live-chart ref="counts" :title="t('overview.counts')" unit="" :window-s="windowS" :marks="marks"
      :lines="[{ label: t('overview.connections'), color: '--line-1' }, { label: t('overview.subscriptions'), color: '--line-3' }]" />
    <live-chart ref="dropped" :title="t('overview.droppedMessages')" :unit="t('unit.perS')" :window-s="windowS" :marks="marks"
      :lines="[{ label: t('overview.dropped'), color: '--line-4' }, { label: t('overview.unwanted'), color: '--line-2' }]" />
  </div>
  <cluster-map v-if="nodes.length" :nodes="nodes" :cluster="cluster" />
  <section class="card flush">
    <h2>{{ t("nav.nodes") }}</h2>
    <data-table :columns="columns" :rows="nodes" :row-key="(n) => n.node" :caption="t('nav.nodes')" :is-loading="state.isLoading.value"
      :error="state.error.value" :empty="t('node.none')">
      <template #node="{ row }"><router-link :to="`/nodes/${encodeURIComponent(row.node)}`">{{ row.node }}</router-link></template>
      <template #node_status="{ row }">
        <state-tag :kind="nodeState(row).kind">{{ t(nodeState(row).word) }}</state-tag>
      </template>
      <template #uptime="{ row }">{{ duration(row.uptime) }}</template>
      <template #connections="{ row }">{{ short(row.live_connections ?? row.connections) }}</template>
      <template #memory_used="{ row }">{{ size(row.memory_used) }}</template>
    </data-table>
  </section>
</template>
