<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Adds a tenant by its first login. With `tenant`, it adds a further login. -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { useChange } from "../sections/change";
import Problem from "../components/Problem.vue";
import { COUNTS, tenantPath, tenants } from "./api";
import { isGoodName, loginAdd, passwordNew, type NewLogin } from "./logins";
import LoginShown from "./LoginShown.vue";
import { passwordsRequire, type Setup } from "./setup";

const COMMAND = ["mosquitto_pub", "-q", "1", "-r", "-t", "hello", "-m", "world"];
const props = defineProps<{ setup: Setup; tenant?: string }>();
const emit = defineEmits<{ close: [] }>();
const { t } = useI18n();
const form = reactive({ tenant: props.tenant ?? "", user: props.tenant ? "" : "device", allowsAll: props.setup.hasAcl });
const taken = ref<string>();
const login = shallowRef<NewLogin>();
const isGood = computed(() => isGoodName(form.tenant) && isGoodName(form.user));

// A new customer must not get the data, or the ban, of another one with the same name.
async function isInUse(tenant: string): Promise<boolean> {
  const [found, bans] = await Promise.all([tenants.find(tenant), tenants.bans(tenant)]);
  taken.value = COUNTS.some((key) => found?.[key]) || bans.length ? tenant : undefined;
  return taken.value !== undefined;
}
const { isBusy, error, change } = useChange(async () => {
  const { tenant, user, allowsAll } = form;
  if ((!props.tenant && (await isInUse(tenant))) || !(await passwordsRequire(props.setup))) return "";
  login.value = await loginAdd(`${user}@${tenant}`, passwordNew(), props.setup.byName, COMMAND, { allowsAll });
  return "";
});
</script>

<template>
  <el-dialog model-value :title="t(tenant ? 'tenant.addLogin' : 'tenant.add')" width="min(560px, 94vw)" :close-on-click-modal="false" @close="emit('close')">
    <login-shown v-if="login" :login="login" @close="emit('close')" />
    <el-form v-else label-position="top" @submit.prevent="change()">
      <el-form-item v-if="!tenant" :label="t('client.tenant')" for="tenant-name">
        <el-input id="tenant-name" v-model="form.tenant" class="code" placeholder="acme" spellcheck="false" autocapitalize="none" autocomplete="off" autofocus />
        <p v-if="taken === form.tenant" class="field-note bad" role="alert">{{ t("section.nameTaken") }} <router-link :to="tenantPath(taken)">{{ t("tenant.open") }}</router-link></p>
      </el-form-item>
      <el-form-item :label="t(tenant ? 'client.username' : 'tenant.firstUser')" for="tenant-user">
        <el-input id="tenant-user" v-model="form.user" class="code" spellcheck="false" autocapitalize="none" autocomplete="off" />
        <p v-if="isGood" class="field-note">{{ t("tenant.logsInAs", { name: `${form.user || "…"}@${form.tenant || "…"}` }) }}</p>
      </el-form-item>
      <p v-if="!isGood" class="form-note bad" role="alert">{{ t("tenant.nameRule") }}</p>
      <el-form-item v-if="setup.hasAcl"><el-checkbox v-model="form.allowsAll" data-test="login-allows-all">{{ t("tenant.allowsAll") }}</el-checkbox></el-form-item>
      <problem v-if="error" :error="error" />
      <div class="form-end">
        <el-button type="primary" native-type="submit" :disabled="!isGood || !form.tenant || !form.user" :loading="isBusy" data-test="login-save">{{ t("act.create") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
