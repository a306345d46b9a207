<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Copies a text. Browsers offer the clipboard only to pages over HTTPS or on this machine; elsewhere there is no button. -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import { ElMessage } from "element-plus";

const props = defineProps<{ text: () => string; label: string }>();
const { t } = useI18n();
const hasClipboard = Boolean(navigator.clipboard);
const copy = () => navigator.clipboard.writeText(props.text()).then(
  () => ElMessage({ message: t("act.copied"), type: "success" }),
  () => ElMessage({ message: t("act.notCopied"), type: "error" }));
</script>

<template>
  <el-button v-if="hasClipboard" size="small" @click="copy">{{ label }}</el-button>
</template>
