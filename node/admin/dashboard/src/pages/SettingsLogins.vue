<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The people who are logged in, by password or by single sign-on. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { DashboardLogin } from "../api/types_admin";
import { act, isSure } from "../lib/act";
import { time } from "../lib/format";
import { usePoll } from "../lib/poll";
import DataTable from "../components/DataTable.vue";

const { t } = useI18n();
const rows = shallowRef<DashboardLogin[]>([]);
const poll = usePoll(async () => {
  rows.value = await api.dashboardLogins();
}, 5000);
const columns = computed(() => [
  { key: "username", label: t("user.name"), isCode: true },
  { key: "display_name", label: t("loggedIn.person"), value: (row: DashboardLogin) => row.display_name ?? "" },
  { key: "method", label: t("loggedIn.method") },
  { key: "role", label: t("user.role"), value: (row: DashboardLogin) => row.role ?? "" },
  { key: "logins", label: t("loggedIn.count"), isNumber: true },
  { key: "last_used_at", label: t("loggedIn.used") },
]);

async function end(row: DashboardLogin) {
  const name = row.display_name ?? row.username;
  if (!(await isSure(t("loggedIn.end"), t("loggedIn.endSure", { name }), t("loggedIn.end")))) return;
  await act(t("loggedIn.ended", { name }), () => api.dashboardLoginsEnd(row.username));
  await poll.now();
}
</script>

<template>
  <section class="card flush" data-test="logged-in">
    <h2>{{ t("loggedIn.title") }}</h2>
    <data-table :columns="columns" :rows="rows" :row-key="(r) => r.username" :caption="t('loggedIn.title')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('loggedIn.none')">
      <template #method="{ row }">{{ t(`loggedIn.methods.${row.method}`) }}</template>
      <template #role="{ row }">{{ row.role ? t(`user.${row.role}`) : "–" }}</template>
      <template #last_used_at="{ row }">{{ time(row.last_used_at) }}</template>
      <template #actions="{ row }"><el-button size="small" @click="end(row)">{{ t("loggedIn.end") }}</el-button></template>
    </data-table>
  </section>
</template>
