<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Starts a backup. With a passphrase, the backup also has the secrets. -->
<script setup lang="ts">
import { computed, ref } from "vue";
import { useI18n } from "vue-i18n";
import { backups } from "../api/backups";
import { said } from "../i18n/said";
import { faultOf } from "../lib/keyValues";
import { useSubmit } from "../lib/submit";
import Problem from "./Problem.vue";

const PASSPHRASE_BYTES_MIN = 16;

// hasFile: the nodes have a passphrase of their own.
defineProps<{ hasFile: boolean }>();
const emit = defineEmits<{ begun: []; close: [] }>();
const { t } = useI18n();
const passphrase = ref("");
const again = ref("");
const { isBusy, error, submit } = useSubmit(() => emit("begun"));
const refusal = computed(() => faultOf(error.value?.message ?? ""));
const whyNot = computed(() => {
  if (passphrase.value && new TextEncoder().encode(passphrase.value).length < PASSPHRASE_BYTES_MIN) return t("backup.tooShort", { n: PASSPHRASE_BYTES_MIN });
  return passphrase.value && passphrase.value !== again.value ? t("backup.notSame") : "";
});

const begin = () => whyNot.value || submit(async () => {
  await backups.begin(passphrase.value || undefined);
  return t("backup.begun");
});
</script>

<template>
  <el-dialog model-value :title="t('backup.now')" width="min(480px, 94vw)" :close-on-click-modal="false" @close="emit('close')">
    <p class="form-note">{{ t("backup.passphraseAbout") }}</p>
    <el-form label-position="top" @submit.prevent="begin">
      <el-form-item :label="t('backup.passphrase')" for="backup-passphrase" :class="{ 'is-error': refusal.path === 'passphrase' }">
        <el-input id="backup-passphrase" v-model="passphrase" type="password" show-password autocomplete="new-password" @input="error = null" autofocus />
        <p v-if="refusal.path === 'passphrase'" class="field-note bad" role="alert">{{ said(refusal.cause) }}</p>
        <p v-if="!passphrase" class="field-note">{{ t(hasFile ? "backup.emptyUsesFile" : "backup.emptyLacks") }}</p>
      </el-form-item>
      <el-form-item v-if="passphrase" :label="t('backup.again')" for="backup-again">
        <el-input id="backup-again" v-model="again" type="password" show-password autocomplete="new-password" />
      </el-form-item>
      <problem v-if="error && refusal.path !== 'passphrase'" :error="error" />
      <p v-if="whyNot" class="form-note" role="status">{{ whyNot }}</p>
      <div class="form-end">
        <el-button type="primary" native-type="submit" :disabled="isBusy || whyNot !== ''" data-test="backup-begin">{{ t("backup.begin") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
