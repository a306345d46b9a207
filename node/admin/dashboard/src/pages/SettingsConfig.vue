<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The configuration that is in force, one line a key, by its full name; above it, where nodes differ. -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { api } from "../api/broker";
import type { ConfigDifference, ConfigKey, SettingStatus } from "../api/types";
import { said } from "../i18n/said";
import { act } from "../lib/act";
import { reloadErrorsOf } from "../lib/nodes";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import SettingDialog from "../components/SettingDialog.vue";
import { hasWords, labelOf, searchText } from "../sections/subjects";

const { t } = useI18n();
const lines = shallowRef<ConfigKey[]>([]);
const exceptions = shallowRef<SettingStatus[]>([]);
const differences = shallowRef<ConfigDifference[]>([]);
const reloadErrors = ref<string[]>([]);
const opened = shallowRef<ConfigKey | null>(null);
const search = ref(String(useRoute().query.search ?? ""));
const isOwn = ref(false);

const poll = usePoll(async () => {
  lines.value = await api.configKeys();
  const [statuses, found] = await Promise.all([api.settingStatuses(), api.configDifferences()]);
  exceptions.value = statuses.filter((row) => row.status !== "in_force");
  differences.value = found;
}, 0);
const shown = computed(() =>
  lines.value.filter((l) => (!isOwn.value || l.from !== "default") && hasWords(`${searchText(l)} ${l.value} ${l.from}`, search.value)));
const columns = computed(() => [
  { key: "key", label: t("key.name"), isCode: true },
  { key: "value", label: t("settings.value"), isCode: true, isWhole: true },
  { key: "from", label: t("settings.from"), isCode: true },
]);
const origin = (from: string) => (["default", "cluster", "kept"].includes(from) ? t(`settings.${from}`) : from);

async function changed() {
  opened.value = null;
  await poll.now();
}
async function reloadAll() {
  await act(() => (reloadErrors.value.length ? "" : t("settings.reloaded")), async () => (reloadErrors.value = await reloadErrorsOf()));
  await poll.now();
}
</script>

<template>
  <p class="hint lead">{{ t("settings.configurationHint") }}</p>
  <p v-for="text in reloadErrors" :key="text" class="problem" role="alert">{{ text }}</p>
  <div v-if="exceptions.length || differences.length" class="problem warn" role="status" data-test="drift">
    <p v-for="row in exceptions" :key="`${row.key} ${row.node}`">
      {{ t(row.status === "overridden" ? "settings.overridden" : "settings.notInForce", { key: row.key, node: row.node, why: said(row.reason) }) }}
    </p>
    <p v-for="row in differences" :key="row.key">
      {{ t("settings.differs", { key: row.key, nodes: row.groups.map((g) => `${g.nodes.join(", ")} (${said(g.value) || '""'})`).join("; ") }) }}
    </p>
  </div>
  <form class="filters" role="search" @submit.prevent>
    <el-input v-model="search" class="wide" :placeholder="t('settings.keySearch')" :aria-label="t('settings.keySearch')" clearable />
    <el-checkbox v-model="isOwn">{{ t("settings.own") }}</el-checkbox>
    <el-button v-if="mayAct()" data-test="reload-all" @click="reloadAll">{{ t("settings.reloadAll") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :columns="columns" :rows="shown" :row-key="(l) => l.key" :caption="t('settings.configuration')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('list.noMatch')">
      <template #key="{ row }"><div>{{ row.key }}<div class="hint key-label">{{ labelOf(row.key) }}</div></div></template>
      <template #value="{ row }">{{ row.value || '""' }}</template>
      <template #from="{ row }"><span :class="{ faint: row.from === 'default' }">{{ origin(row.from) }}</span></template>
      <template #actions="{ row }">
        <el-button size="small" @click="opened = row">{{ t(mayAct() && !row.read_only ? "act.change" : "settings.help") }}</el-button>
      </template>
    </data-table>
  </section>
  <setting-dialog v-if="opened" :setting="opened" @changed="changed" @close="opened = null" />
</template>
