<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Tries the rule on the last recorded messages of its topics, and again when its SQL changes. The node only evaluates the
     SQL, so no action runs. A click on an outcome lists messages that have it. -->
<script setup lang="ts">
import { computed, onBeforeUnmount, ref, shallowRef, watch } from "vue";
import { useI18n } from "vue-i18n";
import { histories, type Recorded } from "../history/api";
import { PAYLOAD_BYTES_MAX, readLast } from "../history/read";
import { bytes, count, time } from "../lib/format";
import { name } from "../lib/names";
import { usePoll } from "../lib/poll";
import Problem from "../components/Problem.vue";
import { rulesApi } from "./api";
import type { Editor } from "./editor";
import { sampleOf } from "./samples";
import type { HeardMessage } from "./types";

const MESSAGES_MAX = 500;
const CALL_MESSAGES_MAX = 100;
const CALL_BASE64_MAX = 512 << 10;
const WAIT_MS = 400; // after a change of the SQL
const OUTCOMES = ["matched", "filtered", "failed"];

interface Trial {
  filters: string; // as JSON
  unrecorded: string[];
  tooLarge: number;
  messages: HeardMessage[];
  outcomes: string[];
}
const props = defineProps<{ editor: Editor }>();
const { t } = useI18n();
const trial = shallowRef<Trial>();
const listed = ref(""); // the outcome whose messages are listed; "": all
let turn = 0;
let timer: number | undefined;

function heardOf({ time: at, topic, qos, payload, properties: p }: Recorded): HeardMessage {
  const pub_props = { "User-Property": Object.fromEntries((p.user_properties ?? []).map(({ key, value }) => [key, value])),
    "Content-Type": p.content_type, "Response-Topic": p.response_topic };
  return { timestamp: Date.parse(at), publish_received_at: Date.parse(at), topic, qos, payload_base64: payload, pub_props };
}

async function load(filters: string[]): Promise<Trial> {
  const found = new Map<string, Recorded>(), unrecorded: string[] = [];
  for (const filter of filters) {
    const [history] = await histories.list(filter);
    if (history?.last_position === undefined) unrecorded.push(filter);
    else for (const m of await readLast(filter, 0, history.last_position, MESSAGES_MAX)) found.set(`${history.name} ${m.position}`, m);
  }
  const last = [...found.values()].sort((a, b) => a.position - b.position).slice(-MESSAGES_MAX);
  const messages = last.filter((m) => m.payload_size <= PAYLOAD_BYTES_MAX).map(heardOf);
  return { filters: JSON.stringify(filters), unrecorded, tooLarge: last.length - messages.length, messages, outcomes: [] };
}

const poll = usePoll(async () => {
  const mine = ++turn, sql = props.editor.read.value?.sql ?? "", filters = props.editor.samples.topicFilters();
  const loaded = trial.value?.filters === JSON.stringify(filters) ? trial.value : await load(filters), outcomes: string[] = [];
  for (let at = 0; at < loaded.messages.length && mine === turn;) {
    let size = 0;
    const some = loaded.messages.slice(at, at + CALL_MESSAGES_MAX).filter((m) => (size += m.payload_base64.length) < CALL_BASE64_MAX);
    outcomes.push(...(await rulesApi.explain(sql, some.map(sampleOf), [])).outcomes.map((o) => o.outcome));
    at += some.length;
  }
  if (mine === turn) trial.value = { ...loaded, outcomes };
}, 0);
watch(() => props.editor.read.value?.sql, () => {
  clearTimeout(timer);
  timer = window.setTimeout(() => void poll.now(), WAIT_MS);
});
onBeforeUnmount(() => clearTimeout(timer));

const having = (outcome: string): HeardMessage[] => trial.value?.messages.filter((_, i) => !outcome || trial.value?.outcomes[i] === outcome) ?? [];
const tried = computed(() => having(""));
watch([trial, listed], () => props.editor.samples.replace(having(listed.value)));
</script>

<template>
  <div data-test="trial" :aria-busy="poll.isLoading.value">
    <problem v-if="poll.error.value" :error="poll.error.value" />
    <p v-else-if="!trial" class="hint" role="status">{{ t("list.loading") }}</p>
    <template v-else>
      <p v-for="filter in trial.unrecorded" :key="filter" class="hint">
        {{ t("history.unrecorded", { topic: name(filter) }) }} <router-link to="/histories">{{ t("alarm.remedies.histories") }}</router-link>
      </p>
      <template v-if="tried.length">
        <p class="hint" role="status">{{ t("history.tried", { n: count(tried.length), at: time(tried[0].timestamp) }) }}</p>
        <div class="keys outcomes">
          <button v-for="o in OUTCOMES" :key="o" type="button" class="key" :aria-pressed="listed === o" :data-test="`trial-${o}`" @click="listed = listed === o ? '' : o">
            {{ t(`rule.outcome.${o}`) }} <b>{{ count(having(o).length) }}</b>
          </button>
        </div>
      </template>
      <p v-else-if="!trial.unrecorded.length && !trial.tooLarge" class="hint" role="status">{{ t("history.nothingYet") }}</p>
      <p v-if="trial.tooLarge" class="hint">{{ t("history.tooLarge", { n: count(trial.tooLarge), size: bytes(PAYLOAD_BYTES_MAX) }) }}</p>
    </template>
  </div>
</template>
