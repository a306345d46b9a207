<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The topics that are published, as a live tree. The search, the order and the open branches are in the address. -->
<script setup lang="ts">
import { computed, ref, watch } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute, useRouter, type LocationQueryRaw } from "vue-router";
import PageHead from "../components/PageHead.vue";
import TopicBranch from "../components/TopicBranch.vue";

const { t } = useI18n();
const route = useRoute();
const router = useRouter();
const search = computed(() => String(route.query.search ?? ""));
const sort = computed(() => (route.query.sort === "rate" ? "rate" : "topic"));
const open = computed(() => new Set([route.query.open ?? []].flat().map(String)));
const typed = ref(search.value);
watch(search, (text) => (typed.value = text));
const isPaused = ref(false);
const isIncomplete = ref(false);

const change = (query: LocationQueryRaw) => router.replace({ query: { ...route.query, ...query } });
const find = () => change({ search: typed.value || undefined });
const toggle = (below: string) => change({ open: open.value.has(below) ? [...open.value].filter((one) => !one.startsWith(below)) : [...open.value, below] });
</script>

<template>
  <page-head :title="t('nav.topics')" />
  <p class="hint lead">{{ t("tree.about") }}</p>
  <p v-if="isIncomplete" class="problem warn" role="status">{{ t("tree.incomplete") }}</p>
  <form class="filters" role="search" @submit.prevent="find">
    <el-input v-model="typed" class="wide" :placeholder="t('retained.has')" :aria-label="t('retained.has')" clearable @clear="find" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
    <el-button data-test="pause" :aria-pressed="isPaused" @click="isPaused = !isPaused">{{ t(isPaused ? "tree.resume" : "tree.pause") }}</el-button>
  </form>
  <section class="card flush">
    <div class="table-frame">
      <table class="table tree">
        <caption class="hidden">{{ t("tree.title") }}</caption>
        <thead>
          <tr>
            <th scope="col" class="sorts" :aria-sort="sort === 'topic' ? 'ascending' : undefined"><button type="button" @click="change({ sort: undefined })">{{ t("retained.topic") }}</button></th>
            <th scope="col">{{ t("tree.value") }}</th>
            <th scope="col" class="number sorts" :aria-sort="sort === 'rate' ? 'descending' : undefined"><button type="button" data-test="sort-rate" @click="change({ sort: 'rate' })">{{ t("tree.rate") }}</button></th>
            <th scope="col" class="number">{{ t("tree.messages") }}</th>
            <th scope="col">{{ t("tree.at") }}</th>
          </tr>
        </thead>
        <tbody>
          <topic-branch :key="search" below="" :depth="0" :search="search" :sort="sort" :open="open" :is-paused="isPaused" @toggle="toggle" @incomplete="isIncomplete = $event" />
        </tbody>
      </table>
    </div>
  </section>
</template>
