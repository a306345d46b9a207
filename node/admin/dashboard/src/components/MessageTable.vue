<!-- SPDX-License-Identifier: Apache-2.0 -->
<script setup lang="ts">
import { useI18n } from "vue-i18n";
import { bytes, clock, count } from "../lib/format";
import { name, plainLines } from "../lib/names";
import type { Line } from "../lib/socket";

defineProps<{ title: string; lines: Line[]; total: number; empty: string }>();
const emit = defineEmits<{ clear: [] }>();
const { t } = useI18n();
</script>

<template>
  <section class="card flush messages">
    <h2>
      {{ title }}<span class="aside">{{ count(total) }}</span>
      <el-button v-if="lines.length" size="small" class="aside-end" @click="emit('clear')">{{ t("socket.clear") }}</el-button>
    </h2>
    <div class="scroll" tabindex="0" role="region" :aria-label="title">
      <table v-if="lines.length" class="table">
        <thead>
          <tr>
            <th scope="col">{{ t("socket.time") }}</th><th scope="col">{{ t("socket.topic") }}</th><th scope="col">QoS</th>
            <th scope="col">{{ t("retained.payload") }}</th>
          </tr>
        </thead>
        <tbody>
          <tr v-for="line in lines" :key="line.n" :class="{ failed: line.failed }">
            <td :data-label="t('socket.time')" class="tight">{{ clock(line.at) }}</td>
            <td :data-label="t('socket.topic')" class="code">{{ name(line.topic) }}</td>
            <td data-label="QoS" class="tight">{{ line.qos }}<span v-if="line.retain" class="chip">{{ t("socket.retain") }}</span></td>
            <td :data-label="t('retained.payload')" class="code body" :title="`${bytes(line.shown.bytes)}, ${t(`payload.${line.shown.form}`)}`">
              {{ plainLines(line.shown.text) || t("payload.empty") }}<span v-if="line.props" class="props" :title="t('socket.props')">{{ plainLines(line.props) }}</span><b v-if="line.failed" class="refused">{{ line.failed }}</b>
            </td>
          </tr>
        </tbody>
      </table>
      <div v-else class="empty"><p>{{ empty }}</p></div>
    </div>
  </section>
</template>
