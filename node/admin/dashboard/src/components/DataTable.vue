<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- A plain table, dense; on a narrow screen every row is a card. Slots named like columns draw their cells.
     A click on a heading sorts: with `list` the node sorts all its pages, and without it the table sorts its rows. -->
<script setup lang="ts" generic="T extends object">
import { computed, reactive } from "vue";
import { useI18n } from "vue-i18n";
import type { ApiError } from "../api/http";
import { NONE } from "../lib/format";
import type { List } from "../lib/list";
import { NAME_MAX, TEXT_MAX, name } from "../lib/names";
import { UNSORTED, sorted } from "../lib/order";
import ListTools from "./ListTools.vue";
import Problem from "./Problem.vue";

export interface Column {
  key: string;
  label: string;
  isNumber?: boolean;
  isCode?: boolean;
  isWhole?: boolean; // however long
  sort?: string | false; // the field to sort by, if it is not the key; false: the column does not sort
  value?: (row: never) => unknown; // what to sort by, if the table sorts itself and no field has it
}
const props = defineProps<{
  list?: List<T>;
  columns: Column[];
  rows: T[];
  rowKey: (row: T) => string;
  caption: string;
  isLoading?: boolean;
  error?: ApiError | null;
  empty: string;
  emptyHint?: string;
}>();
const { t } = useI18n();

const order = props.list?.order ?? reactive({ ...UNSORTED });
const fieldOf = (c: Column) => c.sort ?? c.key;
const valueOf = computed(() => props.columns.find((c) => fieldOf(c) === order.sort)?.value as ((row: T) => unknown) | undefined);
const shown = computed(() => (props.list ? props.rows : sorted(props.rows, order, valueOf.value)));
const sorts = (c: Column) => c.sort !== false && (props.list || c.value || props.rows.some((row) => String(fieldOf(c)) in row));
const direction = (c: Column) => (order.sort !== fieldOf(c) ? undefined : order.order === "asc" ? "ascending" : "descending");
// Numbers begin with the largest. The third click ends the sorting.
function sortBy(c: Column) {
  const [first, second] = c.isNumber ? ["desc", "asc"] : ["asc", "desc"];
  const usual = props.list?.firstOrder ?? UNSORTED;
  if (!direction(c)) Object.assign(order, { sort: fieldOf(c), order: first });
  else if (order.order === first) Object.assign(order, { order: second });
  else Object.assign(order, usual.sort === order.sort ? { order: first } : usual);
  props.list?.go(1);
}

const text = (row: T, column: Column) => {
  const value = (row as Record<string, unknown>)[column.key];
  if (value === undefined || value === null || value === "") return NONE;
  return name(String(value), column.isWhole ? Infinity : column.isCode ? NAME_MAX : TEXT_MAX);
};
</script>

<template>
  <problem v-if="error" :error="error" />
  <list-tools v-if="list && rows.length" :list="list"><slot name="tools" /></list-tools>
  <div class="table-frame" :class="{ 'is-old': error && rows.length }" :aria-busy="isLoading">
    <table v-if="rows.length" class="table">
      <caption class="hidden">{{ caption }}</caption>
      <thead>
        <tr>
          <th v-for="c in columns" :key="c.key" scope="col" :class="{ number: c.isNumber, sorts: sorts(c) }" :aria-sort="direction(c)">
            <button v-if="sorts(c)" type="button" :data-test="`sort-${c.key}`" @click="sortBy(c)">{{ c.label }}</button>
            <template v-else>{{ c.label }}</template>
          </th>
          <th v-if="$slots.actions" scope="col"><span class="hidden">{{ t("act.actions") }}</span></th>
        </tr>
      </thead>
      <tbody>
        <tr v-for="row in shown" :key="rowKey(row)" :data-row="rowKey(row)">
          <td v-for="c in columns" :key="c.key" :data-label="c.label" :class="{ number: c.isNumber, code: c.isCode }">
            <slot :name="c.key" :row="row">{{ text(row, c) }}</slot>
          </td>
          <td v-if="$slots.actions" class="actions"><slot name="actions" :row="row" /></td>
        </tr>
      </tbody>
    </table>
    <div v-else-if="isLoading" class="empty" role="status">{{ t("list.loading") }}</div>
    <div v-else-if="!error" class="empty">
      <p>{{ empty }}</p>
      <p v-if="emptyHint" class="hint">{{ emptyHint }}</p>
      <slot name="empty" />
    </div>
  </div>
</template>
