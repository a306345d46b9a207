<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { computed, ref, shallowRef } from "vue";
import { useI18n } from "vue-i18n";
import { bytes, clock, count } from "../lib/format";
import { name, plainLines } from "../lib/names";
import type { Line } from "../lib/socket";

const props = defineProps<{ title: string; lines: Line[]; total: number; empty: string; mayPause?: boolean }>();
const emit = defineEmits<{ clear: [] }>();
const { t } = useI18n();
const search = ref("");
const paused = shallowRef<Line[] | null>(null); // messages keep coming meanwhile
const shown = computed(() => {
  const part = search.value.toLowerCase(), all = paused.value ?? props.lines;
  return part ? all.filter((line) => [line.topic, line.shown.text, line.props ?? ""].some((text) => text.toLowerCase().includes(part))) : all;
});
function clear() {
  paused.value &&= [];
  emit("clear");
}
</script>

<template>
  <section class="card flush messages">
    <h2>
      {{ title }}<span class="aside">{{ count(total) }}</span>
      <span v-if="lines.length || paused" class="aside-end message-tools">
        <el-input v-model="search" size="small" :placeholder="t('socket.has')" :aria-label="t('socket.has')" clearable />
        <el-button v-if="mayPause" size="small" data-test="pause" :aria-pressed="paused !== null" @click="paused = paused ? null : [...lines]">{{ t(paused ? "tree.resume" : "tree.pause") }}</el-button>
        <el-button size="small" @click="clear">{{ t("socket.clear") }}</el-button>
      </span>
    </h2>
    <div class="scroll" tabindex="0" role="region" :aria-label="title">
      <table v-if="shown.length" class="table">
        <thead>
          <tr>
            <th scope="col">{{ t("socket.time") }}</th><th scope="col">{{ t("socket.topic") }}</th><th scope="col">QoS</th>
            <th scope="col">{{ t("retained.payload") }}</th>
          </tr>
        </thead>
        <tbody>
          <tr v-for="line in shown" :key="line.n" :class="{ failed: line.failed }">
            <td :data-label="t('socket.time')" class="tight">{{ clock(line.at) }}</td>
            <td :data-label="t('socket.topic')" class="code">{{ name(line.topic) }}</td>
            <td data-label="QoS" class="tight">{{ line.qos }}<span v-if="line.retain" class="chip">{{ t("socket.retain") }}</span></td>
            <td :data-label="t('retained.payload')" class="code body whole" :title="`${bytes(line.shown.bytes)}, ${t(`payload.${line.shown.form}`)}`">
              {{ plainLines(line.shown.text) || t("payload.empty") }}<span v-if="line.props" class="props" :title="t('socket.props')">{{ plainLines(line.props) }}</span><b v-if="line.failed" class="refused">{{ line.failed }}</b>
            </td>
          </tr>
        </tbody>
      </table>
      <div v-else class="empty"><p>{{ search && lines.length ? t("list.noMatch") : empty }}</p></div>
    </div>
  </section>
</template>
