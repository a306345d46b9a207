<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, ref } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { DeviceRule, DeviceRules, DeviceRulesOf } from "../api/types";
import { aclTitle, draftLoad, draftOf, draftSave, draftShadows, entryOf } from "../lib/aclDraft";
import { act, actUnlessCancelled } from "../lib/act";
import { deviceChange } from "../lib/deviceChange";
import { useList } from "../lib/list";
import { mayAct } from "../lib/session";
import AclEntries from "../components/AclEntries.vue";
import DataTable from "../components/DataTable.vue";
import DeviceSwitch from "../components/DeviceSwitch.vue";
import MainButton from "../components/MainButton.vue";
import Pager from "../components/Pager.vue";

const KINDS: DeviceRulesOf[] = ["users", "clients", "all"];
const { t } = useI18n();
const filter = reactive({ of: "users", search: "" });
const of = computed(() => KINDS.find((k) => k === filter.of) ?? "users");
const list = useList((query) => api.deviceRules(of.value, query), filter);
const columns = computed(() => [
  { key: "name", label: t(`device.of.${of.value}`), isCode: true },
  { key: "rules", label: t("device.rules"), sort: false as const },
]);
const text = (r: DeviceRule) => `${t(`device.permission.${r.permission}`)} ${t(`device.action.${r.action}`)} ${r.topic}`;
const name = (r: { name: string }) => (of.value === "all" ? t("device.of.all") : r.name);

const edited = ref<"new" | "old" | "review" | null>(null);
const form = ref(draftOf("users"));
const isReady = computed(() => (of.value === "all" || form.value.name !== "") && form.value.rules.every((r) => r.topic !== ""));

function open(row?: DeviceRules) {
  edited.value = row ? "old" : "new";
  form.value = draftOf(of.value, row, row?.rules.length ? [] : [entryOf("allow", "")]);
}
// New entries go behind those that the name has. If one of those shadows them, the form first shows them all.
async function send(): Promise<void> {
  const isNew = edited.value === "new";
  const draft = isNew ? await draftLoad(form.value.of, form.value.name, form.value.rules) : form.value;
  if (isNew && draftShadows(draft).slice(draft.previous.length).some((shadow) => shadow && shadow.by < draft.previous.length)) {
    form.value = draft;
    edited.value = "review";
    return;
  }
  if (await draftSave(draft)) edited.value = null;
}
async function save() {
  if (!isReady.value) return;
  await act(() => (edited.value ? "" : t("user.saved", { name: name(form.value) })), send);
  await list.now();
}
async function remove(row: DeviceRules) {
  await actUnlessCancelled(t("user.deleted", { name: name(row) }), () => deviceChange(aclTitle(of.value, row.name), (query) => api.deviceRulesDelete(of.value, row.name, query),
    { version: row.version, question: t("device.rulesSure", { name: name(row) }), button: t("user.delete") }));
  await list.now();
}
</script>

<template>
  <main-button v-if="of !== 'all' || !list.rows.value.length" data-test="rules-add" @click="open()">{{ t("device.rulesAdd") }}</main-button>
  <p class="hint lead">{{ t("device.rulesAbout") }}</p>
  <device-switch name="authorization" />
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-radio-group v-model="filter.of" :aria-label="t('device.whose')" data-test="rules-of" @change="list.go(1)">
      <el-radio-button v-for="k in KINDS" :key="k" :value="k">{{ t(`device.of.${k}`) }}</el-radio-button>
    </el-radio-group>
    <el-input v-if="of !== 'all'" v-model="filter.search" :placeholder="t('ban.whoHas')" :aria-label="t('ban.whoHas')" clearable @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(r) => r.name" :caption="t('device.rules')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="filter.search ? t('list.noMatch') : t('device.noRules')">
      <template #name="{ row }">{{ name(row) }}</template>
      <template #rules="{ row }"><div v-for="(r, i) in row.rules" :key="i" class="code">{{ text(r) }}</div></template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" data-test="rules-change" @click="open(row)">{{ t("act.change") }}</el-button>
        <el-button size="small" @click="remove(row)">{{ t("user.delete") }}</el-button>
      </template>
    </data-table>
    <pager v-if="of !== 'all'" :list="list" />
  </section>
  <el-dialog v-if="edited" model-value :title="t('device.rules')" width="min(700px, 94vw)" @close="edited = null">
    <el-form label-position="top" @submit.prevent="save">
      <el-form-item v-if="of !== 'all'" :label="t(`device.of.${of}`)" for="rules-name">
        <el-input id="rules-name" v-model="form.name" class="code" :disabled="edited !== 'new'" spellcheck="false" autocapitalize="none" autofocus />
      </el-form-item>
      <p v-if="edited === 'review'" class="problem warn" role="alert">{{ t("device.review") }}</p>
      <acl-entries v-model="form" />
      <div class="form-end">
        <el-button type="primary" native-type="submit" :disabled="!isReady" data-test="rules-save">{{ t("act.save") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
