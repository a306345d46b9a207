<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { SharedGroup, Subscription } from "../api/types";
import { act } from "../lib/act";
import { NONE, count } from "../lib/format";
import { useList } from "../lib/list";
import { name } from "../lib/names";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";

const MEMBERS_MAX = 200;
const { t, te } = useI18n();
const filter = reactive({ search: "" });
const list = useList(api.groups, filter, 5000);
const isFiltered = list.isFiltered;
const open = shallowRef<{ group: SharedGroup; members: Subscription[] } | null>(null);
const columns = computed(() => [
  { key: "group", label: t("group.name"), isCode: true },
  { key: "filter", label: t("subscription.filter"), isCode: true },
  { key: "strategy", label: t("group.strategy") },
  { key: "members", label: t("group.members"), isNumber: true },
  { key: "connected", label: t("group.connected"), isNumber: true },
  { key: "nodes", label: t("group.nodes"), isCode: true, sort: false as const },
]);
const memberColumns = computed(() => [
  { key: "clientid", label: t("client.id"), isCode: true },
  { key: "node", label: t("node.name"), isCode: true },
  { key: "qos", label: "QoS", isNumber: true },
]);
const strategy = (g: SharedGroup) => (te(`group.strategies.${g.strategy}`) ? t(`group.strategies.${g.strategy}`) : (g.strategy ?? NONE));
const nodes = (g: SharedGroup) => g.nodes?.map((n) => `${n.node}: ${count(n.members)}`).join(", ") || NONE;

async function show(group: SharedGroup) {
  await act("", async () => {
    open.value = { group, members: (await api.subscriptions({ topic: group.topic, limit: MEMBERS_MAX })).data };
  });
}
</script>

<template>
  <page-head :title="t('nav.groups')" />
  <p class="hint lead">{{ t("group.about") }}</p>
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" class="wide" :placeholder="t('group.has')" :aria-label="t('group.has')" clearable data-test="search" @clear="list.go(1)" />
    <el-button native-type="submit" type="primary">{{ t("list.search") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(g) => g.topic" :caption="t('nav.groups')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="isFiltered ? t('list.noMatch') : t('group.none')" :empty-hint="isFiltered ? '' : t('group.noneHint')">
      <template #strategy="{ row }">{{ strategy(row) }}</template>
      <template #members="{ row }">{{ count(row.members) }}</template>
      <template #connected="{ row }">{{ count(row.connected) }}</template>
      <template #nodes="{ row }">{{ nodes(row) }}</template>
      <template #actions="{ row }"><el-button size="small" data-test="members" @click="show(row)">{{ t("group.show") }}</el-button></template>
    </data-table>
    <pager :list="list" />
  </section>
  <el-dialog v-if="open" model-value :title="name(open.group.topic)" width="min(680px, 94vw)" @close="open = null">
    <p v-if="open.members.length < open.group.members" class="hint">{{ t("group.first", { n: count(open.members.length), all: count(open.group.members) }) }}</p>
    <data-table :columns="memberColumns" :rows="open.members" :row-key="(s) => `${s.node} ${s.clientid}`" :caption="t('group.members')" :empty="t('subscription.none')">
      <template #clientid="{ row }"><router-link :to="`/clients/${encodeURIComponent(row.clientid)}`">{{ name(row.clientid) }}</router-link></template>
    </data-table>
  </el-dialog>
</template>
