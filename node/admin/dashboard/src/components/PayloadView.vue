<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- One message: its payload as formatted, raw or in hexadecimal, and what is known of it. -->
<script setup lang="ts">
import { computed, ref, shallowRef, watch } from "vue";
import { useI18n } from "vue-i18n";
import type { TopicMessage } from "../api/types";
import { act } from "../lib/act";
import { bytes, time } from "../lib/format";
import { name, plainLines } from "../lib/names";
import { fromBase64, headText, shownPayload, toHex } from "../lib/payload";
import { save } from "../lib/save";

const SHOWN_BYTES_MAX = 64 << 10; // a page draws more only slowly
const WHOLE_BYTES_MAX = 2 << 20; // shown on request
// payloadFetch: gets the whole payload, of which the message may have only the beginning.
const props = defineProps<{ message: TopicMessage; payloadFetch?: () => Promise<Uint8Array> }>();
const { t } = useI18n();
const wanted = ref("json");
const payload = computed(() => fromBase64(props.message.payload));
const whole = shallowRef<Uint8Array>();
watch(() => props.message.id, () => (whole.value = undefined));
const head = computed(() => whole.value ?? payload.value.subarray(0, SHOWN_BYTES_MAX));
const isCut = computed(() => head.value.length < props.message.payload_size);
// The forms that the payload has, the most readable first.
const forms = computed(() => {
  const text = headText(head.value, isCut.value), all = new Map<string, () => string>();
  const shown = text === null || isCut.value ? null : shownPayload(head.value);
  if (shown?.form === "json") all.set("json", () => shown.text);
  if (text !== null) all.set("text", () => text);
  return all.set("hex", () => toHex(head.value));
});
const form = computed({
  get: () => (forms.value.has(wanted.value) ? wanted.value : [...forms.value.keys()][0]),
  set: (next: string) => (wanted.value = next),
});
const text = computed(() => plainLines(forms.value.get(form.value)?.() ?? ""));
const isComplete = computed(() => payload.value.length === props.message.payload_size);
const mayGetWhole = computed(() => props.message.payload_size > 0 && (isComplete.value || props.payloadFetch !== undefined));
const wholeGet = async (): Promise<Uint8Array> => whole.value ?? (isComplete.value || !props.payloadFetch ? payload.value : props.payloadFetch());
const showAll = () => act("", async () => (whole.value = await wholeGet()));
const download = () => act("", async () => save(new Blob([(await wholeGet()) as BlobPart], { type: "application/octet-stream" }), "payload.bin"));
</script>

<template>
  <p class="hint message-facts" data-test="message-facts">
    <span>{{ time(message.at) }}</span><span>QoS {{ message.qos }}</span><span>{{ bytes(message.payload_size) }}</span>
    <span v-if="message.retain" class="chip">{{ t("delayed.retain") }}</span>
    <span v-if="message.clientid">
      {{ t("topicPage.publisher") }}
      <router-link class="code" :to="`/clients/${encodeURIComponent(message.clientid)}`">{{ name(message.clientid) }}</router-link>
      <template v-if="message.username"> ({{ name(message.username) }})</template>
    </span>
  </p>
  <pre class="payload" tabindex="0" data-test="payload">{{ text || t("payload.empty") }}</pre>
  <div class="payload-tools">
    <el-radio-group v-model="form" size="small" :aria-label="t('topicPage.form')">
      <el-radio-button v-for="f in forms.keys()" :key="f" :value="f">{{ t(`topicPage.forms.${f}`) }}</el-radio-button>
    </el-radio-group>
    <span v-if="isCut" class="faint">{{ t("topicPage.cut", { n: bytes(head.length), all: bytes(message.payload_size) }) }}</span>
    <el-button v-if="isCut && mayGetWhole && message.payload_size <= WHOLE_BYTES_MAX" size="small" data-test="show-all" @click="showAll">{{ t("topicPage.showAll") }}</el-button>
    <el-button v-if="mayGetWhole" size="small" class="aside-end" data-test="download" @click="download">{{ t("trace.download") }}</el-button>
  </div>
</template>
