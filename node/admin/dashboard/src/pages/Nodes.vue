<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Cluster, Monitor, Node } from "../api/types";
import { bytesOf, count, duration, short, size } from "../lib/format";
import { nodeState } from "../lib/nodes";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import AddNode from "../components/AddNode.vue";
import ClusterMap from "../components/ClusterMap.vue";
import DataTable from "../components/DataTable.vue";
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
}, 5000);
const replication = computed(() => cluster.value?.replication);
const partitions = computed(() => replication.value?.partitions ?? []);
const share = (n: number): string => `${n} / ${partitions.value.length}`;
const kinds = { safe: "good", degraded: "warn", waiting: "warn", upgrading: "warn", unavailable: "bad", lost: "bad" } as const;
const leads = (n: Node) => partitions.value.filter((p) => p.leader === n.node).length;
const copies = (n: Node) => partitions.value.filter((p) => p.copies.includes(n.node)).length;
const columns = computed(() => [
  { key: "node", label: t("node.name"), isCode: true },
  { key: "node_status", label: t("node.status") },
  { key: "version", label: t("node.version") },
  { key: "uptime", label: t("node.uptime"), isNumber: true },
  { key: "live_connections", label: t("overview.connections"), isNumber: true },
  { key: "cluster_sessions", label: t("overview.sessions"), isNumber: true },
  { key: "received_msg_rate", label: t("node.rateIn"), isNumber: true },
  { key: "sent_msg_rate", label: t("node.rateOut"), isNumber: true },
  ...(replication.value ? [
    { key: "leads", label: t("node.leads"), isNumber: true, value: leads },
    { key: "copies", label: t("node.copies"), isNumber: true, value: copies },
  ] : []),
  { key: "loads", label: t("node.loads"), isNumber: true, value: (n: Node) => n.load1 },
  { key: "memory", label: t("node.memory"), isNumber: true, value: (n: Node) => bytesOf(n.memory_used) },
  { key: "max_fds", label: t("node.fds"), isNumber: true },
]);
const loads = (n: Node) => [n.load1, n.load5, n.load15].map((l) => l ?? "–").join(" / ");
</script>

<template>
  <page-head :title="t('nav.nodes')" />
  <add-node />
  <cluster-map v-if="nodes.length" :nodes="nodes" :cluster="cluster" />
  <section v-if="replication" class="card" data-test="replication">
    <state-tag :kind="kinds[replication.state]">{{ t(`node.replication.${replication.state}`) }}</state-tag>
  </section>
  <section class="card flush">
    <data-table :columns="columns" :rows="nodes" :row-key="(n) => n.node" :caption="t('nav.nodes')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('node.none')">
      <template #node="{ row }"><router-link class="one-line" :to="`/nodes/${encodeURIComponent(row.node)}`">{{ row.node }}</router-link></template>
      <template #node_status="{ row }">
        <state-tag :kind="nodeState(row).kind">{{ t(nodeState(row).word) }}</state-tag>
      </template>
      <template #uptime="{ row }">{{ duration(row.uptime) }}</template>
      <template #live_connections="{ row }">{{ count(row.live_connections ?? row.connections) }}</template>
      <template #cluster_sessions="{ row }">{{ count(row.cluster_sessions ?? row.connections) }}</template>
      <template #received_msg_rate="{ row }">{{ short(row.received_msg_rate) }}</template>
      <template #sent_msg_rate="{ row }">{{ short(row.sent_msg_rate) }}</template>
      <template #leads="{ row }">{{ share(leads(row)) }}</template>
      <template #copies="{ row }">{{ share(copies(row)) }}</template>
      <template #loads="{ row }"><span class="may-wrap">{{ loads(row) }}</span></template>
      <template #memory="{ row }"><span class="may-wrap"><span class="one-line">{{ size(row.memory_used) }} /</span> <span class="one-line">{{ size(row.memory_total) }}</span></span></template>
      <template #max_fds="{ row }">{{ count(row.max_fds) }}</template>
    </data-table>
  </section>
  <node-maintenance v-if="mayAct() && nodes.length > 1" :nodes="nodes" @changed="poll.now" />
</template>
