<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- One rule: a drawing from what happens to what is done, the same as SQL, and the messages that show what each step does. -->
<script setup lang="ts">
import { computed, onMounted, reactive, ref, shallowRef, watch } from "vue";
import { useI18n } from "vue-i18n";
import { onBeforeRouteLeave, useRoute, useRouter } from "vue-router";
import { ApiError } from "../api/http";
import { said } from "../i18n/said";
import { act, isSure } from "../lib/act";
import { count } from "../lib/format";
import { usePoll } from "../lib/poll";
import { save as fileSave } from "../lib/save";
import { mayAct } from "../lib/session";
import { actionIdOf, deedCopy, deedNew, deedOf, isWhole, ruleSave, waitingLeftOf, type Deed } from "../rules/actions";
import { rulesApi } from "../rules/api";
import { useEditor } from "../rules/editor";
import { stallsOf } from "../rules/health";
import { KINDS } from "../rules/kinds";
import { templatesOf } from "../rules/preview";
import { keysOf } from "../rules/samples";
import type { Rule, RuleAction, RuleHealth } from "../rules/types";
import { yamlOf } from "../rules/yaml";
import Failures from "../rules/Failures.vue";
import Messages from "../rules/Messages.vue";
import SqlText from "../rules/SqlText.vue";
import StepDeed from "../rules/StepDeed.vue";
import StepFields from "../rules/StepFields.vue";
import StepFilter from "../rules/StepFilter.vue";
import StepSource from "../rules/StepSource.vue";
import MainButton from "../components/MainButton.vue";
import PageHead from "../components/PageHead.vue";
import Problem from "../components/Problem.vue";

const { t } = useI18n();
const router = useRouter();
const route = useRoute();
const isNew = route.params.id === "+"; // which no rule can be called
const id = isNew ? "" : String(route.params.id);
const original = isNew && typeof route.query.copy === "string" ? route.query.copy : ""; // the rule that this one copies
const isConfig = ref(false); // it stands in the configuration file
const fault = ref("");
const isFixed = computed(() => !mayAct() || isConfig.value);
const rule = reactive({ id: id || `rule_${Math.random().toString(36).slice(2, 6)}`, name: "", description: "", enable: true });
const deeds = reactive<Deed[]>([]);
const editor = useEditor(deeds, isNew && !original);
const text = ref<InstanceType<typeof SqlText>>();
const steps = reactive({ undo: false, redo: false });
const chosen = ref(editor.samples.heard[0]?.n ?? 0);
const isSaving = ref(false);
const failure = shallowRef<ApiError | null>(null);
const saved = ref(""); // what the node has, to tell whether there is something to save
const PARTLY_SAVED = "?"; // a save has failed, perhaps after it had stored an action
let storedActions: RuleAction[] = [];

const content = computed(() => JSON.stringify([rule.name, rule.description, rule.enable, editor.sql.value.trim(), deeds.map(({ known, saved: _, server, n, ...d }) => [d, known])]));
const isChanged = computed(() => (isNew || saved.value !== "") && saved.value !== content.value);
const isLive = computed(() => !isNew && rule.enable && !isChanged.value && mayAct());

const index = computed(() => {
  const at = editor.samples.heard.findIndex((h) => h.n === chosen.value);
  return at < 0 ? editor.samples.heard.length : at;
});
const outcome = computed(() => editor.outcomes.value[index.value]);
const keys = computed(() => (editor.event.value ? [] : keysOf(editor.all.value[index.value]?.payload)));
// The newest message is looked at until somebody chooses another one.
watch(() => editor.samples.heard[0]?.n, (n, before) => {
  if (n && (chosen.value === (before ?? 0) || !editor.samples.heard.some((h) => h.n === chosen.value))) chosen.value = n;
});

const textsOf = (i: number) => {
  const from = deeds.slice(0, i).reduce((n, d) => n + templatesOf(d).length, 0);
  return (outcome.value?.texts ?? []).map((all) => all.slice(from, from + templatesOf(deeds[i]).length));
};
const isIdName = computed(() => /^[A-Za-z0-9_-]{1,64}$/.test(rule.id));
const maySave = computed(() => !isSaving.value && (!original || editor.isOpen.value) && isIdName.value && !editor.problem.value && deeds.every(isWhole) && (isNew || isChanged.value));

async function load(r: Rule) {
  Object.assign(rule, { id: r.id, name: r.name ?? "", description: r.description ?? "", enable: r.enable });
  isConfig.value = r.origin === "config";
  fault.value = r.fault ?? "";
  storedActions = r.actions;
  const all = await Promise.all(r.actions.map(deedOf));
  deeds.splice(0, deeds.length, ...all);
  editor.opened(r.sql.replace(/\r\n?/g, "\n"));
  saved.value = content.value;
}
async function copy(r: Rule) {
  await load({ ...r, id: `${r.id.slice(0, 59)}_copy`, enable: false, origin: undefined, fault: undefined });
  deeds.splice(0, deeds.length, ...deeds.map(deedCopy));
  storedActions = [];
  saved.value = "";
}
if (!isNew || original) {
  rulesApi.rule(id || original).then(original ? copy : load).catch((e: unknown) => {
    if (!(e instanceof ApiError)) throw e;
    failure.value = e;
  });
}
const health = shallowRef<RuleHealth | null>(null);
const poll = usePoll(async () => {
  if (!isNew) health.value = await rulesApi.ruleMetrics(id);
}, 2000);
const metrics = computed(() => health.value?.metrics);
const figure = (name: string) => metrics.value?.[name];
const stalls = computed(() => stallsOf(health.value));

async function save() {
  const left = await waitingLeftOf(storedActions, deeds);
  if (left && !(await isSure(t("act.save"), t("rule.leftWaiting", { n: count(left) }), t("act.save")))) return;
  const sent = content.value; // what is typed from now on is not saved
  isSaving.value = true;
  const isGood = await act(t(deeds.length ? "rule.saved" : "rule.savedIdle", { name: rule.id }), async () => {
    storedActions = (await ruleSave({ ...rule, sql: editor.sql.value }, deeds, isNew)).actions;
  });
  isSaving.value = false;
  saved.value = isGood ? sent : PARTLY_SAVED;
  if (!isGood) return;
  lastSavedDeed = Math.max(0, ...deeds.map((d) => d.n));
  if (!isNew) return poll.now();
  editor.samples.carry();
  await router.replace(`/rules/${encodeURIComponent(rule.id)}`);
}
const download = () => act("", async () => fileSave(new Blob([await yamlOf(await rulesApi.rule(id))], { type: "application/yaml" }), `${id}.yaml`));
// Databases and queues that are there to be chosen.
const servers = ref<string[]>([]);
onMounted(async () => {
  const all = await rulesApi.connectors().catch(() => []);
  servers.value = all.filter((c) => c.type !== "http" && KINDS[c.type]).map((c) => `${c.type}:${c.name}`);
});

// A new action sends what Take gives: the payload only where the rule takes a whole message. It follows Take until it is edited or saved.
const firstBody = computed(() => (editor.draft.isAll && !editor.event.value ? "${payload}" : "${.}"));
let lastSavedDeed = 0;
watch(firstBody, (now, before) => {
  for (const d of deeds.filter((one) => !one.known && one.n > lastSavedDeed)) {
    if (d.payload === before) d.payload = now;
    if (d.body === before) d.body = now;
  }
});
const add = (kind: Deed["kind"]) => deeds.push(deedNew(kind, { topic: kind === "republish" ? "alert" : "", payload: firstBody.value, body: firstBody.value }));
const usesClient = computed(() => /\b(clientid|username|peerhost|peername)\b/.test(editor.sql.value + JSON.stringify(deeds.map(templatesOf))));

onBeforeRouteLeave(() => isFixed.value || !isChanged.value || (isNew && !deeds.length) || isSure(t("rule.leave"), t("rule.leaveSure"), t("rule.leave")));
</script>

<template>
  <page-head :title="isNew ? t('rule.new') : rule.id" back="/rules" :back-title="t('nav.rules')" />
  <main-button v-if="!isFixed" :disabled="!maySave" :loading="isSaving" data-test="rule-save" @click="save">{{ t("act.save") }}</main-button>
  <problem v-if="failure" :error="failure" />
  <template v-else>
    <section class="card rule-head">
      <div v-if="isNew" class="line">
        <label for="rule-id">{{ t("rule.id") }}</label>
        <el-input id="rule-id" v-model="rule.id" class="code" spellcheck="false" autocapitalize="none" />
      </div>
      <div class="line">
        <label for="rule-name">{{ t("rule.name") }}</label>
        <el-input id="rule-name" v-model="rule.name" :disabled="isFixed" />
      </div>
      <div class="line grow">
        <label for="rule-about">{{ t("rule.about") }}</label>
        <el-input id="rule-about" v-model="rule.description" :disabled="isFixed" />
      </div>
      <el-switch v-model="rule.enable" :active-text="t('rule.on')" :aria-label="t('rule.on')" :disabled="isFixed" data-test="rule-enable" />
      <span>
        <el-button v-if="!isFixed" size="small" :disabled="!steps.undo" data-test="undo" @click="text?.undo()">{{ t("rule.undo") }}</el-button>
        <el-button v-if="!isNew" size="small" :title="t('rule.yamlAbout')" data-test="rule-yaml" @click="download">YAML</el-button>
      </span>
      <p v-if="!isIdName" class="form-note bad" role="alert">{{ t("rule.idRule") }}</p>
      <p v-if="original && !rule.enable" class="hint small">{{ t("rule.copyOff") }}</p>
      <p v-if="isConfig" class="hint small">{{ t("rule.config") }}</p>
      <p v-if="fault" class="problem" role="alert">{{ said(fault) }}</p>
      <p v-if="metrics && !metrics.matched && rule.enable" class="hint small">{{ t("rule.never") }}</p>
      <p v-else-if="metrics" class="hint small">{{ t("rule.figures", {
        passed: count(figure("passed")), failed: count(figure("failed.exception")), done: count(figure("actions.success")), undone: count(figure("actions.failed")), waiting: count(figure("actions.queuing")) }) }}</p>
    </section>
    <p v-for="[action, why] in stalls" :key="action" class="problem" role="alert" data-test="stalled"><b>{{ action }}</b>: {{ why }}</p>
    <p v-if="editor.problem.value" class="problem" role="alert" data-test="sql-problem">{{ editor.problem.value.message }}</p>
    <p v-for="name in editor.slips.value" :key="name" class="problem warn" role="status">{{ t("rule.slip", { name }) }}</p>
    <p v-if="editor.loops.value" class="problem warn" role="status">{{ t("rule.loops") }}</p>
    <p v-if="!editor.isOpen.value" class="hint" role="status">{{ t("list.loading") }}</p>
    <div v-else class="flow">
      <div class="drawing" data-test="flow" @focusin="editor.entered(true)" @focusout="editor.entered(false)">
        <step-source :editor="editor" :outcome="outcome" :figure="figure('matched')" :is-fixed="isFixed" />
        <step-filter :editor="editor" :outcome="outcome" :keys="keys" :figure="figure('failed.no_result')" :is-fixed="isFixed" />
        <step-fields :editor="editor" :outcome="outcome" :keys="keys" :is-fixed="isFixed" />
        <div class="deeds">
          <step-deed v-for="(d, i) in deeds" :key="d.n" :deed="d" :servers="servers" :texts="textsOf(i)" :is-fixed="isFixed" :is-live="isLive" :trouble="stalls.get(actionIdOf(d)) ?? ''"
            @remove="deeds.splice(i, 1)" @connector-made="servers.push($event)" />
          <section v-if="!isFixed" class="card step step-add" :aria-label="t('rule.then')">
            <h2>{{ t(deeds.length ? "rule.thenAlso" : "rule.then") }}</h2>
            <p v-if="!deeds.length" class="hint small">{{ t("rule.idle") }}</p>
            <el-button data-test="add-republish" @click="add('republish')">{{ t("rule.do.republish") }}</el-button>
            <el-button data-test="add-http" @click="add('http')">{{ t("rule.do.http") }}</el-button>
            <el-button data-test="add-server" @click="add('server')">{{ t("rule.do.server") }}</el-button>
            <el-button data-test="add-console" @click="add('console')">{{ t("rule.do.console") }}</el-button>
          </section>
        </div>
      </div>
      <div class="below">
        <messages v-model="chosen" :editor="editor" :is-live="isLive" :uses-client="usesClient" />
        <section class="card">
          <h2>SQL<span class="aside">{{ t("rule.sqlAbout") }}</span></h2>
          <sql-text :key="String(isFixed)" ref="text" :text="editor.sql.value" :wrong="editor.problem.value" :functions="editor.functions.value" :columns="editor.event.value?.columns ?? []"
            :keys="keys" label="SQL" :is-fixed="isFixed" @typed="editor.typed" @steps="(u, r) => Object.assign(steps, { undo: u, redo: r })" />
        </section>
      </div>
    </div>
    <failures v-if="health?.last_failures.length" :failures="health.last_failures" />
  </template>
</template>
