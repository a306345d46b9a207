<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The configuration that is in force, one line a key, by its full name. -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { api } from "../api/broker";
import type { Setting } from "../api/types";
import { usePoll } from "../lib/poll";
import DataTable from "../components/DataTable.vue";

const { t } = useI18n();
const lines = shallowRef<Setting[]>([]);
const search = ref(String(useRoute().query.search ?? ""));
const isOwn = ref(false);

const poll = usePoll(async () => {
  lines.value = await api.configuration();
}, 0);
const shown = computed(() =>
  lines.value.filter((l) => (!isOwn.value || l.from !== "default") && `${l.key} ${l.value} ${l.from}`.toLowerCase().includes(search.value.trim().toLowerCase())));
const columns = computed(() => [
  { key: "key", label: t("key.name"), isCode: true },
  { key: "value", label: t("settings.value"), isCode: true, isWhole: true },
  { key: "from", label: t("settings.from"), isCode: true },
]);
</script>

<template>
  <p class="hint lead">{{ t("settings.configurationHint") }}</p>
  <form class="filters" role="search" @submit.prevent>
    <el-input v-model="search" :placeholder="t('settings.keySearch')" :aria-label="t('settings.keySearch')" clearable />
    <el-checkbox v-model="isOwn">{{ t("settings.own") }}</el-checkbox>
  </form>
  <section class="card flush">
    <data-table :columns="columns" :rows="shown" :row-key="(l) => l.key" :caption="t('settings.configuration')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('list.noMatch')">
      <template #value="{ row }">{{ row.value || '""' }}</template>
      <template #from="{ row }"><span :class="{ faint: row.from === 'default' }">{{ row.from === "default" ? t("settings.default") : row.from }}</span></template>
    </data-table>
  </section>
</template>
