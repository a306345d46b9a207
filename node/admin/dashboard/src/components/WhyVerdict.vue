<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The sentence and the findings of an answer to "why?". For codes that this page does not know, the broker's English stands. -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import type { Why, WhyParams } from "../api/types";
import { said } from "../i18n/said";
import { time } from "../lib/format";
import { plain } from "../lib/names";

defineProps<{ why: Why }>();
const { t, te } = useI18n();
const filled = (params: WhyParams) => ({
  ...params, at: params.at ? time(params.at) : "", publisher: params.publisher || t("why.somebody"), how: params.how ? t(`why.how.${params.how}`) : "",
  reason: said(params.reason ?? ""),
});
const sentence = (w: Why) => (te(`why.say.${w.code}`) ? t(`why.say.${w.code}`, filled(w.params)) : w.sentence);
const finding = (f: Why["findings"][number]) => (te(`why.find.${f.code}`) ? t(`why.find.${f.code}`, filled(f.params)) : f.text);
</script>

<template>
  <p data-test="why-sentence">{{ plain(sentence(why)) }}</p>
  <ul v-if="why.findings.length" class="findings">
    <li v-for="(f, i) in why.findings" :key="i" :class="f.level">{{ plain(finding(f)) }}</li>
  </ul>
</template>
