<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Cluster, Monitor, Node } from "../api/types";
import { activeAlarms } from "../lib/alarms";
import { bytes, bytesOf, count, duration, short, size } from "../lib/format";
import { cpuOf, nodePath, nodeState, partitionsOf } from "../lib/nodes";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import AddNode from "../components/AddNode.vue";
import AlarmList from "../components/AlarmList.vue";
import ClusterDrawing from "../components/ClusterDrawing.vue";
import ClusterMap from "../components/ClusterMap.vue";
import ClusterVerdict from "../components/ClusterVerdict.vue";
import DataTable from "../components/DataTable.vue";
import NodeButtons from "../components/NodeButtons.vue";
import NodeMaintenance from "../components/NodeMaintenance.vue";
import PageHead from "../components/PageHead.vue";
import StateTag from "../components/StateTag.vue";

type Rates = Pick<Monitor, "received_msg_rate" | "sent_msg_rate">;

const { t } = useI18n();
const nodes = shallowRef<(Node & Partial<Rates>)[]>([]);
const cluster = shallowRef<Cluster | null>(null);
async function withRates(node: Node): Promise<Node & Partial<Rates>> {
  const rates = node.reason ? null : await api.monitor(node.node).catch(() => null);
  return { ...node, received_msg_rate: rates?.received_msg_rate, sent_msg_rate: rates?.sent_msg_rate };
}
const poll = usePoll(async () => {
  [nodes.value, cluster.value] = await Promise.all([api.nodes().then((all) => Promise.all(all.map(withRates))), api.cluster().catch(() => null)]);
}, 3000);
const zoneAlarms = computed(() => (activeAlarms.value ?? []).filter((alarm) => alarm.kind.startsWith("zone_")));
const mayMaintain = computed(() => mayAct() && nodes.value.length > 1);
function share(node: Node, which: "led" | "held"): string {
  const partitions = partitionsOf(cluster.value, node);
  return `${partitions[which]} / ${partitions.all}`;
}
const columns = computed(() => [
  { key: "node", label: t("node.name"), isCode: true },
  { key: "node_status", label: t("node.status") },
  { key: "version", label: t("node.version") },
  { key: "uptime", label: t("node.uptime"), isNumber: true },
  { key: "live_connections", label: t("overview.connections"), isNumber: true },
  { key: "cluster_sessions", label: t("overview.sessions"), isNumber: true },
  { key: "received_msg_rate", label: t("node.rateIn"), isNumber: true },
  { key: "sent_msg_rate", label: t("node.rateOut"), isNumber: true },
  ...(cluster.value?.replication ? [
    { key: "leads", label: t("node.leads"), isNumber: true, value: (n: Node) => partitionsOf(cluster.value, n).led },
    { key: "copies", label: t("node.copies"), isNumber: true, value: (n: Node) => partitionsOf(cluster.value, n).held },
  ] : []),
  { key: "cpu_use", label: t("node.cpu"), isNumber: true },
  { key: "memory", label: t("node.memory"), isNumber: true, value: (n: Node) => bytesOf(n.memory_used) },
  { key: "disk_free_bytes", label: t("node.diskFree"), isNumber: true },
]);
</script>

<template>
  <page-head :title="t('nav.nodes')" />
  <add-node />
  <cluster-verdict v-if="nodes.length" :verdict="poll.error.value ? undefined : cluster?.verdict">
    <cluster-drawing v-slot="{ node }" :nodes="nodes" :cluster="cluster" :class="{ 'is-old': poll.error.value }">
      <node-buttons v-if="mayMaintain" :node="node" :nodes="nodes" @changed="poll.now" />
    </cluster-drawing>
  </cluster-verdict>
  <section v-if="zoneAlarms.length" class="card flush" :aria-label="t('nav.alarms')"><alarm-list :alarms="zoneAlarms" /></section>
  <node-maintenance v-if="mayMaintain" @changed="poll.now" />
  <section class="card flush">
    <data-table :columns="columns" :rows="nodes" :row-key="(n) => n.node" :caption="t('nav.nodes')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('node.none')">
      <template #node="{ row }"><router-link class="one-line" :to="nodePath(row.node)">{{ row.node }}</router-link></template>
      <template #node_status="{ row }">
        <state-tag :kind="nodeState(row).kind">{{ t(nodeState(row).word) }}</state-tag>
      </template>
      <template #uptime="{ row }">{{ duration(row.uptime) }}</template>
      <template #live_connections="{ row }">{{ count(row.live_connections ?? row.connections) }}</template>
      <template #cluster_sessions="{ row }">{{ count(row.cluster_sessions ?? row.connections) }}</template>
      <template #received_msg_rate="{ row }">{{ short(row.received_msg_rate) }}</template>
      <template #sent_msg_rate="{ row }">{{ short(row.sent_msg_rate) }}</template>
      <template #leads="{ row }">{{ share(row, "led") }}</template>
      <template #copies="{ row }">{{ share(row, "held") }}</template>
      <template #cpu_use="{ row }">{{ cpuOf(row) }}</template>
      <template #memory="{ row }">{{ size(row.memory_used) }}</template>
      <template #disk_free_bytes="{ row }">{{ bytes(row.disk_free_bytes) }}</template>
    </data-table>
  </section>
  <cluster-map v-if="nodes.length > 1" :nodes="nodes" :cluster="cluster" />
</template>
