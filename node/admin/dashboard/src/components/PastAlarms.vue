<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The alarms that have ended, as each node has recorded them. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { said } from "../i18n/said";
import { act, isSure } from "../lib/act";
import { alarmRowOf } from "../lib/alarmRows";
import { LEVEL_KINDS, alarmTitle } from "../lib/alarms";
import { duration, time } from "../lib/format";
import { useList } from "../lib/list";
import { name } from "../lib/names";
import { mayAct } from "../lib/session";
import DataTable from "./DataTable.vue";
import Pager from "./Pager.vue";
import StateTag from "./StateTag.vue";

const { t } = useI18n();
const list = useList((query) => api.alarms({ ...query, activated: false }), {}, 5000, { firstOrder: { sort: "deactivate_at", order: "desc" } });
const columns = computed(() => [
  { key: "name", label: t("alarm.name") },
  { key: "severity", label: t("alarm.severity") },
  { key: "node", label: t("node.name"), isCode: true },
  { key: "activate_at", label: t("alarm.since") },
  { key: "deactivate_at", label: t("alarm.until") },
  { key: "duration", label: t("alarm.lasts"), isNumber: true },
]);
async function clear(): Promise<void> {
  if (!(await isSure(t("alarm.clear"), t("alarm.clearSure"), t("alarm.clear")))) return;
  await act(t("alarm.cleared"), api.alarmsClear);
  await list.now();
}
</script>

<template>
  <section class="card flush" data-test="past-alarms">
    <h2>{{ t("alarm.past") }}</h2>
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(a) => `${a.node} ${a.name} ${a.activate_at}`" :caption="t('alarm.past')"
      :is-loading="list.isLoading.value" :error="list.error.value" :empty="t('alarm.nonePast')">
      <template #tools><el-button v-if="mayAct()" size="small" @click="clear">{{ t("alarm.clear") }}</el-button></template>
      <template #name="{ row }"><div><span :title="name(row.name)">{{ alarmTitle(row.name) }}</span><p class="faint">{{ said(row.message) }}</p></div></template>
      <template #severity="{ row }"><state-tag :kind="LEVEL_KINDS[alarmRowOf(row).level]">{{ t(`alarm.levels.${alarmRowOf(row).level}`) }}</state-tag></template>
      <template #node="{ row }"><span class="one-line">{{ row.node }}</span></template>
      <template #activate_at="{ row }"><span class="one-line">{{ time(row.activate_at) }}</span></template>
      <template #deactivate_at="{ row }"><span class="one-line">{{ time(row.deactivate_at) }}</span></template>
      <template #duration="{ row }">{{ duration(row.duration) }}</template>
    </data-table>
    <pager :list="list" />
  </section>
</template>
