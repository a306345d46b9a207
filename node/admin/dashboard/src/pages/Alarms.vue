<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Alarm } from "../api/types";
import { act, isSure } from "../lib/act";
import { dateOf, duration, time } from "../lib/format";
import { groupPath } from "../lib/groups";
import { useList } from "../lib/list";
import { name } from "../lib/names";
import { said } from "../i18n/said";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";

const { t } = useI18n();
const filter = reactive({ activated: "true" });
const list = useList(api.alarms, filter, 5000);
const part = computed(() => (filter.activated === "true" ? "active" : "past"));
const columns = computed(() => [
  { key: "name", label: t("alarm.name"), isCode: true },
  { key: "message", label: t("alarm.message") },
  { key: "node", label: t("node.name"), isCode: true },
  { key: "activate_at", label: t("alarm.since") },
  ...(part.value === "past" ? [{ key: "deactivate_at", label: t("alarm.until") }] : []),
  { key: "duration", label: t("alarm.lasts"), isNumber: true },
]);
const lasts = (a: Alarm) => {
  const from = dateOf(a.activate_at);
  const until = part.value === "active" ? new Date() : dateOf(a.deactivate_at);
  return duration(from && until ? Math.max(0, until.getTime() - from.getTime()) : a.duration);
};
const groupOf = (a: Alarm) => /^backlog_(?:full|old)\/(.+)$/s.exec(a.name)?.[1];
async function clear() {
  if (!(await isSure(t("alarm.clear"), t("alarm.clearSure"), t("alarm.clear")))) return;
  await act(t("alarm.cleared"), api.alarmsClear);
  await list.now();
}
</script>

<template>
  <page-head :title="t('nav.alarms')" />
  <div class="filters">
    <el-radio-group v-model="filter.activated" :aria-label="t('nav.alarms')" @change="list.go(1)">
      <el-radio-button value="true">{{ t("alarm.active") }}</el-radio-button>
      <el-radio-button value="false">{{ t("alarm.past") }}</el-radio-button>
    </el-radio-group>
    <span class="grow"></span>
    <el-button v-if="mayAct() && part === 'past' && list.rows.value.length" @click="clear">{{ t("alarm.clear") }}</el-button>
  </div>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(a) => `${a.node} ${a.name} ${a.activate_at}`" :caption="t('nav.alarms')"
      :is-loading="list.isLoading.value" :error="list.error.value" :empty="t(part === 'active' ? 'alarm.none' : 'alarm.nonePast')">
      <template #name="{ row }"><router-link v-if="groupOf(row)" :to="groupPath(groupOf(row)!)">{{ name(row.name) }}</router-link><template v-else>{{ name(row.name) }}</template></template>
      <template #message="{ row }">{{ said(row.message) }}</template>
      <template #activate_at="{ row }">{{ time(row.activate_at) }}</template>
      <template #deactivate_at="{ row }">{{ time(row.deactivate_at) }}</template>
      <template #duration="{ row }">{{ lasts(row) }}</template>
    </data-table>
    <pager :list="list" />
  </section>
</template>
