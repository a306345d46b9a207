<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, ref } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { DeviceUser } from "../api/types";
import { DENY_OTHERS, draftLoad, draftOf, draftSave } from "../lib/aclDraft";
import { act, actUnlessCancelled } from "../lib/act";
import { deviceChange } from "../lib/deviceChange";
import { time } from "../lib/format";
import { useList } from "../lib/list";
import { name as shown } from "../lib/names";
import { mayAct } from "../lib/session";
import AddDialog from "../devices/AddDialog.vue";
import { userPath } from "../devices/api";
import OnlineTag from "../devices/OnlineTag.vue";
import PresenceOffer from "../devices/PresenceOffer.vue";
import { connectionColumns, endReason } from "../devices/words";
import AclEntries from "../components/AclEntries.vue";
import DataTable from "../components/DataTable.vue";
import DeviceSwitch from "../components/DeviceSwitch.vue";
import MainButton from "../components/MainButton.vue";
import Pager from "../components/Pager.vue";
import UserAcl from "../components/UserAcl.vue";
import UserImportDialog from "../components/UserImportDialog.vue";

const { t } = useI18n();
const filter = reactive({ search: "" });
const list = useList((query) => api.deviceUsers({ ...query, with_connection: true }), filter, 10000, { nameField: "user_id" });
const columns = computed(() => [
  { key: "user_id", label: t("device.name"), isCode: true },
  { key: "is_superuser", label: t("device.may") },
  ...connectionColumns(),
]);
const isAdding = ref(false);
const isEditing = ref(false);
const isImporting = ref(false);
const passwords = ref<InstanceType<typeof DeviceSwitch>>();
const enforcement = ref<InstanceType<typeof DeviceSwitch>>();
const form = reactive({ user_id: "", password: "", is_superuser: false });
const stored = ref<DeviceUser>();
const draft = ref(draftOf("users"));
const hasNewEntries = computed(() => !form.is_superuser && JSON.stringify(draft.value.rules) !== JSON.stringify(draft.value.previous));
const isReady = computed(() => form.is_superuser || draft.value.rules.every((r) => r.topic !== ""));

const titleOf = (name: string): string => t("device.changed.user", { name });
const userLoad = async (user_id: string): Promise<DeviceUser | undefined> => (await api.deviceUsers({ user_id })).data[0];

async function open(user: DeviceUser) {
  if (!(await act("", async () => (draft.value = await draftLoad("users", user.user_id))))) return;
  stored.value = user;
  isEditing.value = true;
  Object.assign(form, { user_id: user.user_id, password: "", is_superuser: user.is_superuser });
}
// The user's own entries restrict nothing while a later entry, or authorization.no_match, allows the other topics.
async function offerDenial(name: string): Promise<void> {
  const topics = (await userLoad(name))?.acl?.topics;
  if (topics !== "all" && topics !== "not_denied") return;
  const { rules, version } = await draftLoad("users", name, DENY_OTHERS), button = t("device.denyOthers");
  await deviceChange(button, (query) => api.deviceRulesSet("users", name, rules, query), { version, question: t("device.denyOthersSure", { name }), button });
  await list.now();
}
async function saved(hasEntries = false): Promise<void> {
  const { name, rules } = draft.value;
  isImporting.value = false;
  await list.now();
  await passwords.value?.offer(t("device.offer"));
  if (!hasEntries) return;
  await enforcement.value?.offer(t("device.offerAcl"));
  const allowed = rules.filter((r) => r.permission === "allow").map((r) => r.topic);
  if (allowed.length && !allowed.includes("#")) await act("", () => offerDenial(name));
}
const added = () => Promise.all([list.now(), passwords.value?.refresh(), enforcement.value?.refresh()]);
async function change(): Promise<void> {
  const { user_id, password, is_superuser } = form;
  const changes = { ...(password ? { password } : {}), ...(is_superuser === stored.value?.is_superuser ? {} : { is_superuser }) };
  if (Object.keys(changes).length) {
    if (!(await deviceChange(titleOf(user_id), (query) => api.deviceUserChange(user_id, changes, query), { version: stored.value?.version }))) return;
    form.password = "";
    stored.value = await userLoad(user_id);
  }
  if (!hasNewEntries.value || (await draftSave(draft.value))) isEditing.value = false;
}
async function save() {
  if (!isReady.value) return;
  const done = await act(() => (isEditing.value ? "" : t("user.saved", { name: form.user_id })), change);
  await (done && !isEditing.value ? saved(hasNewEntries.value) : list.now());
}
async function remove({ user_id: name, version }: DeviceUser) {
  await actUnlessCancelled(t("user.deleted", { name }), () => deviceChange(titleOf(name), (query) => api.deviceUserDelete(name, query),
    { version, question: t("device.deleteSure", { name }), button: t("user.delete") }));
  await list.now();
}
</script>

<template>
  <main-button data-test="device-add" @click="isAdding = true">{{ t("deviceAdd.title") }}</main-button>
  <p class="hint lead">{{ t("device.about") }}</p>
  <device-switch ref="passwords" name="authentication" />
  <device-switch ref="enforcement" name="authorization" @turned="list.now()" />
  <presence-offer />
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" :placeholder="t('ban.whoHas')" :aria-label="t('ban.whoHas')" clearable @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
    <el-button v-if="mayAct()" data-test="device-import" @click="isImporting = true">{{ t("userImport.title") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(u) => u.user_id" :caption="t('device.users')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="filter.search ? t('list.noMatch') : t('user.none')">
      <template #user_id="{ row }"><router-link :to="userPath(row.user_id)">{{ shown(row.user_id) }}</router-link></template>
      <template #online="{ row }"><online-tag v-if="row.last_seen" :is-online="Boolean(row.online)" /><span v-else class="faint">{{ t("presence.notSeen") }}</span></template>
      <template #last_seen="{ row }"><span class="one-line">{{ time(row.last_seen) }}</span></template>
      <template #reason="{ row }">{{ endReason(row.reason) }}</template>
      <template #is_superuser="{ row }">
        <user-acl v-if="row.acl" :acl="row.acl" :entries-max="3" />
        <template v-else>{{ t("device.everything") }}</template>
      </template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" data-test="device-change" @click="open(row)">{{ t("act.change") }}</el-button>
        <el-button size="small" data-test="device-delete" @click="remove(row)">{{ t("user.delete") }}</el-button>
      </template>
    </data-table>
    <pager :list="list" />
  </section>
  <p class="hint">{{ t("device.notShown") }}</p>
  <user-import-dialog v-if="isImporting" @imported="saved()" @close="isImporting = false" />
  <add-dialog v-if="isAdding" @changed="added" @close="isAdding = false" />
  <el-dialog v-if="isEditing" model-value :title="t('user.change')" width="min(700px, 92vw)" @close="isEditing = false">
    <el-form label-position="top" @submit.prevent="save">
      <el-form-item :label="t('device.name')" for="device-name">
        <el-input id="device-name" v-model="form.user_id" disabled />
      </el-form-item>
      <el-form-item :label="t('device.newPassword')" for="device-password">
        <el-input id="device-password" v-model="form.password" type="password" show-password autocomplete="new-password" autofocus />
      </el-form-item>
      <template v-if="!form.is_superuser">
        <el-form-item v-if="stored?.acl" :label="t('device.inForce')"><user-acl :acl="stored.acl" :entries-max="Infinity" /></el-form-item>
        <p>{{ t("device.ownEntries") }}</p>
        <acl-entries v-model="draft" />
      </template>
      <el-form-item><el-checkbox v-model="form.is_superuser">{{ t("device.superuser") }}</el-checkbox></el-form-item>
      <div class="form-end"><el-button type="primary" native-type="submit" :disabled="!isReady" data-test="device-save">{{ t("act.save") }}</el-button></div>
    </el-form>
  </el-dialog>
</template>
