<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- A button that opens the browser's choice of a file. -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";

defineProps<{ name: string }>();
const emit = defineEmits<{ picked: [file: File] }>();
const { t } = useI18n();

function pick(): void {
  const input = document.createElement("input");
  input.type = "file";
  input.onchange = () => input.files?.[0] && emit("picked", input.files[0]);
  input.click();
}
</script>

<template>
  <el-button :aria-label="`${t('section.chooseFile')} ${name}`" @click="pick">{{ t("section.chooseFile") }}</el-button>
</template>
