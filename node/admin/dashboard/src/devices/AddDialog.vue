<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Adds a device: its ACL entries, its user, and the switches that put both in force. It then shows a line that connects as the device. -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { ApiError } from "../api/http";
import type { DeviceSwitch } from "../api/types";
import { DENY_OTHERS, draftLoad, draftSave, entryOf, type AclDraft } from "../lib/aclDraft";
import { switchOn } from "../lib/deviceChange";
import { usePoll } from "../lib/poll";
import { useChange } from "../sections/change";
import { loginAdd, passwordNew, type NewLogin } from "../tenants/logins";
import LoginShown from "../tenants/LoginShown.vue";
import { deviceListeners, setupLoad } from "../tenants/setup";
import AclEntries from "../components/AclEntries.vue";
import Problem from "../components/Problem.vue";
import FirstConnection from "./FirstConnection.vue";

const emit = defineEmits<{ changed: []; close: [] }>();
const { t } = useI18n();
const form = reactive({ name: "", password: passwordNew(), topic: "", deniesOthers: true, isSuperuser: false, authentication: true, authorization: true });
const review = ref<AclDraft>();
const login = shallowRef<NewLogin>();
const hasTopic = computed(() => form.topic !== "" && !form.isSuperuser);

const switches = shallowRef<DeviceSwitch[]>();
const switchesPoll = usePoll(async () => {
  switches.value = await api.deviceSwitches();
}, 10000);
const off = computed(() => (["authentication", "authorization"] as const)
  .filter((name) => (name === "authentication" || hasTopic.value) && switches.value?.some((s) => s.name === name && !s.in_force)));
const offered = computed(() => off.value.filter((name) => !switches.value?.some((s) => s.name === name && s.fixed_by)));
const isReady = computed(() => switches.value && form.name !== "" && form.password !== "" && !review.value?.rules.some((r) => r.topic === ""));

// A name can have entries before it has a user, such as those of a deleted one. The form then shows them first.
async function entriesSave(): Promise<boolean> {
  const draft = review.value ?? await draftLoad("users", form.name, [entryOf("allow", form.topic), ...(form.deniesOthers ? DENY_OTHERS : [])]);
  if (draft.previous.length && !review.value) {
    review.value = draft;
    return false;
  }
  return draftSave(draft);
}
function command(): string[] {
  const filter = form.topic.replace(/^eq /, "").replace(/\$\{(username|clientid)(:path)?\}/g, () => form.name);
  return ["mosquitto_sub", "-i", form.name, "-t", hasTopic.value ? filter : "hello", "-v"];
}
// The entries come before the user, so that the device never has more rights than it should.
const { isBusy, error, change } = useChange(async () => {
  const { name, password, isSuperuser } = form, wanted = offered.value.filter((one) => form[one]);
  const [setup, taken] = await Promise.all([setupLoad(), api.deviceUsers({ user_id: name })]);
  if (taken.data.length) throw new ApiError(409, "ALREADY_EXISTS", t("section.nameTaken"));
  const listeners = deviceListeners(setup, name);
  if (!listeners) throw new ApiError(400, "BAD_REQUEST", t("deviceAdd.needsTenant", { name }));
  if (hasTopic.value && !(await entriesSave())) return "";
  const added = await loginAdd(name, password, listeners, command(), { isSuperuser });
  try {
    for (const one of added ? wanted : []) await switchOn(one);
  } finally {
    await switchesPoll.now();
    login.value = added;
    emit("changed");
  }
  return "";
});
</script>

<template>
  <el-dialog model-value :title="t('deviceAdd.title')" :width="`min(${review ? 700 : 560}px, 94vw)`" top="8vh" :close-on-click-modal="false" @close="emit('close')">
    <problem v-if="error" :error="error" />
    <problem v-else-if="switchesPoll.error.value" :error="switchesPoll.error.value" />
    <login-shown v-if="login" :login="login" @close="emit('close')">
      <p v-for="name in off" :key="name" class="problem warn" role="status">{{ t(`deviceAdd.stillOff.${name}`) }}</p>
      <first-connection :username="login.user" @online="emit('changed')" />
    </login-shown>
    <el-form v-else label-position="top" :disabled="isBusy" @submit.prevent="isReady && change()">
      <el-form-item :label="t('device.name')" for="device-name">
        <el-input id="device-name" v-model="form.name" class="code" :readonly="Boolean(review)" autocomplete="off" autocapitalize="none" spellcheck="false" autofocus />
      </el-form-item>
      <el-form-item :label="t('deviceAdd.password')" for="device-password">
        <el-input id="device-password" v-model="form.password" type="password" show-password autocomplete="new-password" />
      </el-form-item>
      <template v-if="review">
        <p class="problem warn" role="alert">{{ t("device.review") }}</p>
        <acl-entries v-model="review" />
      </template>
      <template v-else>
        <el-form-item v-if="!form.isSuperuser" :label="t('device.topicAllowed')" for="device-topic">
          <el-input id="device-topic" v-model="form.topic" class="code" :placeholder="`devices/${form.name || 'press-1'}/#`" spellcheck="false" autocapitalize="none" />
          <el-checkbox v-if="hasTopic" v-model="form.deniesOthers">{{ t("device.denyOthers") }}</el-checkbox>
          <p v-else class="field-note">{{ t("deviceAdd.noTopic") }}</p>
        </el-form-item>
        <el-form-item><el-checkbox v-model="form.isSuperuser">{{ t("device.superuser") }}</el-checkbox></el-form-item>
      </template>
      <el-form-item v-for="name in offered" :key="name">
        <el-checkbox v-model="form[name]" :data-test="`device-${name}`">{{ t("deviceAdd.turnOn", { name: t(`device.switch.${name}.title`) }) }}</el-checkbox>
        <p class="field-note">{{ form[name] ? t(`device.switch.${name}.onSure`) : t(`deviceAdd.stillOff.${name}`) }}</p>
      </el-form-item>
      <div class="form-end"><el-button type="primary" native-type="submit" :disabled="!isReady" :loading="isBusy" data-test="device-save">{{ t("act.create") }}</el-button></div>
    </el-form>
  </el-dialog>
</template>
