<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { said } from "../i18n/said";
import { count, time } from "../lib/format";
import { useList } from "../lib/list";
import { name } from "../lib/names";
import { NEWEST_FIRST } from "../lib/order";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";

const { t } = useI18n();
const filter = reactive({ search: "" });
const list = useList(api.clientsRefused, filter, 5000, { firstOrder: NEWEST_FIRST });
const columns = computed(() => [
  { key: "clientid", label: t("client.id"), isCode: true },
  { key: "username", label: t("client.username") },
  { key: "address", label: t("client.address"), isCode: true },
  { key: "reason", label: t("why.reason") },
  { key: "count", label: t("why.count"), isNumber: true },
  { key: "at", label: t("refused.last") },
  { key: "node", label: t("node.name"), isCode: true },
]);
</script>

<template>
  <page-head :title="t('refused.title')" />
  <p class="hint lead">{{ t("refused.about") }}</p>
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" class="wide" :placeholder="t('refused.has')" :aria-label="t('refused.has')" clearable @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(c) => `${c.clientid} ${c.node}`" :caption="t('refused.title')"
      :is-loading="list.isLoading.value" :error="list.error.value" :empty="t(list.isFiltered.value ? 'list.noMatch' : 'refused.none')">
      <template #clientid="{ row }"><router-link :to="`/clients/${encodeURIComponent(row.clientid)}`">{{ name(row.clientid) }}</router-link></template>
      <template #reason="{ row }">{{ said(row.reason) }}</template>
      <template #count="{ row }">{{ count(row.count) }}</template>
      <template #at="{ row }">{{ time(row.at) }}</template>
    </data-table>
    <pager :list="list" />
  </section>
</template>
