<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- Creates a history, or changes its limits and its readers. -->
<script setup lang="ts">
import { computed, reactive } from "vue";
import { useI18n } from "vue-i18n";
import { name } from "../lib/names";
import { useSubmit } from "../lib/submit";
import Problem from "../components/Problem.vue";
import { isWanted } from "../sections/change";
import { histories, type History } from "./api";

// known: the history to change. topic: a topic that a new history is to record.
const props = defineProps<{ known?: History; topic?: string }>();
const emit = defineEmits<{ saved: []; close: [] }>();
const { t } = useI18n();

function withUnit(n: number, units: Record<string, number>): string {
  const [unit, size] = Object.entries(units).find(([, one]) => n % one === 0) ?? ["", 1];
  return `${n / size}${unit}`;
}
const form = reactive({
  name: props.known?.name ?? "",
  topic: props.known?.topic ?? props.topic ?? "",
  max_age: props.known ? withUnit(props.known.max_age, { d: 86400, h: 3600, m: 60, s: 1 }) : "7d",
  max_bytes: props.known ? withUnit(props.known.max_bytes, { GB: 1 << 30, MB: 1 << 20, KB: 1 << 10, B: 1 }) : "1GB",
  qos: props.known?.qos ?? 2,
  readers: props.known?.readers?.join("\n") ?? "",
});
const levels = props.topic?.split("/") ?? [];
const filters = levels.map((_, i) => (i ? `${levels.slice(0, -i).join("/")}/#` : levels.join("/"))).slice(0, 4);
const suggestedName = computed(() => form.topic.match(/[A-Za-z0-9]+/g)?.join("_").slice(0, 40) ?? "messages");

// The node refuses a limit without its unit.
const lacksUnit = computed(() => [form.max_age, form.max_bytes].some((text) => !/[a-z]/i.test(text)));
let isConfirmed = false;
const { isBusy, error, submit } = useSubmit(() => isConfirmed && emit("saved"));
const send = () => submit(async () => {
  const names = form.readers.split("\n").map((line) => line.trim()).filter(Boolean);
  const none = props.known?.readers?.length === 0 ? [] : null; // a list that admits nobody stays
  const change = { max_age: form.max_age.trim(), max_bytes: form.max_bytes.trim(), qos: form.qos, readers: names.length ? names : none };
  const id = form.name.trim() || suggestedName.value;
  isConfirmed = await isWanted(id, { verb: "set" }, await (props.known ? histories.previewChange(id, change) : histories.previewCreate(id, form.topic, change)));
  if (!isConfirmed) return "";
  await (props.known ? histories.change(id, change) : histories.create(id, form.topic, change));
  return t(props.known ? "history.changed" : "history.created", { topic: form.topic });
});
</script>

<template>
  <el-dialog model-value :title="known ? t('history.change', { name: known.name }) : t('history.new')" width="min(520px, 94vw)" top="8vh" :close-on-click-modal="false" @close="emit('close')">
    <p class="form-note">{{ t(known ? "history.changeAbout" : "history.newAbout") }}</p>
    <el-form label-position="top" @submit.prevent="send" @input="error = null">
      <el-form-item :label="t('subscription.filter')" for="history-topic">
        <el-input id="history-topic" v-model="form.topic" class="code" placeholder="plant/#" :disabled="Boolean(known)" spellcheck="false" autocapitalize="none" autofocus />
        <div v-if="filters.length > 1" class="keys">
          <button v-for="f in filters" :key="f" type="button" class="key" :aria-pressed="f === form.topic" @click="form.topic = f">{{ name(f) }}</button>
        </div>
      </el-form-item>
      <el-form-item v-if="!known" :label="t('rule.name')" for="history-name">
        <el-input id="history-name" v-model="form.name" :placeholder="suggestedName" spellcheck="false" autocapitalize="none" />
      </el-form-item>
      <div class="two even">
        <el-form-item :label="t('history.maxAge')" for="history-age"><el-input id="history-age" v-model="form.max_age" /></el-form-item>
        <el-form-item :label="t('history.maxBytes')" for="history-bytes"><el-input id="history-bytes" v-model="form.max_bytes" /></el-form-item>
      </div>
      <el-form-item :label="t('history.users')" for="history-readers">
        <el-input id="history-readers" v-model="form.readers" type="textarea" autosize spellcheck="false" autocapitalize="none" />
        <p class="field-note">{{ t("history.usersAbout") }}</p>
      </el-form-item>
      <el-form-item>
        <el-checkbox v-model="form.qos" :true-value="known?.qos || 2" :false-value="0">{{ t("history.waits") }}</el-checkbox>
        <p class="field-note">{{ t("history.waitsAbout") }}</p>
      </el-form-item>
      <problem v-if="error" :error="error" />
      <p v-if="lacksUnit" class="form-note" role="status">{{ t("history.lacksUnit") }}</p>
      <div class="form-end">
        <el-button @click="emit('close')">{{ t("act.cancel") }}</el-button>
        <el-button type="primary" native-type="submit" :loading="isBusy" :disabled="!form.topic || lacksUnit" data-test="history-save">{{ t(known ? "act.save" : "history.start") }}</el-button>
      </div>
    </el-form>
  </el-dialog>
</template>
