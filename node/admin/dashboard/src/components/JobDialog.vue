<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- One job or dead letter, whole: why it has failed, its properties, and its payload. The slot has the buttons. -->
<script setup lang="ts">
import { computed, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { api, type JobList } from "../api/broker";
import { ApiError } from "../api/http";
import type { Job } from "../api/types";
import { act } from "../lib/act";
import { count, duration, time } from "../lib/format";
import { reasonOf } from "../lib/groups";
import { name } from "../lib/names";
import { fromBase64, toHex, toText } from "../lib/payload";
import PayloadView from "./PayloadView.vue";

const props = defineProps<{ group: string; list: JobList; id: number }>();
const emit = defineEmits<{ close: [] }>();
const { t } = useI18n();
const job = shallowRef<Job>();
void act("", async () => (job.value = await api.job(props.group, props.list, props.id))).then((isLoaded) => isLoaded || emit("close"));

// The API serves a large payload in pieces.
async function payloadFetch(): Promise<Uint8Array> {
  const whole = new Uint8Array(job.value?.payload_size ?? 0);
  for (let offset = 0; offset < whole.length;) {
    const piece = fromBase64((await api.job(props.group, props.list, props.id, offset)).payload);
    if (!piece.length || offset + piece.length > whole.length) throw new ApiError(404, "", "");
    whole.set(piece, offset);
    offset += piece.length;
  }
  return whole;
}

const facts = computed(() => {
  if (!job.value) return [];
  const { topic, reason, worker, failed_at, attempts, properties: p } = job.value;
  const correlation = fromBase64(p.correlation_data ?? "");
  const known: [string, string | false | undefined][] = [
    [t("retained.topic"), topic],
    [t("group.reason"), reason && reasonOf(reason)],
    [t("group.worker"), worker],
    [t("group.failedAt"), failed_at && time(failed_at)],
    [t("group.attempts"), count(attempts)],
    [t("socket.contentType"), p.content_type],
    [t("topicPage.form"), p.payload_format_indicator === 1 && "UTF-8"],
    [t("group.expiry"), p.message_expiry_interval !== undefined && duration(p.message_expiry_interval * 1000)],
    [t("socket.responseTopic"), p.response_topic],
    [t("group.correlation"), toText(correlation) ?? toHex(correlation)],
  ];
  return known.filter((fact): fact is [string, string] => Boolean(fact[1]));
});
</script>

<template>
  <el-dialog v-if="job" model-value :title="t(list === 'backlog' ? 'group.job' : 'group.deadLetter', { id })" width="min(760px, 94vw)" top="6vh" @close="emit('close')">
    <dl class="setting-facts job-facts" data-test="job-facts">
      <template v-for="[label, value] in facts" :key="label"><dt>{{ label }}</dt><dd>{{ name(value, Infinity) }}</dd></template>
      <template v-if="job.properties.user_properties?.length">
        <dt>{{ t("socket.props") }}</dt>
        <dd class="code"><p v-for="({ key, value }, i) in job.properties.user_properties" :key="i">{{ name(key, Infinity) }}: {{ name(value, Infinity) }}</p></dd>
      </template>
    </dl>
    <payload-view :message="{ ...job, id: String(id) }" :payload-fetch="payloadFetch" />
    <template #footer><slot /></template>
  </el-dialog>
</template>
