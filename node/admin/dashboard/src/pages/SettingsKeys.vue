<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { ApiKey } from "../api/types";
import { act, isSure } from "../lib/act";
import { time } from "../lib/format";
import { usePoll } from "../lib/poll";
import CopyButton from "../components/CopyButton.vue";
import DataTable from "../components/DataTable.vue";
import MainButton from "../components/MainButton.vue";
import StateTag from "../components/StateTag.vue";

const { t } = useI18n();
const keys = shallowRef<ApiKey[]>([]);
const poll = usePoll(async () => {
  keys.value = await api.keys();
}, 0);
const isAdding = ref(false);
const made = shallowRef<ApiKey | null>(null);
const form = reactive({ name: "", desc: "", days: 0, role: "administrator" });
const columns = computed(() => [
  { key: "name", label: t("key.name"), isCode: true },
  { key: "api_key", label: t("key.key"), isCode: true },
  { key: "state", label: t("cluster.state"), value: state },
  { key: "desc", label: t("user.description") },
  { key: "created_at", label: t("key.created") },
  { key: "expired_at", label: t("key.expires") },
]);
const DAYS = [0, 30, 90, 365];
const state = (k: ApiKey) => (k.expired ? "expired" : k.enable === false ? "off" : "on");
const until = (k: ApiKey) => (!k.expired_at || k.expired_at === "infinity" ? t("unit.never") : time(k.expired_at));

function open() {
  Object.assign(form, { name: "", desc: "", days: 0, role: "administrator" });
  isAdding.value = true;
}
async function add() {
  if (!form.name) return;
  await act("", async () => {
    const expired_at = form.days ? new Date(Date.now() + form.days * 86400000).toISOString() : "infinity";
    made.value = await api.keyAdd({ name: form.name, desc: form.desc, enable: true, expired_at, role: form.role });
    isAdding.value = false;
  });
  await poll.now();
}
async function toggle(k: ApiKey) {
  const enable = k.enable === false;
  await act(t("key.saved", { name: k.name }), () => api.keyChange(k.name, { desc: k.desc, enable, expired_at: k.expired_at }));
  await poll.now();
}
async function remove(k: ApiKey) {
  if (!(await isSure(t("key.delete"), t("key.deleteSure", { name: k.name }), t("key.delete")))) return;
  await act(t("key.deleted", { name: k.name }), () => api.keyDelete(k.name));
  await poll.now();
}
</script>

<template>
  <main-button data-test="key-add" @click="open">{{ t("key.add") }}</main-button>
  <section class="card flush">
    <h2>{{ t("settings.keys") }}</h2>
    <data-table :columns="columns" :rows="keys" :row-key="(k) => k.name" :caption="t('settings.keys')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('key.none')" :empty-hint="t('key.noneHint')">
      <template #state="{ row }"><state-tag :kind="state(row) === 'on' ? 'good' : 'none'">{{ t(`key.${state(row)}`) }}</state-tag></template>
      <template #created_at="{ row }">{{ time(row.created_at) }}</template>
      <template #expired_at="{ row }">{{ until(row) }}</template>
      <template #actions="{ row }">
        <el-button size="small" :disabled="row.from_file" @click="toggle(row)">{{ t(row.enable === false ? "key.turnOn" : "key.turnOff") }}</el-button>
        <el-button size="small" :disabled="row.from_file" @click="remove(row)">{{ t("key.delete") }}</el-button>
      </template>
    </data-table>
  </section>
  <el-dialog v-if="isAdding" model-value :title="t('key.add')" width="min(440px, 92vw)" @close="isAdding = false">
    <el-form label-position="top" @submit.prevent="add">
      <el-form-item :label="t('key.name')" for="key-name"><el-input id="key-name" v-model="form.name" spellcheck="false" autofocus /></el-form-item>
      <el-form-item :label="t('user.role')">
        <el-select v-model="form.role" :aria-label="t('user.role')">
          <el-option value="administrator" :label="t('user.administrator')" /><el-option value="viewer" :label="t('user.viewer')" />
        </el-select>
      </el-form-item>
      <el-form-item :label="t('key.expires')">
        <el-select v-model="form.days" :aria-label="t('key.expires')">
          <el-option v-for="n in DAYS" :key="n" :value="n" :label="n ? t('key.inDays', { n }) : t('unit.never')" />
        </el-select>
      </el-form-item>
      <el-form-item :label="t('user.description')" for="key-desc"><el-input id="key-desc" v-model="form.desc" /></el-form-item>
      <div class="form-end"><el-button type="primary" native-type="submit" :disabled="!form.name">{{ t("act.create") }}</el-button></div>
    </el-form>
  </el-dialog>
  <el-dialog v-if="made" model-value :title="t('key.made')" width="min(560px, 94vw)" :close-on-click-modal="false" @close="made = null">
    <p>{{ t("key.once") }}</p>
    <dl class="secret">
      <dt>{{ t("key.key") }}</dt><dd class="code">{{ made.api_key }}</dd>
      <dt>{{ t("key.secret") }}</dt><dd class="code">{{ made.api_secret }}</dd>
    </dl>
    <p class="form-end"><copy-button :text="() => `${made?.api_key}:${made?.api_secret}`" :label="t('key.copy')" /></p>
    <template #footer><el-button type="primary" @click="made = null">{{ t("key.kept") }}</el-button></template>
  </el-dialog>
</template>
