<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { SlowSettings } from "../api/types";
import { act, isSure } from "../lib/act";
import { count, time } from "../lib/format";
import { useList } from "../lib/list";
import { name } from "../lib/names";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";
import SettingForm from "../sections/SettingForm.vue";

const { t } = useI18n();
const settings = shallowRef<SlowSettings | null>(null);
const settingsLoad = () => api.slowSettings().then((s) => (settings.value = s)).catch(() => undefined);
void settingsLoad();
const list = useList(api.slow, {}, 5000);
const columns = computed(() => [
  { key: "timespan", label: t("slow.timespan"), isNumber: true },
  { key: "clientid", label: t("client.id"), isCode: true },
  { key: "topic", label: t("slow.topic"), isCode: true },
  { key: "node", label: t("node.name"), isCode: true },
  { key: "last_update_time", label: t("slow.last") },
]);
const took = (ms: number) => `${count(ms)} ms`;

async function clear() {
  if (!(await isSure(t("slow.clear"), t("slow.clearSure"), t("slow.clear")))) return;
  await act(t("slow.cleared"), api.slowClear);
  await list.now();
}
</script>

<template>
  <page-head :title="t('nav.slow')" />
  <p v-if="settings?.enable" class="hint lead">{{ t("slow.about", { threshold: took(settings.threshold ?? 0) }) }}</p>
  <p v-else-if="settings" class="problem warn" role="status" data-test="off-note">{{ t("slow.off") }}</p>
  <div v-if="mayAct() && list.rows.value.length" class="filters">
    <span class="grow"></span>
    <el-button data-test="slow-clear" @click="clear">{{ t("slow.clear") }}</el-button>
  </div>
  <section v-if="!settings || settings.enable || list.rows.value.length" class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(s) => `${s.node} ${s.clientid} ${s.topic}`" :caption="t('nav.slow')"
      :is-loading="list.isLoading.value" :error="list.error.value" :empty="t('slow.none')">
      <template #timespan="{ row }">{{ took(row.timespan) }}</template>
      <template #clientid="{ row }"><router-link :to="`/clients/${encodeURIComponent(row.clientid)}`">{{ name(row.clientid) }}</router-link></template>
      <template #last_update_time="{ row }">{{ time(row.last_update_time) }}</template>
    </data-table>
    <pager :list="list" />
  </section>
  <setting-form :cards="['slow']" @changed="settingsLoad" />
</template>
