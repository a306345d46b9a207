<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { useList } from "../lib/list";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";

const { t } = useI18n();
const filter = reactive({ search: "" });
const list = useList(api.topics, filter, 10000, { nameField: "topic" });
const columns = computed(() => [
  { key: "topic", label: t("subscription.filter"), isCode: true },
  { key: "node", label: t("topic.routedTo"), isCode: true },
]);
const nodes = (node: string | string[] | undefined) => (Array.isArray(node) ? node.join(", ") : (node ?? "–"));
</script>

<template>
  <page-head :title="t('topic.filters')" />
  <p class="hint lead">{{ t("topic.about") }}</p>
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" class="wide" :placeholder="t('group.filterHas')" :aria-label="t('group.filterHas')" clearable data-test="search" @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(r) => `${r.topic} ${nodes(r.node)}`" :caption="t('nav.topics')"
      :is-loading="list.isLoading.value" :error="list.error.value" :empty="list.isFiltered.value ? t('list.noMatch') : t('topic.none')">
      <template #node="{ row }">{{ nodes(row.node) }}</template>
    </data-table>
    <pager :list="list" />
  </section>
</template>
