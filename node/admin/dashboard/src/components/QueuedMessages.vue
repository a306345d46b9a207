<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The first messages of a client's queue, or of a backlog. length: how many there are in all. The slot goes beside the title,
     and the slot `actions` into each row. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import type { QueuedMessage } from "../api/types";
import { NONE, count, time } from "../lib/format";
import { reasonOf } from "../lib/groups";
import { name, plain } from "../lib/names";
import { previewOf } from "../lib/payload";
import { usePoll } from "../lib/poll";
import DataTable from "./DataTable.vue";

const props = defineProps<{ title: string; fetch: () => Promise<QueuedMessage[]>; length: number; of?: "jobs" | "deadLetters" }>();
const { t } = useI18n();
const rows = shallowRef<(QueuedMessage & { n: number })[]>([]);
const poll = usePoll(async () => {
  rows.value = (await props.fetch()).map((m, i) => ({ ...m, n: i + 1 }));
}, 5000);
const columns = computed(() => [
  props.of === "deadLetters" ? { key: "failed_at", label: t("group.failedAt") } : { key: "publish_at", label: t("retained.at") },
  { key: "topic", label: t("retained.topic"), isCode: true },
  ...(props.of === "deadLetters"
    ? [{ key: "reason", label: t("group.reason") }, { key: "worker", label: t("group.worker"), isCode: true }]
    : [{ key: "qos", label: "QoS", isNumber: true }, { key: "inflight", label: t("client.inflight") }]),
  ...(props.of ? [{ key: "attempts", label: t("group.attempts"), isNumber: true }] : []),
  { key: "payload", label: t("retained.payload"), isCode: true, sort: false as const },
]);
defineExpose({ refresh: poll.now });
</script>

<template>
  <section class="card flush" :data-test="of === 'deadLetters' ? 'dead-letters' : 'queue'">
    <h2>{{ title }}<span class="aside">{{ rows.length && rows.length < length ? t("client.waitingOf", { n: count(rows.length), all: count(length) }) : count(Math.max(length, rows.length)) }}</span><slot /></h2>
    <div class="bounded queued">
      <data-table :columns="columns" :rows="rows" :row-key="(m) => String(m.n)" :caption="title" :is-loading="poll.isLoading.value"
        :error="poll.error.value" :empty="t('client.waitingOnDisk')">
        <template #publish_at="{ row }">{{ time(row.publish_at) }}</template>
        <template #inflight="{ row }">{{ t(row.inflight ? "yes" : "no") }}</template>
        <template #reason="{ row }">{{ reasonOf(row.reason) }}</template>
        <template #failed_at="{ row }">{{ time(row.failed_at) }}</template>
        <template #worker="{ row }"><router-link v-if="row.worker" :to="`/clients/${encodeURIComponent(row.worker)}`">{{ name(row.worker) }}</router-link><template v-else>{{ NONE }}</template></template>
        <template #attempts="{ row }">{{ count(row.attempts) }}</template>
        <template v-if="$slots.actions" #actions="{ row }"><slot name="actions" :row="row" /></template>
        <template #payload="{ row }"><span class="two-lines">{{ plain(previewOf(row)) || t("payload.empty") }}</span></template>
      </data-table>
    </div>
  </section>
</template>
