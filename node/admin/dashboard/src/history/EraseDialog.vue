<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Erases the recorded messages of a filter from all histories, after showing how many they are. -->
<script setup lang="ts">
import { ref } from "vue";
import { useI18n } from "vue-i18n";
import { bytes, count } from "../lib/format";
import { isConfirmed, list, paragraph, useChange } from "../sections/change";
import Problem from "../components/Problem.vue";
import { histories } from "./api";

const props = defineProps<{ topic: string }>();
const emit = defineEmits<{ erased: []; close: [] }>();
const { t } = useI18n();
const filter = ref(props.topic);
const unmatched = ref<string>();
const { isBusy, error, change } = useChange(async (topic: string) => {
  const rows = (await histories.erase(topic, true)).histories.map((h) => t("history.eraseRow", { name: h.name, n: count(h.messages), size: bytes(h.bytes) }));
  unmatched.value = rows.length ? undefined : topic;
  if (!rows.length || !(await isConfirmed(t("history.eraseTitle"), [paragraph(t("history.eraseSure", { topic })), ...list(rows, "cost")], t("history.erase")))) return "";
  return t("history.erased", { n: count((await histories.erase(topic)).messages) });
}, () => emit("erased"));
</script>

<template>
  <el-dialog model-value :title="t('history.eraseTitle')" width="min(480px, 94vw)" @close="emit('close')">
    <p class="form-note">{{ t("history.eraseAbout") }}</p>
    <el-form label-position="top" @submit.prevent="change(filter)">
      <el-form-item :label="t('subscription.filter')" for="erase-filter">
        <el-input id="erase-filter" v-model="filter" class="code" spellcheck="false" autocapitalize="none" autocomplete="off" autofocus />
        <p v-if="unmatched === filter" class="field-note warn" role="status">{{ t("history.eraseNone") }}</p>
      </el-form-item>
      <problem v-if="error" :error="error" />
      <div class="form-end"><el-button type="primary" native-type="submit" :disabled="!filter" :loading="isBusy" data-test="erase-count">{{ t("history.eraseCount") }}</el-button></div>
    </el-form>
  </el-dialog>
</template>
