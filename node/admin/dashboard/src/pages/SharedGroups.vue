<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { count } from "../lib/format";
import { groupPath, isNearlyFull, nodesOf, oldestOf, strategyOf } from "../lib/groups";
import { useList } from "../lib/list";
import { name } from "../lib/names";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";

const { t } = useI18n();
const filter = reactive({ search: "" });
const list = useList(api.groups, filter, 5000, { nameField: "topic" });
const isFiltered = list.isFiltered;
const columns = computed(() => [
  { key: "group", label: t("group.name"), isCode: true },
  { key: "filter", label: t("subscription.filter"), isCode: true },
  { key: "strategy", label: t("group.strategy") },
  { key: "members", label: t("group.members"), isNumber: true },
  { key: "connected", label: t("group.connected"), isNumber: true },
  { key: "backlog", label: t("group.waiting"), isNumber: true },
  { key: "inflight", label: t("group.held"), isNumber: true },
  { key: "oldest_age", label: t("group.oldest"), isNumber: true },
  { key: "dead_letters", label: t("group.deadLetters"), isNumber: true },
  { key: "nodes", label: t("group.nodes"), isCode: true, sort: false as const },
]);
</script>

<template>
  <page-head :title="t('nav.groups')" />
  <p class="hint lead">{{ t("group.about") }}</p>
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" class="wide" :placeholder="t('group.has')" :aria-label="t('group.has')" clearable data-test="search" @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(g) => g.topic" :caption="t('nav.groups')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="isFiltered ? t('list.noMatch') : t('group.none')" :empty-hint="isFiltered ? '' : t('group.noneHint')">
      <template #group="{ row }"><router-link :to="groupPath(row.topic)" data-test="members">{{ name(row.group) }}</router-link></template>
      <template #strategy="{ row }">{{ strategyOf(row) }}</template>
      <template #members="{ row }">{{ count(row.members) }}</template>
      <template #connected="{ row }">{{ count(row.connected) }}</template>
      <template #backlog="{ row }"><span :class="{ bad: isNearlyFull(row) }">{{ count(row.backlog) }}</span></template>
      <template #inflight="{ row }">{{ count(row.inflight) }}</template>
      <template #oldest_age="{ row }">{{ oldestOf(row) }}</template>
      <template #dead_letters="{ row }"><span :class="{ bad: row.dead_letters }">{{ count(row.dead_letters) }}</span></template>
      <template #nodes="{ row }">{{ nodesOf(row) }}</template>
    </data-table>
    <pager :list="list" />
  </section>
</template>
