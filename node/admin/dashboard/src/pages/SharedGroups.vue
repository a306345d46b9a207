<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, ref } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { count } from "../lib/format";
import { groupPath, isNearlyFull, nodesOf, oldestOf, strategyOf } from "../lib/groups";
import { useList } from "../lib/list";
import { name } from "../lib/names";
import { mayAct } from "../lib/session";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";
import GroupDialog from "../sections/GroupDialog.vue";
import GroupList from "../sections/GroupList.vue";

const { t } = useI18n();
const filter = reactive({ search: "" });
const list = useList(api.groups, filter, 5000, { nameField: "topic" });
const isFiltered = list.isFiltered;
const NOTICES_MAX = 3;
const withLetters = computed(() => list.rows.value.filter((g) => g.dead_letters).slice(0, NOTICES_MAX));
const edited = ref<string | null>(null); // a share name

const saves = ref(0); // the list of the groups with settings loads anew after each
function saved(): void {
  edited.value = null;
  saves.value++;
  void list.now();
}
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
  <p v-for="g in withLetters" :key="g.topic" class="card notice" role="status" data-test="letters-wait">
    {{ t("group.lettersWait", { n: count(g.dead_letters), topic: name(g.topic) }, g.dead_letters ?? 0) }}
    <router-link v-if="mayAct()" :to="groupPath(g.topic)">{{ t("alarm.remedies.letters") }}</router-link>
  </p>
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
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" data-test="group-settings" @click="edited = row.group">{{ t("nav.settings") }}</el-button>
      </template>
    </data-table>
    <pager :list="list" />
  </section>
  <section v-if="mayAct()" class="card" data-test="named-groups">
    <h2>{{ t("group.named") }}</h2>
    <p class="hint">{{ t("group.namedAbout") }}</p>
    <group-list :key="saves" is-main />
  </section>
  <group-dialog v-if="edited !== null" :name="edited" @saved="saved" @close="edited = null" />
</template>
