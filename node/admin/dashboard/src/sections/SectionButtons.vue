<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Change and Delete for a row that is a cluster setting, or the hint that it comes from the file. -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import type { Sections } from "./sections";

// question: asked before the setting is deleted.
defineProps<{ sections: Sections; setting: string; question: string }>();
const emit = defineEmits<{ edit: [] }>();
const { t } = useI18n();
</script>

<template>
  <template v-if="sections.find(setting)">
    <el-button size="small" data-test="section-change" @click="emit('edit')">{{ t("act.change") }}</el-button>
    <el-button size="small" data-test="section-delete" @click="sections.remove(setting, question)">{{ t("section.delete") }}</el-button>
  </template>
  <span v-else class="hint">{{ t("section.inFile") }}</span>
</template>
