<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- What has changed on all nodes, the latest first. -->
<script setup lang="ts">
import { computed, reactive } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import type { TimelineEvent } from "../api/types";
import { said } from "../i18n/said";
import { alarmsJoined } from "../lib/alarmRows";
import { NONE, spanOf, time } from "../lib/format";
import { useList } from "../lib/list";
import { name, plain } from "../lib/names";
import { NEWEST_FIRST } from "../lib/order";
import { changeText, eventName, eventSubject, isOfAlarm, isTrouble } from "../lib/timeline";
import DataTable from "../components/DataTable.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";
import StateTag from "../components/StateTag.vue";

const KINDS = ["login", "change", "ban", "reload", "node", "alarm"];
const SPANS_S = [3600, 86400, 7 * 86400];
const { t } = useI18n();
const filter = reactive({ search: "", kind: "", latest: "" });
const list = useList(api.events, filter, 10000, { firstOrder: NEWEST_FIRST });
const columns = computed(() => [
  { key: "at", label: t("why.at") },
  { key: "event", label: t("why.what") },
  { key: "subject", label: t("timeline.subject") },
  { key: "by", label: t("ban.by") },
  { key: "node", label: t("node.name"), isCode: true },
]);
const rows = computed(() => alarmsJoined(list.rows.value));
const keyOf = (e: TimelineEvent) => `${e.event} ${e.at} ${e.node} ${e.subject ?? ""}`;
</script>

<template>
  <page-head :title="t('nav.timeline')" />
  <p class="hint lead">{{ t("timeline.about") }}</p>
  <form class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" class="wide" :placeholder="t('timeline.has')" :aria-label="t('timeline.has')" clearable @clear="list.go(1)" />
    <el-select v-model="filter.kind" :placeholder="t('ban.anyKind')" :aria-label="t('ban.as')" clearable @change="list.go(1)">
      <el-option v-for="k in KINDS" :key="k" :value="k" :label="t(`timeline.kind.${k}`)" />
    </el-select>
    <el-select v-model="filter.latest" :placeholder="t('timeline.anyTime')" :aria-label="t('chart.span')" clearable data-test="latest" @change="list.go(1)">
      <el-option v-for="s in SPANS_S" :key="s" :value="String(s)" :label="t('chart.last', { span: spanOf(s) })" />
    </el-select>
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
    <el-button v-if="list.isFiltered.value" @click="list.clear">{{ t("list.clear") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="rows" :row-key="keyOf" :caption="t('nav.timeline')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="t('list.noMatch')">
      <template #at="{ row }"><span class="one-line">{{ time(row.at) }}</span></template>
      <template #event="{ row }"><state-tag :kind="isTrouble(row) ? 'warn' : 'none'">{{ eventName(row) }}</state-tag></template>
      <template #subject="{ row }">
        <div><span v-if="changeText(row) || isOfAlarm(row)" :title="plain(row.subject ?? '')">{{ plain(changeText(row) ?? eventSubject(row)) }}</span><span v-else class="code">{{ plain(row.subject ?? (row.text ? "" : NONE)) }}</span><p v-if="row.text" class="faint">{{ said(row.text) }}</p></div>
      </template>
      <template #by="{ row }"><span class="one-line">{{ name(row.by) || (row.address ? "" : NONE) }} <span class="faint">{{ row.address }}</span></span></template>
      <template #node="{ row }"><div><p v-for="node in row.node.split(', ')" :key="node" class="one-line">{{ node }}</p></div></template>
    </data-table>
    <pager :list="list" />
  </section>
</template>
