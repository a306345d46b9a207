<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Delayed } from "../api/types";
import { act, isSure } from "../lib/act";
import { bytes, duration, time } from "../lib/format";
import { useList } from "../lib/list";
import { name, plainLines } from "../lib/names";
import { fromBase64, shownPayload, type Shown } from "../lib/payload";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";

const { t } = useI18n();
const filter = reactive({ search: "" });
const list = useList(api.delayed, filter, 5000);
const open = shallowRef<{ message: Delayed; shown: Shown } | null>(null);
const columns = computed(() => [
  { key: "topic", label: t("delayed.topic"), isCode: true },
  { key: "delayed_remaining", label: t("delayed.in"), isNumber: true, sort: "expected_at" },
  { key: "expected_at", label: t("delayed.at") },
  { key: "qos", label: "QoS", isNumber: true },
  { key: "retain", label: t("delayed.retain") },
  { key: "payload_size", label: t("delayed.size"), isNumber: true },
  { key: "node", label: t("node.name"), isCode: true },
]);

async function view(m: Delayed) {
  await act("", async () => {
    const message = await api.delayedGet(m.node, m.msgid);
    open.value = { message, shown: shownPayload(fromBase64(message.payload ?? "")) };
  });
}
async function remove(m: Delayed) {
  if (!(await isSure(t("retained.delete"), t("delayed.deleteSure", { topic: m.topic }), t("retained.delete")))) return;
  if (await act(t("delayed.deleted", { topic: m.topic }), () => api.delayedDelete(m.node, m.msgid))) open.value = null;
  await list.now();
}
</script>

<template>
  <page-head :title="t('nav.delayed')" />
  <p class="hint lead">{{ t("delayed.about") }}</p>
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" class="wide" :placeholder="t('retained.has')" :aria-label="t('retained.has')" clearable data-test="search" @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(m) => `${m.node} ${m.msgid}`" :caption="t('nav.delayed')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="list.isFiltered.value ? t('list.noMatch') : t('delayed.none')" :empty-hint="list.isFiltered.value ? '' : t('delayed.noneHint')">
      <template #delayed_remaining="{ row }">{{ duration((row.delayed_remaining ?? 0) * 1000) }}</template>
      <template #expected_at="{ row }">{{ time(row.expected_at) }}</template>
      <template #retain="{ row }">{{ t(row.retain ? "yes" : "no") }}</template>
      <template #payload_size="{ row }">{{ bytes(row.payload_size) }}</template>
      <template #actions="{ row }">
        <el-button size="small" data-test="view" @click="view(row)">{{ t("retained.view") }}</el-button>
        <el-button v-if="mayAct()" size="small" data-test="delete" @click="remove(row)">{{ t("retained.delete") }}</el-button>
      </template>
    </data-table>
    <pager :list="list" />
  </section>
  <el-dialog v-if="open" model-value :title="t('retained.payload')" width="min(680px, 94vw)" @close="open = null">
    <p class="code strong">{{ name(open.message.topic) }}</p>
    <p class="hint">QoS {{ open.message.qos ?? 0 }}, {{ bytes(open.shown.bytes) }}, {{ t(`payload.${open.shown.form}`) }}, {{ time(open.message.expected_at) }}</p>
    <pre class="payload" tabindex="0">{{ plainLines(open.shown.text) || t("payload.empty") }}</pre>
  </el-dialog>
</template>
