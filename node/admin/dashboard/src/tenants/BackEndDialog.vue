<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Adds the login of a back end to the allowed_users of a listener that reaches all tenants. The first login opens that listener. -->
<script setup lang="ts">
import { reactive, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { NO_VERSION } from "../api/http";
import type { Section } from "../api/types_admin";
import { act } from "../lib/act";
import { freePort } from "../lib/keyValues";
import { settingChange, useChange } from "../sections/change";
import { listenerKey } from "../sections/fields";
import { sectionName } from "../sections/sections";
import Problem from "../components/Problem.vue";
import { isGoodName, loginAdd, passwordNew, type NewLogin } from "./logins";
import LoginShown from "./LoginShown.vue";
import { passwordsRequire, type Setup } from "./setup";

const COMMAND = ["mosquitto_sub", "-v", "-t", "#"];
const props = defineProps<{ setup: Setup }>();
const emit = defineEmits<{ close: [] }>();
const { t } = useI18n();
const { listeners, forBackEnds } = props.setup;
const form = reactive({ user: forBackEnds.length ? "" : "backend", allowsAll: props.setup.hasAcl, bind: `127.0.0.1:${freePort(1884, listeners.map((l) => l.bind ?? ""))}` });
const target = shallowRef<{ id: string; users: string[]; stored?: Section }>();
const login = shallowRef<NewLogin>();

// Only a listener that is a cluster setting can be changed from here.
void act("", async () => {
  const sections = await api.configSections();
  let id = "tcp:backend";
  for (let n = 2; listeners.some((l) => l.id === id); n++) id = `tcp:backend-${n}`;
  target.value = forBackEnds.map((l) => ({ ...l, stored: sections.find((s) => s.key === listenerKey(l.id)) })).find((l) => l.users.length && l.stored) ?? { id, users: [] };
});

const { isBusy, error, change } = useChange(async () => {
  const { id, users, stored } = target.value!, { user, bind, allowsAll } = form, key = listenerKey(id), password = passwordNew();
  await api.deviceUserAdd({ user_id: user, password, is_superuser: false }, { dry_run: true }); // an existing user must not gain all tenants
  if (!(await passwordsRequire(props.setup))) return "";
  const value = { ...(stored?.value ?? { bind, client_attrs: {}, authentication: ["built_in_database"] }), allowed_users: [...new Set([...users, user])] };
  const outcome = await settingChange(key, { verb: "set", value, version: stored?.version ?? NO_VERSION }, { name: sectionName(key) });
  if (outcome) login.value = await loginAdd(user, password, (await api.listeners()).filter((l) => l.id === id), COMMAND, { allowsAll });
  return outcome;
});
</script>

<template>
  <el-dialog model-value :title="t('tenant.addBackEnd')" width="min(560px, 94vw)" :close-on-click-modal="false" @close="emit('close')">
    <login-shown v-if="login" :login="login" @close="emit('close')" />
    <el-form v-else-if="target" label-position="top" @submit.prevent="change()">
      <p class="form-note">{{ t("tenant.backEndAbout", { id: target.id }) }}</p>
      <el-form-item v-if="!target.stored" :label="t('section.field.bind')" for="back-end-bind">
        <el-input id="back-end-bind" v-model.trim="form.bind" class="code" spellcheck="false" autocomplete="off" required autofocus />
        <p class="field-note">{{ t("tenant.backEndBind") }}</p>
      </el-form-item>
      <el-form-item :label="t('client.username')" for="back-end-user">
        <el-input id="back-end-user" v-model="form.user" class="code" spellcheck="false" autocapitalize="none" autocomplete="off" />
        <p v-if="!isGoodName(form.user)" class="field-note bad" role="alert">{{ t("tenant.nameRule") }}</p>
      </el-form-item>
      <el-form-item v-if="setup.hasAcl"><el-checkbox v-model="form.allowsAll" data-test="login-allows-all">{{ t("tenant.backEndAllowsAll") }}</el-checkbox></el-form-item>
      <problem v-if="error" :error="error" />
      <div class="form-end">
        <el-button type="primary" native-type="submit" :disabled="!form.user || !isGoodName(form.user)" :loading="isBusy" data-test="login-save">{{ t("act.create") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
