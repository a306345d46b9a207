<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, reactive, shallowReactive, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import type { Page, Query } from "../api/types";
import { said } from "../i18n/said";
import { act, isSure } from "../lib/act";
import { count, short, time } from "../lib/format";
import { useList } from "../lib/list";
import { name, plain } from "../lib/names";
import { sorted, type Order } from "../lib/order";
import { usePoll } from "../lib/poll";
import { mayAct } from "../lib/session";
import { ruleRemove } from "../rules/actions";
import { rulesApi } from "../rules/api";
import { stallsOf } from "../rules/health";
import { targetOf, type Servers } from "../rules/targets";
import type { Rule, RuleHealth } from "../rules/types";
import DataTable from "../components/DataTable.vue";
import MainButton from "../components/MainButton.vue";
import PageHead from "../components/PageHead.vue";
import Pager from "../components/Pager.vue";

const { t } = useI18n();
const figures = shallowReactive(new Map<string, RuleHealth>());
const METRICS: Record<string, string> = {
  matched: "matched", rate: "matched.rate", filtered: "failed.no_result", failed: "failed.exception", done: "actions.success", undone: "actions.failed", waiting: "actions.queuing",
};
const RULES_MAX = 10000; // of a page
const figuresFetch = (rules: Rule[]) => Promise.allSettled(rules.map(async (r) => figures.set(r.id, await rulesApi.ruleMetrics(r.id))));
// The node sorts by what a rule is. Its counts are sums of all nodes, so the page sorts by those.
async function byMetric({ sort, order, page, limit, search }: Query): Promise<Page<Rule>> {
  const { data, meta } = await rulesApi.rules({ search, limit: RULES_MAX });
  await figuresFetch(data);
  const end = Number(page) * Number(limit);
  const all = sorted(data, { sort, order } as Order, (r) => figure(r, METRICS[String(sort)]));
  return { data: all.slice(end - Number(limit), end), meta: { ...meta, hasnext: end < all.length } };
}
const filter = reactive({ search: "" });
const list = useList(async (query) => {
  if (String(query.sort) in METRICS) return byMetric(query);
  const page = await rulesApi.rules(query);
  void figuresFetch(page.data); // the figures follow: a list with many rules is there at once
  return page;
}, filter, 5000, { firstLimit: 20 });
const servers = shallowRef<Servers>({ actions: [], connectors: [] });
usePoll(async () => {
  const [actions, connectors] = await Promise.all([rulesApi.actions(), rulesApi.connectors()]);
  servers.value = { actions, connectors };
}, 30000);
const columns = computed(() => [
  { key: "enable", label: t("rule.on") },
  { key: "id", label: t("rule.rule"), isCode: true },
  { key: "from", label: t("rule.route"), isCode: true, sort: false as const },
  { key: "matched", label: t("rule.columns.matched"), isNumber: true },
  { key: "rate", label: t("rule.columns.rate"), isNumber: true },
  { key: "filtered", label: t("rule.columns.filtered"), isNumber: true },
  { key: "failed", label: t("rule.columns.failed"), isNumber: true },
  { key: "done", label: t("rule.columns.done"), isNumber: true },
  { key: "undone", label: t("rule.columns.undone"), isNumber: true },
  { key: "waiting", label: t("rule.columns.waiting"), isNumber: true },
]);
const figure = (r: Rule, metric: string) => figures.get(r.id)?.metrics[metric];
const stalls = (r: Rule) => [...stallsOf(figures.get(r.id)).values()];
const lastFailure = (r: Rule) => figures.get(r.id)?.last_failures[0];
const path = (r: Rule) => `/rules/${encodeURIComponent(r.id)}`;

async function turn(r: Rule, enable: boolean) {
  await act(t(enable ? "rule.isOn" : "rule.isOff", { name: r.id }), () => rulesApi.ruleChange({ id: r.id, enable }));
  await list.now();
}
async function remove(r: Rule) {
  const left = figure(r, "actions.queuing");
  const text = `${t("rule.deleteSure", { name: r.id })}${left ? ` ${t("rule.leftWaiting", { n: count(left) })}` : ""}`;
  if (!(await isSure(t("rule.delete"), text, t("rule.delete")))) return;
  await act(t("rule.deleted", { name: r.id }), () => ruleRemove(r.id));
  await list.now();
}
</script>

<template>
  <page-head :title="t('nav.rules')" />
  <main-button data-test="rule-add" @click="$router.push('/rules/+')">{{ t("rule.add") }}</main-button>
  <p class="hint lead">{{ t("rule.lead") }}</p>
  <form v-if="list.rows.value.length || list.isFiltered.value" class="filters" role="search" @submit.prevent="list.go(1)">
    <el-input v-model="filter.search" class="wide" :placeholder="t('rule.has')" :aria-label="t('rule.has')" clearable data-test="search" @clear="list.go(1)" />
    <el-button native-type="submit">{{ t("list.search") }}</el-button>
  </form>
  <section class="card flush">
    <data-table :list="list" :columns="columns" :rows="list.rows.value" :row-key="(r) => r.id" :caption="t('nav.rules')" :is-loading="list.isLoading.value"
      :error="list.error.value" :empty="t(list.isFiltered.value ? 'list.noMatch' : 'rule.none')" :empty-hint="list.isFiltered.value ? '' : t('rule.noneHint')">
      <template #enable="{ row }">
        <el-switch :model-value="row.enable" size="small" :disabled="!mayAct() || row.origin === 'config'" :aria-label="t('rule.onOf', { name: row.id })" data-test="rule-switch" @change="turn(row, Boolean($event))" />
      </template>
      <template #id="{ row }">
        <div><router-link :to="path(row)">{{ row.id }}</router-link><p v-if="row.name && row.name !== row.id">{{ plain(row.name) }}</p>
          <p v-if="row.description" class="faint">{{ plain(row.description) }}</p><p v-if="row.fault" class="bad">{{ said(row.fault) }}</p>
          <p v-for="why in stalls(row)" :key="why" class="bad rule-reason" data-test="stalled">{{ why }}</p>
          <p v-if="!stalls(row).length && lastFailure(row)" class="faint rule-reason" data-test="last-failure">{{ plain(t("rule.lastFailure", { at: time(lastFailure(row)?.at), why: said(lastFailure(row)?.reason) })) }}</p>
        </div>
      </template>
      <template #from="{ row }">
        <div class="targets"><p>{{ plain((row.from ?? []).join(", ")) }}</p><p v-for="(action, i) in row.actions" :key="i"><span class="faint">→&nbsp;</span>{{ name(targetOf(action, servers)) }}</p></div>
      </template>
      <template #matched="{ row }">{{ count(figure(row, "matched")) }}</template>
      <template #rate="{ row }">{{ short(figure(row, "matched.rate")) }}</template>
      <template #filtered="{ row }">{{ count(figure(row, "failed.no_result")) }}</template>
      <template #failed="{ row }"><span :class="{ bad: figure(row, 'failed.exception') }">{{ count(figure(row, "failed.exception")) }}</span></template>
      <template #done="{ row }">{{ count(figure(row, "actions.success")) }}</template>
      <template #undone="{ row }"><span :class="{ bad: figure(row, 'actions.failed') }">{{ count(figure(row, "actions.failed")) }}</span></template>
      <template #waiting="{ row }"><span :class="{ bad: stalls(row).length }" data-test="waiting">{{ count(figure(row, "actions.queuing")) }}</span></template>
      <template v-if="mayAct()" #actions="{ row }">
        <el-button size="small" data-test="rule-copy" @click="$router.push({ path: '/rules/+', query: { copy: row.id } })">{{ t("rule.copy") }}</el-button>
        <el-button v-if="row.origin !== 'config'" size="small" data-test="rule-delete" @click="remove(row)">{{ t("rule.delete") }}</el-button>
      </template>
    </data-table>
    <pager :list="list" />
  </section>
</template>
