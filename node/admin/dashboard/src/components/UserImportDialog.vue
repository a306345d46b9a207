<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { deviceChange } from "../lib/deviceChange";
import { useSubmit } from "../lib/submit";
import { count } from "../lib/format";
import FilePick from "./FilePick.vue";
import Problem from "./Problem.vue";

const HASHES = [...["sha256", "sha512", "sha", "md5"].flatMap((name) => ["prefix", "suffix", "disable"].map((salt) => `${name}-${salt}`)), "plain"];

const emit = defineEmits<{ imported: []; close: [] }>();
const { t } = useI18n();
const file = shallowRef<File | null>(null);
const hash = ref<string>();
let isImported = false;
const { isBusy, error, submit } = useSubmit(() => isImported && emit("imported"));

async function send(): Promise<void> {
  const chosen = file.value;
  if (!chosen) return;
  await submit(async () => {
    const done = await deviceChange(chosen.name, (query) => api.deviceUsersImport(chosen, { ...query, hash: hash.value }), { button: t("userImport.title") });
    isImported = done !== null;
    return done ? t("userImport.done", { n: count(done.answer.success) }) : "";
  });
}
</script>

<template>
  <el-dialog model-value :title="t('userImport.title')" width="min(520px, 92vw)" @close="emit('close')">
    <p class="form-note">{{ t("userImport.about") }}</p>
    <el-form label-position="top" @submit.prevent="send">
      <div class="filters">
        <file-pick :name="t('device.users')" data-test="import-file" @picked="file = $event" /> <span class="code">{{ file?.name }}</span>
      </div>
      <el-form-item :label="t('userImport.hash')" for="import-hash">
        <el-select id="import-hash" v-model="hash" clearable :placeholder="t('connector.option.none')">
          <el-option v-for="one in HASHES" :key="one" :value="one" :label="one" />
        </el-select>
      </el-form-item>
      <problem v-if="error" :error="error" />
      <div class="form-end">
        <el-button type="primary" native-type="submit" :disabled="!file" :loading="isBusy" data-test="import-send">{{ t("userImport.title") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
