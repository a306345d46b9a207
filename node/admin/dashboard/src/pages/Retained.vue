<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { Retained } from "../api/types";
import { act, isSure, isSureOf } from "../lib/act";
import { bytes, time } from "../lib/format";
import { retainedHit } from "../lib/hits";
import { useList } from "../lib/list";
import { name, plainLines } from "../lib/names";
import { fromBase64, shownPayload, type Shown } from "../lib/payload";
import { mayAct } from "../lib/session";
import { topicPath } from "../lib/topics";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";

const { t } = useI18n();
const filter = reactive({ search: "", topic: "" });
const list = useList(api.retained, filter, 10000, { nameField: "topic" });
const open = shallowRef<{ message: Retained; shown: Shown } | null>(null);
const columns = computed(() => [
  { key: "topic", label: t("retained.topic"), isCode: true },
  { key: "qos", label: "QoS", isNumber: true },
  { key: "publish_at", label: t("retained.at") },
  { key: "payload_size", label: t("delayed.size"), isNumber: true },
]);

async function view(topic: string) {
  await act("", async () => {
    const message = await api.retainedGet(topic);
    open.value = { message, shown: shownPayload(fromBase64(message.payload ?? "")) };
  });
}
async function remove(topic: string) {
  if (!(await isSure(t("retained.delete"), t("retained.deleteSure", { topic }), t("retained.delete")))) return;
  if (await act(t("retained.deleted", { topic }), () => api.retainedDelete(topic))) open.value = null;
  await list.now();
}
async function clean() {
  const query = list.applied.value;
  if (!(await isSureOf(t("retained.delete"), () => retainedHit(query), t("retained.cleanSure")))) return;
  await act(t("retained.cleaned"), () => api.retainedClean(query));
  await list.now();
}
</script>

<template>
  <page-head :title="t('nav.retained')" />
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" class="wide" :placeholder="t('retained.has')" :aria-label="t('retained.has')" clearable data-test="search" @clear="list.go(1)" />
    <el-input v-model="filter.topic" :placeholder="t('retained.filter')" :aria-label="t('retained.filter')" clearable @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(r) => r.topic" :caption="t('nav.retained')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="list.isFiltered.value ? t('list.noMatch') : t('retained.none')" :empty-hint="list.isFiltered.value ? '' : t('retained.noneHint')">
      <template v-if="mayAct()" #tools>
        <el-button size="small" type="danger" plain data-test="clean" @click="clean">{{ t(list.isFiltered.value ? "retained.cleanThese" : "retained.cleanAll") }}</el-button>
      </template>
      <template #topic="{ row }"><router-link :to="topicPath(row.topic)">{{ name(row.topic) }}</router-link></template>
      <template #payload_size="{ row }">{{ bytes(row.payload_size) }}</template>
      <template #publish_at="{ row }">{{ time(row.publish_at) }}</template>
      <template #actions="{ row }">
        <el-button size="small" data-test="view" @click="view(row.topic)">{{ t("retained.view") }}</el-button>
        <el-button v-if="mayAct()" size="small" data-test="delete" @click="remove(row.topic)">{{ t("retained.delete") }}</el-button>
      </template>
    </data-table>
    <pager :list="list" />
  </section>
  <el-dialog v-if="open" model-value :title="t('retained.payload')" width="min(680px, 94vw)" @close="open = null">
    <p class="code strong">{{ name(open.message.topic) }}</p>
    <p class="hint">QoS {{ open.message.qos ?? 0 }}, {{ bytes(open.shown.bytes) }}, {{ t(`payload.${open.shown.form}`) }}, {{ time(open.message.publish_at) }}</p>
    <pre class="payload" tabindex="0">{{ plainLines(open.shown.text) || t("payload.empty") }}</pre>
    <template v-if="mayAct()" #footer>
      <el-button type="danger" plain @click="remove(open.message.topic)">{{ t("retained.delete") }}</el-button>
    </template>
  </el-dialog>
</template>
