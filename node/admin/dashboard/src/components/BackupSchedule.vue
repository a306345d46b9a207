<!-- SPDX-License-Identifier: Apache-2.0 -->
<!-- The form of the schedule. Each field is a cluster setting. -->
<script setup lang="ts">
import { reactive } from "vue";
import { useI18n } from "vue-i18n";
import type { BackupStatus } from "../api/backups";
import { useSubmit } from "../lib/submit";
import { duration } from "../lib/format";
import { settingChange } from "../sections/change";
import Problem from "./Problem.vue";

const HOUR = 3600, DAY = 24 * HOUR;
const props = defineProps<{ status: BackupStatus }>();
const emit = defineEmits<{ changed: []; close: [] }>();
const { t } = useI18n();
const before = { keep: props.status.keep, offset: props.status.offset, interval: props.status.interval };
const form = reactive({ ...before, interval: before.interval || DAY });
const { isBusy, error, submit } = useSubmit(() => emit("changed"));

const withOwn = (usual: number[], own: number) => [...new Set([...usual, own])].sort((a, b) => a - b);
const intervals = withOwn([0, HOUR, 6 * HOUR, 12 * HOUR, DAY, 7 * DAY], before.interval);
const offsets = withOwn(Array.from({ length: 24 }, (_, hour) => hour * HOUR), before.offset);
const timeOfDay = (s: number) => `${new Date(s * 1000).toISOString().slice(11, 16)} UTC`;
const asSetting = (s: number) => (s && s % DAY === 0 ? `${s / DAY}d` : s % HOUR === 0 ? `${s / HOUR}h` : `${s}s`);

// The interval comes last, because it starts the first backup.
const save = (): Promise<void> => submit(async () => {
  const values = { keep: String(form.keep), offset: asSetting(form.offset), interval: form.interval ? asSetting(form.interval) : "disabled" };
  const messages = [];
  for (const key of (["keep", "offset", "interval"] as const).filter((k) => form[k] !== before[k])) {
    messages.push(await settingChange(`backup.${key}`, { verb: "set", value: values[key] }, { name: t("backup.theSchedule") }));
  }
  return messages.sort((a, b) => b.length - a.length)[0] ?? ""; // the longest names the nodes that do not follow
});
</script>

<template>
  <el-dialog model-value :title="t('backup.schedule')" width="min(440px, 92vw)" @close="emit('close')">
    <el-form label-position="top" @submit.prevent="save">
      <el-form-item :label="t('backup.interval')">
        <el-select v-model="form.interval" :aria-label="t('backup.interval')" data-test="backup-interval">
          <el-option v-for="s in intervals" :key="s" :value="s" :label="s ? t('backup.every', { span: duration(s * 1000) }) : t('backup.off')" />
        </el-select>
      </el-form-item>
      <el-form-item v-if="form.interval >= DAY" :label="t('backup.timeOfDay')">
        <el-select v-model="form.offset" :aria-label="t('backup.timeOfDay')" data-test="backup-offset">
          <el-option v-for="s in offsets" :key="s" :value="s" :label="timeOfDay(s)" />
        </el-select>
      </el-form-item>
      <el-form-item :label="t('backup.keep')" for="backup-keep">
        <el-input-number id="backup-keep" v-model="form.keep" :min="1" :max="1000" :precision="0" :value-on-clear="before.keep" />
      </el-form-item>
      <p class="hint">{{ t("backup.keepHint") }}</p>
      <problem v-if="error" :error="error" />
      <div class="form-end"><el-button type="primary" native-type="submit" :disabled="isBusy" data-test="schedule-save">{{ t("act.save") }}</el-button></div>
    </el-form>
  </el-dialog>
</template>
