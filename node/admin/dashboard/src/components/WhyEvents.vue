<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- What the journals have recorded, the latest first. ofClient: only the client's own events, without its id. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import type { WhyEvent } from "../api/types";
import { said } from "../i18n/said";
import { time } from "../lib/format";
import { plain } from "../lib/names";
import DataTable from "./DataTable.vue";

const props = defineProps<{ events: WhyEvent[]; ofClient?: boolean }>();
const { t, te } = useI18n();
const eventName = (e: WhyEvent) => (te(`why.event.${e.event}`) ? t(`why.event.${e.event}`) : e.event);
const columns = computed(() => [
  { key: "at", label: t("why.at") },
  { key: "event", label: t("why.what") },
  ...(props.ofClient ? [] : [{ key: "clientid", label: t("client.id"), isCode: true }]),
  { key: "topic", label: t("why.topicOrFilter"), isCode: true },
  { key: "count", label: t("why.count"), isNumber: true },
  { key: "text", label: t("why.reason") },
  { key: "node", label: t("node.name"), isCode: true },
]);
const isOfLink = (e: WhyEvent) => ["link_down", "link_up", "node_given_up"].includes(e.event);
const newestFirst = computed(() => props.events.filter((e) => e.event !== "tunnel_opened" && (!props.ofClient || !isOfLink(e))).reverse());
// Two events may be alike in all that is shown.
const keys = computed(() => new Map(newestFirst.value.map((e, i, all) => [e, `${e.at} ${e.node} ${e.event} ${all.length - i}`])));
const reason = (e: WhyEvent) => {
  const nodes = e.nodes?.join(", ") ?? "", text = said(e.text ?? "");
  if (isOfLink(e)) return [nodes, text].filter(Boolean).join(": ");
  return nodes ? t("why.forwarded", { nodes }) : e.address ? `${text} (${e.address})` : text;
};
</script>

<template>
  <section class="card flush" data-test="why-events">
    <h2>{{ t("why.journal") }}</h2>
    <data-table :columns="columns" :rows="newestFirst" :row-key="(e) => keys.get(e) ?? ''" :caption="t('why.journal')" :empty="t('why.none')">
      <template #at="{ row }">{{ time(row.at) }}</template>
      <template #event="{ row }">{{ eventName(row) }}</template>
      <template #text="{ row }">{{ plain(reason(row)) }}</template>
    </data-table>
  </section>
</template>
