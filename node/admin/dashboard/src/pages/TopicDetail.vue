<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- One topic: a message with its payload, a chart of a number in it, the recent messages, and a form that publishes. -->
<script setup lang="ts">
import { computed, reactive, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { useRoute } from "vue-router";
import { api } from "../api/broker";
import { act, isSure } from "../lib/act";
import { NONE, bytes, count, time } from "../lib/format";
import { name, plain } from "../lib/names";
import { mayAct } from "../lib/session";
import { useTopicLive, type Seen } from "../lib/topicLive";
import PageHead from "../components/PageHead.vue";
import PayloadView from "../components/PayloadView.vue";
import Problem from "../components/Problem.vue";
import ValueChart from "../components/ValueChart.vue";

const ROWS_MAX = 100;
const { t } = useI18n();
const topic = String(useRoute().params.name);
const { messages: all, retained, published, error, isLoading, refresh } = useTopicLive(topic);
const paused = shallowRef<Seen[] | null>(null);
const messages = computed(() => paused.value ?? all.value);
const rows = computed(() => messages.value.slice(-ROWS_MAX).reverse());
const chosen = shallowRef<Seen | null>(null);
const shown = computed(() => chosen.value ?? rows.value[0]);

const fields = computed(() => [...new Set(rows.value.flatMap((m) => [...m.numbers.keys()]))].slice(0, ROWS_MAX));
const wantedField = ref("");
const field = computed({
  get: () => (fields.value.includes(wantedField.value) ? wantedField.value : fields.value[0]),
  set: (next: string) => (wantedField.value = next),
});
const points = computed(() => messages.value.flatMap((m): [number, number][] => {
  const value = m.numbers.get(field.value);
  return value === undefined || !m.at ? [] : [[Date.parse(m.at) / 1000, value]];
}));

const form = reactive({ payload: "", qos: 0, retain: false });
async function publish() {
  await act(t("rule.published", { topic }), () => api.publish(topic, form.payload, form.qos, form.retain));
  await refresh();
}
async function retainedDelete() {
  if (!(await isSure(t("retained.delete"), t("retained.deleteSure", { topic }), t("retained.delete")))) return;
  if (await act(t("retained.deleted", { topic }), () => api.retainedDelete(topic))) chosen.value = null;
  await refresh();
}
</script>

<template>
  <page-head :title="topic" :back="mayAct() ? '/topic-tree' : '/retained'" :back-title="t(mayAct() ? 'nav.topics' : 'nav.retained')" />
  <problem v-if="error" :error="error" />
  <div class="filters">
    <p class="code strong wide whole-topic">{{ name(topic) }}</p>
    <router-link :to="{ path: '/why', query: { topic } }">{{ t("topicPage.subscribers") }}</router-link>
    <span class="grow"></span>
    <el-button v-if="retained && shown?.id !== retained.id" data-test="show-retained" @click="chosen = retained">{{ t("topicPage.showRetained") }}</el-button>
    <template v-if="mayAct()">
      <el-button v-if="retained" type="danger" plain data-test="delete" @click="retainedDelete">{{ t("topicPage.deleteRetained") }}</el-button>
      <el-button data-test="pause" :aria-pressed="paused !== null" @click="paused = paused ? null : all">{{ t(paused ? "tree.resume" : "tree.pause") }}</el-button>
    </template>
  </div>
  <div class="two even">
    <section class="card">
      <h2>
        {{ t(!mayAct() || (shown && shown.id === retained?.id) ? "topicPage.retained" : chosen ? "topicPage.chosen" : "topicPage.latest") }}
        <el-button v-if="chosen" size="small" class="aside-end" data-test="latest" @click="chosen = null">{{ t("topicPage.showLatest") }}</el-button>
      </h2>
      <payload-view v-if="shown" :message="shown" />
      <p v-else class="hint" role="status">{{ t(isLoading ? "list.loading" : mayAct() ? "topicPage.none" : "topicPage.noRetained") }}</p>
      <p v-if="!mayAct()" class="hint">{{ t("topicPage.viewer") }}</p>
    </section>
    <div v-if="mayAct()">
      <section v-if="field" class="card chart">
        <h2>
          {{ t("topicPage.chart") }}
          <el-select v-if="fields.length > 1" v-model="field" size="small" class="chart-field" :aria-label="t('rule.field')" data-test="chart-field">
            <el-option v-for="f in fields" :key="f" :value="f" :label="name(f)" />
          </el-select>
          <span v-else class="aside code">{{ name(field) }}</span>
        </h2>
        <value-chart :label="name(field)" :points="points" />
      </section>
      <section class="card">
        <h2>{{ t("socket.publish") }}</h2>
        <el-form label-position="top" @submit.prevent="publish">
          <el-form-item :label="t('retained.payload')" for="publish-payload"><el-input id="publish-payload" v-model="form.payload" type="textarea" :rows="2" class="code" spellcheck="false" /></el-form-item>
          <div class="form-end">
            <el-select v-model="form.qos" aria-label="QoS" style="width: 92px"><el-option v-for="q in [0, 1, 2]" :key="q" :value="q" :label="`QoS ${q}`" /></el-select>
            <el-checkbox v-model="form.retain">{{ t("socket.retain") }}</el-checkbox>
            <el-button native-type="submit" data-test="publish">{{ t("socket.publish") }}</el-button>
          </div>
        </el-form>
      </section>
    </div>
  </div>
  <section v-if="mayAct() && rows.length" class="card flush messages" data-test="history">
    <h2>{{ t("topicPage.history") }}<span class="aside">{{ t("topicPage.published", { n: count(published) }) }}</span></h2>
    <div class="scroll" tabindex="0" role="region" :aria-label="t('topicPage.history')">
      <table class="table history">
        <thead>
          <tr>
            <th scope="col">{{ t("socket.time") }}</th><th scope="col">{{ t("retained.payload") }}</th><th scope="col">{{ t("topicPage.publisher") }}</th>
            <th scope="col">QoS</th><th scope="col" class="number">{{ t("delayed.size") }}</th>
          </tr>
        </thead>
        <tbody>
          <tr v-for="m in rows" :key="m.id" :class="{ chosen: m.id === chosen?.id }" @click="chosen = m">
            <td :data-label="t('socket.time')" class="tight"><button type="button" :aria-pressed="m.id === chosen?.id">{{ time(m.at) }}</button></td>
            <td :data-label="t('retained.payload')" class="code whole"><div class="value">{{ plain(m.preview) || t("payload.empty") }}</div></td>
            <td :data-label="t('topicPage.publisher')" class="code">{{ name(m.clientid) || NONE }}</td>
            <td data-label="QoS" class="tight">{{ m.qos }}<span v-if="m.retain" class="chip">{{ t("delayed.retain") }}</span></td>
            <td :data-label="t('delayed.size')" class="number">{{ bytes(m.payload_size) }}</td>
          </tr>
        </tbody>
      </table>
    </div>
  </section>
</template>
