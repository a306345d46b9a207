<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, ref } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { DeviceUser } from "../api/types";
import { act, isSureOf } from "../lib/act";
import { clientsHit } from "../lib/hits";
import { useList } from "../lib/list";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import DeviceSwitch from "../components/DeviceSwitch.vue";
import MainButton from "../components/MainButton.vue";
import Pager from "../components/Pager.vue";
import UserImportDialog from "../components/UserImportDialog.vue";

const { t } = useI18n();
const filter = reactive({ search: "" });
const list = useList(api.deviceUsers, filter, 10000, { nameField: "user_id" });
const columns = computed(() => [
  { key: "user_id", label: t("device.name"), isCode: true },
  { key: "is_superuser", label: t("device.may") },
]);
const edited = ref<"new" | "old" | null>(null);
const isImporting = ref(false);
const passwords = ref<InstanceType<typeof DeviceSwitch>>();
const form = reactive({ user_id: "", password: "", is_superuser: false, topic: "" });
const isReady = computed(() => form.user_id !== "" && (edited.value === "old" || form.password !== ""));

function open(user?: DeviceUser) {
  edited.value = user ? "old" : "new";
  Object.assign(form, { user_id: user?.user_id ?? "", password: "", topic: "", is_superuser: user?.is_superuser ?? false });
}
async function saved(): Promise<void> {
  edited.value = null;
  isImporting.value = false;
  await list.now();
  await passwords.value?.offer(t("device.offer"));
}
async function save() {
  if (!isReady.value) return;
  const { user_id, password, is_superuser, topic } = form;
  const done = await act(t("user.saved", { name: user_id }), async () => {
    if (edited.value === "new") await api.deviceUserAdd({ user_id, password, is_superuser });
    else await api.deviceUserChange(user_id, { is_superuser, ...(password ? { password } : {}) });
    edited.value = "old"; // a topic that is refused can be corrected
    if (topic && !is_superuser) await api.deviceRulesAdd("users", user_id, [{ permission: "allow", action: "all", topic }]);
  });
  await (done ? saved() : list.now());
}
async function remove(user: DeviceUser) {
  if (!(await isSureOf(t("user.delete"), () => clientsHit({ username: user.user_id }), t("device.deleteSure", { name: user.user_id })))) return;
  await act(t("user.deleted", { name: user.user_id }), () => api.deviceUserDelete(user.user_id));
  await list.now();
}
</script>

<template>
  <main-button data-test="device-add" @click="open()">{{ t("user.add") }}</main-button>
  <p class="hint lead">{{ t("device.about") }}</p>
  <device-switch ref="passwords" name="authentication" />
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" :placeholder="t('ban.whoHas')" :aria-label="t('ban.whoHas')" clearable @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
    <el-button v-if="mayAct()" data-test="device-import" @click="isImporting = true">{{ t("userImport.title") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(u) => u.user_id" :caption="t('device.users')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="filter.search ? t('list.noMatch') : t('user.none')">
      <template #is_superuser="{ row }">{{ t(row.is_superuser ? "device.everything" : "device.byRules") }}</template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" data-test="device-change" @click="open(row)">{{ t("act.change") }}</el-button>
        <el-button size="small" data-test="device-delete" @click="remove(row)">{{ t("user.delete") }}</el-button>
      </template>
    </data-table>
    <pager :list="list" />
  </section>
  <user-import-dialog v-if="isImporting" @imported="saved" @close="isImporting = false" />
  <el-dialog v-if="edited" model-value :title="t(edited === 'new' ? 'user.add' : 'user.change')" width="min(440px, 92vw)" @close="edited = null">
    <el-form label-position="top" @submit.prevent="save">
      <el-form-item :label="t('device.name')" for="device-name">
        <el-input id="device-name" v-model="form.user_id" :disabled="edited === 'old'" autocomplete="off" autocapitalize="none" spellcheck="false" autofocus />
      </el-form-item>
      <el-form-item :label="t(edited === 'new' ? 'device.password' : 'device.newPassword')" for="device-password">
        <el-input id="device-password" v-model="form.password" type="password" show-password autocomplete="new-password" />
      </el-form-item>
      <el-form-item v-if="!form.is_superuser" :label="t('device.topicAllowed')" for="device-topic">
        <el-input id="device-topic" v-model="form.topic" class="code" placeholder="press/1/#" spellcheck="false" autocapitalize="none" />
      </el-form-item>
      <el-form-item><el-checkbox v-model="form.is_superuser">{{ t("device.superuser") }}</el-checkbox></el-form-item>
      <div class="form-end"><el-button type="primary" native-type="submit" :disabled="!isReady" data-test="device-save">{{ t("act.save") }}</el-button></div>
    </el-form>
  </el-dialog>
</template>
