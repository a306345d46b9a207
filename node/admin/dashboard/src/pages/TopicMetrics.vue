<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { TopicMetric } from "../api/types";
import { act, isSure } from "../lib/act";
import { NONE, count, short, time } from "../lib/format";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";

const { t } = useI18n();
const rows = shallowRef<TopicMetric[]>([]);
const topic = ref("");
// What was counted at the time before: rates are the difference.
let before = new Map<string, { at: number; received: number; sent: number }>();
const rates = shallowRef(new Map<string, { received: number; sent: number }>());
const received = (m: TopicMetric) => m.metrics["messages.in.count"] ?? 0;
const sent = (m: TopicMetric) => m.metrics["messages.out.count"] ?? 0;

function ratesTake(all: TopicMetric[], at: number) {
  const next = new Map<string, { received: number; sent: number }>();
  for (const m of all) {
    const was = before.get(m.topic);
    if (!was || at <= was.at || received(m) < was.received || sent(m) < was.sent) continue;
    const seconds = (at - was.at) / 1000;
    next.set(m.topic, { received: (received(m) - was.received) / seconds, sent: (sent(m) - was.sent) / seconds });
  }
  rates.value = next;
  before = new Map(all.map((m) => [m.topic, { at, received: received(m), sent: sent(m) }]));
}
const poll = usePoll(async () => {
  const all = await api.topicMetrics();
  ratesTake(all, performance.now());
  rows.value = all;
}, 3000);
const columns = computed(() => [
  { key: "topic", label: t("metric.topic"), isCode: true },
  { key: "inRate", label: t("metric.inRate"), isNumber: true, value: (m: TopicMetric) => rates.value.get(m.topic)?.received },
  { key: "outRate", label: t("metric.outRate"), isNumber: true, value: (m: TopicMetric) => rates.value.get(m.topic)?.sent },
  { key: "in", label: t("metric.in"), isNumber: true, value: received },
  { key: "out", label: t("metric.out"), isNumber: true, value: sent },
  { key: "dropped", label: t("metric.dropped"), isNumber: true, value: (m: TopicMetric) => m.metrics["messages.dropped.count"] },
  { key: "create_time", label: t("metric.since") },
]);
const rate = (n: number | undefined) => (n === undefined ? NONE : short(n));

async function add() {
  if (!topic.value) return;
  if (await act(t("metric.added", { topic: topic.value }), () => api.topicMetricAdd(topic.value))) topic.value = "";
  await poll.now();
}
async function reset(m: TopicMetric) {
  await act(t("metric.resetDone", { topic: m.topic }), () => api.topicMetricReset(m.topic));
  await poll.now();
}
async function remove(m: TopicMetric) {
  if (!(await isSure(t("metric.remove"), t("metric.removeSure", { topic: m.topic }), t("metric.remove")))) return;
  await act(t("metric.removed", { topic: m.topic }), () => api.topicMetricDelete(m.topic));
  await poll.now();
}
</script>

<template>
  <page-head :title="t('nav.topicMetrics')" />
  <p class="hint lead">{{ t("metric.about") }}</p>
  <form v-if="mayAct()" class="filters" @submit.prevent="add">
    <el-input v-model="topic" :placeholder="t('metric.topic')" :aria-label="t('metric.topic')" spellcheck="false" autocapitalize="none" data-test="metric-topic" />
    <el-button native-type="submit" :disabled="!topic" data-test="metric-add">{{ t("metric.add") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :columns="columns" :rows="rows" :row-key="(m) => m.topic" :caption="t('nav.topicMetrics')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('metric.none')">
      <template #inRate="{ row }">{{ rate(rates.get(row.topic)?.received) }}</template>
      <template #outRate="{ row }">{{ rate(rates.get(row.topic)?.sent) }}</template>
      <template #in="{ row }">{{ count(received(row)) }}</template>
      <template #out="{ row }">{{ count(sent(row)) }}</template>
      <template #dropped="{ row }">{{ count(row.metrics["messages.dropped.count"]) }}</template>
      <template #create_time="{ row }">{{ time(row.create_time) }}</template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" data-test="reset" @click="reset(row)">{{ t("metric.reset") }}</el-button>
        <el-button size="small" data-test="delete" @click="remove(row)">{{ t("metric.remove") }}</el-button>
      </template>
    </data-table>
  </section>
</template>
