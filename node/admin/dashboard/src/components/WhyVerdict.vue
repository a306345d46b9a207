<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The sentence and the findings of an answer to "why?". For codes that this page does not know, the broker's English stands. -->
<script setup lang="ts">
import { computed } from "vue";
import { useI18n } from "vue-i18n";
import type { Why, WhyParams } from "../api/types";
import { said } from "../i18n/said";
import { time } from "../lib/format";
import { plain } from "../lib/names";

// ofClient: on the page of a client, where links that are up again are of no concern.
const props = defineProps<{ why: Why; ofClient?: boolean }>();
const { t, te } = useI18n();
const filled = (params: WhyParams) => ({
  ...params, at: params.at ? time(params.at) : "", publisher: params.publisher || t("why.somebody"), how: params.how ? t(`why.how.${params.how}`) : "",
  reason: said(params.reason ?? ""),
});
const sentence = (w: Why) => (te(`why.say.${w.code}`) ? t(`why.say.${w.code}`, filled(w.params)) : w.sentence);
const finding = (f: Why["findings"][number]) => (te(`why.find.${f.code}`) ? t(`why.find.${f.code}`, filled(f.params)) : f.text);
const findings = computed(() => props.why.findings.filter((f) => !props.ofClient || f.level === "problem" || !["LINK_WAS_DOWN", "GIVEN_UP"].includes(f.code)));
// Where the clients that use one ID have connected from.
const rivals = computed(() => {
  const { code, clientid, events } = props.why;
  const isFought = [code, ...props.why.findings.map((f) => f.code)].includes("FOUGHT_OVER");
  return isFought ? [...new Set(events.filter((e) => e.event === "disconnected" && e.clientid === clientid && e.address).map((e) => e.address))] : [];
});
</script>

<template>
  <p data-test="why-sentence">{{ plain(sentence(why)) }}</p>
  <p v-if="rivals.length" data-test="rivals">{{ t("why.rivals", { addresses: rivals.join(", ") }) }}</p>
  <ul v-if="findings.length" class="findings">
    <li v-for="(f, i) in findings" :key="i" :class="f.level">{{ plain(finding(f)) }}</li>
  </ul>
</template>
