<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { useRouter } from "vue-router";
import { api } from "../api/broker";
import type { Trace } from "../api/types";
import { act, isSure } from "../lib/act";
import { bytes, time } from "../lib/format";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import { TRACE_KINDS, traceBytes, traceState, traceWhat, type TraceKind } from "../lib/traces";
import DataTable from "../components/DataTable.vue";
import MainButton from "../components/MainButton.vue";
import PageHead from "../components/PageHead.vue";
import StateTag from "../components/StateTag.vue";

const MINUTES = [5, 10, 30, 60];
const { t } = useI18n();
const router = useRouter();
const rows = shallowRef<Trace[]>([]);
const isAdding = ref(false);
const form = reactive({ name: "", type: "clientid" as TraceKind, value: "", minutes: 10 });
const poll = usePoll(async () => {
  rows.value = await api.traces();
}, 5000);
const columns = computed(() => [
  { key: "name", label: t("trace.name"), isCode: true },
  { key: "type", label: t("trace.what") },
  { key: "value", label: t("trace.value"), isCode: true, value: traceWhat },
  { key: "state", label: t("cluster.state"), value: traceState },
  { key: "start_at", label: t("trace.from") },
  { key: "end_at", label: t("trace.until") },
  { key: "size", label: t("trace.size"), isNumber: true, value: traceBytes },
]);
const isName = computed(() => /^[A-Za-z0-9][A-Za-z0-9_-]{0,255}$/.test(form.name));

function nameFree(): string {
  let n = 1;
  while (rows.value.some((r) => r.name === `trace-${n}`)) n++;
  return `trace-${n}`;
}
function open() {
  Object.assign(form, { name: nameFree(), type: "clientid", value: "", minutes: 10 });
  isAdding.value = true;
}
async function add() {
  if (!isName.value || !form.value) return;
  const now = Date.now();
  const trace = {
    name: form.name, type: form.type, [form.type]: form.value,
    start_at: new Date(now).toISOString(), end_at: new Date(now + form.minutes * 60000).toISOString(),
  };
  if (await act(t("trace.started", { name: form.name }), () => api.traceAdd(trace))) {
    isAdding.value = false;
    void router.push(`/traces/${encodeURIComponent(form.name)}`);
  }
}
async function stop(r: Trace) {
  await act(t("trace.stopDone", { name: r.name }), () => api.traceStop(r.name));
  await poll.now();
}
async function remove(r: Trace) {
  if (!(await isSure(t("trace.delete"), t("trace.deleteSure", { name: r.name }), t("trace.delete")))) return;
  await act(t("trace.deleted", { name: r.name }), () => api.traceDelete(r.name));
  await poll.now();
}
</script>

<template>
  <page-head :title="t('nav.traces')" />
  <main-button data-test="trace-add" @click="open">{{ t("trace.add") }}</main-button>
  <p class="hint lead">{{ t("trace.about") }}</p>
  <section class="card flush">
    <data-table :columns="columns" :rows="rows" :row-key="(r) => r.name" :caption="t('nav.traces')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('trace.none')" :empty-hint="t('trace.noneHint')">
      <template #name="{ row }"><router-link :to="`/traces/${encodeURIComponent(row.name)}`">{{ row.name }}</router-link></template>
      <template #type="{ row }">{{ t(`trace.types.${row.type}`) }}</template>
      <template #value="{ row }">{{ traceWhat(row) }}</template>
      <template #state="{ row }"><state-tag :kind="traceState(row) === 'running' ? 'good' : 'none'">{{ t(`trace.status.${traceState(row)}`) }}</state-tag></template>
      <template #start_at="{ row }">{{ time(row.start_at) }}</template>
      <template #end_at="{ row }">{{ time(row.end_at) }}</template>
      <template #size="{ row }">{{ bytes(traceBytes(row)) }}</template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button v-if="traceState(row) !== 'stopped'" size="small" data-test="stop" @click="stop(row)">{{ t("trace.stop") }}</el-button>
        <el-button size="small" data-test="delete" @click="remove(row)">{{ t("trace.delete") }}</el-button>
      </template>
    </data-table>
  </section>
  <el-dialog v-if="isAdding" model-value :title="t('trace.add')" width="min(440px, 92vw)" @close="isAdding = false">
    <el-form label-position="top" @submit.prevent="add">
      <el-form-item :label="t('trace.name')" for="trace-name">
        <el-input id="trace-name" v-model="form.name" class="code" spellcheck="false" autocapitalize="none" />
      </el-form-item>
      <p v-if="form.name && !isName" class="form-note bad" role="alert">{{ t("trace.nameRule") }}</p>
      <el-form-item :label="t('trace.what')">
        <el-select v-model="form.type" :aria-label="t('trace.what')"><el-option v-for="k in TRACE_KINDS" :key="k" :value="k" :label="t(`trace.types.${k}`)" /></el-select>
      </el-form-item>
      <el-form-item :label="t(`trace.types.${form.type}`)" for="trace-value">
        <el-input id="trace-value" v-model="form.value" class="code" spellcheck="false" autocapitalize="none" autofocus />
      </el-form-item>
      <el-form-item :label="t('trace.lasts')">
        <el-select v-model="form.minutes" :aria-label="t('trace.lasts')"><el-option v-for="n in MINUTES" :key="n" :value="n" :label="t('trace.minutes', { n })" /></el-select>
      </el-form-item>
      <div class="form-end"><el-button type="primary" native-type="submit" :disabled="!isName || !form.value" data-test="trace-save">{{ t("act.create") }}</el-button></div>
    </el-form>
  </el-dialog>
</template>
