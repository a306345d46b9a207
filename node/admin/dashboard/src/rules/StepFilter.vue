<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- WHERE as rows: field, comparison, value. What is no such row is shown as its SQL. -->
<script setup lang="ts">
import { computed, nextTick, ref } from "vue";
import { useI18n } from "vue-i18n";
import { said } from "../i18n/said";
import { count } from "../lib/format";
import { OPS, type Row } from "./draft";
import type { Editor } from "./editor";
import KeyChips from "./KeyChips.vue";
import RuleStep from "./RuleStep.vue";
import type { Key } from "./samples";
import type { Condition, Outcome } from "./types";

const props = defineProps<{ editor: Editor; outcome?: Outcome; keys: Key[]; figure?: number; isFixed: boolean }>();
const { t } = useI18n();
const e = props.editor;
const rows = ref<HTMLElement>();

const state = computed(() => {
  const o = props.outcome?.outcome;
  return !o || o === "source" ? "none" : o === "matched" ? "good" : o === "failed" ? "bad" : "warn";
});
const says = computed(() => {
  const o = props.outcome;
  if (!o || o.outcome === "source") return "";
  if (o.outcome === "failed") return t("rule.fails", { why: said(o.why) });
  return e.draft.rows.length ? t(o.outcome === "matched" ? "rule.passes" : "rule.stops") : "";
});

// Rows that are whole stand in the statement in this order.
const conditions = computed(() => {
  const where = e.read.value?.tree.where;
  const parts = !where ? [] : where.kind === "and" || where.kind === "or" ? where.args ?? [] : [where];
  return parts.map((p) => (props.outcome?.conditions ?? []).filter((c) => c.from >= p.from && c.to <= p.to));
});
const isWhole = (r: Row) => Boolean(r.left.trim() && (!r.op || r.right.trim()));
const conditionsOf = (r: Row) => (isWhole(r) ? conditions.value[e.draft.rows.filter(isWhole).indexOf(r)] ?? [] : []);
const found = (c: Condition) => {
  const v = c.values[0];
  return !v ? "" : "value" in v ? JSON.stringify(v.value) : t("rule.missing");
};

async function add(row: Row, at: string) {
  e.draft.rows.push(row);
  e.redrawn();
  await nextTick();
  const all = rows.value?.querySelectorAll<HTMLInputElement>(`${at} input`);
  all?.[all.length - 1]?.focus();
  all?.[all.length - 1]?.select(); // what is typed replaces the suggested value
}
// The message that is looked at goes on: a number is above the whole one below it.
const pick = (k: Key) => {
  const isNumber = typeof k.value === "number";
  const value = isNumber ? Math.ceil(k.value as number) - 1 : k.value;
  void add({ left: k.path, op: isNumber ? ">" : "=", right: typeof value === "string" ? value : JSON.stringify(value) }, ".row-value");
};
function remove(r: Row) {
  e.draft.rows.splice(e.draft.rows.indexOf(r), 1);
  e.redrawn();
}
</script>

<template>
  <rule-step :title="t('rule.onlyIf')" :state="state" :says="says" :figure="figure === undefined ? '' : t('rule.filtered', { n: count(figure) })">
    <p v-if="!e.draft.rows.length" class="hint small">{{ t("rule.noCondition") }}</p>
    <div ref="rows">
      <div v-for="(r, i) in e.draft.rows" :key="i" class="condition" data-test="condition">
        <el-select v-if="i > 0" v-model="e.draft.join" size="small" class="join" :aria-label="t('rule.join')" :disabled="isFixed" data-test="join" @change="e.redrawn">
          <el-option value="AND" :label="t('rule.and')" /><el-option value="OR" :label="t('rule.or')" />
        </el-select>
        <div class="line row-field">
          <el-input v-model="r.left" class="code" :type="r.op ? 'text' : 'textarea'" autosize :aria-label="t(r.op ? 'rule.field' : 'rule.condition')"
            :placeholder="t('rule.fieldHint')" spellcheck="false" autocapitalize="none" :disabled="isFixed" data-test="field" @input="e.redrawn" />
          <button v-if="!isFixed" type="button" class="plain" :aria-label="t('rule.remove', { what: r.left })" data-test="condition-remove" @click="remove(r)">×</button>
        </div>
        <div v-if="r.op" class="line">
          <el-select v-model="r.op" class="op" :aria-label="t('rule.comparison')" :disabled="isFixed" data-test="op" @change="e.redrawn">
            <el-option v-for="op in OPS" :key="op" :value="op" :label="t(`rule.op.${OPS.indexOf(op)}`)" />
          </el-select>
          <el-input v-model="r.right" class="code row-value" :aria-label="t('rule.value')" :placeholder="t('rule.value')" spellcheck="false" autocapitalize="none"
            :disabled="isFixed" data-test="value" @input="e.redrawn" />
        </div>
        <p v-for="c in conditionsOf(r)" :key="c.from" class="found" :class="{ bad: !c.is_true }">
          <span aria-hidden="true">{{ c.is_true ? "✓" : "✗" }}</span><span class="hidden">{{ t(c.is_true ? "yes" : "no") }}</span> {{ found(c) }}
        </p>
      </div>
    </div>
    <template v-if="!isFixed">
      <key-chips :keys="keys" :label="t('rule.keysCompare')" @pick="pick" />
      <el-button size="small" text data-test="condition-add" @click="add({ left: '', op: '>', right: '' }, '.row-field')">{{ t("rule.conditionAdd") }}</el-button>
    </template>
  </rule-step>
</template>
