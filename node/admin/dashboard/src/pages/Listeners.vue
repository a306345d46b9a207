<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Listener } from "../api/types";
import { act, isSure } from "../lib/act";
import { count } from "../lib/format";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import StateTag from "../components/StateTag.vue";

const { t, te } = useI18n();
const listeners = shallowRef<Listener[]>([]);
const poll = usePoll(async () => {
  listeners.value = await api.listeners();
}, 5000);
const columns = computed(() => [
  { key: "id", label: t("listener.id"), isCode: true },
  { key: "type", label: t("listener.type") },
  { key: "bind", label: t("listener.bind"), isCode: true },
  { key: "running", label: t("cluster.state"), value: isRunning },
  { key: "certificate", label: t("listener.certificate"), value: daysLeft },
  { key: "current", label: t("overview.connections"), isNumber: true, value: (l: Listener) => l.status?.current_connections },
  { key: "max", label: t("listener.most"), isNumber: true, value: (l: Listener) => l.status?.max_connections },
]);
const isRunning = (l: Listener) => l.status?.running ?? l.node_status?.some((n) => n.status?.running) ?? l.enable ?? false;
const runsOn = (l: Listener) => (l.node_status?.length ?? 0) > 1 && isRunning(l)
  ? t("listener.onNodes", { n: l.node_status!.filter((n) => n.status?.running).length, all: l.node_status!.length }) : "";
const DAY_MS = 24 * 60 * 60 * 1000;
const FEW_DAYS = 14;
const daysLeft = (l: Listener) => (l.certificate_until ? Math.floor((Date.parse(l.certificate_until) - Date.now()) / DAY_MS) : null);
const most = (n: number | string | undefined) => (n === "infinity" ? "∞" : typeof n === "number" ? count(n) : "–");

async function change(l: Listener, verb: "start" | "stop" | "restart") {
  if (verb !== "start" && !(await isSure(t(`listener.${verb}`), t(`listener.${verb}Sure`, { id: l.id }), t(`listener.${verb}`)))) return;
  await act(t(`listener.${verb}Done`, { id: l.id }), () => api.listenerAct(l.id, verb));
  await poll.now();
}
</script>

<template>
  <page-head :title="t('nav.listeners')" />
  <section class="card flush">
    <data-table :columns="columns" :rows="listeners" :row-key="(l) => l.id" :caption="t('nav.listeners')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('listener.none')">
      <template #type="{ row }">{{ te(`listener.types.${row.type}`) ? t(`listener.types.${row.type}`) : row.type }}</template>
      <template #running="{ row }">
        <state-tag :kind="isRunning(row) ? 'good' : 'none'">{{ t(isRunning(row) ? "listener.running" : "listener.stopped") }} {{ runsOn(row) }}</state-tag>
      </template>
      <template #certificate="{ row }">
        <state-tag v-if="daysLeft(row) !== null" :kind="daysLeft(row)! < FEW_DAYS ? 'bad' : 'good'">{{ t("listener.daysLeft", { n: daysLeft(row) }) }}</state-tag>
      </template>
      <template #current="{ row }">{{ count(row.status?.current_connections) }}</template>
      <template #max="{ row }">{{ most(row.status?.max_connections) }}</template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button v-if="isRunning(row)" size="small" @click="change(row, 'restart')">{{ t("listener.restart") }}</el-button>
        <el-button size="small" data-test="toggle" @click="change(row, isRunning(row) ? 'stop' : 'start')">
          {{ t(isRunning(row) ? "listener.stop" : "listener.start") }}
        </el-button>
      </template>
    </data-table>
  </section>
</template>
