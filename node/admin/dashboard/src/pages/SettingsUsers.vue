<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { User } from "../api/types";
import { act, isSure } from "../lib/act";
import { usePoll } from "../lib/poll";
import { mayAct, session } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import MainButton from "../components/MainButton.vue";
import PasswordFields from "../components/PasswordFields.vue";
import SettingsLogins from "./SettingsLogins.vue";

const { t, te } = useI18n();
const users = shallowRef<User[]>([]);
const poll = usePoll(async () => {
  users.value = await api.users();
}, 0);
const edited = ref<"new" | "old" | null>(null);
const form = reactive({ username: "", description: "", role: "viewer", password: "" });
const columns = computed(() => [
  { key: "username", label: t("user.name"), isCode: true },
  { key: "role", label: t("user.role") },
  { key: "description", label: t("user.description") },
]);
const role = (r: string | undefined) => (te(`user.${r}`) ? t(`user.${r}`) : (r ?? "–"));

function open(user?: User) {
  edited.value = user ? "old" : "new";
  Object.assign(form, { username: user?.username ?? "", description: user?.description ?? "", role: user?.role ?? "viewer", password: "" });
}
async function save() {
  const { username, description, role: r, password } = form;
  const isNew = edited.value === "new";
  if (!username || (isNew && !password)) return;
  const done = await act(t("user.saved", { name: username }), () =>
    isNew ? api.userAdd({ username, description, role: r, password }) : api.userChange(username, { description, role: r }));
  if (done) edited.value = null;
  await poll.now();
}
async function remove(user: User) {
  if (!(await isSure(t("user.delete"), t("user.deleteSure", { name: user.username }), t("user.delete")))) return;
  await act(t("user.deleted", { name: user.username }), () => api.userDelete(user.username));
  await poll.now();
}
</script>

<template>
  <main-button data-test="user-add" @click="open()">{{ t("user.add") }}</main-button>
  <section class="card flush">
    <h2>{{ t("settings.users") }}</h2>
    <data-table :columns="columns" :rows="users" :row-key="(u) => u.username" :caption="t('settings.users')" :is-loading="poll.isLoading.value"
      :error="poll.error.value" :empty="t('user.none')">
      <template #role="{ row }">{{ role(row.role) }}</template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" @click="open(row)">{{ t("act.change") }}</el-button>
        <el-button size="small" :disabled="row.username === session.username" @click="remove(row)">{{ t("user.delete") }}</el-button>
      </template>
    </data-table>
  </section>
  <settings-logins v-if="mayAct()" />
  <el-dialog v-if="edited" model-value :title="t(edited === 'new' ? 'user.add' : 'user.change')" width="min(440px, 92vw)" @close="edited = null">
    <el-form label-position="top" @submit.prevent="save">
      <el-form-item :label="t('user.name')" for="user-name">
        <el-input id="user-name" v-model="form.username" :disabled="edited === 'old'" autocomplete="off" autocapitalize="none" spellcheck="false" autofocus />
      </el-form-item>
      <el-form-item :label="t('user.role')">
        <el-select v-model="form.role" :aria-label="t('user.role')">
          <el-option value="administrator" :label="t('user.administrator')" /><el-option value="viewer" :label="t('user.viewer')" />
        </el-select>
      </el-form-item>
      <el-form-item :label="t('user.description')" for="user-description"><el-input id="user-description" v-model="form.description" /></el-form-item>
      <password-fields v-if="edited === 'new'" old="" @change="form.password = $event" />
      <div class="form-end">
        <el-button type="primary" native-type="submit" :disabled="!form.username || (edited === 'new' && !form.password)">{{ t("act.save") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
