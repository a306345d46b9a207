<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The line above a list: how many rows it has, its link, and its export. -->
<script setup lang="ts" generic="T extends object">
import { ref } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { ElMessage } from "element-plus";
import { act } from "../lib/act";
import { csvOf } from "../lib/csv";
import { count } from "../lib/format";
import type { List } from "../lib/list";
import { save } from "../lib/save";
import CopyButton from "./CopyButton.vue";

const props = defineProps<{ list: List<T> }>();
const { t } = useI18n();
const route = useRoute();
const isExporting = ref(false);
const link = () => location.href;

async function csvSave() {
  isExporting.value = true;
  await act("", async () => {
    const { rows, missing } = await props.list.all();
    save(new Blob([csvOf(rows)], { type: "text/csv" }), `covey-${route.path.slice(1).replace(/\W+/g, "-")}.csv`);
    if (missing.length) ElMessage({ message: t("list.missing", { nodes: missing.join(", ") }), type: "warning", duration: 0, showClose: true });
  });
  isExporting.value = false;
}
</script>

<template>
  <div class="list-tools">
    <span v-if="list.total.value !== null">{{ t("list.total", { n: count(list.total.value) }, list.total.value) }}</span>
    <span class="grow"></span>
    <slot />
    <copy-button :text="link" :label="t('list.link')" data-test="list-link" />
    <el-button size="small" :loading="isExporting" data-test="list-export" @click="csvSave">{{ t("list.export") }}</el-button>
  </div>
</template>
