<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The last messages of the rule's topics, and what becomes of each; one that can be typed. -->
<script setup lang="ts">
import { computed, ref, watch } from "vue";
import { useI18n } from "vue-i18n";
import { api } from "../api/broker";
import { said } from "../i18n/said";
import { plain } from "../lib/names";
import { act } from "../lib/act";
import { clock } from "../lib/format";
import { mayAct } from "../lib/session";
import StateTag from "../components/StateTag.vue";
import RecordedTrial from "./RecordedTrial.vue";
import type { Editor } from "./editor";
import type { Outcome } from "./types";

// isLive: the rule is at work as it is shown. usesClient: the rule names the publisher, which the typed message lacks.
const props = defineProps<{ editor: Editor; isLive: boolean; usesClient: boolean }>();
const chosen = defineModel<number>({ required: true }); // the number of a message; 0: the typed one
const { t } = useI18n();
const s = props.editor.samples;
const isEvent = computed(() => Boolean(props.editor.event.value));
const isOn = computed(() => s.state.isOn);
// The list has either recorded messages or live ones.
const isRecorded = ref(false);
watch(isRecorded, (is) => is && s.stop());
watch(() => s.state.isWanted, (is) => is && (isRecorded.value = false));

const KINDS = { matched: "good", filtered: "none", failed: "bad", source: "none" } as const;
function sayOf(o: Outcome | undefined): string {
  if (!o) return "";
  const off = o.conditions.find((c) => !c.is_true);
  const value = off?.values[0];
  if (o.outcome === "failed") return said(o.why);
  if (o.outcome !== "filtered" || !off || !props.editor.read.value) return "";
  const text = props.editor.read.value.sql.slice(off.from, off.to);
  return value ? `${text}: ${"value" in value ? JSON.stringify(value.value) : t("rule.missing")}` : text;
}
const rows = computed(() => [
  ...s.heard.map((h, i) => ({ n: h.n, time: clock(h.at), topic: h.sample.topic ?? "", payload: h.sample.payload ?? "", outcome: props.editor.outcomes.value[i] })),
  { n: 0, time: t("rule.own"), topic: "", payload: "", outcome: props.editor.outcomes.value[s.heard.length] },
]);
const own = computed(() => props.editor.all.value[props.editor.all.value.length - 1]);
const publish = () => act(t("rule.published", { topic: own.value.topic }), () => api.publish(own.value.topic ?? "", own.value.payload ?? ""));
</script>

<template>
  <section class="card messages-card">
    <h2>
      {{ t("rule.messages") }}
      <state-tag v-if="s.state.isWanted" :kind="isOn ? 'good' : s.state.problem ? 'bad' : 'warn'">{{ t(isOn ? "rule.listening" : "socket.connecting") }}</state-tag>
      <span v-if="!isEvent && mayAct()" class="aside-end buttons">
        <el-button v-if="!isRecorded" size="small" data-test="try-recorded" @click="isRecorded = true">{{ t("history.try") }}</el-button>
        <el-button size="small" data-test="listen" @click="s.state.isWanted ? s.stop() : s.listen()">{{ t(s.state.isWanted ? "rule.listenEnd" : "rule.listen") }}</el-button>
      </span>
    </h2>
    <p v-if="isEvent" class="hint">{{ t("rule.eventExample") }}</p>
    <recorded-trial v-else-if="isRecorded" :editor="editor" />
    <p v-else-if="mayAct() && !s.state.isWanted && !s.heard.length" class="hint">{{ t("rule.listenAbout") }}</p>
    <p v-else-if="isOn && !s.heard.length" class="hint" role="status">{{ t("rule.listenNone") }}</p>
    <p v-if="s.state.problem" class="problem" role="alert">{{ s.state.problem }}</p>
    <ul class="heard" :aria-label="t('rule.messages')">
      <li v-for="r in rows" :key="r.n" :class="{ 'is-chosen': r.n === chosen }">
        <button type="button" class="plain" :aria-pressed="r.n === chosen" :data-test="r.n ? 'heard' : 'own'" @click="chosen = r.n">
          <span class="faint">{{ r.time }}</span><b class="code">{{ plain(r.topic) }}</b><span class="code cut">{{ plain(r.payload.replace(/\s+/g, " ")) }}</span>
          <state-tag v-if="r.outcome" :kind="KINDS[r.outcome.outcome]">{{ t(`rule.outcome.${r.outcome.outcome}`) }}</state-tag>
        </button>
        <p v-if="sayOf(r.outcome)" class="why code">{{ plain(sayOf(r.outcome)) }}</p>
        <div v-if="!r.n && !isEvent" class="line own">
          <el-input v-model="s.own.topic" class="code" :placeholder="own.topic ?? ''" :aria-label="t('socket.topic')" spellcheck="false" autocapitalize="none" @focus="chosen = 0" />
          <el-input v-model="s.own.payload" type="textarea" autosize class="code" :aria-label="t('retained.payload')" spellcheck="false" data-test="own-payload" @focus="chosen = 0" />
          <el-button v-if="isLive" :title="t('rule.publishAbout')" data-test="own-publish" @click="publish">{{ t("socket.publish") }}</el-button>
        </div>
      </li>
    </ul>
    <p v-if="!isEvent && usesClient" class="hint small" data-test="own-client">{{ t("rule.ownClient") }}</p>
  </section>
</template>
