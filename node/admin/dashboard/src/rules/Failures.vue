<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The last failures of a rule, with their reasons. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import { said } from "../i18n/said";
import { count, time } from "../lib/format";
import { name } from "../lib/names";
import DataTable from "../components/DataTable.vue";
import type { Failure } from "./types";

const props = defineProps<{ failures: Failure[] }>();
const { t } = useI18n();
const columns = computed(() => [
  { key: "at", label: t("why.at") },
  { key: "action", label: t("rule.failedStep"), isCode: true, value: (f: Failure) => f.action ?? "SQL" },
  { key: "reason", label: t("why.reason") },
  { key: "count", label: t("why.count"), isNumber: true },
  { key: "topic", label: t("rule.toTopic"), isCode: true },
  { key: "clientid", label: t("client.id"), isCode: true },
  { key: "node", label: t("node.name"), isCode: true },
]);
</script>

<template>
  <section class="card flush" data-test="failures">
    <h2>{{ t("rule.lastFailures") }}</h2>
    <data-table :columns="columns" :rows="failures" :row-key="(f) => String(props.failures.indexOf(f))" :caption="t('rule.lastFailures')" :is-loading="false" :error="null" empty="">
      <template #at="{ row }">{{ time(row.at) }}</template>
      <template #action="{ row }">{{ row.action ?? "SQL" }}</template>
      <template #reason="{ row }"><span class="bad">{{ said(row.reason) }}</span></template>
      <template #count="{ row }">{{ count(row.count) }}</template>
      <template #topic="{ row }">{{ name(row.topic) }}</template>
      <template #clientid="{ row }">{{ name(row.clientid) }}</template>
    </data-table>
  </section>
</template>
