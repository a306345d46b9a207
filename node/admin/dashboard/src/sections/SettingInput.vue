<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The control for a key's type: a switch, a choice, a number with its unit, a list or a string. Its value is the node's string. -->
<script setup lang="ts">
import { computed, reactive, ref, watch } from "vue";
import { useI18n } from "vue-i18n";
import type { ConfigKey } from "../api/types";
import { UNITS, amountOf, amountText, entriesOf, listText } from "../lib/keyValues";
import { choiceText } from "./subjects";

const props = defineProps<{ id: string; setting: ConfigKey; isFixed: boolean }>();
const value = defineModel<string>({ required: true });
const { t, te } = useI18n();
const { type, keyword, choices } = props.setting;
const units: string[] | undefined = UNITS[type];
const unitText = (unit: string): string => (te(`subject.unit.${unit}`) ? t(`subject.unit.${unit}`) : unit);
const placeholder = computed(() => (keyword ? t(`subject.keyword.${keyword}`) : ""));

// What is typed stays as it is typed, until the owner sets another value.
const amount = reactive({ number: "", unit: "" });
const lines = ref("");
const typed = computed(() => (units ? amountText(amount, keyword) : listText(lines.value.split("\n"))));
watch(value, (now, before) => {
  if (before !== undefined && now === typed.value) return;
  if (units) Object.assign(amount, amountOf(now, type, keyword));
  else lines.value = entriesOf(now).join("\n");
}, { immediate: true });
const put = (): string => (value.value = typed.value);
</script>

<template>
  <el-switch v-if="type === 'boolean' && !keyword" :id="id" :model-value="value === 'true'" :disabled="isFixed" @update:model-value="value = String($event)" />
  <el-select v-else-if="choices.length" :id="id" v-model="value" :disabled="isFixed">
    <el-option v-for="word in choices" :key="word" :value="word" :label="choiceText(word)" />
  </el-select>
  <div v-else-if="units" class="amount">
    <el-input :id="id" v-model="amount.number" :placeholder="placeholder" :disabled="isFixed" inputmode="decimal" autocomplete="off" @input="put" />
    <el-select v-if="units.length > 1" v-model="amount.unit" :aria-label="t('subject.unitOf')" :disabled="isFixed" @change="put">
      <el-option v-for="unit in units" :key="unit" :value="unit" :label="unitText(unit)" />
    </el-select>
    <span v-else-if="type === 'rate'">{{ t("subject.perSecond") }}</span>
  </div>
  <el-input v-else-if="type === 'list'" :id="id" v-model="lines" type="textarea" autosize class="code" :placeholder="isFixed ? '' : t('subject.oneALine')" :disabled="isFixed"
    spellcheck="false" @input="put" />
  <el-input v-else :id="id" v-model="value" class="code" :disabled="isFixed" spellcheck="false" autocomplete="off" />
</template>
