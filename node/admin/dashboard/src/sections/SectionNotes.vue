<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Above a list of cluster settings: the nodes that do not follow one, and the undo of a deletion. -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import { said } from "../i18n/said";
import { sectionName, type Sections } from "./sections";

defineProps<{ sections: Sections }>();
const { t } = useI18n();
</script>

<template>
  <p v-for="row in sections.exceptions.value" :key="`${row.key} ${row.node}`" class="problem" :class="{ warn: row.status !== 'failed' }" role="status"
    data-test="not-in-force">
    {{ t(row.status === "overridden" ? "settings.overridden" : "settings.notInForce", { key: row.key, node: row.node, why: said(row.reason) }) }}
  </p>
  <p v-if="sections.deleted.value" class="problem warn" role="status">
    {{ t("section.deleted", { key: sectionName(sections.deleted.value) }) }}
    <el-button size="small" data-test="section-restore" @click="sections.restore">{{ t("section.undo") }}</el-button>
  </p>
</template>
